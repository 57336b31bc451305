"""The manifests of the load. Each namespace has 150 pods of about 4 kB, in 18 workloads."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import NamedTuple

SHAPE = (
    ("Deployment", 50),
    ("Deployment", 20),
    *[("Deployment", 5)] * 12,
    *[("StatefulSet", 5)] * 2,
    *[("Job", 5)] * 2,
)
PODS_PER_NAMESPACE = sum(size for _, size in SHAPE)
PODS_PER_NODE = 30
_VERSIONS = {
    "Deployment": "apps/v1",
    "StatefulSet": "apps/v1",
    "Job": "batch/v1",
    "ClusterRoleBinding": "rbac.authorization.k8s.io/v1",
}


def manifest(kind: str, name: str, namespace: str = "", labels: dict | None = None, **fields) -> dict:
    metadata = {"name": name, "labels": labels or {}} | ({"namespace": namespace} if namespace else {})
    return {"apiVersion": _VERSIONS.get(kind, "v1"), "kind": kind, "metadata": metadata, **fields}


def node(name: str, zone: int) -> dict:
    """Return a node that is ready."""
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    capacity = {"cpu": "16", "memory": "64Gi", "pods": "110", "ephemeral-storage": "200Gi"}
    ready = {"type": "Ready", "status": "True", "lastHeartbeatTime": now, "lastTransitionTime": now}
    labels = {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux", "topology.kubernetes.io/zone": f"z{zone}"}
    status = {"capacity": capacity, "allocatable": capacity, "conditions": [ready]}
    return manifest("Node", name, labels=labels, status=status)


class Workload(NamedTuple):
    """A Deployment, StatefulSet or Job. Its Service, ConfigMap and Secret have the same name."""

    kind: str
    namespace: str
    name: str
    size: int

    def service(self) -> dict:
        spec = {"selector": {"app": self.name}, "ports": [{"port": 80, "targetPort": "http"}]}
        return manifest("Service", self.name, self.namespace, spec=spec)

    def configuration(self) -> list[dict]:
        return [
            manifest("ConfigMap", self.name, self.namespace, data={"settings.yaml": "key: value\n" * 50}),
            manifest("Secret", self.name, self.namespace, stringData={"password": "x" * 32}),
        ]

    def manifest(self, version: str) -> dict:
        template = self.template(version)
        if self.kind == "Job":
            template["spec"]["restartPolicy"] = "Never"
            spec = {"parallelism": self.size, "completions": self.size, "template": template}
            return manifest("Job", f"{self.name}-{version}", self.namespace, spec=spec)
        spec = {"replicas": self.size, "selector": {"matchLabels": {"app": self.name}}, "template": template}
        if self.kind == "StatefulSet":
            spec["serviceName"] = self.name
        return manifest(self.kind, self.name, self.namespace, spec=spec)

    def template(self, version: str) -> dict:
        name = self.name
        labels = {"app": name, "version": version, "app.kubernetes.io/name": name}
        annotations = {"prometheus.io/scrape": "true", "prometheus.io/port": "9090", "checksum/config": "0123" * 16}
        spec = {
            "containers": [self._container(version)],
            "volumes": [
                {"name": "config", "configMap": {"name": name}},
                {"name": "secret", "secret": {"secretName": name}},
                {"name": "scratch", "emptyDir": {}},
            ],
            "securityContext": {"runAsNonRoot": True, "runAsUser": 1000},
        }
        metadata = {"labels": labels | {"app.kubernetes.io/part-of": self.namespace}, "annotations": annotations}
        return {"metadata": metadata, "spec": spec}

    def _container(self, version: str) -> dict:
        def probe(path: str) -> dict:
            return {"httpGet": {"path": path, "port": "http"}, "periodSeconds": 10, "timeoutSeconds": 2}

        place = f"{self.name}-in-{self.namespace}"
        env = [
            *({"name": f"APP_SETTING_NUMBER_{n}", "value": f"value-{n}-of-{place}"} for n in range(28)),
            {"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
            {"name": "POD_NAMESPACE", "valueFrom": {"fieldRef": {"fieldPath": "metadata.namespace"}}},
            {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": self.name, "key": "password"}}},
        ]
        return {
            "name": "app",
            "image": f"registry.example/{self.namespace}/{self.name}:{version}",
            "args": ["--listen=:8080", "--config=/etc/app/config/settings.yaml", "--log-format=json"],
            "ports": [{"name": "http", "containerPort": 8080}, {"name": "metrics", "containerPort": 9090}],
            "env": env,
            "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"cpu": "500m", "memory": "256Mi"}},
            "readinessProbe": probe("/ready"),
            "livenessProbe": probe("/alive"),
            "securityContext": {
                "allowPrivilegeEscalation": False,
                "readOnlyRootFilesystem": True,
                "capabilities": {"drop": ["ALL"]},
            },
            "volumeMounts": [
                {"name": each, "mountPath": f"/etc/app/{each}"} for each in ("config", "secret", "scratch")
            ],
        }


def workloads(namespaces: list[str]) -> list[Workload]:
    return [
        Workload(kind, namespace, f"{kind.lower()}-{number}", size)
        for namespace in namespaces
        for number, (kind, size) in enumerate(SHAPE)
    ]
