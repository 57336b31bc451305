"""Configurations of admission webhooks."""

from __future__ import annotations

from typing import Any

import yaml
from steersman.client import Api
from steersman.messages import codec

from tests.support.apiserver.server import Served
from tests.support.eventually import eventually

PACKAGE = "steersman.admissionregistration.v1"
CONFIGURATION = """
apiVersion: admissionregistration.k8s.io/v1
kind: {kind}
metadata: {{name: {name}}}
webhooks:
- name: a.example.org
  sideEffects: None
  admissionReviewVersions: [v1]
  clientConfig: {{}}
  rules:
  - {{apiGroups: [""], apiVersions: [v1], operations: ["*"], resources: [configmaps]}}
"""
ADD_A = {"op": "add", "path": "/data/a", "value": "1"}


def configuration(kind: str, client_config: dict[str, Any], name: str = "test", **webhook: Any) -> Any:
    data = yaml.safe_load(CONFIGURATION.format(kind=f"{kind}WebhookConfiguration", name=name))
    data["webhooks"][0] |= {"clientConfig": client_config, **webhook}
    return codec.decode_object(data)


async def enforce(served: Served, api: Api, *made: Any) -> None:
    """Create configurations, and wait until they are in effect."""
    for each in made:
        kind = type(each).__name__
        client = api.validatingwebhookconfigurations if kind.startswith("V") else api.mutatingwebhookconfigurations
        before = len(served.apiserver.registries[f"{PACKAGE}.{kind}s"].cache)
        await client.create(each)
        cache = served.apiserver.registries[f"{PACKAGE}.{kind}s"].cache
        await eventually(lambda cache=cache, before=before: len(cache) > before)
