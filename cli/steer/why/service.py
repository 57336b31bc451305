"""Diagnosis of Services."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from steersman.rules import selectors
from steersman.rules.conditions import condition
from steersman.rules.services.endpoints import takes_requests

from steer.selection.suggestions import closest
from steer.why.facts import Explanation, Facts, Finding, deletion, diagnose, join_names, newest

if TYPE_CHECKING:
    from steersman.core.v1 import Service


def diagnose_service(facts: Facts[Service]) -> Explanation:
    """Diagnose a Service: its endpoints, and why there are none."""
    service = facts.obj
    name = f"service/{service.metadata.name}"
    findings: list[Finding | None] = [deletion(facts, name)]
    if service.spec.type == "ExternalName":
        return diagnose(facts, name, f"is an alias for {service.spec.external_name}", findings, good=True)
    ready = [endpoint for each in facts.endpoints for endpoint in each.endpoints if takes_requests(endpoint)]
    addresses = sorted({address for endpoint in ready for address in endpoint.addresses})
    state = f"has {len(addresses)} ready endpoint{'s' if len(addresses) != 1 else ''}"
    if addresses:
        state += f": {join_names(addresses, 3)}"
    else:
        state = "has no ready endpoints"
    for ingress in service.status.load_balancer.ingress:
        announced = newest(facts.events, "AddressAnnounced", containing=f" {ingress.ip}") if ingress.ip else None
        if announced is not None:
            state += f"; {ingress.ip} answers from node {announced.source.host}"
    if service.spec.selector:
        findings += _selected(facts)
    elif not addresses:
        findings.append(
            Finding(
                "the Service has no selector, and no EndpointSlices were created for it",
                (),
                ("add spec.selector, or create an EndpointSlice",),
            )
        )
    findings += port_findings(facts)
    if service.spec.type == "LoadBalancer" and not service.status.load_balancer.ingress:
        findings.append(
            Finding(
                "no load balancer was provisioned",
                (),
                ("this requires a cloud controller; without one, use type NodePort",),
                good=bool(addresses),
            )
        )
    return diagnose(facts, name, state, findings, good=bool(addresses))


def _selected(facts: Facts[Service]) -> list[Finding | None]:
    service = facts.obj
    wanted = selectors.of_map(service.spec.selector)
    chosen = [pod for pod in facts.pods if wanted.matches(pod.metadata.labels)]
    if not chosen:
        return [
            Finding(f"no pod has the labels {wanted}", tuple(_similar_labels(facts)), ("steer get pods --show-labels",))
        ]
    unready = []
    for pod in chosen:
        ready = condition(pod, "Ready")
        if pod.status.phase in ("Succeeded", "Failed") or ready is None or ready.status != "True":
            unready.append(pod)
    if not unready:
        return []
    first = unready[0].metadata.name
    return [
        Finding(
            f"{len(unready)} of {len(chosen)} selected pods are not ready",
            (join_names([pod.metadata.name for pod in unready]),),
            (f"steer why pod/{first}",),
            good=False,
        )
    ]


def _similar_labels(facts: Facts[Service]) -> Iterator[str]:
    """Compare each label of the selector with the labels of existing pods."""
    wanted = dict(facts.obj.spec.selector)
    for key, value in sorted(wanted.items()):
        values = sorted({pod.metadata.labels[key] for pod in facts.pods if key in pod.metadata.labels})
        close = closest(value, values)
        if value in values:
            yield f"{key}={value}: matches some pods"
        elif close:
            yield f"{key}={value}: no pod matches; did you mean {key}={close}?"
        elif values:
            yield f"{key}={value}: no pod matches; existing values: {join_names(values)}"
        else:
            other = closest(key, {label for pod in facts.pods for label in pod.metadata.labels})
            yield f"no pod has the label {key}" + (f"; did you mean {other}?" if other else "")


def port_findings(facts: Facts[Service]) -> list[Finding]:
    """Find target ports that no container of the selected pods declares."""
    service = facts.obj
    if not service.spec.selector:
        return []
    wanted = selectors.of_map(service.spec.selector)
    chosen = [pod for pod in facts.pods if wanted.matches(pod.metadata.labels)]
    offered = [port for pod in chosen for container in pod.spec.containers for port in container.ports]
    found: list[Finding] = []
    for port in service.spec.ports:
        target = port.target_port
        names, numbers = {each.name for each in offered if each.name}, {each.container_port for each in offered}
        if target.type == 1 and chosen and target.str_val not in names:
            close = closest(target.str_val, names)
            hint = (
                f"; did you mean {close!r}?" if close else f"; available: {join_names(sorted(names))}" if names else ""
            )
            found.append(
                Finding(
                    f"port {port.port}: no container has a port named {target.str_val!r}{hint}",
                    (),
                    ("correct targetPort",),
                )
            )
        number = target.int_val or port.port
        if target.type != 1 and numbers and number not in numbers:
            there = join_names([str(each) for each in sorted(numbers)])
            found.append(
                Finding(
                    f"port {port.port}: target port {number} is not declared by the containers, only {there}",
                    (),
                    ("this may be correct: declaring container ports is optional",),
                    good=True,
                )
            )
    return found
