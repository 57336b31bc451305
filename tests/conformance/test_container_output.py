"""Environment, commands, identity and volumes of containers: what a container prints, for each way to configure it."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from host.runtime import containerd, images
from tests.conformance.behaviour import behaviour
from tests.e2e.cluster import World
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long]

IMAGE = "steersman.local/busybox:1"
# An image that prints "entry default".
PROGRAM: dict[str, Any] = {"image": "steersman.local/program:1", "command": []}
LIST = "ls -lnL /v/* | awk '{print $1, $3, $4}'; cat /v/*"
ENV = "env | sort | grep -E '^(A|B|P_|data|more)'"

OBJECTS = """
apiVersion: v1
kind: ConfigMap
metadata: {name: output}
data: {data-1: value-1}
---
apiVersion: v1
kind: Secret
metadata: {name: output}
stringData: {data-1: value-1}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: output-env}
data: {data_1: value-1, more_2: value-2}
---
apiVersion: v1
kind: Secret
metadata: {name: output-env}
stringData: {data_1: value-1, more_2: value-2}
"""


@dataclass(frozen=True)
class Case:
    """A pod and its output.

    Attributes:
        name: the behaviour.
        expected: the lines that the container prints; the last part of each for `contains`.
        script: what it runs.
        container: further fields of the container.
        pod: further fields of the pod's spec.
        volume: the source of a volume at /v.
        contains: the output only has to contain the expected lines.
    """

    name: str
    expected: str
    script: str = LIST
    container: dict[str, Any] = field(default_factory=dict)
    pod: dict[str, Any] = field(default_factory=dict)
    volume: dict[str, Any] = field(default_factory=dict)
    contains: bool = False


def _field(path: str) -> dict[str, Any]:
    return {"valueFrom": {"fieldRef": {"fieldPath": path}}}


def _resource(name: str) -> dict[str, Any]:
    return {"valueFrom": {"resourceFieldRef": {"resource": name}}}


SIZES = {"resources": {"requests": {"cpu": "250m", "memory": "32Mi"}, "limits": {"cpu": "1250m", "memory": "64Mi"}}}
NON_ROOT = {"securityContext": {"runAsUser": 1000}}
WITH_GROUP = {"securityContext": {"runAsUser": 1000, "fsGroup": 1001}}
KEY_TO_PATH = [{"key": "data-1", "path": "path/to/data-1"}]
DEEP = "ls -ln /v/path/to/data-1 | awk '{print $1}'; cat /v/path/to/data-1"


def _map_cases(suffix: str, source: Any, prefix: str = "") -> Iterator[Case]:
    """Return the cases that ConfigMaps have as volumes and in projected volumes."""
    kind = "Projected configMap" if prefix else ""
    names = {
        "plain": f"{kind} consumable from pods in volume" if kind else f"consumable from pods in volume ({suffix})",
        "non_root": f"{kind} as non-root" if kind else f"consumable ... as non-root ({suffix})",
        "mode": f"{kind} defaultMode set" if kind else f"consumable ... with defaultMode set ({suffix})",
        "mapped": f"{kind} with mappings" if kind else f"consumable ... with mappings ({suffix})",
        "item": f"{kind} mappings and Item mode set"
        if kind
        else f"consumable ... mappings and Item mode set ({suffix})",
    }
    yield Case(names["plain"], "-rw-r--r-- 0 0\nvalue-1", volume=source({}))
    yield Case(names["non_root"], "-rw-r--r-- 0 0\nvalue-1", pod=NON_ROOT, volume=source({}))
    yield Case(names["mode"], "-r-------- 0 0\nvalue-1", volume=source({"defaultMode": 0o400}))
    yield Case(names["mapped"], "-rw-r--r--\nvalue-1", DEEP, volume=source({"items": KEY_TO_PATH}))
    item = [{**KEY_TO_PATH[0], "mode": 0o400}]
    yield Case(names["item"], "-r--------\nvalue-1", DEEP, volume=source({"items": item}))


def _config_map(options: dict[str, Any]) -> dict[str, Any]:
    return {"configMap": {"name": "output", **options}}


def _projected(kind: str) -> Any:
    def source(options: dict[str, Any]) -> dict[str, Any]:
        mode = {"defaultMode": options.pop("defaultMode")} if "defaultMode" in options else {}
        return {"projected": {"sources": [{kind: {"name": "output", **options}}], **mode}}

    return source


def _secret(options: dict[str, Any]) -> dict[str, Any]:
    return {"secret": {"secretName": "output", **options}}


def _secret_cases(names: tuple[str, str, str, str, str], source: Any) -> Iterator[Case]:
    plain, grouped, mode, mapped, item = names
    yield Case(plain, "-rw-r--r-- 0 0\nvalue-1", volume=source({}))
    yield Case(grouped, "-r--r----- 0 1001\nvalue-1", pod=WITH_GROUP, volume=source({"defaultMode": 0o440}))
    yield Case(mode, "-r-------- 0 0\nvalue-1", volume=source({"defaultMode": 0o400}))
    yield Case(mapped, "-rw-r--r--\nvalue-1", DEEP, volume=source({"items": KEY_TO_PATH}))
    yield Case(item, "-r--------\nvalue-1", DEEP, volume=source({"items": [{**KEY_TO_PATH[0], "mode": 0o400}]}))


def _downward_cases(names: dict[str, str], wrap: Any) -> Iterator[Case]:
    """Return the cases that the downward API has as volume and in projected volumes."""

    def file(item: dict[str, Any], **options: Any) -> dict[str, Any]:
        source: dict[str, Any] = wrap({"items": [{"path": "file", **item}]}, options)
        return source

    def resource(name: str, divisor: str) -> dict[str, Any]:
        reference = {"containerName": "main", "resource": name, "divisor": divisor}
        return file({"resourceFieldRef": reference})

    show = "cat /v/file"
    yield Case(names["cpu limit"], "1250", show, SIZES, volume=resource("limits.cpu", "1m"))
    yield Case(names["cpu request"], "250", show, SIZES, volume=resource("requests.cpu", "1m"))
    yield Case(names["memory limit"], "67108864", show, SIZES, volume=resource("limits.memory", "1"))
    yield Case(names["memory request"], "33554432", show, SIZES, volume=resource("requests.memory", "1"))
    more = "test $(cat /v/file) -gt 0 && echo yes"
    yield Case(names["allocatable cpu"], "yes", more, volume=resource("limits.cpu", "1"))
    yield Case(names["allocatable memory"], "yes", more, volume=resource("limits.memory", "1"))
    name = {"fieldRef": {"fieldPath": "metadata.name"}}
    yield Case(names["name"], "output", show, volume=file(name))
    mode = "ls -lnL /v/file | awk '{print $1}'"
    yield Case(names["default mode"], "-r--------", mode, volume=file(name, defaultMode=0o400))
    yield Case(names["item mode"], "-r--------", mode, volume=file({**name, "mode": 0o400}))


def _empty_dir_cases() -> Iterator[Case]:
    for medium, name in (("", "default"), ("Memory", "tmpfs")):
        volume = {"emptyDir": {"medium": medium}}
        for user, pod in (("root", {}), ("non-root", {"securityContext": {"runAsUser": 1001}})):
            for mode, shown in (("0644", "-rw-r--r--"), ("0666", "-rw-rw-rw-"), ("0777", "-rwxrwxrwx")):
                owner = "0 0" if user == "root" else "1001 0"
                script = f"echo content > /v/f && chmod {mode} /v/f && {LIST}"
                yield Case(f"({user},{mode},{name})", f"{shown} {owner}\ncontent", script, pod=pod, volume=volume)
        kind = "tmpfs" if medium else ""
        script = f"stat -c %a /v; grep ' /v ' /proc/mounts | grep -o '^{kind}'"
        yield Case(
            f"volume on {name if medium else 'default medium'} should have the correct mode",
            f"{1777 if medium else 777}\n{kind}",
            script,
            volume=volume,
        )


VOLUME_NAMES = {
    "cpu limit": "container's cpu limit (vol)",
    "cpu request": "container's cpu request (vol)",
    "memory limit": "container's memory limit (vol)",
    "memory request": "container's memory request (vol)",
    "allocatable cpu": "node allocatable (cpu) as default (vol)",
    "allocatable memory": "node allocatable (memory) as default (vol)",
    "name": "podname only (vol)",
    "default mode": "set DefaultMode on files (vol)",
    "item mode": "set mode on item file (vol)",
}
PROJECTED_NAMES = {
    "cpu limit": "Projected downwardAPI cpu limit",
    "cpu request": "Projected downwardAPI cpu request",
    "memory limit": "Projected downwardAPI memory limit",
    "memory request": "Projected downwardAPI memory request",
    "allocatable cpu": "Projected downwardAPI node allocatable (cpu)",
    "allocatable memory": "Projected downwardAPI node allocatable (memory)",
    "name": "Projected downwardAPI podname only",
    "default mode": "Projected downwardAPI DefaultMode on files",
    "item mode": "Projected downwardAPI mode on item file",
}
SECRET_NAMES = (
    "consumable from pods in volume (Secret)",
    "as non-root with defaultMode and fsGroup set (Secret)",
    "defaultMode set (Secret)",
    "with mappings (Secret)",
    "mappings and Item Mode set (Secret)",
)
PROJECTED_SECRET_NAMES = (
    "Projected secret consumable from pods in volume",
    "Projected secret as non-root with defaultMode and fsGroup",
    "Projected secret defaultMode set",
    "Projected secret with mappings",
    "Projected secret mappings and Item Mode set",
)


def _env(name: str, expected: str, variables: list[dict[str, Any]], script: str = ENV, **container: Any) -> Case:
    return Case(name, expected, script, {"env": variables, **container})


CASES = [
    _env(
        "composing env vars into new env vars",
        "A=foo\nB=foo;;bar",
        [{"name": "A", "value": "foo"}, {"name": "B", "value": "$(A);;bar"}],
    ),
    Case(
        "substituting values in a container's args",
        "test-value",
        "",
        {"env": [{"name": "A", "value": "test-value"}], "command": ["sh", "-c"], "args": ["A=wrong echo $(A)"]},
    ),
    Case(
        "substituting values in a container's command",
        "test-value",
        "",
        {"env": [{"name": "A", "value": "test-value"}], "command": ["sh", "-c", "A=wrong echo $(A)"]},
    ),
    _env("pod UID as env vars", "yes", [{"name": "A", **_field("metadata.uid")}], "test ${#A} = 36 && echo yes"),
    _env(
        "pod name, namespace and IP address as env vars",
        "output default yes",
        [
            {"name": "A", **_field("metadata.name")},
            {"name": "B", **_field("metadata.namespace")},
            {"name": "C", **_field("status.podIP")},
        ],
        'echo $A $B $(ip a | grep -q "$C/" && echo yes)',
    ),
    _env("host IP as an env var", "yes", [{"name": "A", **_field("status.hostIP")}], 'test -n "$A" && echo yes'),
    _env("hostIPs as an env var", "yes", [{"name": "A", **_field("status.hostIPs")}], 'test -n "$A" && echo yes'),
    _env(
        "limits.cpu/memory and requests.cpu/memory as env vars",
        "2 67108864 1 33554432",
        [
            {"name": "A", **_resource("limits.cpu")},
            {"name": "B", **_resource("limits.memory")},
            {"name": "C", **_resource("requests.cpu")},
            {"name": "D", **_resource("requests.memory")},
        ],
        "echo $A $B $C $D",
        **SIZES,
    ),
    _env(
        "default limits.cpu/memory from node allocatable",
        "yes",
        [{"name": "A", **_resource("limits.cpu")}, {"name": "B", **_resource("limits.memory")}],
        "test $A -gt 0 && test $B -gt 0 && echo yes",
    ),
    _env(
        "consumable via environment variable (CM)",
        "A=value-1",
        [{"name": "A", "valueFrom": {"configMapKeyRef": {"name": "output", "key": "data-1"}}}],
    ),
    _env(
        "consumable from pods in env vars (Secret)",
        "A=value-1",
        [{"name": "A", "valueFrom": {"secretKeyRef": {"name": "output", "key": "data-1"}}}],
    ),
    Case(
        "consumable via the environment (CM)",
        "P_data_1=value-1\nP_more_2=value-2\ndata_1=value-1\nmore_2=value-2",
        ENV,
        {
            "envFrom": [
                {"configMapRef": {"name": "output-env"}},
                {"prefix": "P_", "configMapRef": {"name": "output-env"}},
            ]
        },
    ),
    Case(
        "consumable via the environment (Secret)",
        "P_data_1=value-1\nP_more_2=value-2\ndata_1=value-1\nmore_2=value-2",
        ENV,
        {"envFrom": [{"secretRef": {"name": "output-env"}}, {"prefix": "P_", "secretRef": {"name": "output-env"}}]},
    ),
    *(
        Case(
            f"environment variable names with various prefixes ({suffix})",
            "1-data_1=value-1\n@data_1=value-1\ndata_1=value-1\n",
            # A shell drops variables with such names.
            "tr '\\0' '\\n' < /proc/1/environ | grep data_1 | sort",
            {"envFrom": [{"prefix": prefix, source: {"name": "output-env"}} for prefix in ("", "1-", "@")]},
        )
        for suffix, source in (("CM", "configMapRef"), ("Secret", "secretRef"))
    ),
    Case(
        "should support sysctls",
        "1",
        "cat /proc/sys/kernel/shm_rmid_forced",
        pod={"securityContext": {"sysctls": [{"name": "kernel.shm_rmid_forced", "value": "1"}]}},
    ),
    Case("use the image defaults if command and args are blank", "entry default", container=PROGRAM),
    Case("override the image's default arguments", "entry own", container={**PROGRAM, "args": ["own"]}),
    Case("override the image's default command", "only", container={**PROGRAM, "command": ["echo", "only"]}),
    Case(
        "override the image's default command and arguments",
        "both of them",
        container={**PROGRAM, "command": ["echo"], "args": ["both", "of", "them"]},
    ),
    Case("run the container with uid 65534", "65534", "id -u", {"securityContext": {"runAsUser": 65534}}),
    Case(
        "container.SecurityContext.RunAsUser And RunAsGroup",
        "1001 2002",
        "echo $(id -u) $(id -g)",
        {"securityContext": {"runAsUser": 1001, "runAsGroup": 2002}},
    ),
    Case(
        "pod.Spec.SecurityContext.RunAsUser And RunAsGroup",
        "1001 2002",
        "echo $(id -u) $(id -g)",
        pod={"securityContext": {"runAsUser": 1001, "runAsGroup": 2002}},
    ),
    Case(
        "run the container as unprivileged when false",
        "refused",
        "ip link add x type bridge 2>/dev/null || echo refused",
        {"securityContext": {"privileged": False}},
    ),
    Case(
        "writable rootfs when readOnlyRootFilesystem=false",
        "written",
        "echo written > /f && cat /f",
        {"securityContext": {"readOnlyRootFilesystem": False}},
    ),
    Case(
        "read only busybox container should not write to root filesystem",
        "refused",
        "(echo x > /f) 2>/dev/null || echo refused",
        {"securityContext": {"readOnlyRootFilesystem": True}},
    ),
    Case(
        "not allow privilege escalation when false",
        "NoNewPrivs:\t1",
        "grep NoNewPrivs /proc/self/status",
        {"securityContext": {"runAsUser": 1000, "allowPrivilegeEscalation": False}},
    ),
    Case("busybox command in a pod should print the output to logs", "Hello World", "echo Hello World"),
    Case(
        "hostAliases should write entries to /etc/hosts",
        "123.45.67.89\tfoo\tbar",
        "cat /etc/hosts",
        pod={"hostAliases": [{"ip": "123.45.67.89", "hostnames": ["foo", "bar"]}]},
        contains=True,
    ),
    *_map_cases("CM", _config_map),
    *_map_cases("CM", _projected("configMap"), "Projected"),
    Case(
        "consumable ... mappings as non-root (CM)",
        "-rw-r--r--\nvalue-1",
        DEEP,
        pod=NON_ROOT,
        volume=_config_map({"items": KEY_TO_PATH}),
    ),
    Case(
        "Projected configMap mappings as non-root",
        "-rw-r--r--\nvalue-1",
        DEEP,
        pod=NON_ROOT,
        volume=_projected("configMap")({"items": KEY_TO_PATH}),
    ),
    *_secret_cases(SECRET_NAMES, _secret),
    *_secret_cases(PROJECTED_SECRET_NAMES, _projected("secret")),
    *_downward_cases(VOLUME_NAMES, lambda source, options: {"downwardAPI": {**source, **options}}),
    *_downward_cases(
        PROJECTED_NAMES, lambda source, options: {"projected": {"sources": [{"downwardAPI": source}], **options}}
    ),
    *_empty_dir_cases(),
]


def manifest(case: Case) -> str:
    """Return the pod of a case."""
    container = {"name": "main", "image": IMAGE, "command": ["sh", "-c", case.script], **case.container}
    spec: dict[str, Any] = {"restartPolicy": "Never", "containers": [container], **case.pod}
    if case.volume:
        container["volumeMounts"] = [{"name": "v", "mountPath": "/v"}]
        spec["volumes"] = [{"name": "v", **case.volume}]
    return json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "output"}, "spec": spec})


@pytest.fixture(scope="module")
def prepared(cluster: World) -> World:
    """Create the objects and the image that the pods refer to."""
    files: dict[str, images.File | images.SymbolicLink | images.Folder] = {
        "bin/busybox": images.File(Path("/bin/busybox").read_bytes(), 0o755),
        "bin/echo": images.SymbolicLink("busybox"),
    }
    config = images.ImageConfig(entrypoint=("echo", "entry"), command=("default",))
    archive = cluster.folder / "program.tar"
    archive.write_bytes(images.layout(PROGRAM["image"], [images.layer(files)], config))
    for node in cluster.lab.nodes:
        containerd.load_archive(node, archive)
    cluster.steer("apply", "-f", "-", stdin=OBJECTS)
    return cluster


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_a_container_prints(prepared: World, case: Case) -> None:
    prepared.steer("apply", "-f", "-", stdin=manifest(case))
    try:

        def ended() -> str:
            phase = str(prepared.json("pod", "output")["status"].get("phase"))
            return phase if phase in ("Succeeded", "Failed") else ""

        eventually_sync(ended, 60)
        output = prepared.steer("logs", "output").rstrip("\n")
    finally:
        prepared.steer("delete", "pod", "output", "--grace-period=0", "--force")
    if case.contains:
        assert case.expected in output
    else:
        assert output == case.expected.rstrip("\n")


def test_the_cases_are_behaviours() -> None:
    for case in CASES:
        behaviour(case.name)
