"""Errors, permissions and limits on which programs for Kubernetes rely."""

import asyncio
from contextlib import AsyncExitStack

import pytest
from steersman import errors
from steersman.meta.v1.requests_pb2 import GetRequest
from steersman.rbac.v1 import ClusterRole

from tests.apiserver.objects import config_map, deployment, pod
from tests.support.apiserver.webhooks import configuration, enforce
from tests.support.kube_api import account_token
from tests.support.webhook_server import webhook_server

MAPS = "/api/v1/namespaces/default/configmaps"
NAMED = {"metadata": {"name": "a"}}


async def test_a_denial_has_the_status_of_its_webhook_and_a_failure_its_address(served, api, rest, tmp_path):
    text = "no " * 200
    details = {"name": "a", "causes": [{"reason": "FieldValueInvalid", "message": "no", "field": "data"}]}
    statuses = [{"code": 409, "reason": "Conflict", "details": details}, {"code": 200, "details": {"causes": 1}}]

    def deny(request):
        return {"allowed": False, "status": {"message": text, **statuses.pop(0)}}

    async with webhook_server(tmp_path, deny) as server:
        await enforce(served, api, configuration("Validating", server.client_config("/check")))
        code, status = await rest("POST", MAPS, NAMED)
        assert (code, status["reason"], status["details"]) == (409, "Conflict", details)
        assert status["message"] == f'admission webhook "a.example.org" denied the request: {text}'
        code, status = await rest("POST", MAPS, NAMED)
        assert (code, status["status"], status.get("reason")) == (400, "Failure", None)
    code, status = await rest("POST", MAPS, NAMED)
    assert code == 500
    assert 'failed calling webhook "a.example.org"' in status["message"] and "/check?timeout=10s" in status["message"]


async def test_a_subresource_needs_its_own_permission_and_gives_no_other(served, api, rest):
    rules = [
        {"api_groups": ["*"], "resources": ["deployments/status", "pods/log", "namespaces"], "verbs": ["get"]},
        {"api_groups": ["*"], "resources": ["deployments/scale"], "verbs": ["patch"]},
        {"api_groups": ["*"], "resources": ["leases"], "verbs": ["update"]},
    ]
    await api.clusterroles.create(ClusterRole(metadata={"name": "parts"}, rules=rules))
    user = rest.with_token(await account_token(api, "parts", "parts"))
    await api.deployments.create(deployment())
    await api.pods.create(pod())
    path = "/apis/apps/v1/namespaces/default/deployments/d"
    assert [(await user("GET", path + part))[0] for part in ("/status", "", "/scale")] == [200, 403, 403]
    assert (await user("GET", "/api/v1/namespaces/default/status"))[0] == 200
    merge = {"Content-Type": "application/merge-patch+json"}
    _, scale = await user("PATCH", f"{path}/scale?dryRun=All", {"spec": {"replicas": 3}}, headers=merge)
    assert (scale["kind"], scale["spec"]) == ("Scale", {"replicas": 3})
    assert (await user("PUT", "/apis/coordination.k8s.io/v1/namespaces/default/leases/a", NAMED))[0] == 403
    direct = served.without_certificate(user.token)
    for rpc, name, part, error in (
        ("core.v1.Pods/Get", "p", "log", errors.Invalid),
        ("apps.v1.Deployments/GetScale", "d", "status", errors.Forbidden),
    ):
        method = direct.channel.unary_unary(f"/steersman.{rpc}", GetRequest.SerializeToString)
        with pytest.raises(error):
            await direct.unary(method, GetRequest(namespace="default", name=name, subresource=part))


async def test_an_account_resumes_hundreds_of_watches_at_once(api, rest):
    version = (await api.configmaps.create(config_map("first"))).metadata.resource_version
    async with AsyncExitStack() as stack:
        path = f"{MAPS}?watch=1&resourceVersion={version}"
        watches = await asyncio.gather(*(stack.enter_async_context(rest.request("GET", path)) for _ in range(300)))
        assert (await rest("POST", MAPS, NAMED))[0] == 201
        for watch in watches:
            assert b'"ADDED"' in await watch.content.readline()
