"""The program `helm`: values, notes, archives and its errors."""

from __future__ import annotations

import json
import os
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest
from steer.helm.helm import PROGRAM
from steersman.client import Api

from tests.store.process import free_port
from tests.support.cli.charts import Chart
from tests.support.cli.write_commands import Steer
from tests.support.eventually import eventually

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("real_helm")]

TEMPLATE = """
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data:
  colour: {{ .Values.colour | quote }}
  size: {{ required "set the size" .Values.size | quote }}
  upgrade: {{ .Release.IsUpgrade | quote }}
"""


async def data(api: Api) -> dict[str, str]:
    return dict((await api.configmaps.get("web")).data)


async def test_an_upgrade_keeps_merges_or_forgets_values(api: Api, steer: Steer, chart: Chart) -> None:
    folder = chart(TEMPLATE, values_yaml="colour: red\nsize: 1\n", templates__NOTES_txt="It is {{ .Values.colour }}.")
    done = await steer("install", "web", folder, "-f", steer.write("own.yaml", "size: 2"), "--set", "colour=blue")
    assert done.err == "\nIt is blue.\n"
    assert await data(api) == {"colour": "blue", "size": "2", "upgrade": "false"}
    await steer.ok("upgrade", "web", folder)
    assert await data(api) == {"colour": "blue", "size": "2", "upgrade": "true"}
    await steer.ok("upgrade", "web", folder, "--reuse-values", "--set", "size=3")
    assert await data(api) == {"colour": "blue", "size": "3", "upgrade": "true"}
    await steer.ok("upgrade", "web", folder, "--set", "size=4")
    assert await data(api) == {"colour": "red", "size": "4", "upgrade": "true"}
    await steer.ok("upgrade", "web", folder, "--reset-values")
    assert await data(api) == {"colour": "red", "size": "1", "upgrade": "true"}
    assert [each["values"] for each in await steer.json("history", "web")] == [
        {"colour": "blue", "size": 2},
        {"colour": "blue", "size": 2},
        {"colour": "blue", "size": 3},
        {"size": 4},
        {},
    ]


async def test_lookup_finds_the_objects_of_the_cluster(api: Api, steer: Steer, chart: Chart) -> None:
    template = """
apiVersion: v1
kind: Secret
metadata: {name: password}
data:
  {{- $old := lookup "v1" "Secret" .Release.Namespace "password" }}
  value: {{ if $old }}{{ $old.data.value }}{{ else }}{{ randAlphaNum 12 | b64enc }}{{ end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: seen}
data:
  accounts: {{ (lookup "v1" "Namespace" "" "").items | len | quote }}
  cel: {{ .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy" | quote }}
"""
    await steer.ok("install", "web", chart(template))
    first = (await api.secrets.get("password")).data["value"]
    await steer.ok("upgrade", "web", chart(template))
    assert (await api.secrets.get("password")).data["value"] == first
    seen = (await api.configmaps.get("seen")).data
    assert (seen["accounts"], seen["cel"]) == (str(len(await api.namespaces.list())), "true")


def run_helm(*words: str) -> None:
    subprocess.run([os.environ[PROGRAM], *words], check=True, capture_output=True)


@contextmanager
def repository(folder: Path) -> Iterator[str]:
    """Serve the archives in a folder as a repository; yield its URL."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=str(folder))) as server:
        thread = Thread(target=server.serve_forever)
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
            thread.join()


@contextmanager
def registry(folder: Path) -> Iterator[str]:
    """Run an OCI registry; yield its address."""
    address = f"127.0.0.1:{free_port()}"
    settings = {"version": 0.1, "storage": {"inmemory": {}}, "http": {"addr": address}}
    (folder / "registry.json").write_text(json.dumps(settings))
    with subprocess.Popen(
        ["docker-registry", "serve", str(folder / "registry.json")],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    ) as process:
        try:
            yield address
        finally:
            process.terminate()


async def test_charts_come_from_archives_repositories_and_registries(api: Api, steer: Steer, chart: Chart) -> None:
    for version in ("1.0.0", "1.1.0"):
        folder = chart(TEMPLATE, version=version, values_yaml=f"colour: red\nsize: {version}\n")
        run_helm("package", folder, "-d", str(steer.folder))
    await steer.ok("install", "web", str(steer.folder / "shop-1.0.0.tgz"))
    assert (await data(api))["size"] == "1.0.0"

    run_helm("repo", "index", str(steer.folder))
    with repository(steer.folder) as url:
        await steer.ok("upgrade", "web", "shop", "--repo", url)
        assert (await data(api))["size"] == "1.1.0"
        await steer.ok("upgrade", "web", "shop", "--repo", url, "--version", "<1.1")
        assert (await data(api))["size"] == "1.0.0"

    with registry(steer.folder) as address:
        await eventually(lambda: is_listening(address))
        run_helm("push", "--plain-http", str(steer.folder / "shop-1.1.0.tgz"), f"oci://{address}/charts")
        await steer.ok("upgrade", "web", f"oci://{address}/charts/shop", "--plain-http")
        assert (await data(api))["size"] == "1.1.0"


def is_listening(address: str) -> bool:
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


async def test_errors_of_helm_are_one_line(steer: Steer, chart: Chart) -> None:
    done = await steer("install", "web", chart(TEMPLATE))
    assert done.code == 1
    assert done.err.startswith("error: helm: ") and "set the size" in done.err
    done = await steer("install", "web", chart("{{ if }}"))
    assert "helm: " in done.err and "missing value for if" in done.err
    assert "not found" in (await steer("install", "web", "./nowhere")).err
