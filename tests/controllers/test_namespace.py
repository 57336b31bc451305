"""Deletion of namespaces: order, conditions, and no calls while nothing changes."""

from __future__ import annotations

import asyncio
from typing import Any

from steersman import testing, until
from steersman.client import Api
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1 import ConfigMap, Namespace, Pod
from steersman.rules.conditions import condition
from steersman.testing import run_virtual

from controllers.namespace.controller import NamespaceController
from tests.support.killed_process import run_with_kills

HOLD = "example.org/hold"


async def fill(api: Api, namespace: str, *held: str) -> None:
    """Create a pod and a ConfigMap, with a finalizer if they are named in `held`."""
    pod = Pod(metadata={"name": "pod", "namespace": namespace, "finalizers": [HOLD] if "pod" in held else []})
    pod.spec.containers.add(name="main", image="a:1")
    await api.pods.create(pod)
    settings = ConfigMap(metadata={"name": "settings", "namespace": namespace})
    if "settings" in held:
        settings.metadata.finalizers.append(HOLD)
    await api.configmaps.create(settings)


def reports(text: str) -> until.Until:
    """Wait for a message of the condition NamespaceContentRemaining."""

    def reached(found: Any) -> bool:
        known = condition(found, "NamespaceContentRemaining")
        return known is not None and text in known.message

    return until.Until(text, reached)


def release(obj: Any) -> None:
    del obj.metadata.finalizers[:]


def test_pods_are_deleted_first_and_conditions_say_what_remains() -> None:
    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            api = plane.api
            await plane.node("n1")
            await api.namespaces.create(Namespace(metadata={"name": "brief"}))
            await api.serviceaccounts.wait("default", until.exists(), namespace="brief", timeout_s=60)
            await fill(api, "brief", "pod", "settings")
            await api.namespaces.delete("brief")
            found: Any = await api.namespaces.wait("brief", reports("1 pods"), timeout_s=60)
            conditions = {each.type: (each.status, each.message) for each in found.status.conditions}
            assert conditions["NamespaceDeletionContentFailure"][0] == "False"
            assert conditions["NamespaceFinalizersRemaining"][0] == "True"
            assert f"{HOLD} of 1" in conditions["NamespaceFinalizersRemaining"][1]
            await asyncio.sleep(600)
            settings = await api.configmaps.get("settings", namespace="brief")
            assert not settings.metadata.HasField("deletion_timestamp")
            await api.pods.modify("pod", release, namespace="brief")
            await api.namespaces.wait("brief", reports("1 configmaps"), timeout_s=60)
            began = plane.clock.monotonic()
            await api.configmaps.modify("settings", release, namespace="brief")
            await api.namespaces.wait("brief", until.deleted(), timeout_s=60)
            # The deletion of the last object is what continues the work, not a timer.
            assert plane.clock.monotonic() == began

    run_virtual(main())


def test_a_deletion_survives_a_kill_after_any_write(kill_every: int) -> None:
    async def scenario(api: Api, namespace: str) -> bool:
        await fill(api, namespace, "settings")
        await api.namespaces.delete(namespace)
        await api.namespaces.wait(namespace, reports("1 configmaps"), timeout_s=60)
        await api.configmaps.modify("settings", release, namespace=namespace)
        await api.namespaces.wait(namespace, until.deleted(), timeout_s=60)
        return True

    def setup(manager: Manager) -> None:
        NamespaceController(manager)

    assert run_with_kills(setup, scenario, every=kill_every)


def test_a_finalizer_in_the_spec_keeps_an_emptied_namespace() -> None:
    async def main() -> None:
        async with testing.control_plane("controllers", seed=1) as plane:
            namespaces = plane.api.namespaces
            made = await namespaces.create(Namespace(metadata={"name": "brief"}))
            made.spec.finalizers.append(HOLD)
            await namespaces.finalize(made)
            await namespaces.delete("brief")
            emptied = until.Until("emptied", lambda found: list(found.spec.finalizers) == [HOLD])
            await namespaces.wait("brief", emptied, timeout_s=60)
            await namespaces.finalize(Namespace(metadata={"name": "brief"}))
            await namespaces.wait("brief", until.deleted(), timeout_s=60)

    run_virtual(main())


def test_a_stale_cache_does_not_empty_the_next_namespace_of_a_name(monkeypatch) -> None:
    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            api = plane.api
            await api.namespaces.create(Namespace(metadata={"name": "shop"}))
            stale = await api.namespaces.delete("shop")
            await asyncio.sleep(30)
            await api.namespaces.create(Namespace(metadata={"name": "shop"}))
            await api.configmaps.create(ConfigMap(metadata={"name": "settings", "namespace": "shop"}))
            manager = Manager(api, name="behind")
            controller = NamespaceController(manager)
            monkeypatch.setattr(manager.informer(Namespace), "get", lambda _key: stale)
            await controller.reconcile(Key("", "shop"))
            await api.configmaps.get("settings", namespace="shop")

    run_virtual(main())
