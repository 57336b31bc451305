"""Objects and scripts for conformance tests."""

from __future__ import annotations

import sys

from steersman.apps.v1 import ReplicaSet
from steersman.core.v1 import Pod, ReplicationController

ASK = (sys.executable, "-c", "import sys,urllib.request as r; print(r.urlopen(sys.argv[1], timeout=5).read().decode())")


def pod(name: str = "p", namespace: str = "doomed") -> Pod:
    made = Pod(metadata={"name": name, "namespace": namespace})
    made.spec.containers.add(name="main", image="web:1")
    return made


def replication_controller(name: str = "rc", replicas: int = 3) -> ReplicationController:
    made = ReplicationController(metadata={"name": name, "namespace": "default"})
    made.spec.replicas = replicas
    made.spec.template.metadata.labels["app"] = name
    made.spec.template.spec.containers.add(name="main", image="web:1")
    return made


def replica_set(name: str = "rs", replicas: int = 1) -> ReplicaSet:
    made = ReplicaSet(metadata={"name": name, "namespace": "default"})
    made.spec.replicas = replicas
    made.spec.selector.match_labels["app"] = name
    made.spec.template.metadata.labels["app"] = name
    made.spec.template.spec.containers.add(name="main", image="web:1")
    return made
