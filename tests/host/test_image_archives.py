"""Archives of images, loaded into a real containerd and pushed to a real registry. PATH chooses the containerd."""

from __future__ import annotations

import hashlib
import io
import json
import platform
import socket
import tarfile
from collections.abc import Callable, Iterator
from ipaddress import IPv4Address
from pathlib import Path

import pytest

from host.machine import Machine
from host.runtime import containerd, images
from host.subprocesses import CommandFailed
from tests.nodeagent import machine as test_machine
from tests.nodeagent.cluster import in_network_of
from tests.support.eventually import eventually_sync

pytestmark = pytest.mark.root

INDEX = "application/vnd.oci.image.index.v1+json"
REGISTRY = ("127.0.0.1", 5000)


def files_of(name: str) -> dict[str, bytes]:
    layout = images.layout(name, [images.layer({"name": images.File(name.encode())})], images.ImageConfig())
    with tarfile.open(fileobj=io.BytesIO(layout)) as tar:
        return {each.name: file.read() for each in tar if (file := tar.extractfile(each))}


def one_platform() -> dict[str, bytes]:
    return files_of("docker.io/library/one:1")


def two_platforms() -> dict[str, bytes]:
    """Return what `docker save` writes from containerd's image store: an index of all platforms, the content of one."""
    files = files_of("docker.io/library/two:1")
    [own] = json.loads(files["index.json"])["manifests"]
    names = own.pop("annotations")
    own["platform"] = {"os": "linux", "architecture": images.ARCHITECTURES[platform.machine()]}
    absent = {**own, "digest": "sha256:" + "1" * 64, "platform": {"os": "linux", "architecture": "s390x"}}
    index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [absent, own]}).encode()
    digest = hashlib.sha256(index).hexdigest()
    top = {"mediaType": INDEX, "digest": f"sha256:{digest}", "size": len(index), "annotations": names}
    listing = json.dumps({"schemaVersion": 2, "manifests": [top]}).encode()
    return {**files, f"blobs/sha256/{digest}": index, "index.json": listing}


def older_docker() -> dict[str, bytes]:
    files = files_of("old")
    [entry] = json.loads(files.pop("index.json"))["manifests"]
    manifest = json.loads(files[f"blobs/{entry['digest'].replace(':', '/')}"])
    config, layer = (f"blobs/{each['digest'].replace(':', '/')}" for each in (manifest["config"], *manifest["layers"]))
    listing = [{"Config": config, "RepoTags": ["old:1", "team/old:2", "localhost/old:3"], "Layers": [layer]}]
    return {config: files[config], layer: files[layer], "manifest.json": json.dumps(listing).encode()}


def is_listening() -> bool:
    with socket.socket() as client:
        return client.connect_ex(REGISTRY) == 0


@pytest.fixture(scope="module")
def node() -> Iterator[test_machine.Machine]:
    with test_machine.machine() as made:
        settings = {
            "version": 0.1,
            "storage": {"filesystem": {"rootdirectory": str(made.base / "registry")}},
            "http": {"addr": "{}:{}".format(*REGISTRY)},
        }
        (made.base / "registry.yaml").write_text(json.dumps(settings))
        made.start("docker-registry", "serve", made.base / "registry.yaml", log="registry.log")
        yield made


@pytest.mark.parametrize(
    ("content", "loaded", "pushed"),
    [
        (one_platform, ["docker.io/library/one:1"], ["one:1"]),
        (two_platforms, ["docker.io/library/two:1"], ["two:1"]),
        (
            older_docker,
            ["docker.io/library/old:1", "docker.io/team/old:2", "localhost/old:3"],
            ["old:1", "old:3", "team/old:2"],
        ),
    ],
)
def test_an_archive_is_loaded_and_pushed(
    node: test_machine.Machine,
    tmp_path: Path,
    content: Callable[[], dict[str, bytes]],
    loaded: list[str],
    pushed: list[str],
) -> None:
    archive = tmp_path / "image.tar"
    archive.write_bytes(images.layer({name: images.File(data) for name, data in content().items()}))
    machine = Machine(node.name, IPv4Address("127.0.0.1"), node.base)
    assert containerd.load_archive(machine, archive) == loaded
    assert set(loaded) <= set(node.ctr("images", "list", "--quiet").split())
    with in_network_of(node):
        eventually_sync(is_listening, 30)
        names = containerd.push_archive(machine, archive, "localhost:5000")
    assert names == [f"localhost:5000/{name}" for name in pushed]
    node.ctr("images", "pull", "--plain-http", names[0])


def test_another_file_is_refused_with_the_remedy(tmp_path: Path) -> None:
    (tmp_path / "notes").write_text("no images")
    with pytest.raises(CommandFailed, match="notes: not an archive of images; make one with docker save"):
        containerd.load_archive(Machine("n1", IPv4Address("127.0.0.1"), tmp_path), tmp_path / "notes")
