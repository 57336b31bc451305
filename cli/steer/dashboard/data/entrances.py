"""The ways from outside to Services: Ingresses, routes of the Gateway API, node ports and load balancers."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Any

from steersman import kinds
from steersman.dashboard.v1 import Entrance, ObjectRequest
from steersman.messages import codec

from steer.why.facts import Facts
from steer.why.registry import diagnose

if TYPE_CHECKING:
    from google.protobuf.message import Message
    from steersman.core.v1 import Event, Service
    from steersman.networking.v1 import Ingress


ROUTES = ("httproutes.gateway.networking.k8s.io", "grpcroutes.gateway.networking.k8s.io")


def of_service(service: Service) -> Iterator[Entrance]:
    """Yield the addresses of a Service that are reached from outside."""
    named = _name(service)
    spec = service.spec
    for point in service.status.load_balancer.ingress:
        for port in spec.ports:
            yield Entrance(object=named, kind="load balancer", address=f"{point.ip or point.hostname}:{port.port}")
    if spec.type == "LoadBalancer" and not service.status.load_balancer.ingress:
        yield Entrance(object=named, kind="load balancer", problem="no address yet")
    for address in spec.external_ips:
        for port in spec.ports:
            yield Entrance(object=named, kind="external IP", address=f"{address}:{port.port}")
    for port in spec.ports:
        if port.node_port and spec.type == "NodePort":
            yield Entrance(object=named, kind="node port", address=f"any node:{port.node_port}")


def services_of(obj: Message) -> list[str]:
    """Return the keys of the Services to which an Ingress or a route leads."""
    return list(dict.fromkeys(service for service, _ in _targets(obj)))


def of_route(obj: Message, service: str, events: Iterable[Event], now: datetime) -> Iterator[Entrance]:
    """Yield the URLs that lead from an Ingress or a route to a Service."""
    kind = kinds.of(obj).kind
    problem = diagnose(kind, Facts(obj, now, events=list(events))).problem
    for key, address in _targets(obj):
        if key == service:
            yield Entrance(object=_name(obj), kind=kind, address=address, problem=problem)


def _name(obj: Any) -> ObjectRequest:
    metadata = obj.metadata
    return ObjectRequest(resource=kinds.of(obj).qualified_plural, namespace=metadata.namespace, name=metadata.name)


def _targets(obj: Any) -> Iterator[tuple[str, str]]:
    """Yield the keys of Services with the URLs that lead to them."""
    if kinds.of(obj).kind == "Ingress":
        yield from _of_ingress(obj)
        return
    try:
        yield from list(_of_route(codec.encode(obj), obj.metadata.namespace))
    except (AttributeError, KeyError, TypeError):
        # The cluster's definition of the kind may allow objects of any form.
        return


def _of_ingress(ingress: Ingress) -> Iterator[tuple[str, str]]:
    namespace, spec = ingress.metadata.namespace, ingress.spec
    secure = {host for tls in spec.tls for host in tls.hosts}
    if spec.default_backend.service.name:
        yield f"{namespace}/{spec.default_backend.service.name}", "all other requests"
    for rule in spec.rules:
        scheme = "https" if rule.host in secure else "http"
        for path in rule.ingress_rule_value.http.paths:
            if path.backend.service.name:
                yield f"{namespace}/{path.backend.service.name}", f"{scheme}://{rule.host or '*'}{path.path or '/'}"


def _of_route(data: Mapping[str, Any], namespace: str) -> Iterator[tuple[str, str]]:
    spec = data.get("spec", {})
    for rule in spec.get("rules", []):
        paths = []
        for match in rule.get("matches", []):
            path, method = match.get("path", {}).get("value", ""), match.get("method", {})
            called = (
                f"/{method.get('service', '*')}/{method.get('method', '*')}"
                if isinstance(method, dict) and method
                else ""
            )
            paths.append(path or called or "/")
        for backend in rule.get("backendRefs", []):
            if backend.get("kind", "Service") != "Service":
                continue
            key = f"{backend.get('namespace') or namespace}/{backend['name']}"
            share = f" (weight {backend['weight']})" if backend.get("weight", 1) != 1 else ""
            for host in spec.get("hostnames", []) or ["*"]:
                for path in paths or ["/"]:
                    yield key, f"{host}{path}{share}"
