"""Services with the ways to them, the pods behind them, and the NetworkPolicies between."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING

from steersman import kinds
from steersman.controller.informer import Key
from steersman.dashboard.v1 import (
    Health,
    NetworkResponse,
    ObjectRequest,
    PolicySummary,
    Replica,
    Replicas,
    ServiceSummary,
    SummaryRequest,
)
from steersman.rules import selectors
from steersman.rules.services.endpoints import takes_requests

from steer.dashboard.data import entrances, summaries
from steer.dashboard.data.groups import Groups, itself
from steer.dashboard.data.live_kinds import Changes, LiveKinds
from steer.dashboard.data.replicas import replica_of, replicas
from steer.describe.network_policy import rules_in_words
from steer.why.facts import Facts
from steer.why.registry import diagnose
from steer.why.service import port_findings

if TYPE_CHECKING:
    from steersman.core.v1 import Pod, ServicePort
    from steersman.discovery.v1 import EndpointSlice
    from steersman.messages.types import Object

INGRESSES, POLICIES = "ingresses.networking.k8s.io", "networkpolicies.networking.k8s.io"
SLICES, SERVICE_NAME = "endpointslices.discovery.k8s.io", "kubernetes.io/service-name"
# Pods of one Service have the same labels, but for a few.
COMPARED_MAX = 10
# Pods whose labels are compared with those of a selector that selects nothing.
SIMILAR_MAX = 500


async def network(live: LiveKinds, request: SummaryRequest) -> AsyncIterator[NetworkResponse]:
    """Yield the Services, then those that change."""
    wanted = ["services", SLICES, INGRESSES, POLICIES, "pods", "events"]
    for route in entrances.ROUTES:
        with suppress(kinds.UnknownKindError):
            wanted.append(kinds.by_name(route).qualified_plural)
    async with live.follow_readable(dict.fromkeys(wanted, request.namespace)) as followed:
        async for response in summaries.stream(
            followed,
            ServiceSummaries(followed, request.namespace),
            lambda changed, removed: NetworkResponse(services=changed, removed=removed),
            lambda: NetworkResponse(complete=True),
        ):
            yield response


def _key(obj: Object) -> str:
    return f"{obj.metadata.namespace}/{obj.metadata.name}"


class ServiceSummaries:
    """Services by namespace and name, with those that do not exist although an Ingress leads to them."""

    def __init__(self, followed: Mapping[str, Changes], namespace: str) -> None:
        self._namespace = namespace
        # The second group has all Services of the namespace.
        self._services = Groups(followed.get("services"), lambda obj: [_key(obj), f"{obj.metadata.namespace}/"], itself)
        self._slices = Groups(
            followed.get(SLICES), lambda obj: [f"{obj.metadata.namespace}/{obj.metadata.labels[SERVICE_NAME]}"], itself
        )
        self._routes = [
            Groups(followed.get(each), entrances.services_of, itself) for each in (INGRESSES, *entrances.ROUTES)
        ]
        self._policies = Groups(followed.get(POLICIES), lambda obj: [f"{obj.metadata.namespace}/"], itself)
        self._events = Groups(followed.get("events"), lambda event: [event.involved_object.uid], itself)
        self._pods = followed.get("pods")
        self._unready: set[str] = set()

    def update(self) -> Iterable[str]:
        """Take in the changes."""
        changed = {key for groups in (self._services, self._slices, *self._routes) for key in groups.update()}
        for namespace in self._policies.update():
            changed |= {_key(service) for service in self._services[namespace].values()}
        changed_pods = self._pods.take() if self._pods is not None else []
        if self._events.update() or changed_pods:
            # Endpoints that are not ready change their state in words.
            changed |= self._unready
        return {key for key in changed if not key.endswith("/")}

    def summary(self, key: str, now: datetime) -> ServiceSummary | None:
        """Return a Service."""
        namespace, _, name = key.partition("/")
        self._unready.discard(key)
        if self._namespace and namespace != self._namespace:
            return None
        ways = [
            way
            for groups in self._routes
            for route in groups[key].values()
            for way in entrances.of_route(route, key, self._events[route.metadata.uid].values(), now)
        ]
        named = ObjectRequest(resource="services", namespace=namespace, name=name)
        service = next(iter(self._services[key].values()), None)
        if service is None:
            if not ways:
                return None
            problem = "this Service does not exist"
            return ServiceSummary(key=key, object=named, health=Health.HEALTH_BAD, problem=problem, entrances=ways)
        slices = list(self._slices[key].values())
        pods, found = self._endpoints(slices)
        shown = replicas(found)
        summary = ServiceSummary(
            key=key,
            object=named,
            type="Headless" if service.spec.cluster_ip == "None" else service.spec.type,
            health=_health(shown),
            addresses=[
                each for each in service.spec.cluster_ips or [service.spec.cluster_ip] if each not in ("", "None")
            ],
            ports=[_port(port) for port in service.spec.ports],
            entrances=[*ways, *entrances.of_service(service)],
            replicas=shown,
            policies=self._policies_of(f"{namespace}/", pods),
        )
        if service.spec.type == "ExternalName":
            summary.health = Health.HEALTH_UNSPECIFIED
            summary.addresses[:] = [service.spec.external_name]
        elif not shown.good or shown.bad or shown.progressing:
            self._unready.add(key)
            if not pods and self._pods is not None:
                pods = [pod for pod in self._pods.objects.list() if pod.metadata.namespace == namespace][:SIMILAR_MAX]
            events = list(self._events[service.metadata.uid].values())
            summary.problem = diagnose(
                "Service", Facts(service, now, events=events, pods=pods, endpoints=slices)
            ).problem
        elif len(pods) < len(found) and service.spec.selector:
            # The endpoints have arrived before their pods.
            self._unready.add(key)
        if shown.good and (ports := port_findings(Facts(service, now, pods=pods))):
            # A number that no container declares is only suspicious, because declaring ports is optional.
            worst = min(ports, key=lambda finding: finding.good)
            if not worst.good or not summary.problem:
                summary.health = Health.HEALTH_PROGRESSING if worst.good else Health.HEALTH_BAD
                summary.problem = worst.text
        return summary

    def _endpoints(self, slices: Sequence[EndpointSlice]) -> tuple[list[Pod], list[Replica]]:
        """Return the pods behind the endpoints, and their states as endpoints. There is one for each IP family."""
        pods: dict[str, Pod] = {}
        found: dict[str, Replica] = {}
        for each in slices:
            for endpoint in each.endpoints:
                name = endpoint.target_ref.name or ", ".join(endpoint.addresses)
                if name in found:
                    continue
                pod = self._pods.objects.get(Key(each.metadata.namespace, name)) if self._pods is not None else None
                if pod is not None:
                    pods[name] = pod
                if takes_requests(endpoint):
                    found[name] = Replica(name=name, health=Health.HEALTH_GOOD)
                    continue
                replica = replica_of(pod) if pod is not None else Replica(name=name)
                if replica.health != Health.HEALTH_BAD:
                    replica.health, replica.text = Health.HEALTH_PROGRESSING, replica.text or "not ready"
                found[name] = replica
        return list(pods.values()), list(found.values())

    def _policies_of(self, namespace: str, pods: Sequence[Pod]) -> list[PolicySummary]:
        found = []
        for policy in self._policies[namespace].values():
            selector = selectors.selector_of(policy.spec.pod_selector, present=True)
            if any(selector.matches(pod.metadata.labels) for pod in pods[:COMPARED_MAX]):
                named = ObjectRequest(resource=POLICIES, namespace=policy.metadata.namespace, name=policy.metadata.name)
                found.append(PolicySummary(object=named, rules=rules_in_words(policy)))
        return sorted(found, key=lambda policy: policy.object.name)


def _health(shown: Replicas) -> Health:
    if not shown.good:
        return Health.HEALTH_BAD
    return Health.HEALTH_PROGRESSING if shown.bad or shown.progressing else Health.HEALTH_GOOD


def _port(port: ServicePort) -> str:
    """Return a port with its target: "80 → 8080", "53/UDP"."""
    target = port.target_port.str_val or (str(port.target_port.int_val) if port.target_port.int_val else "")
    protocol = "" if port.protocol in ("", "TCP") else f"/{port.protocol}"
    return f"{port.port}{protocol}" + (f" → {target}" if target not in ("", str(port.port)) else "")
