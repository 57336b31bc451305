"""Pod changes of `steer debug`: an ephemeral container, a pod on a node, a modified copy of a pod."""

from __future__ import annotations

import copy
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from steer.errors import USAGE, CommandError
from steer.generators import Data, base

MANAGED_BY = "app.kubernetes.io/managed-by"
# Security contexts by profile.
PROFILES: Mapping[str, Data] = {
    "general": {"capabilities": {"add": ["SYS_PTRACE"]}},
    "baseline": {},
    "restricted": {
        "runAsNonRoot": True,
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"},
    },
    "netadmin": {"capabilities": {"add": ["NET_ADMIN", "NET_RAW"]}},
    "sysadmin": {"privileged": True},
}
_PROBES = {"livenessProbe", "readinessProbe", "startupProbe"}


@dataclass(frozen=True)
class Tools:
    """The debug container.

    Attributes:
        name: the name.
        image: the image.
        words: the command, or with `arguments_only` the arguments for the image's entrypoint.
        arguments_only: how to use `words`.
        environment: environment variables.
        stdin: whether to keep stdin open.
        tty: whether to allocate a TTY.
        profile: a key of `PROFILES`.
        pull_policy: the pull policy of the image; empty: the default.
    """

    name: str
    image: str
    words: Sequence[str] = ()
    arguments_only: bool = False
    environment: Mapping[str, str] | None = None
    stdin: bool = False
    tty: bool = False
    profile: str = "general"
    pull_policy: str = ""

    def container(self) -> Data:
        """Return the container as plain data."""
        made: Data = {"name": self.name, "image": self.image}
        if self.pull_policy:
            made["imagePullPolicy"] = self.pull_policy
        if self.words:
            made["args" if self.arguments_only else "command"] = list(self.words)
        if self.environment:
            made["env"] = [{"name": key, "value": value} for key, value in self.environment.items()]
        if self.stdin:
            # stdinOnce, so that the shell exits when the client disconnects.
            made |= {"stdin": True, "stdinOnce": True}
        if self.tty:
            made["tty"] = True
        if PROFILES[self.profile]:
            made["securityContext"] = copy.deepcopy(PROFILES[self.profile])
        return made


def ephemeral(tools: Tools, target: str) -> Data:
    """Return an ephemeral container; with a target, it shares that container's process namespace."""
    made = tools.container()
    return {**made, "targetContainerName": target} if target else made


def node_pod(name: str, node: str, tools: Tools) -> Data:
    """Return a pod on a node with access to the node's processes, network and file system (at /host)."""
    container = {**tools.container(), "volumeMounts": [{"name": "host-root", "mountPath": "/host"}]}
    made = base("v1", "Pod", name, labels={MANAGED_BY: "steer-debug"})
    made["spec"] = {
        "nodeName": node,
        "hostNetwork": True,
        "hostPID": True,
        "hostIPC": True,
        "restartPolicy": "Never",
        "tolerations": [{"operator": "Exists"}],
        "containers": [container],
        "volumes": [{"name": "host-root", "hostPath": {"path": "/"}}],
    }
    return made


@dataclass(frozen=True)
class CopyOptions:
    """How a copy of a pod differs from the original.

    Attributes:
        name: the name of the copy.
        same_node: whether to run on the same node.
        share_processes: whether the containers share a process namespace.
        keep_labels: whether to keep the labels, and with them traffic and ownership by controllers.
        kept_probes: the probes to keep, such as "livenessProbe".
        keep_annotations: whether to keep the annotations.
        keep_init_containers: whether to keep the init containers.
        images: replacement images by container; "*" matches all others.
    """

    name: str
    same_node: bool = False
    share_processes: bool = True
    keep_labels: bool = False
    kept_probes: frozenset[str] = frozenset()
    keep_annotations: bool = True
    keep_init_containers: bool = True
    images: Mapping[str, str] | None = None


def copied(pod: Data, how: CopyOptions, tools: Tools | None, change: str) -> Data:
    """Return a copy of a pod with a container added or changed.

    Args:
        pod: the original.
        how: the differences.
        tools: the container to add, or the replacement command and image; None: neither.
        change: the container to change; empty: add `tools` as a new container.

    Raises:
        CommandError: a container to change does not exist.
    """
    made = base("v1", "Pod", how.name)
    if how.keep_annotations and pod["metadata"].get("annotations"):
        made["metadata"]["annotations"] = pod["metadata"]["annotations"]
    if how.keep_labels and pod["metadata"].get("labels"):
        made["metadata"]["labels"] = pod["metadata"]["labels"]
    spec: Data = {key: value for key, value in pod["spec"].items() if key not in ("ephemeralContainers", "nodeName")}
    if not how.keep_init_containers:
        spec.pop("initContainers", None)
    containers = [dict(each) for each in spec["containers"]]
    names = {each["name"] for each in containers}
    unknown = [name for name in [*(how.images or {}), *([change] if change else [])] if name not in {*names, "*"}]
    if unknown:
        raise CommandError(f"no container {unknown[0]!r}; available: {', '.join(sorted(names))}", USAGE)
    for each in containers:
        for probe in _PROBES - how.kept_probes:
            each.pop(probe, None)
        image = (how.images or {}).get(each["name"], (how.images or {}).get("*"))
        if image:
            each["image"] = image
        if tools is not None and each["name"] == change:
            replaced = tools.container()
            if not replaced["image"]:
                del replaced["image"]
            if "command" in replaced:
                each.pop("args", None)
            each |= replaced
    if tools is not None and not change:
        containers.append(tools.container())
    spec["containers"] = containers
    spec["shareProcessNamespace"] = how.share_processes
    if how.same_node and pod["spec"].get("nodeName"):
        spec["nodeName"] = pod["spec"]["nodeName"]
    made["spec"] = spec
    return made
