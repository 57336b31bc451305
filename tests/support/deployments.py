"""Deployments for tests."""

from __future__ import annotations

from steersman.apps.v1 import Deployment


def deployment(name: str, replicas: int) -> Deployment:
    labels = {"app": name}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "web:1"}]}}
    spec = {"replicas": replicas, "selector": {"match_labels": labels}, "template": template}
    return Deployment(metadata={"name": name, "namespace": "default"}, spec=spec)
