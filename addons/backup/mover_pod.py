"""The pod of a mover. It runs the programs of its node, so no image has to be built or pulled."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from steersman.core.v1 import Pod
from steersman.messages import codec

from addons.backup.model import OBJECTS_ACCOUNT, TASK_VARIABLE, MoverPaths, Task

CERTIFICATES = Path("/etc/ssl/certs")
# Linux limits each environment variable to 128 KiB.
VARIABLE_CHARACTERS_MAX = 100_000


@dataclass(frozen=True)
class MoverSettings:
    """The image of movers, their Python, and the directories of the node that hold it and restic."""

    image: str
    python: str
    directories: Sequence[Path]


def mover_pod(settings: MoverSettings, task: Task, volumes: Sequence[str], node_selector: Mapping[str, str]) -> Pod:
    """Return a pod without metadata. `volumes` names a temporary claim for each claim of the task, or is empty."""
    paths, repository, action = MoverPaths(), task["repository"], task["action"]
    directories = [*settings.directories, *([CERTIFICATES] if "s3" in repository else [])]
    # The mover reports a missing Secret at once, whereas a required one would keep the pod pending.
    secret = {"secretName": repository["secretName"], "defaultMode": 0o400, "optional": True}
    mounts: list[tuple[Path, bool, Mapping[str, object]]] = [
        *((each, True, {"hostPath": {"path": str(each)}}) for each in directories),
        (paths.secret, True, {"secret": secret}),
    ]
    if "directory" in repository:
        source = {"hostPath": {"path": repository["directory"], "type": "Directory"}}
        mounts.append((paths.repository, action in ("read-index", "restore", "restore-objects"), source))
    devices = set()
    for claim, name in zip(task.get("claims", ()), volumes, strict=False):
        mounts.append((paths.of(claim), action == "backup", {"persistentVolumeClaim": {"claimName": name}}))
        if claim.get("volumeMode") == "Block":
            devices.add(paths.of(claim))
    container = {
        "name": "mover",
        "image": settings.image,
        "imagePullPolicy": "Never",
        "command": [settings.python, "-m", "addons.backup.mover.program"],
        "env": _variables(task),
        "resources": {"requests": {"cpu": "10m", "memory": "64Mi"}},
        "securityContext": {"allowPrivilegeEscalation": False},
        "volumeMounts": [
            {"name": f"volume-{number}", "mountPath": str(path), "readOnly": is_read_only}
            for number, (path, is_read_only, _) in enumerate(mounts)
            if path not in devices
        ],
        "volumeDevices": [
            {"name": f"volume-{number}", "devicePath": str(path)}
            for number, (path, _, _) in enumerate(mounts)
            if path in devices
        ],
    }
    spec = {
        "restartPolicy": "Never",
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "terminationGracePeriodSeconds": 1,
        "nodeSelector": dict(node_selector),
        # A backup has to run where the data is. A restore must not put volumes on tainted nodes unasked.
        "tolerations": [{"operator": "Exists", "effect": "NoSchedule"}] if action == "backup" or node_selector else [],
        "containers": [container],
        "volumes": [{"name": f"volume-{number}", **source} for number, (_, _, source) in enumerate(mounts)],
    }
    if action in ("save-objects", "restore-objects"):
        spec |= {"serviceAccountName": OBJECTS_ACCOUNT, "automountServiceAccountToken": True}
    elif action == "restore" and (node := task["claims"][0].get("node")):
        preference = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}
        terms = [{"weight": 100, "preference": preference}]
        spec["affinity"] = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": terms}}
    return codec.decode(Pod, {"spec": spec})


def _variables(task: Task) -> list[dict[str, str]]:
    # The node agent would expand $(NAME).
    text = json.dumps(task).replace("$", "\\u0024")
    return [
        {"name": f"{TASK_VARIABLE}_{start:08}", "value": text[start : start + VARIABLE_CHARACTERS_MAX]}
        for start in range(0, len(text), VARIABLE_CHARACTERS_MAX)
    ]
