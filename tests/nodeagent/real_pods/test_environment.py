"""Environment variables, with real containers."""

from __future__ import annotations

import pytest

from tests.nodeagent.cluster import Cluster
from tests.support.eventually import eventually

pytestmark = pytest.mark.root


async def test_environment_from_everywhere(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {colour: red, level: "3"}
---
apiVersion: v1
kind: Secret
metadata: {name: keys}
data: {password: czNjcmV0}
---
apiVersion: v1
kind: Service
metadata: {name: data-base}
spec: {clusterIP: 10.96.0.77, ports: [{name: sql, port: 5432, protocol: TCP}]}
---
apiVersion: v1
kind: Pod
metadata: {name: env, labels: {tier: a}}
spec:
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, "env; echo 'arg=$(GREETING)'; sleep 1000"]
    resources: {limits: {cpu: 250m, memory: 32Mi}}
    envFrom: [{prefix: CFG_, configMapRef: {name: settings}}]
    env:
    - {name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
    - {name: TIER, valueFrom: {fieldRef: {fieldPath: "metadata.labels['tier']"}}}
    - {name: PASSWORD, valueFrom: {secretKeyRef: {name: keys, key: password}}}
    - {name: COLOUR, valueFrom: {configMapKeyRef: {name: settings, key: colour}}}
    - {name: MISSING, valueFrom: {configMapKeyRef: {name: settings, key: nothing, optional: true}}}
    - {name: MEMORY, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}}
    - {name: GREETING, value: "hi $(NAME) $$(NAME) $(UNKNOWN) $(DATA_BASE_SERVICE_HOST)"}
    terminationMessagePath: /tmp/message
""")
    pod = await cluster.ready("env")
    path = cluster.agent.folders.log("default", "env", pod.metadata.uid, "main", 0)
    await eventually(lambda: "arg=" in path.read_text())
    lines = [line.split(" ", 3)[3] for line in path.read_text().splitlines()]
    values = dict(line.split("=", 1) for line in lines if "=" in line)
    assert values["CFG_colour"] == "red"
    assert values["CFG_level"] == "3"
    assert values["NAME"] == "env"
    assert values["IP"] == pod.status.pod_ip
    assert values["TIER"] == "a"
    assert values["PASSWORD"] == "s3cret"
    assert values["COLOUR"] == "red"
    assert "MISSING" not in values
    assert values["MEMORY"] == "32"
    assert values["GREETING"] == "hi env $(NAME) $(UNKNOWN) 10.96.0.77"
    assert values["arg"] == values["GREETING"]
    assert values["DATA_BASE_SERVICE_PORT_SQL"] == "5432"
    assert values["DATA_BASE_PORT_5432_TCP"] == "tcp://10.96.0.77:5432"
    assert pod.status.qos_class == "Guaranteed"


async def test_a_container_waits_for_a_config_map_that_is_missing(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: waits}
spec:
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, "1000"]
    envFrom: [{configMapRef: {name: later}}]
""")

    async def config_error() -> bool:
        status = await cluster.status_of("waits")
        return status.state.waiting.reason == "CreateContainerConfigError"

    await cluster.until(config_error)
    assert 'configmap "later" not found' in (await cluster.status_of("waits")).state.waiting.message
    await cluster.apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: later}, data: {a: b}}")
    await cluster.ready("waits", 3)


async def test_variables_come_from_a_file_that_an_init_container_wrote(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: told}
spec:
  restartPolicy: Never
  volumes: [{name: shared, emptyDir: {}}]
  initContainers:
  - name: writes
    image: steersman.local/busybox:1
    command: [sh, -c, "printf \\"# made here\\\\nWORD='two words'\\\\nOTHER=x\\\\n\\" >/shared/file"]
    volumeMounts: [{name: shared, mountPath: /shared}]
  containers:
  - name: reads
    image: steersman.local/busybox:1
    command: [sh, -c, 'echo "$TAKEN" >/dev/termination-log']
    env:
    - {name: TAKEN, valueFrom: {fileKeyRef: {volumeName: shared, path: file, key: WORD}}}
    - {name: NONE, valueFrom: {fileKeyRef: {volumeName: shared, path: none, key: X, optional: true}}}
""")
    pod = await cluster.phase("told", "Succeeded")
    assert pod.status.container_statuses[0].state.terminated.message == "two words\n"
