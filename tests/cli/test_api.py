"""`steer api`: raw calls, the command for grpcurl, and the descriptors."""

from __future__ import annotations

import base64
import json
import shlex
import subprocess
from pathlib import Path

import pytest
import yaml
from google.protobuf.descriptor_pb2 import FileDescriptorSet
from grpc_tools import protoc
from steer.rpc.credentials import write_credentials
from steer.rpc.shell import command_line
from steersman.config import Context

from tests.support.cli.cluster import Cluster

TWO_MAPS = """\
apiVersion: v1
kind: ConfigMap
metadata: {name: a}
data: {color: blue}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: b}
"""


def test_creates_the_objects_of_a_manifest_and_prints_manifests(cluster: Cluster, namespace: str) -> None:
    printed = cluster.steer("api", "call", "configmaps", "create", "-n", namespace, stdin=TWO_MAPS)
    first, second = yaml.safe_load_all(printed)
    assert (first["apiVersion"], first["kind"], first["metadata"]["name"]) == ("v1", "ConfigMap", "a")
    assert first["data"] == {"color": "blue"}
    assert second["metadata"]["namespace"] == namespace
    got = cluster.steer("api", "call", "cm", "Get", "-n", namespace, "-d", "name: a")
    assert yaml.safe_load(got) == first


def test_lists_have_pages(cluster: Cluster, namespace: str) -> None:
    cluster.steer("create", "-f", "-", "-n", namespace, stdin=TWO_MAPS)
    page = cluster.json("api", "call", "cm", "list", "-n", namespace, "-d", '{"limit": 1}')
    assert [(item["kind"], item["metadata"]["name"]) for item in page["items"]] == [("ConfigMap", "a")]
    rest = json.dumps({"continueToken": page["metadata"]["continue"]})
    page = cluster.json("api", "call", "cm", "list", "-n", namespace, "-d", rest)
    assert [item["metadata"]["name"] for item in page["items"]] == ["b"]


def test_prints_the_events_of_a_watch_line_by_line(cluster: Cluster, namespace: str) -> None:
    cluster.steer("create", "-f", "-", "-n", namespace, stdin=TWO_MAPS)
    process = cluster.start_process("api", "call", "configmaps", "watch", "-n", namespace, "-o", "json")
    try:
        assert process.stdout is not None
        events = [json.loads(process.stdout.readline()) for _ in range(3)]
    finally:
        process.kill()
        process.communicate()
    assert [event["type"] for event in events] == ["ADDED", "ADDED", "BOOKMARK"]
    assert events[0]["object"]["kind"] == "ConfigMap"


def test_services_without_a_kind(cluster: Cluster) -> None:
    review = yaml.safe_load(cluster.steer("api", "call", "SelfSubjectReviews", "create"))
    assert review["status"]["userInfo"]["username"] == "admin"


@pytest.mark.parametrize(
    ("words", "stdin", "message"),
    [
        ("podz list", "", "no service 'podz'; did you mean 'pods'?"),
        ("pods lst", "", "steersman.core.v1.Pods has no method 'lst'; it has Get, List"),
        ("pods get -d {name:", "", "-d is neither JSON nor YAML"),
        ("pods get -d nam:", "", "GetRequest: nam: unknown field; did you mean 'name'?"),
        ("pods get -f x.yaml", "", "takes no object"),
        ("pods exec", "", "takes a stream of requests"),
        ("pods create", TWO_MAPS, "takes a Pod, and the manifest has a v1 ConfigMap: a"),
        ("pods create", "", "no objects found"),
    ],
)
def test_errors_name_the_remedy(cluster: Cluster, words: str, stdin: str, message: str) -> None:
    done = cluster.run("api", "call", *words.split(" "), stdin=stdin)
    assert done.code != 0
    assert message in done.err
    assert done.err.startswith("error: ")


def test_names_of_enum_values(cluster: Cluster, namespace: str) -> None:
    cluster.steer("create", "-f", "-", "-n", namespace, stdin=TWO_MAPS)
    patch = {"name": "a", "type": "MERGE_PATCH", "patch": base64.b64encode(b'{"data":{"color":"red"}}').decode()}
    printed = cluster.json("api", "call", "cm", "patch", "-n", namespace, "-d", json.dumps(patch))
    assert printed["data"] == {"color": "red"}
    done = cluster.run("api", "call", "cm", "patch", "-n", namespace, "-d", "type: MERGE")
    assert "expected one of PATCH_TYPE_UNSPECIFIED, JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE" in done.err


def test_verbosity_7_names_service_and_method(cluster: Cluster) -> None:
    done = cluster.run("get", "namespaces", "-v", "7")
    assert done.err.startswith("/steersman.core.v1.Namespaces/List: OK in ")
    assert json.loads(done.err.splitlines()[1])["limit"]


def test_prints_a_command_for_grpcurl(cluster: Cluster, namespace: str) -> None:
    words = shlex.split(cluster.steer("api", "grpcurl", "cm", "create", "-f", "-", "-n", namespace, stdin=TWO_MAPS))
    assert words[0] == "grpcurl"
    assert words[words.index("-cacert") + 1] == str(cluster.folder / "ca.crt")
    key = Path(words[words.index("-key") + 1])
    assert key.read_bytes().startswith(b"-----BEGIN")
    assert key.stat().st_mode & 0o077 == 0
    request = json.loads(words[words.index("-d") + 1])
    assert request == {"object": {"metadata": {"name": "a", "namespace": namespace}, "data": {"color": "blue"}}}
    assert cluster.server in words
    assert cluster.steer("api", "grpcurl", "pods").endswith(" describe steersman.core.v1.Pods\n")
    assert cluster.steer("api", "grpcurl").endswith(" list\n")


def test_credentials_in_a_command_for_grpcurl(tmp_path: Path) -> None:
    by_token = Context("t", "a:1,b:1", "apiserver", tmp_path / "ca.crt", token="it's")
    files = write_credentials(by_token, tmp_path)
    assert shlex.split(command_line(by_token, files, [("impersonate-user", "ann")], "list")) == [
        *[
            "grpcurl",
            "-cacert",
            f"{tmp_path}/ca.crt",
            "-H",
            "authorization: Bearer it's",
            "-H",
            "impersonate-user: ann",
        ],
        *["-authority", "apiserver", "a:1", "list"],
    ]
    by_file = Context("t", "unix:/run/a.sock", token_file=tmp_path / "token")
    assert command_line(by_file, write_credentials(by_file, tmp_path), [], "list") == (
        f'grpcurl -H "authorization: Bearer ""$(cat {tmp_path}/token)" unix:/run/a.sock list'
    )


def test_variables_for_generated_clients(cluster: Cluster) -> None:
    script = 'printf "%s " "$STEER_ADDRESS" "$STEER_SERVER_NAME" "$STEER_CA"; cat "$STEER_KEY"'
    command = ["sh", "-euc", f"{cluster.steer('api', 'env')}\n{script}"]
    printed = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert printed.startswith(f"{cluster.server} localhost {cluster.folder / 'ca.crt'} -----BEGIN")


def test_clients_are_generated_from_the_descriptors(cluster: Cluster, tmp_path: Path) -> None:
    file = tmp_path / "api.binpb"
    printed = cluster.steer("api", "descriptors", str(file)).split()
    names = {each.name for each in FileDescriptorSet.FromString(file.read_bytes()).file}
    assert {"steersman/core/v1/pod.proto", "google/protobuf/timestamp.proto"} <= names
    assert set(printed) == {name for name in names if name.startswith("steersman/")}
    arguments = [f"--descriptor_set_in={file}", f"--pyi_out={tmp_path}", "steersman/core/v1/pod.proto"]
    assert protoc.main(["protoc", *arguments]) == 0
    assert "class Pod(" in (tmp_path / "steersman/core/v1/pod_pb2.pyi").read_text()
    assert cluster.run("api", "descriptors", "/nowhere/api.binpb").err == (
        "error: cannot write /nowhere/api.binpb: No such file or directory\n"
    )
