"""Labs with the addon backup, and a pod with data to save."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from tests.e2e.cluster import World
from tests.support.eventually import eventually_sync

WAIT_S = 180
FILL = "cd /a; head -c 3000000 /dev/urandom >big; ln -s big link; mkdir 'a b'; chown 70:71 . big; chmod 750 ."
LISTING = "cd /a; stat -c '%N %u %g %a' . *; sha256sum big; cat /b/flushed"


def apply(made: World, kind: str, name: str, **spec: Any) -> None:
    manifest = {"apiVersion": "backup.steersman.io/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}
    made.steer("apply", "-f", "-", stdin=json.dumps(manifest))


def finished(made: World, kind: str, name: str) -> Any:
    """Wait for the end of a Backup or Restore; return its status."""
    eventually_sync(lambda: "completionTime" in made.json(kind, name).get("status", {}), WAIT_S, 0.3)
    return made.json(kind, name)["status"]


def run(made: World, kind: str, name: str, **spec: Any) -> tuple[str, str]:
    """Run a Backup or Restore; return its phase and message."""
    apply(made, kind, name, **{"repository": "main", **spec})
    status = finished(made, kind.lower(), name)
    return status["phase"], status.get("message", "")


def start(made: World, directory: Path, nodes: int = 1, addons: str = "backup") -> None:
    made.up("--nodes", str(nodes), "--addons", addons)
    made.steer("create", "secret", "generic", "restic", "-n", "kube-system", "--from-literal=password=sesame")
    apply(made, "BackupRepository", "main", directory=str(directory), secretName="restic")
    eventually_sync(lambda: made.items("storageclasses"), WAIT_S, 0.3)


def start_pod(made: World, name: str, a: str, b: str, command: str = "") -> None:
    """Start a pod with two claims at /a and /b, and a command for backups."""
    container = {
        "name": "main",
        "image": "steersman.local/busybox:1",
        "command": ["sleep", "1d"],
        "volumeMounts": [{"name": "a", "mountPath": "/a"}, {"name": "b", "mountPath": "/b"}],
    }
    volumes = [{"name": key, "persistentVolumeClaim": {"claimName": claim}} for key, claim in (("a", a), ("b", b))]
    annotations = {"backup.steersman.io/command": json.dumps(["sh", "-c", command])} if command else {}
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "annotations": annotations},
        "spec": {"terminationGracePeriodSeconds": 0, "containers": [container], "volumes": volumes},
    }
    made.steer("apply", "-f", "-", stdin=json.dumps(pod))
    made.steer("wait", f"pod/{name}", "--for", "condition=Ready", f"--timeout={WAIT_S}s")


def start_database(made: World) -> None:
    for name in ("data", "log"):
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "32Mi"}}}
        claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": spec}
        made.steer("apply", "-f", "-", stdin=json.dumps(claim))
    start_pod(made, "db", "data", "log", "test ! -e /b/refuse && echo by the command >/b/flushed")
    shell(made, "db", FILL)


def shell(made: World, pod: str, script: str) -> str:
    return made.steer("exec", pod, "--", "sh", "-ec", script)


def claims(made: World) -> list[str]:
    return [each["metadata"]["name"] for each in made.items("pvc", "-A")]


def wait_for_cleanup(made: World) -> None:
    """Wait until only the volumes of the users' claims are left."""
    temporary = ("pods,cm,pvc,pv,volumesnapshots,volumesnapshotcontents", "-A", "-l", "backup.steersman.io/owner")
    eventually_sync(lambda: not made.items(*temporary), WAIT_S, 0.3)
    eventually_sync(lambda: len(made.items("pv")) == len(claims(made)), WAIT_S, 0.3)
