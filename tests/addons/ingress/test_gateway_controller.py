"""The controller of Ingresses and Gateways, with an apiserver and without nginx."""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import AsyncIterator, Callable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

import pytest
from steersman import kinds
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.controller.event_recorder import EventRecorder
from steersman.core.v1 import Secret
from steersman.custom_resources import discovery
from steersman.messages import codec
from steersman.server.pki import Authority
from steersman.testing import ControlPlane, control_plane

from addons.ingress.backends import Backends
from addons.ingress.controller import IngressController
from addons.ingress.gateway_api.follower import PLURALS
from tests.addons.ingress.gateways import HTTPS, gateway, route, rule
from tests.apiserver.objects import service
from tests.support.eventually import eventually
from tests.support.ingress.objects import ingress


@dataclass
class Entries:
    """Remembers what nginx would be given."""

    on_start: Callable[[], None] = lambda: None
    entries: dict[str, str] = field(default_factory=dict)
    counts: list[int] = field(default_factory=list)

    async def give(self, entries: Mapping[str, str]) -> None:
        self.entries = {**entries}
        self.counts.append(len(self.hosts))

    @property
    def hosts(self) -> Any:
        return json.loads(self.entries.get("routes", "{}")).get("hosts", {})


@dataclass
class World:
    """A control plane with the controller."""

    plane: ControlPlane
    engine: Entries
    controller: IngressController

    async def create(self, plural: str, data: dict[str, Any]) -> Any:
        metadata = {**data["metadata"], "namespace": "default"}
        metadata.pop("creationTimestamp")
        client = self.plane.api.resource(plural)
        return await client.create(codec.decode(client.kind.message, {**data, "metadata": metadata}))

    async def status(self, plural: str, name: str) -> Any:
        return codec.encode(await self.plane.api.resource(plural).get(name, namespace="default")).get("status", {})


@pytest.fixture
async def world() -> AsyncIterator[World]:
    async with control_plane("controllers") as plane:
        api = await plane.connect("system:ingress")
        engine = Entries()
        recorder = EventRecorder(api, "ingress", clock=plane.clock)
        backends = Backends(api, plane.clock)
        controller = IngressController(api, engine, backends, lambda: ["198.18.0.1"], recorder, plane.clock)
        running = [asyncio.create_task(each.run()) for each in (controller, recorder)]
        try:
            yield World(plane, engine, controller)
        finally:
            for task in running:
                task.cancel()
            await asyncio.gather(*running, return_exceptions=True)


async def test_gateways_work_in_a_cluster_that_did_not_have_them(world: World) -> None:
    api = world.plane.api

    async def are_defined() -> bool:
        return {each.plural for each in await discovery.load(api)} >= {*PLURALS}

    await eventually(are_defined, 20)
    await world.create("gateways", gateway())
    split = rule("web", "web")
    split["backendRefs"][0]["weight"] = 0
    await world.create("httproutes", route("web", split))

    async def conditions(name: str = "web") -> dict[str, str]:
        parents = (await world.status("httproutes", name)).get("parents", [])
        return {each["type"]: each["reason"] for parent in parents for each in parent["conditions"]}

    async def lacks_its_service() -> bool:
        return await conditions() == {"Accepted": "Accepted", "ResolvedRefs": "BackendNotFound"}

    await eventually(lacks_its_service, 20)
    await api.services.create(
        codec.decode(
            api.services.kind.message,
            {"metadata": {"name": "web", "namespace": "default"}, "spec": {"ports": [{"port": 80}]}},
        )
    )

    async def is_complete() -> bool:
        return await conditions() == {"Accepted": "Accepted", "ResolvedRefs": "ResolvedRefs"}

    await eventually(is_complete, 20)
    [made] = world.engine.hosts["a.example.com"]
    assert [(each["weight"], each["backend"]) for each in made["rule"]["targets"]] == [(1, "default/web:80")]

    async def is_programmed() -> bool:
        found = await world.status("gateways", "edge")
        return bool(found.get("addresses")) and found["listeners"][0]["attachedRoutes"] == 1

    await eventually(is_programmed, 20)
    # An unchanged status is not written again.
    before = await api.resource("httproutes").get("web", namespace="default")
    await world.create("httproutes", route("other", rule("web", path="/other")))
    await eventually(lambda: conditions("other"), 20)
    assert len(world.engine.hosts["a.example.com"]) == 2
    assert await api.resource("httproutes").get("web", namespace="default") == before

    # Routes are served while their definition changes.
    def add_field(definition: Any) -> None:
        schema = json.loads(definition.spec.versions[0].schema.open_api_v3_schema.raw)
        schema["properties"]["spec"]["properties"]["more"] = {"type": "string"}
        definition.spec.versions[0].schema.open_api_v3_schema.raw = json.dumps(schema).encode()

    world.engine.counts.clear()
    await api.resource(CustomResourceDefinition).modify("httproutes.gateway.networking.k8s.io", add_field)
    await discovery.load(api)
    await world.create("httproutes", route("third", rule("web"), hostnames=["b.example.com"], more="x"))
    await eventually(lambda: len(world.engine.hosts) == 2, 20)
    assert 0 not in world.engine.counts

    await api.resource(CustomResourceDefinition).delete("httproutes.gateway.networking.k8s.io")
    await eventually(lambda: not world.engine.hosts, 20)


async def test_certificates_that_browsers_reject_are_reported(world: World) -> None:
    api, now = world.plane.api, world.plane.clock.now()
    authority = Authority.create("ca", now=now - timedelta(days=400))

    async def store(name: str, certificate: bytes, key: bytes) -> None:
        secret = Secret(metadata={"name": name, "namespace": "default"}, type="kubernetes.io/tls")
        secret.data["tls.crt"], secret.data["tls.key"] = certificate, key
        await api.secrets.apply(secret, field_manager="test")

    good = authority.issue("good", hosts=["a.example.com"], now=now)
    old = authority.issue("old", hosts=["a.example.com"], now=now - timedelta(days=399))
    await store("old", *old)
    await store("mixed", good[0], old[1])
    made = ingress("web", "/")
    made.metadata.Clear()
    made.metadata.name, made.metadata.namespace = "web", "default"
    for name in ("old", "mixed", "none"):
        made.spec.tls.add(hosts=[f"{name}.example.com"], secret_name=name)
    await api.ingresses.create(made)

    async def events(kind: str) -> list[str]:
        found = await api.events.list(namespace="default", field_selector=f"involvedObject.name=web,type={kind}")
        return sorted(each.message for each in found)

    async def are_reported() -> bool:
        return len(await events("Warning")) == 3

    await eventually(are_reported, 20)
    missing, expired, mixed = await events("Warning")
    assert expired.startswith("the certificate in the Secret 'old' expired at ")
    assert mixed == "the key in the Secret 'mixed' does not match its certificate"
    assert missing == "Secret 'none' of type kubernetes.io/tls not found"
    # nginx would refuse all connections with the wrong key.
    assert [key for key in world.engine.entries if key.startswith("certificate ")] == ["certificate default/old"]

    await store("mixed", *good)

    async def is_solved() -> bool:
        return await events("Normal") == [mixed]

    await eventually(is_solved, 20)


async def test_the_passwords_of_an_ingress_are_followed(world: World) -> None:
    api = world.plane.api
    made = ingress("web", "/", auth_type="basic", auth_secret="users")
    made.metadata.namespace = "default"
    made.metadata.ClearField("creation_timestamp")
    await api.ingresses.create(made)

    async def is_reported() -> bool:
        events = await api.events.list(namespace="default", field_selector="involvedObject.name=web")
        return [each.reason for each in events] == ["NoPasswords"]

    await eventually(is_reported, 20)
    for text in (b"ann:$apr1$a$b", b"ben:$apr1$a$b"):
        secret = Secret(metadata={"name": "users", "namespace": "default"}, data={"auth": text})
        await api.secrets.apply(secret, field_manager="test")
        await eventually(lambda text=text: world.engine.entries.get("passwords default/users") == text.decode(), 20)
    await api.ingresses.delete("web", namespace="default")
    await eventually(lambda: "passwords default/users" not in world.engine.entries, 20)


async def test_acme_is_left_to_cert_manager_once_that_can_run(world: World) -> None:
    api, issuers = world.plane.api, [set()]
    world.controller.request_certificates = lambda requests: issuers.append({each.issuer for each in requests}) or {}
    for issuer in ("letsencrypt", "cluster"):
        metadata = {"name": issuer, "annotations": {"cert-manager.io/cluster-issuer": issuer}}
        backend = {"service": {"name": "web", "port": {"number": 80}}}
        spec = {"defaultBackend": backend, "tls": [{"hosts": [f"{issuer}.example"], "secretName": issuer}]}
        await api.ingresses.create(codec.decode(api.ingresses.kind.message, {"metadata": metadata, "spec": spec}))
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    names = {"kind": "Certificate", "plural": "certificates"}
    spec = {"group": "cert-manager.io", "scope": "Namespaced", "names": names, "versions": [version]}
    definitions = api.resource("crd")
    metadata = {"name": "certificates.cert-manager.io"}
    await definitions.create(codec.decode(definitions.kind.message, {"metadata": metadata, "spec": spec}))
    await eventually(lambda: issuers[-1] == {"letsencrypt", "cluster"}, 20)
    kubernetes = service("kubernetes")
    kubernetes.spec.ports[0].name = "https"
    await api.services.apply(kubernetes, field_manager="test")
    await eventually(lambda: issuers[-1] == {"cluster"}, 20)
    await definitions.delete(metadata["name"])
    await eventually(lambda: issuers[-1] == {"letsencrypt", "cluster"}, 20)


async def test_a_gateway_with_a_malformed_certificate_says_so(world: World, monkeypatch) -> None:
    api, add = world.plane.api, kinds.add

    def add_for_the_ingress(kind):
        if sys._getframe(1).f_globals["__name__"].startswith("addons.ingress"):
            add(kind)

    # The ingress has a process of its own, to which the other services add no kinds.
    monkeypatch.setattr(kinds._custom, "by_message", {})
    monkeypatch.setattr(kinds, "add", add_for_the_ingress)

    async def kind_of_gateways():
        return next((each for each in await discovery.load(api) if each.plural == "gateways"), None)

    gateways = api.resource(await eventually(kind_of_gateways, 20))
    secret = Secret(metadata={"name": "web-tls", "namespace": "default"}, type="kubernetes.io/tls")
    secret.data.update({"tls.crt": b"no", "tls.key": b"no"})
    await api.secrets.create(secret)
    data = {**gateway(HTTPS), "metadata": {"name": "edge", "namespace": "default"}}
    await gateways.create(codec.decode(gateways.kind.message, data))

    async def has_reason(reason: str) -> bool:
        listeners = codec.encode(await gateways.get("edge", namespace="default")).get("status", {}).get("listeners", [])
        found = [each["reason"] for one in listeners for each in one["conditions"] if each["type"] == "ResolvedRefs"]
        return found == [reason]

    await eventually(lambda: has_reason("InvalidCertificateRef"), 20)
    now = world.plane.clock.now()
    pair = Authority.create("test", now=now).issue("web", hosts=["a.example.com"], now=now)
    renewed = dict(zip(("tls.crt", "tls.key"), pair, strict=True))
    await api.secrets.modify("web-tls", lambda found: found.data.update(renewed), namespace="default")
    await eventually(lambda: has_reason("ResolvedRefs"), 20)
