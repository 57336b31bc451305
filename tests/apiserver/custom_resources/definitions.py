"""CustomResourceDefinitions for tests."""

from __future__ import annotations

from typing import Any

from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.client import Api, ResourceClient
from steersman.custom_resources.kind import kinds_of
from steersman.messages import codec

SPEC = {
    "type": "object",
    "properties": {
        "cronSpec": {"type": "string"},
        "image": {"type": "string"},
        "replicas": {"type": "integer"},
    },
}
STATUS = {"type": "object", "properties": {"replicas": {"type": "integer"}, "labelSelector": {"type": "string"}}}


def version(name: str = "v1", *, spec: Any = None, **more: Any) -> dict[str, Any]:
    """Return a version with a schema for the spec; `more` has further fields of the version."""
    properties = {"spec": SPEC if spec is None else spec, "status": STATUS}
    schema = {"openAPIV3Schema": {"type": "object", "properties": properties}}
    return {"name": name, "served": True, "storage": True, "schema": schema, "subresources": {"status": {}}, **more}


def definition(*versions: dict[str, Any], kind: str = "CronTab", **more: Any) -> CustomResourceDefinition:
    """Return a definition; `more` has further fields of its spec."""
    plural = f"{kind.lower()}s"
    spec = {
        "group": "stable.example.com",
        "names": {"plural": plural, "kind": kind, "shortNames": [kind[:2].lower()]},
        "scope": "Namespaced",
        "versions": list(versions) or [version()],
        **more,
    }
    return codec.decode(CustomResourceDefinition, {"metadata": {"name": f"{plural}.stable.example.com"}, "spec": spec})


async def create(api: Api, wanted: CustomResourceDefinition) -> ResourceClient[Any]:
    """Create a definition and return the client of its preferred version."""
    return client_of(api, await api.resource(CustomResourceDefinition).create(wanted))


def client_of(api: Api, created: CustomResourceDefinition, version_name: str = "") -> ResourceClient[Any]:
    """Return the client of a version; without a name, of the preferred one."""
    kind = next(kind for kind in kinds_of(created) if version_name in ("", kind.version))
    return api.resource(kind)


def custom(client: ResourceClient[Any], name: str, **fields: Any) -> Any:
    """Return an object of a custom kind, from plain data."""
    return codec.decode(client.kind.message, {"metadata": {"name": name}, **fields})
