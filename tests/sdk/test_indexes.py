"""Indexes that find pods by labels, and Services by the pods that they select."""

from __future__ import annotations

import itertools
import random

import pytest
from steersman.controller.indexes import (
    BY_LABEL,
    BY_NAMESPACE,
    BY_SELECTOR,
    label_of,
    namespace_of,
    selected_by,
    selector_of,
    services_of,
    with_labels,
)
from steersman.controller.informer import SharedObjects, key_of
from steersman.core.v1 import Pod, Service
from steersman.rules.selectors import parse


@pytest.mark.parametrize("seed", range(5))
def test_services_and_pods_find_each_other(seed: int) -> None:
    order = random.Random(seed)

    def labels() -> dict[str, str]:
        return {key: order.choice("xy") for key in order.sample("abc", order.randint(0, 3))}

    pods: SharedObjects[Pod] = SharedObjects()
    services: SharedObjects[Service] = SharedObjects()
    pods.add_index(BY_LABEL, label_of)
    services.add_index(BY_SELECTOR, selector_of)
    for number in range(200):
        metadata = {"name": f"o{number % 100}", "namespace": order.choice(["n", "m"])}
        pod = Pod(metadata={**metadata, "labels": labels()})
        service = Service(metadata=metadata, spec={"selector": labels()})
        pods.replace(key_of(pod), pod, pod)
        services.replace(key_of(service), service, service)

    def selects(service: Service, pod: Pod) -> bool:
        wanted = dict(service.spec.selector).items()
        return (
            service.metadata.namespace == pod.metadata.namespace
            and bool(wanted)
            and wanted <= dict(pod.metadata.labels).items()
        )

    for pod in pods.list():
        expected = {key_of(service) for service in services.list() if selects(service, pod)}
        assert {key_of(service) for service in services_of(services, pod)} == expected
    for service in services.list():
        if service.spec.selector:
            expected = {key_of(pod) for pod in pods.list() if selects(service, pod)}
            found = with_labels(pods, service.metadata.namespace, service.spec.selector)
            assert {key_of(pod) for pod in found} == expected


@pytest.mark.parametrize("text", ["", "a=x", "a=x,b", "a=x,a=y", "a in (x,y)", "a=x,b!=y", "!a"])
def test_a_selector_finds_its_pods(text: str) -> None:
    pods: SharedObjects[Pod] = SharedObjects()
    pods.add_index(BY_LABEL, label_of)
    pods.add_index(BY_NAMESPACE, namespace_of)
    for number, (namespace, a, b) in enumerate(itertools.product("nm", ["x", "y", ""], ["x", "y", ""])):
        labels = {key: value for key, value in (("a", a), ("b", b)) if value}
        pod = Pod(metadata={"name": str(number), "namespace": namespace, "labels": labels})
        pods.replace(key_of(pod), pod, pod)
    selector = parse(text)
    expected = [pod for pod in pods.list() if pod.metadata.namespace == "n" and selector.matches(pod.metadata.labels)]
    assert selected_by(pods, "n", selector) == expected
