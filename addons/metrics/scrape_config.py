"""The targets of VictoriaMetrics, in Prometheus' configuration format.

Jobs have the names that dashboards and alerts for Kubernetes expect.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

CADVISOR = "/metrics/cadvisor"
KUBE_STATE = "/metrics/kube-state"
_CONTROLLERS_PORT = 10252
# By job, the port of a component in each control plane.
_CONTROL_PLANE = {"apiserver": 6442, "kube-scheduler": 10251, "kube-controller-manager": _CONTROLLERS_PORT}
_STORE_PORT, _NODE_AGENT_PORT, _PROXY_PORT = 2381, 10255, 10249


@dataclass(frozen=True)
class Cluster:
    """Components to scrape.

    Attributes:
        controllers: "host:port" at which the controllers of a control plane serve metrics. They know all machines.
        pki: folder with the certificates of a control plane.
        has_cloud: whether the control planes have a cloud-controller-manager.
        has_ingress: whether they have the ingress addon.
        interval_s: time between two samples.
    """

    controllers: str
    pki: Path
    has_cloud: bool = False
    has_ingress: bool = False
    interval_s: float = 15.0


def render(cluster: Cluster) -> str:
    """Return the configuration as JSON, which is YAML too."""
    metrics = _tls(cluster.pki, "metrics.pem", "ca.crt")
    store = _tls(cluster.pki, "apiserver-store-client.pem", "store-ca.crt")
    optional = {"cloud-controller-manager": (cluster.has_cloud, 10253), "ingress": (cluster.has_ingress, 10254)}
    components = _CONTROL_PLANE | {name: port for name, (is_there, port) in optional.items() if is_there}

    def job(name: str, machines: str, port: int, path: str = "/metrics", tls: object = metrics) -> dict[str, Any]:
        return {
            "job_name": name,
            "scheme": "https",
            "metrics_path": path,
            "tls_config": tls,
            # The labels of kube-state-metrics and cAdvisor name the pod that is described, not the one that describes.
            "honor_labels": path != "/metrics",
            # Machines join and leave at any time.
            "http_sd_configs": [{"url": f"https://{cluster.controllers}/targets/{machines}", "tls_config": metrics}],
            "relabel_configs": [
                {"source_labels": ["__address__"], "target_label": "__address__", "replacement": f"$1:{port}"}
            ],
        }

    jobs = [
        *(job(name, "control-planes", port) for name, port in components.items()),
        job("etcd", "control-planes", _STORE_PORT, tls=store),
        job("kube-state-metrics", "control-planes", _CONTROLLERS_PORT, KUBE_STATE),
        job("kubelet", "nodes", _NODE_AGENT_PORT),
        job("cadvisor", "nodes", _NODE_AGENT_PORT, CADVISOR),
        job("kube-proxy", "nodes", _PROXY_PORT),
    ]
    settings = {"scrape_interval": f"{cluster.interval_s:g}s", "scrape_timeout": f"{cluster.interval_s * 2 / 3:g}s"}
    return json.dumps({"global": settings, "scrape_configs": jobs}, indent=1)


def _tls(pki: Path, identity: str, authority: str) -> dict[str, str]:
    file = str(pki / identity)
    return {"ca_file": str(pki / authority), "cert_file": file, "key_file": file}
