"""Writes the sample store of a release: its own apiserver, controllers and scheduler fill it.

    PYTHONPATH=CHECKOUT:CHECKOUT/sdk python tests/support/samples/write_objects.py tests/support/samples/COMMIT

CHECKOUT has the release with its generated code. This file uses only what every release has. The result,
`objects.json.gz`, has the store's keys and values, the manifests that the release accepted, and the hashes by which its
node agent recognizes running pods.
"""

import asyncio
import base64
import gzip
import importlib
import json
import sys
from contextlib import suppress
from pathlib import Path
from unittest import mock

import yaml
from steersman import errors, kinds, testing
from steersman.clock import RealClock
from steersman.core.v1.container_pb2 import Container
from steersman.manifests import codec

from apiserver.storage.memory import MemoryStorage

HERE = Path(__file__).resolve().parent
EVERY_KIND = sorted((HERE.parents[1] / "sdk" / "manifests").glob("*.yaml"))
# Nodes are fake ones, and that webhook has the name of a host.
LEFT_OUT = ("Node", "MutatingWebhookConfiguration")
CUSTOM_KINDS = "steersman.custom_resources.discovery"
CUSTOM_OBJECT = {"apiVersion": "example.com/v1", "kind": "Backup", "metadata": {"name": "daily"}, "spec": {}}
MANAGER = "sample"


def documents(path):
    return [each for each in yaml.safe_load_all(path.read_text()) if each]


async def apply(api, manifests):
    """Apply manifests, and return those that the release accepts."""
    known = {(kind.api_version, kind.kind) for kind in kinds.every()}
    accepted = []
    for data in manifests:
        if (data["apiVersion"], data["kind"]) not in known:
            continue
        obj = codec.decode_object(data)
        for name in ("uid", "resource_version", "owner_references", "managed_fields"):
            obj.metadata.ClearField(name)
        if kinds.of(obj).namespaced:
            obj.metadata.namespace = obj.metadata.namespace or "default"
        try:
            await api.resource(type(obj)).apply(obj, field_manager=MANAGER)
        except errors.ApiError as error:
            print(f"refused {data['kind']} {obj.metadata.name}: {error}", file=sys.stderr)
        else:
            accepted.append(codec.encode_object(obj))
        # Controllers prepare a new namespace.
        await asyncio.sleep(0.1)
    return accepted


async def fill(storage):
    with mock.patch("apiserver.testing.MemoryStorage", lambda **_: storage):
        async with testing.control_plane(seed=1) as plane:
            api = plane.api
            await plane.node("n1")
            own = documents(HERE / "objects.yaml")
            await apply(api, own)
            await asyncio.sleep(5)
            # A second revision of each workload.
            for data in own:
                if data["kind"] in ("Deployment", "StatefulSet", "DaemonSet"):
                    data["spec"]["template"]["metadata"]["annotations"] = {"revision": "2"}
            accepted = await apply(api, own)
            others = [each for path in EVERY_KIND for each in documents(path) if each["kind"] not in LEFT_OUT]
            await apply(api, sorted(others, key=lambda each: each["kind"] != "Namespace"))
            with suppress(ModuleNotFoundError):
                await importlib.import_module(CUSTOM_KINDS).load(api)
                await apply(api, [CUSTOM_OBJECT])
            # The CronJob starts its first Job.
            await asyncio.sleep(90)
            items = sorted((await storage.list("/")).items, key=lambda item: item.revision)
            store = {item.key: base64.b64encode(item.value).decode() for item in items}
            return {"time": plane.clock.now().isoformat(), "store": store, "manifests": accepted}


def container_hash():
    for name in ("nodeagent.pod.config.cri_labels", "nodeagent.pod.labels"):
        with suppress(ModuleNotFoundError):
            return importlib.import_module(name).container_hash(Container(name="web", image="web:1"))
    raise SystemExit("error: the release has no container_hash")


def static_pod():
    """Return a manifest, its path and its pod's UID; None for a release without static pods."""
    try:
        from nodeagent.sources.manifest_folder import ManifestFolder
    except ModuleNotFoundError:
        return None
    text, path = (HERE / "static_pod.yaml").read_text(), Path("/etc/steersman/manifests/static.yaml")
    folder = ManifestFolder(path.parent, "n1", RealClock(), period_s=1, on_problem=sys.exit)
    real_open = Path.open

    def open_sample(file, *arguments, **options):
        return real_open(HERE / "static_pod.yaml" if file == path else file, *arguments, **options)

    # The path is part of the UID.
    with mock.patch.object(Path, "open", open_sample):
        read = folder._read_file(path, (0, 0, 0), None)
    assert not read.problems, read.problems
    return {"manifest": text, "path": str(path), "uid": read.pods[0].metadata.uid}


def main():
    sample = testing.run_virtual(fill(MemoryStorage()))
    sample |= {"container_hash": container_hash(), "static_pod": static_pod()}
    folder = Path(sys.argv[1])
    folder.mkdir(exist_ok=True)
    (folder / "objects.json.gz").write_bytes(gzip.compress(json.dumps(sample, indent=0).encode(), mtime=0))
    print(f"{len(sample['store'])} keys in {folder}")


if __name__ == "__main__":
    main()
