"""Admission webhooks. Their server runs in the test's process and speaks Kubernetes' form, HTTPS with JSON."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
from steersman import errors
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.client import Api, ResourceClient
from steersman.messages import codec
from steersman.meta.v1 import JSON_PATCH
from steersman.testing import ControlPlane

from tests.apiserver.custom_resources import definitions
from tests.apiserver.objects import config_map, namespace, pod
from tests.conformance.behaviour import behaviour
from tests.support.apiserver.webhooks import ADD_A, configuration
from tests.support.webhook_server import WebhookServer, denied, patched, webhook_server

VALIDATING, MUTATING = "Validating", "Mutating"


def client(api: Api, kind: str) -> ResourceClient[Any]:
    found: Any = api.validatingwebhookconfigurations if kind == VALIDATING else api.mutatingwebhookconfigurations
    return found


def rule(resource: str, *operations: str, group: str = "") -> dict[str, Any]:
    named = {"apiGroups": [group], "apiVersions": ["*"], "resources": [resource]}
    return {**named, "operations": list(operations) or ["*"]}


@asynccontextmanager
async def webhook(
    plane: ControlPlane, kind: str, decide: Callable[[Any], Any], **fields: Any
) -> AsyncIterator[WebhookServer]:
    """Start a server and configure it as a webhook."""
    with tempfile.TemporaryDirectory() as folder:
        async with webhook_server(Path(folder), decide) as server:
            await client(plane.api, kind).create(configuration(kind, server.client_config(), **fields))
            await asyncio.sleep(1)
            yield server


async def is_denied(call: Any) -> bool:
    try:
        await call
    except (errors.Forbidden, errors.FailedPrecondition):
        return True
    return False


@behaviour("listing validating webhooks should work", "listing mutating webhooks should work")
async def test_configurations_are_listed_and_deleted_together(plane: ControlPlane) -> None:
    for kind, decide in ((VALIDATING, lambda request: denied("no")), (MUTATING, lambda request: patched(ADD_A))):
        with tempfile.TemporaryDirectory() as folder:
            async with webhook_server(Path(folder), decide) as server:
                configurations = client(plane.api, kind)
                for number in range(10):
                    made = configuration(kind, server.client_config(), f"w{number}")
                    made.metadata.labels["e2e"] = "yes"
                    await configurations.create(made)
                await asyncio.sleep(1)
                assert len(await configurations.list(label_selector="e2e=yes")) == 10
                call = plane.api.configmaps.create(config_map(x="1"), dry_run=True)
                if kind == VALIDATING:
                    assert await is_denied(call)
                else:
                    assert (await call).data["a"] == "1"
                await configurations.delete_collection(label_selector="e2e=yes")
                await asyncio.sleep(1)
                assert "a" not in (await plane.api.configmaps.create(config_map(x="1"), dry_run=True)).data


@behaviour("patching/updating a validating webhook", "patching/updating a mutating webhook")
async def test_changed_rules_are_in_effect(plane: ControlPlane) -> None:
    async def reacts(kind: str) -> bool:
        call = plane.api.configmaps.create(config_map(x="1"), dry_run=True)
        return await is_denied(call) if kind == VALIDATING else "a" in (await call).data

    for kind, decide in ((VALIDATING, lambda request: denied("no")), (MUTATING, lambda request: patched(ADD_A))):
        async with webhook(plane, kind, decide):
            assert await reacts(kind)
            configurations = client(plane.api, kind)
            for operations, expected in (("UPDATE", False), ("CREATE", True)):
                if expected:
                    change = {"op": "replace", "path": "/webhooks/0/rules/0/operations", "value": [operations]}
                    await configurations.patch("test", [change], type=JSON_PATCH)
                else:
                    made = await configurations.get("test")
                    made.webhooks[0].rules[0].operations[:] = [operations]
                    await configurations.update(made)
                await asyncio.sleep(1)
                assert await reacts(kind) is expected
            await configurations.delete("test")
            await asyncio.sleep(1)


@behaviour(
    "create and update validating webhook ... match conditions",
    "create and update mutating webhook ... match conditions",
)
async def test_match_conditions_are_stored(plane: ControlPlane) -> None:
    conditions = [{"name": "a", "expression": "object.metadata.name != 'a'"}]
    for kind in (VALIDATING, MUTATING):
        configurations = client(plane.api, kind)
        await configurations.create(configuration(kind, {"url": "https://a/"}, matchConditions=conditions))
        made = await configurations.get("test")
        made.webhooks[0].match_conditions.add(name="b", expression="true")
        await configurations.update(made)
        found = (await configurations.get("test")).webhooks[0].match_conditions
        assert [each.name for each in found] == ["a", "b"]


@behaviour(
    "reject validating webhook ... invalid match conditions", "reject mutating webhook ... invalid match conditions"
)
async def test_match_conditions_must_compile(plane: ControlPlane) -> None:
    wrong = [{"name": "a", "expression": "... [] bad expression"}]
    for kind in (VALIDATING, MUTATING):
        with pytest.raises(errors.Invalid, match=r"matchConditions\[0\].expression: line 1, column 2: Syntax error"):
            await client(plane.api, kind).create(configuration(kind, {"url": "https://a/"}, matchConditions=wrong))


@behaviour("mutate everything except 'skip-me' configmaps")
async def test_match_conditions_skip_objects(plane: ControlPlane) -> None:
    conditions = [{"name": "a", "expression": "object.metadata.name != 'skip-me'"}]
    async with webhook(plane, MUTATING, lambda request: patched(ADD_A), matchConditions=conditions):
        assert "a" in (await plane.api.configmaps.create(config_map(x="1"))).data
        assert "a" not in (await plane.api.configmaps.create(config_map("skip-me", x="1"))).data


@behaviour("deny pod and configmap creation")
async def test_writes_are_denied(plane: ControlPlane) -> None:
    def decide(request: dict[str, Any]) -> Any:
        new = request["object"]
        if new["metadata"]["name"] == "hangs":
            return asyncio.sleep(60, {"allowed": True})
        return denied("no") if "webhook-e2e-test" in new["metadata"].get("labels", {}) else {"allowed": True}

    api = plane.api
    exempt = namespace("exempt")
    exempt.metadata.labels["skip-webhook"] = "yes"
    await api.namespaces.create(exempt)
    selector = {"matchExpressions": [{"key": "skip-webhook", "operator": "DoesNotExist"}]}
    rules = [rule("pods", "CREATE", "UPDATE"), rule("configmaps", "CREATE", "UPDATE")]
    async with webhook(plane, VALIDATING, decide, rules=rules, namespaceSelector=selector):
        unwanted = config_map("unwanted")
        unwanted.metadata.labels["webhook-e2e-test"] = "yes"
        assert await is_denied(api.pods.create(pod("unwanted", **{"webhook-e2e-test": "yes"})))
        assert await is_denied(api.configmaps.create(unwanted))
        with pytest.raises(errors.FailedPrecondition, match="has not answered within 10 s"):
            await api.pods.create(pod("hangs"))
        await api.configmaps.create(config_map("wanted"))
        assert await is_denied(api.configmaps.patch("wanted", b'{"metadata":{"labels":{"webhook-e2e-test":"yes"}}}'))
        mark = {"webhook-e2e-test": "yes"}
        assert await is_denied(api.configmaps.modify("wanted", lambda found: found.metadata.labels.update(mark)))
        unwanted.metadata.namespace = "exempt"
        await api.configmaps.create(unwanted)


@behaviour("deny attaching pod")
async def test_attaching_is_denied(plane: ControlPlane) -> None:
    await plane.api.pods.create(pod())
    async with webhook(
        plane, VALIDATING, lambda request: denied("attaching is unwanted"), rules=[rule("pods/attach", "CONNECT")]
    ):
        with pytest.raises(errors.Forbidden, match="attaching is unwanted"):
            async with plane.api.pods.attach("p") as process:
                _ = [output async for output in process]


@behaviour("unconditionally reject operations on fail closed webhook")
async def test_a_webhook_that_cannot_be_called_denies_all(plane: ControlPlane) -> None:
    async with webhook(plane, VALIDATING, lambda request: {"allowed": True}):
        await plane.api.configmaps.create(config_map(), dry_run=True)
        configurations = client(plane.api, VALIDATING)
        await configurations.modify("test", lambda found: found.webhooks[0].client_config.ClearField("ca_bundle"))
        await asyncio.sleep(1)
        with pytest.raises(errors.FailedPrecondition, match=r"a\.example\.org"):
            await plane.api.configmaps.create(config_map())


@behaviour("honor timeout")
async def test_timeouts_are_honoured(plane: ControlPlane) -> None:
    def slow(request: dict[str, Any]) -> Any:
        return asyncio.sleep(5, {"allowed": True})

    for timeout_s, policy, expected in (
        (1, "Fail", True),
        (1, "Ignore", False),
        (10, "Fail", False),
        (None, "Fail", False),
    ):
        fields = {"timeoutSeconds": timeout_s} if timeout_s else {}
        async with webhook(plane, VALIDATING, slow, failurePolicy=policy, **fields):
            assert await is_denied(plane.api.configmaps.create(config_map(), dry_run=True)) is expected
            await client(plane.api, VALIDATING).delete("test")
            await asyncio.sleep(1)


@behaviour("should mutate configmap")
async def test_a_webhook_sees_the_changes_of_the_one_before(plane: ControlPlane) -> None:
    def decide(request: dict[str, Any]) -> dict[str, Any]:
        is_second = "a" in request["object"]["data"]
        return patched({"op": "add", "path": "/data/b", "value": "2"} if is_second else ADD_A)

    async with webhook(plane, MUTATING, decide, name="first") as server:
        await client(plane.api, MUTATING).create(configuration(MUTATING, server.client_config(), "second"))
        await asyncio.sleep(1)
        assert set((await plane.api.configmaps.create(config_map(x="1"))).data) == {"x", "a", "b"}


@behaviour("mutate pod and apply defaults after mutation")
async def test_defaults_follow_changes(plane: ControlPlane) -> None:
    added = {"op": "add", "path": "/spec/initContainers", "value": [{"name": "added", "image": "i:1"}]}
    async with webhook(plane, MUTATING, lambda request: patched(added), rules=[rule("pods", "CREATE")]):
        [container] = (await plane.api.pods.create(pod())).spec.init_containers
    assert container.termination_message_path == "/dev/termination-log"
    assert (container.name, container.termination_message_policy) == ("added", "File")


@behaviour("not be able to mutate or prevent deletion of webhook configuration objects")
async def test_webhooks_do_not_see_configurations(plane: ControlPlane) -> None:
    kinds = [f"{kind.lower()}webhookconfigurations" for kind in (VALIDATING, MUTATING)]
    rules = [rule(each, group="admissionregistration.k8s.io") for each in kinds]
    label = patched({"op": "add", "path": "/metadata/labels", "value": {"changed": "yes"}})
    async with (
        webhook(plane, MUTATING, lambda request: label, rules=rules),
        webhook(plane, VALIDATING, lambda request: denied("no"), rules=rules),
    ):
        for kind in (VALIDATING, MUTATING):
            other = configuration(kind, {"url": "https://127.0.0.1:1/"}, "other", rules=[rule("nothing")])
            assert not (await client(plane.api, kind).create(other)).metadata.labels
            await client(plane.api, kind).delete("other")
            assert [each.metadata.name for each in await client(plane.api, kind).list()] == ["test"]


# --- custom resources -----------------------------------------------------------------------------------------------

GROUP = "stable.example.com"


async def custom_kind(plane: ControlPlane, versions: Iterable[dict[str, Any]] = ()) -> ResourceClient[Any]:
    found = await definitions.create(plane.api, definitions.definition(*versions))
    await asyncio.sleep(1)
    return found


@behaviour("deny crd creation")
async def test_definitions_are_denied(plane: ControlPlane) -> None:
    rules = [rule("customresourcedefinitions", "CREATE", group="apiextensions.k8s.io")]
    async with webhook(plane, VALIDATING, lambda request: denied("no"), rules=rules):
        assert await is_denied(plane.api.resource(CustomResourceDefinition).create(definitions.definition()))


@behaviour("deny custom resource creation, update and deletion")
async def test_custom_resources_are_denied(plane: ControlPlane) -> None:
    def decide(request: dict[str, Any]) -> dict[str, Any]:
        shown = request["object"] or request["oldObject"]
        return denied("no") if shown["spec"].get("image") == "unwanted" else {"allowed": True}

    tabs = await custom_kind(plane)
    await tabs.create(definitions.custom(tabs, "old", spec={"image": "unwanted"}))
    async with webhook(plane, VALIDATING, decide, rules=[rule("crontabs", group=GROUP)]):
        assert await is_denied(tabs.create(definitions.custom(tabs, "a", spec={"image": "unwanted"})))
        await tabs.create(definitions.custom(tabs, "a", spec={"image": "wanted"}))
        assert await is_denied(tabs.patch("a", b'{"spec":{"image":"unwanted"}}'))
        assert await is_denied(tabs.delete("old"))
        await tabs.patch("old", b'{"spec":{"image":"wanted"}}')
        await tabs.delete("old")


@behaviour("should mutate custom resource (plain)")
async def test_custom_resources_are_changed(plane: ControlPlane) -> None:
    tabs = await custom_kind(plane)
    change = patched({"op": "add", "path": "/spec/image", "value": "changed"})
    async with webhook(plane, MUTATING, lambda request: change, rules=[rule("crontabs", "CREATE", group=GROUP)]):
        made = await tabs.create(definitions.custom(tabs, "a", spec={"replicas": 1}))
    assert codec.encode(made)["spec"] == {"image": "changed", "replicas": 1}


@behaviour("mutate custom resource with pruning")
async def test_unknown_fields_of_a_change_are_pruned(plane: ControlPlane) -> None:
    tabs = await custom_kind(plane)
    change = patched(
        {"op": "add", "path": "/spec/image", "value": "changed"}, {"op": "add", "path": "/spec/nothing", "value": "1"}
    )
    async with webhook(plane, MUTATING, lambda request: change, rules=[rule("crontabs", "CREATE", group=GROUP)]):
        made = await tabs.create(definitions.custom(tabs, "a", spec={"replicas": 1}))
    assert codec.encode(made)["spec"] == {"image": "changed", "replicas": 1}


@behaviour("mutate custom resource with different stored version")
async def test_changes_outlast_another_storage_version(plane: ControlPlane) -> None:
    both = (definitions.version("v1"), definitions.version("v2", storage=False))
    tabs = await custom_kind(plane, both)

    def decide(request: dict[str, Any]) -> dict[str, Any]:
        return patched({"op": "add", "path": "/spec/image", "value": request["object"]["apiVersion"]})

    async with webhook(plane, MUTATING, decide, rules=[rule("crontabs", group=GROUP)]):
        await tabs.create(definitions.custom(tabs, "a", spec={"replicas": 1}))
        stored = plane.api.resource(CustomResourceDefinition)
        changed = await stored.get("crontabs.stable.example.com")
        for each in changed.spec.versions:
            each.storage = each.name == "v2"
        created = await stored.update(changed)
        await asyncio.sleep(1)
        newer = definitions.client_of(plane.api, created, "v2")
        patched_object = await newer.patch("a", b'{"spec":{"replicas":2}}')
    assert codec.encode(patched_object)["spec"] == {"image": f"{GROUP}/v2", "replicas": 2}
