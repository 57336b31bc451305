"""For every method of the API, `steer api grpcurl` prints a command that runs, or says what is missing.

The quick test sends the printed request as grpcurl does. The long one gives the printed line to a shell with grpcurl.
"""

import asyncio
import json
import os
import re
import shlex
import subprocess
from dataclasses import dataclass

import grpc
import pytest
from google.protobuf import json_format
from steer.operators import scaffold
from steer.rpc.methods import find_method
from steersman import kinds
from steersman.messages import descriptors

from tests.support.cli.cluster import Cluster
from tests.support.clients import grpcurl_directory
from tests.support.prerequisites import need

CUSTOM = "example.com.v1.Parcels"
TIME = "2026-01-01T00:00:00Z"
# A value for each field that steer may ask for.
VALUES = {
    **dict.fromkeys(("name", "node_name", "image", "digest", "user", "token", "query"), "absent"),
    "patch": "e30=",
    "command": ["true"],
    "port": 80,
    "path": "/metrics",
    "method": "GET",
    "url": "/api/v1/namespaces/default/pods/absent/proxy",
    "start_time": TIME,
    "end_time": TIME,
    "step": {"seconds": 1},
    "resource_attributes": {"verb": "get", "resource": "pods"},
}


@dataclass
class Answer:
    code: str
    text: str = ""

    @property
    def is_understood(self):
        """The request has reached its handler whole. The objects of this test are absent, or have only a name."""
        if self.code == "INVALID_ARGUMENT":
            return "absent' is invalid" in self.text and "metadata.namespace" not in self.text
        return self.code in ("OK", "NOT_FOUND", "FAILED_PRECONDITION")


def send_like_grpcurl(cluster, line):
    words = shlex.split(line)
    method = find_method(*words[-1].split("/"))
    request = json_format.Parse(words[words.index("-d") + 1], method.request())

    async def work(api):
        call = api.channel.unary_stream(f"/{words[-1]}")(request.SerializeToString())
        try:
            await call.read()
        except grpc.aio.AioRpcError as error:
            return Answer(error.code().name, error.details())
        finally:
            call.cancel()
        return Answer("OK")

    return cluster.do(work)


def run_in_shell(_cluster, line):
    need("go")
    variables = {**os.environ, "PATH": f"{asyncio.run(grpcurl_directory())}:{os.environ['PATH']}"}
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen(["sh"], env=variables, text=True, **pipes) as shell:
        is_endless = line.rstrip().endswith("/Watch")
        shell.stdin.write(f"exec {line}" if is_endless else line)
        shell.stdin.close()
        if is_endless and shell.stdout.readline():
            shell.kill()
            return Answer("OK")
        shell.stdout.read()
        said = shell.stderr.read()
    codes = {64 + each.value[0]: each.name for each in grpc.StatusCode} | {0: "OK"}
    return Answer(codes.get(shell.returncode, "did not run"), said)


@pytest.fixture
def own_cluster(tmp_path):
    """A cluster with a custom kind, in which whole collections may be deleted."""
    made = Cluster(tmp_path)
    made.start()
    try:
        made.steer("create", "serviceaccount", "default")
        made.steer("apply", "-f", "-", stdin=scaffold.render("Parcel", "example.com")["crd.yaml"])
        made.steer("get", "parcels")
        yield made
    finally:
        made.stop()
        for kind in kinds.custom():
            if kind.service == CUSTOM:
                kinds.remove(kind)


def every_method():
    found = [(CUSTOM, each.name) for each in kinds.by_name("parcels").descriptor.methods]
    for file in descriptors.file_set().file:
        found += [(f"{file.package}.{each.name}", method.name) for each in file.service for method in each.method]
    return sorted(found, key=lambda each: each[1] == "DeleteCollection")


def distinct_methods():
    """Return every method, except that one built-in kind of each scope stands for the others: they share their code."""
    scopes = {each.service: each.namespaced for each in kinds.built_in()}
    return {(scopes.get(service, service), method): (service, method) for service, method in every_method()}.values()


def print_command(cluster, service, method):
    """Ask for the command as a user does: with nothing, and then with the fields that the error names."""
    kind = next((each for each in kinds.every() if each.service == service), None)
    words = (
        "api",
        "grpcurl",
        kind.qualified_plural if kind and kind is kinds.by_name(kind.qualified_plural) else service,
        method,
    )
    named = {"metadata": {"name": f"{method.lower()}-absent"}}
    manifest = json.dumps({"apiVersion": kind.api_version, "kind": kind.kind, **named}) if kind else ""
    done = cluster.run(*words, stdin=manifest)
    data = {"object": named} if "takes a Scale" in done.err else {}
    for field in needed[1].split(", ") if (needed := re.search(r" needs (.*); give", done.err)) else ():
        *outer, last = field.split()[0].split(".")
        place = data
        for key in outer:
            place = place.setdefault(key, {})
        place[re.sub(r"_(.)", lambda match: match[1].upper(), last)] = VALUES[last]
    return cluster.run(*words, "-d", json.dumps(data)) if data else done


@pytest.mark.timeout(1800)
@pytest.mark.parametrize(
    ("send", "methods"),
    [
        pytest.param(send_like_grpcurl, distinct_methods, marks=pytest.mark.slow),
        pytest.param(run_in_shell, every_method, marks=pytest.mark.long),
    ],
)
def test_the_command_of_every_method_runs(own_cluster, send, methods):
    wrong = []
    for service, method in methods():
        done = print_command(own_cluster, service, method)
        if "not by the apiserver" in done.err:
            answer = send_like_grpcurl(own_cluster, f"-d {{}} {service}/{method}")
            is_right = answer.code == "UNIMPLEMENTED"
        else:
            answer = Answer("not printed", done.err) if done.code else send(own_cluster, done.out)
            is_right = answer.is_understood
        if not is_right:
            wrong.append(f"{service}/{method}: {answer}")
    assert not wrong, "\n".join(wrong)


@pytest.mark.long
def test_a_manifest_that_is_too_long_for_an_argument_is_sent(cluster, namespace):
    text = "it's \\n 100%\n" * 20_000
    manifest = json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "big"}, "data": {"a": text}})
    line = cluster.steer("api", "grpcurl", "cm", "apply", "-n", namespace, stdin=manifest)
    assert run_in_shell(cluster, line) == Answer("OK")
    assert cluster.json("get", "cm", "big", "-n", namespace)["data"] == {"a": text}


def test_a_method_of_one_namespace_refuses_all_namespaces(cluster):
    done = cluster.run("api", "grpcurl", "pods", "get", "-A", "-d", "name: web")
    assert (done.code, done.out) == (2, "")
    assert "leave out -A" in done.err
