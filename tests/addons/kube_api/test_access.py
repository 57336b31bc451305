"""The addon adds no permissions, tells strangers nothing, and bounds what a caller can make it hold."""

import asyncio

import aiohttp
import pytest
from steersman.client import connect
from steersman.config import Context
from steersman.core.v1 import ConfigMap
from steersman.rbac.v1 import ClusterRole

from addons.kube_api import callers
from addons.kube_api.rest.call import BODY_BYTES_MAX
from tests.parity.scenario import manifest
from tests.support.eventually import eventually
from tests.support.kube_api import account_token

MAPS = "/api/v1/namespaces/default/configmaps"


@pytest.mark.parametrize("token", ["", "invalid"])
async def test_without_credentials_every_path_gets_the_same_answer(anonymous, token):
    paths = ("/", "/version", "/api", "/apis/apps/v1", "/apis/none/v1", "/openapi/v3", "/openid/v1/jwks", MAPS)
    absent = "/apis/resource.k8s.io/v1/deviceclasses"
    answers = [
        await anonymous.with_token(token)(method, path) for path in (*paths, absent) for method in ("GET", "POST")
    ]
    assert answers[0][0] == 401 and all(each == answers[0] for each in answers)


async def test_a_caller_has_its_own_permissions_and_cannot_impersonate(rest, api):
    viewer = rest.with_token(await account_token(api, "viewer", "view"))
    assert (await viewer("GET", MAPS))[0] == 200
    assert (await viewer("GET", "/api/v1/secrets"))[0] == 403
    assert (await viewer("GET", "/api/v1/secrets?watch=1"))[0] == 403
    assert (await viewer("POST", MAPS, {"metadata": {"name": "a"}}))[0] == 403
    as_admin = {"Impersonate-User": "root", "Impersonate-Group": "system:masters"}
    assert (await viewer("GET", MAPS, headers=as_admin))[0] == 403
    assert (await rest("GET", MAPS, headers={"Impersonate-User": "jo"}))[0] == 403


async def test_a_revoked_token_opens_nothing(rest, api, monkeypatch):
    assert (await rest("GET", MAPS))[0] == 200
    await api.serviceaccounts.delete("admin")

    async def is_refused(path):
        return (await rest("GET", path))[0] == 401

    await eventually(lambda: is_refused(MAPS))
    monkeypatch.setattr(callers, "VALID_S", 0)
    assert await is_refused("/api")


async def test_a_watch_ends_when_its_permission_is_taken_away(rest, api):
    viewer = rest.with_token(await account_token(api, "viewer", "view"))
    async with viewer.request("GET", f"{MAPS}?watch=1") as watch:
        await api.clusterrolebindings.delete("account-viewer")
        assert b'"reason":"Forbidden"' in (await watch.read()).splitlines()[-1]


async def test_a_body_above_the_limit_is_refused_with_or_without_a_length(rest):
    async def chunks():
        for _ in range(4):
            yield b" " * (BODY_BYTES_MAX // 3)

    for data in (b" " * (BODY_BYTES_MAX + 1), chunks()):
        async with rest.request("POST", MAPS, data=data) as response:
            assert response.status == 413


async def test_uploads_that_stall_hold_up_only_their_own_user(rest, api):
    other = rest.with_token(await account_token(api, "other", "edit"))
    release, begun = asyncio.Event(), []

    async def stalled(name):
        yield b'{"metadata":'
        begun.append(name)
        await release.wait()
        yield b'{"name":"%s"}}' % name.encode()

    async def upload(name):
        async with other.request("POST", MAPS, data=stalled(name)) as response:
            return response.status

    uploads = asyncio.gather(*(upload(f"m{index}") for index in range(callers.SEATS + 3)))
    await eventually(lambda: len(begun) == callers.SEATS + 3, 60)
    assert (await rest("GET", MAPS))[0] == 200
    release.set()
    assert set(await uploads) == {201}


async def test_a_misspelt_dry_run_writes_nothing(rest, api):
    assert (await rest("POST", f"{MAPS}?dryRun=all", {"metadata": {"name": "a"}}))[0] == 422
    assert await api.configmaps.list(namespace="default") == []


async def test_a_grpc_client_at_the_same_port_reaches_the_apiserver(rest, api, served):
    await api.configmaps.create(ConfigMap(metadata={"name": "a"}))
    async with connect(Context("pod", f"localhost:{rest.port}", authority=served.ca, token=rest.token)) as released:
        assert (await released.configmaps.get("a")).metadata.name == "a"


async def test_plain_http_and_half_a_handshake_do_not_harm_other_clients(rest):
    _, silent = await asyncio.open_connection("127.0.0.1", rest.port)
    silent.write(b"\x16\x03\x01\x40\x00\x01")
    with pytest.raises(aiohttp.ClientError):
        await rest.session.get(f"http://127.0.0.1:{rest.port}/api")
    assert (await rest("GET", "/api"))[0] == 200
    silent.close()


async def test_a_patch_approves_a_request_only_with_the_permission_for_its_signer(rest, api):
    rule = {
        "api_groups": ["certificates.k8s.io"],
        "resources": ["certificatesigningrequests/approval"],
        "verbs": ["patch"],
    }
    await api.clusterroles.create(ClusterRole(metadata={"name": "patcher"}, rules=[rule]))
    patcher = rest.with_token(await account_token(api, "patcher", "patcher"))
    path = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    assert (await rest("POST", path, manifest("csr {name: a}")))[0] == 201
    approval = {"status": {"conditions": [{"type": "Approved", "status": "True"}]}}
    patch = ("PATCH", f"{path}/a/approval", approval)
    headers = {"Content-Type": "application/merge-patch+json"}
    code, refused = await patcher(*patch, headers=headers)
    assert code == 403 and "signer" in refused["message"]
    assert (await rest(*patch, headers=headers))[1]["status"]["conditions"][0]["type"] == "Approved"
