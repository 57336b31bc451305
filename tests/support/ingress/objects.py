"""Ingresses for tests."""

from __future__ import annotations

from steersman.networking.v1 import Ingress


def ingress(name: str, *paths: str, host: str = "a.example.com", created: int = 1, **annotations: str) -> Ingress:
    made = Ingress(metadata={"name": name, "namespace": "shop"})
    made.metadata.creation_timestamp.seconds = created
    for key, value in annotations.items():
        made.metadata.annotations[f"nginx.ingress.kubernetes.io/{key.replace('_', '-')}"] = value
    rule = made.spec.rules.add(host=host)
    for path in paths:
        found = rule.ingress_rule_value.http.paths.add(path=path, path_type="Prefix")
        found.backend.service.name, found.backend.service.port.number = name, 80
    return made
