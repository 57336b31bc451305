"""Programs that run in the pods of a lab."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

from tests.e2e.cluster import World
from tests.support import grpc_traffic

PROGRAM = Path(grpc_traffic.__file__)
# Pods have the Python of this computer, at the same paths.
FOLDERS = {"/usr": "/usr", "/lib": "/usr/lib", "/lib64": "/usr/lib64", sys.prefix: sys.prefix}
FOLDERS |= {sys.base_prefix: sys.base_prefix, str(PROGRAM.parent): str(PROGRAM.parent)}


def deployment(name: str, replicas: int, command: list[str], **fields: Any) -> dict[str, Any]:
    mounts = [{"name": f"v{i}", "mountPath": path, "readOnly": True} for i, path in enumerate(FOLDERS)]
    volumes = [{"name": f"v{i}", "hostPath": {"path": path}} for i, path in enumerate(FOLDERS.values())]
    pod_name = {"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}
    container = {
        "name": name,
        "image": "steersman.local/busybox:1",
        "command": command,
        "env": [pod_name],
        "volumeMounts": mounts,
        **fields,
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": name}},
            "template": {
                "metadata": {"labels": {"app": name}},
                "spec": {"containers": [container], "volumes": volumes, "terminationGracePeriodSeconds": 10},
            },
        },
    }


PYTHON = [sys.executable, str(PROGRAM)]
CALLER = deployment("caller", 1, ["sleep", "3600"])
PLACE = "/var/run/secrets/kubernetes.io/serviceaccount"


def in_pod(cluster: World, pod: str, file: str) -> str:
    return cluster.steer("exec", pod, "--", "cat", f"{PLACE}/{file}")


def account_in_pod(cluster: World, tmp_path: Path) -> list[str]:
    """Return the namespace and user of the SDK with a pod's files and variables, in its node's network."""
    pod = cluster.pods()[0]
    name, node = pod["metadata"]["name"], pod["spec"]["nodeName"]
    for file in ("token", "ca.crt", "namespace"):
        (tmp_path / file).write_text(in_pod(cluster, name, file))
    variables = dict(
        line.partition("=")[::2] for line in cluster.steer("exec", name, "--", "env").splitlines() if "=" in line
    )
    script = """
import asyncio, json, sys
from pathlib import Path
from steersman import config, auth_reviews
from steersman.authentication.v1 import SelfSubjectReview
from steersman.client import connect
context = config.in_pod(json.loads(sys.argv[1]), Path(sys.argv[2]))
async def main():
    async with connect(context) as api:
        print(context.namespace, (await auth_reviews.ask(api, SelfSubjectReview())).status.user_info.username)
asyncio.run(main())
"""
    machine = next(each for each in cluster.lab.nodes if each.name == node)
    done = cluster.inside(machine, sys.executable, "-c", script, json.dumps(variables), str(tmp_path))
    assert done.code == 0, done.err
    return done.out.split()
