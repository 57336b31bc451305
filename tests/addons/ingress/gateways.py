"""Objects of the Gateway API as plain data."""

from __future__ import annotations

from typing import Any

from addons.ingress.gateway_api.attachment import Attachments, GatewayObjects, attach
from addons.ingress.routing.routing_table import CONTROLLER

HTTP = {"name": "http", "port": 80, "protocol": "HTTP"}
HTTPS = {"name": "https", "port": 443, "protocol": "HTTPS", "tls": {"certificateRefs": [{"name": "web-tls"}]}}
ALL = {"allowedRoutes": {"namespaces": {"from": "All"}}}


def gateway(*listeners: dict[str, Any], namespace: str = "shop", created: int = 1) -> dict[str, Any]:
    """Return a Gateway with the name "edge"."""
    spec = {"gatewayClassName": "steersman", "listeners": list(listeners or (HTTP,))}
    return {"metadata": _metadata("edge", namespace, created), "spec": spec}


def route(name: str, *rules: dict[str, Any], namespace: str = "shop", created: int = 2, **spec: Any) -> dict[str, Any]:
    """Return a route with the Gateway of its namespace and the host a.example.com."""
    spec = {"parentRefs": [{"name": "edge"}], "hostnames": ["a.example.com"], "rules": list(rules), **spec}
    return {"metadata": _metadata(name, namespace, created), "spec": spec}


def rule(*services: str, path: str = "", **fields: Any) -> dict[str, Any]:
    """Return a rule that sends requests below a path to Services."""
    matches = {"matches": [{"path": {"value": path}}]} if path else {}
    return {"backendRefs": [{"name": service, "port": 80} for service in services], **matches, **fields}


def attached(*gateways: dict[str, Any], routes: list[dict[str, Any]], **objects: list[dict[str, Any]]) -> Attachments:
    """Attach HTTPRoutes. All Services and Secrets exist but those with the name "missing"."""
    classes = [{"metadata": {"name": "steersman"}, "spec": {"controllerName": CONTROLLER}}]
    return attach(
        GatewayObjects(
            {"gatewayclasses": classes, "gateways": gateways, "httproutes": routes, **objects},
            namespaces={"shop": {"team": "shop"}, "other": {"team": "other"}},
            exists=lambda _kind, _namespace, name: name != "missing",
            addresses=["198.18.0.1"],
        )
    )


def _metadata(name: str, namespace: str, created: int) -> dict[str, Any]:
    return {"name": name, "namespace": namespace, "creationTimestamp": f"2026-01-01T00:00:{created:02}Z"}
