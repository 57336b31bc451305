"""Webhooks behind a Service, which the apiserver reaches through the node of their pod."""

from __future__ import annotations

import base64
from pathlib import Path

import pytest
from steersman import errors
from steersman.client import Api
from steersman.discovery.v1 import EndpointSlice

from tests.apiserver.objects import config_map, namespace, service
from tests.support.apiserver.node_agent import NodeAgent
from tests.support.apiserver.node_agent import agent as agent
from tests.support.apiserver.server import Served
from tests.support.apiserver.webhooks import configuration, enforce
from tests.support.eventually import eventually
from tests.support.webhook_server import denied, webhook_server


async def test_a_webhook_behind_a_service(served: Served, api: Api, agent: NodeAgent, tmp_path: Path) -> None:
    hooks = service("hooks", ports=(443,))
    await api.services.create(hooks)
    endpoints = EndpointSlice(address_type="IPv4")
    endpoints.metadata.name, endpoints.metadata.namespace = "hooks-1", "default"
    endpoints.metadata.labels["kubernetes.io/service-name"] = "hooks"
    endpoints.ports.add(name="p443", port=8443)
    endpoint = endpoints.endpoints.add(addresses=["10.1.0.5"], node_name="n1")
    endpoint.conditions.ready = True
    endpoint.target_ref.kind, endpoint.target_ref.namespace, endpoint.target_ref.name = "Pod", "default", "hook"
    await api.endpointslices.create(endpoints)
    await api.namespaces.create(namespace("shop"))
    registries = served.apiserver.registries
    await eventually(lambda: len(registries["steersman.discovery.v1.EndpointSlices"].cache) >= 2)
    async with webhook_server(tmp_path, lambda request: denied("asked"), "hooks.default.svc") as server:
        agent.port = server.port
        authority = base64.b64encode(server.authority).decode()
        config = {"service": {"namespace": "default", "name": "hooks"}, "caBundle": authority}
        await enforce(served, api, configuration("Validating", config))
        with pytest.raises(errors.Forbidden, match="asked"):
            await api.configmaps.create(config_map(namespace="shop"))
        assert agent.asked == [("default", "hook", 8443)]
        with pytest.raises(errors.Forbidden, match="asked"):
            await api.configmaps.create(config_map())
    with pytest.raises(errors.FailedPrecondition, match=r"webhook 'a\.example\.org'"):
        await api.configmaps.create(config_map(namespace="shop"))
