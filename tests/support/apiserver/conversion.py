"""A custom kind with two versions, and its conversion."""

from __future__ import annotations

from typing import Any

from steersman.apiextensions.v1 import CustomResourceDefinition

from tests.apiserver.custom_resources.definitions import definition, version

# Version v1 has one field for what are two in v2, as in Kubernetes' own example.
TOGETHER = {"type": "object", "properties": {"hostPort": {"type": "string"}}}
APART = {"type": "object", "properties": {"host": {"type": "string"}, "port": {"type": "string"}}}


def two_versions(client_config: dict[str, Any], storage: str = "v1") -> CustomResourceDefinition:
    conversion = {
        "strategy": "Webhook",
        "webhook": {"clientConfig": client_config, "conversionReviewVersions": ["v1"]},
    }
    return definition(
        version("v1", spec=TOGETHER, storage=storage == "v1"),
        version("v2", spec=APART, storage=storage == "v2"),
        conversion=conversion,
    )


def converted(request: dict[str, Any]) -> dict[str, Any]:
    """Answer a ConversionReview."""
    objects = []
    for obj in request["objects"]:
        spec = obj.get("spec", {})
        if request["desiredAPIVersion"].endswith("v2"):
            host, _, port = spec.get("hostPort", "").partition(":")
            spec = {"host": host, "port": port}
        else:
            spec = {"hostPort": f"{spec.get('host', '')}:{spec.get('port', '')}"}
        objects.append({**obj, "apiVersion": request["desiredAPIVersion"], "spec": spec})
    return {"convertedObjects": objects, "result": {"status": "Success"}}
