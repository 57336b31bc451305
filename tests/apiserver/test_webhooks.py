"""Webhooks: servers in the test's process, which the apiserver asks by HTTPS and gRPC."""

from __future__ import annotations

import asyncio
import base64
from collections.abc import Callable
from pathlib import Path
from typing import Any

import grpc
import pytest
from steersman import errors
from steersman.admission.v1 import ReviewRequest, ReviewResponse
from steersman.client import Api
from steersman.coordination.v1 import Lease
from steersman.core.v1 import ConfigMap
from steersman.discovery.v1 import EndpointSlice
from steersman.server.grpc_server import GrpcServer

from apiserver.admission.webhooks.client import METHOD
from tests.apiserver.objects import config_map, namespace, pod, service
from tests.support.apiserver.server import Served
from tests.support.apiserver.webhooks import ADD_A, PACKAGE, configuration, enforce
from tests.support.eventually import eventually
from tests.support.identity import create_identity
from tests.support.webhook_server import denied, patched, webhook_server


async def test_a_webhook_rejects_writes(served: Served, api: Api, tmp_path: Path) -> None:
    def decide(request: dict[str, Any]) -> dict[str, Any]:
        new = request["object"] or {}
        return denied("no secrets here") if "secret" in new.get("data", {}) else {"allowed": True, "warnings": ["seen"]}

    async with webhook_server(tmp_path, decide) as server:
        await enforce(served, api, configuration("Validating", server.client_config("/validate")))
        await api.configmaps.create(config_map(a="1"))
        assert "seen" in served.warnings
        with pytest.raises(errors.Forbidden, match="no secrets here") as caught:
            await api.configmaps.patch("c", b'{"data":{"secret":"x"}}')
        assert "webhook 'a.example.org' of ValidatingWebhookConfiguration 'test'" in caught.value.message
        await api.configmaps.delete("c")
        create, *_, delete = server.requests
        assert (create["operation"], delete["operation"]) == ("CREATE", "DELETE")
        assert create["object"]["kind"] == "ConfigMap"
        assert create["userInfo"]["username"] == "admin"
        assert delete["object"] is None
        assert delete["oldObject"]["data"] == {"a": "1"}


async def test_webhooks_change_objects_in_turn(served: Served, api: Api, tmp_path: Path) -> None:
    def decide(request: dict[str, Any]) -> dict[str, Any]:
        if "a" in request["object"]["data"]:
            return patched({"op": "add", "path": "/data/b", "value": "2"})
        return patched(ADD_A)

    async with webhook_server(tmp_path, decide) as server:
        config = server.client_config()
        await enforce(
            served, api, configuration("Mutating", config, "first"), configuration("Mutating", config, "second")
        )
        assert dict((await api.configmaps.create(config_map(x="0"))).data) == {"x": "0", "a": "1", "b": "2"}


async def test_a_waiting_write_meets_the_first_validating_webhook(served: Served, api: Api, tmp_path: Path) -> None:
    async def decide(request: dict[str, Any]) -> dict[str, Any]:
        if "a" in request["object"]["data"]:
            return denied("just in time")
        await enforce(served, api, configuration("Validating", server.client_config()))
        return patched(ADD_A)

    async with webhook_server(tmp_path, decide) as server:
        await enforce(served, api, configuration("Mutating", server.client_config()))
        with pytest.raises(errors.Forbidden, match="just in time"):
            await api.configmaps.create(config_map(x="0"))


async def test_an_added_container_gets_defaults(served: Served, api: Api, tmp_path: Path) -> None:
    container = {"op": "add", "path": "/spec/initContainers", "value": [{"name": "added", "image": "i:1"}]}
    rules = [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]
    async with webhook_server(tmp_path, lambda request: patched(container)) as server:
        await enforce(served, api, configuration("Mutating", server.client_config(), rules=rules))
        [added] = (await api.pods.create(pod())).spec.init_containers
    assert added.termination_message_policy == "File"
    assert added.image_pull_policy == "IfNotPresent"
    assert len(added.volume_mounts) == 1


async def hang(request: dict[str, Any]) -> dict[str, Any]:
    await asyncio.sleep(60)
    return {"allowed": True}


@pytest.mark.parametrize(
    ("decide", "reason"),
    [
        (hang, "it has not answered within 1 s"),
        (lambda request: {"http": "500 Oops", "body": b"broken"}, "HTTP status 500: broken"),
        (lambda request: {"body": b"<html>"}, "is not JSON"),
        (lambda request: {"body": b"[]"}, "not an AdmissionReview"),
        (lambda request: {"uid": "other", "allowed": True}, "not that of the request"),
        (lambda request: {"allowed": True, "patchType": "JSONPatch", "patch": "!"}, "not JSON in base64"),
        (lambda request: patched({"op": "remove", "path": "/data/none"}), "does not fit the object"),
        (lambda request: patched({"op": "replace", "path": "/metadata/name", "value": "b"}), "returned another object"),
        (lambda request: {"body": b"x" * 4_000_000}, "more than"),
    ],
    ids=["hangs", "fails", "html", "list", "other uid", "garbled patch", "wrong patch", "other object", "endless"],
)
async def test_webhooks_that_hang_or_lie(
    served: Served, api: Api, tmp_path: Path, decide: Callable[[Any], Any], reason: str
) -> None:
    async with webhook_server(tmp_path, decide) as server:
        timeout_s = 1 if decide is hang else 30
        await enforce(served, api, configuration("Mutating", server.client_config(), timeoutSeconds=timeout_s))
        with pytest.raises(errors.ApiError, match=reason):
            await api.configmaps.create(config_map())


async def test_a_webhook_is_asked_once_about_an_update_that_it_does_not_answer(
    served: Served, api: Api, tmp_path: Path
) -> None:
    await api.configmaps.create(config_map())
    await eventually(lambda: len(served.apiserver.registries["steersman.core.v1.ConfigMaps"].cache) > 0)
    async with webhook_server(tmp_path, hang) as server:
        await enforce(served, api, configuration("Validating", server.client_config(), timeoutSeconds=1))
        with pytest.raises(errors.FailedPrecondition, match="within 1 s"):
            await api.configmaps.patch("c", b'{"data":{"a":"b"}}')
        assert len(server.requests) == 1


async def test_deletions_cannot_be_changed(served: Served, api: Api, tmp_path: Path) -> None:
    await api.configmaps.create(config_map(a="0"))
    rules = [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["DELETE"], "resources": ["configmaps"]}]
    async with webhook_server(tmp_path, lambda request: patched(ADD_A)) as server:
        await enforce(served, api, configuration("Mutating", server.client_config(), rules=rules))
        assert (await api.configmaps.delete("c")).data["a"] == "0"


async def test_a_dead_webhook_blocks_only_what_does_not_repair_it(served: Served, api: Api) -> None:
    await api.namespaces.create(namespace("hooks"))
    await eventually(lambda: len(served.apiserver.registries["steersman.core.v1.Namespaces"].cache) >= 5)
    hooks = service("gone", ports=(443,))
    hooks.metadata.namespace = "hooks"
    hooks.spec.selector["app"] = "hook"
    await api.services.create(hooks)
    await api.pods.create(pod("other", "hooks"))
    dead = {"service": {"namespace": "hooks", "name": "gone"}}
    everything = [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*/*", "*"]}]
    await enforce(served, api, configuration("Validating", dead, rules=everything))
    with pytest.raises(errors.FailedPrecondition, match="Service hooks/gone has no pod") as caught:
        await api.configmaps.create(config_map())
    assert caught.value.reason == "WEBHOOK_FAILED"
    lease = Lease(metadata={"name": "leader", "namespace": "kube-system"})
    labels = {"kubernetes.io/service-name": "gone"}
    endpoints = EndpointSlice(metadata={"name": "a", "namespace": "hooks", "labels": labels}, address_type="IPv4")
    others = (config_map(namespace="hooks"), config_map(namespace="kube-system"), pod("p", "hooks"), pod(app="hook"))
    for blocked in (*others, lease, endpoints):
        with pytest.raises(errors.FailedPrecondition):
            await api.resource(type(blocked)).create(blocked)
    with pytest.raises(errors.FailedPrecondition):
        await api.pods.patch("other", {"metadata": {"labels": {"app": "hook"}}}, namespace="hooks")
    await api.pods.update_status(await api.pods.create(pod("own", "hooks", app="hook")))
    await api.pods.delete("own", namespace="hooks")
    controllers = served.as_user("system:kube-controller-manager")
    await controllers.leases.create(lease)
    await controllers.endpointslices.create(endpoints)
    await api.validatingwebhookconfigurations.delete("test")
    await eventually(lambda: not len(served.apiserver.registries[f"{PACKAGE}.ValidatingWebhookConfigurations"].cache))
    await api.configmaps.create(config_map())


async def test_an_ignored_webhook_blocks_nothing(served: Served, api: Api) -> None:
    config = {"url": "https://localhost:1/"}
    await enforce(served, api, configuration("Validating", config, failurePolicy="Ignore"))
    await api.configmaps.create(config_map())


async def test_a_webhook_can_speak_grpc(served: Served, api: Api, tmp_path: Path) -> None:
    async def review(request: ReviewRequest, context: Any) -> ReviewResponse:
        obj = ConfigMap()
        assert request.object.Unpack(obj)
        if "secret" in obj.data:
            return ReviewResponse(allowed=False, message="no secrets here")
        obj.data["user"] = request.request.user_info.username
        response = ReviewResponse(allowed=True)
        response.object.Pack(obj)
        return response

    handler = grpc.unary_unary_rpc_method_handler(
        review,
        request_deserializer=ReviewRequest.FromString,
        response_serializer=ReviewResponse.SerializeToString,
    )
    service, _, method = METHOD[1:].partition("/")
    server = GrpcServer([grpc.method_handlers_generic_handler(service, {method: handler})], services=[service])
    identity = create_identity(tmp_path, "localhost")
    port = server.listen("localhost:0", identity, require_client=False)
    await server.start()
    try:
        authority = base64.b64encode(identity.authority.read_bytes()).decode()
        config = {"url": f"https://localhost:{port}{METHOD}", "caBundle": authority}
        await enforce(served, api, configuration("Mutating", config))
        assert dict((await api.configmaps.create(config_map())).data) == {"user": "admin"}
        with pytest.raises(errors.Forbidden, match="no secrets here"):
            await api.configmaps.create(config_map("b", secret="x"))
    finally:
        await server.stop(0)


async def test_match_conditions_and_selectors_choose_requests(served: Served, api: Api, tmp_path: Path) -> None:
    conditions = [{"name": "not-skipped", "expression": "object.metadata.name != 'skip-me'"}]
    async with webhook_server(tmp_path, lambda request: patched(ADD_A)) as server:
        made = configuration("Mutating", server.client_config(), matchConditions=conditions)
        await enforce(served, api, made)
        assert not (await api.configmaps.create(config_map("skip-me", x="1"))).data.get("a")
        assert (await api.configmaps.create(config_map("c", x="1"))).data["a"] == "1"
    wrong = [{"name": "wrong", "expression": "object.nome == 'a'"}]
    await api.mutatingwebhookconfigurations.create(
        configuration("Mutating", {"url": "https://localhost:1/"}, "wrong", matchConditions=wrong)
    )
    assert "line 1, column 7: undefined field" in served.warnings[-1]


async def test_a_webhook_can_deny_streams_to_pods(served: Served, api: Api, tmp_path: Path) -> None:
    await api.pods.create(pod())
    rules = [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CONNECT"], "resources": ["pods/*"]}]
    async with webhook_server(tmp_path, lambda request: denied("no streams")) as server:
        await enforce(served, api, configuration("Validating", server.client_config(), rules=rules))
        for process in (api.pods.attach("p"), api.pods.exec_stream("p", ["sh"])):
            with pytest.raises(errors.Forbidden, match="no streams"):
                async with process:
                    _ = [output async for output in process]
        with pytest.raises(errors.Forbidden, match="no streams"):
            async with api.pods.dial("p", 80):
                pass
        attach, exec_, forward = server.requests
    assert (attach["subResource"], attach["object"]["kind"]) == ("attach", "PodAttachOptions")
    assert exec_["object"]["command"] == ["sh"]
    assert forward["object"]["ports"] == [80]


async def test_malformed_configurations_are_refused(api: Api) -> None:
    made = configuration(
        "Validating",
        {"url": "http://user@a/?b", "caBundle": "YQ=="},
        name="x",
        sideEffects="Some",
        timeoutSeconds=31,
        admissionReviewVersions=["v2"],
    )
    made.webhooks[0].name = "short"
    with pytest.raises(errors.Invalid) as caught:
        await api.validatingwebhookconfigurations.create(made)
    assert {each.field for each in caught.value.violations} == {
        "webhooks[0].name",
        "webhooks[0].clientConfig.url",
        "webhooks[0].sideEffects",
        "webhooks[0].timeoutSeconds",
        "webhooks[0].admissionReviewVersions",
    }


async def test_a_leader_that_gives_up_before_a_silent_webhook_succeeds_next(
    served: Served, api: Api, tmp_path: Path
) -> None:
    is_over = asyncio.Event()

    async def stay_silent(request: dict[str, Any]) -> dict[str, Any]:
        if len(server.requests) == 1:
            await is_over.wait()
        return denied("asked again")

    rules = [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["CREATE"], "resources": ["leases"]}]
    leases = served.as_user("system:kube-controller-manager").leases
    lease = Lease(metadata={"name": "leader", "namespace": "kube-system", "labels": {"a": "b"}})
    async with webhook_server(tmp_path, stay_silent) as server:
        await enforce(
            served,
            api,
            configuration(
                "Validating", server.client_config(), rules=rules, objectSelector={"matchLabels": {"a": "b"}}
            ),
        )
        first = asyncio.create_task(leases.create(lease))
        await eventually(lambda: server.requests)
        first.cancel()
        await asyncio.wait([first])
        await leases.list(namespace="kube-system")
        await leases.create(lease)
        is_over.set()


async def test_a_placeholder_for_the_authority_is_stored_and_trusts_no_server(
    served: Served, api: Api, tmp_path: Path
) -> None:
    async with webhook_server(tmp_path, lambda request: denied("asked")) as server:
        await enforce(served, api, configuration("Validating", {**server.client_config(), "caBundle": "Cg=="}))
        with pytest.raises(errors.FailedPrecondition, match="caBundle contains no certificates"):
            await api.configmaps.create(config_map())


async def test_a_webhook_that_knows_only_v1beta1_is_asked(served: Served, api: Api, tmp_path: Path) -> None:
    async with webhook_server(tmp_path, lambda request: {**denied("asked"), "uid": ""}) as server:
        await enforce(
            served, api, configuration("Validating", server.client_config(), admissionReviewVersions=["v1beta1"])
        )
        with pytest.raises(errors.Forbidden, match="asked"):
            await api.configmaps.create(config_map())
