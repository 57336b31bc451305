"""Users that keep streams open after losing their permissions, or open too many."""

from __future__ import annotations

from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from typing import Any

import grpc
import pytest
from steersman import auth_reviews, errors
from steersman.client import Api
from steersman.core.v1 import Node
from steersman.core.v1.pod_pb2 import PodExecRequest, PodExecResponse
from steersman.server.grpc_server import GrpcServer
from steersman.server.pki import write_identity
from steersman.server.tls import TLSFiles

from apiserver.rpc import open_streams
from tests.apiserver import access
from tests.apiserver.objects import pod
from tests.support.apiserver.credentials import becomes_allowed
from tests.support.apiserver.encryption import secret
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually

EXEC = "/steersman.core.v1.Pods/Exec"


async def test_a_watch_after_its_permission_was_revoked(served: Served, api: Api) -> None:
    await api.clusterroles.create(access.cluster_role("reader", "list watch", "secrets"))
    for user in ("ann", "bob"):
        await api.clusterrolebindings.create(access.cluster_binding(user, "reader", user=user))
        await becomes_allowed(served.as_user(user), "watch", "secrets")
    anns, bobs = served.as_user("ann").secrets.watch(), served.as_user("bob").secrets.watch()
    assert (await anext(anns)).initial_state_end
    assert (await anext(bobs)).initial_state_end
    await api.clusterrolebindings.delete("ann")
    with pytest.raises(errors.Forbidden, match="'ann' may not watch secrets"):
        await anext(anns)
    await api.secrets.create(secret())
    event = await anext(bobs)
    assert event.object is not None
    await bobs.aclose()


async def test_a_watch_after_its_service_account_was_deleted(served: Served, api: Api, monkeypatch) -> None:
    monkeypatch.setattr(open_streams, "CREDENTIALS_S", 86400)
    account = "system:serviceaccount:default:robot"
    await api.serviceaccounts.create(access.service_account("robot"))
    await api.clusterroles.create(access.cluster_role("reader", "list watch", "secrets"))
    await api.clusterrolebindings.create(access.cluster_binding("robot", "reader", user=account))
    token = (await auth_reviews.create_token(api, "robot", namespace="default")).status.token
    robot = served.without_certificate(token)
    await becomes_allowed(robot, "watch", "secrets")
    watch = robot.secrets.watch()
    assert (await anext(watch)).initial_state_end
    await eventually(lambda: not served.apiserver._open_streams._access_changed.is_set())
    await api.serviceaccounts.delete("robot")
    with pytest.raises(errors.Unauthenticated, match="no longer exists"):
        await anext(watch)


async def test_a_certificate_is_used_after_its_end(served: Served, api: Api) -> None:
    watch = api.secrets.watch()
    assert (await anext(watch)).initial_state_end
    streams = served.apiserver._open_streams
    streams._authenticator._now = lambda: datetime.now(UTC) + timedelta(days=5000)
    await streams.check()
    with pytest.raises(errors.Unauthenticated, match="has expired"):
        await anext(watch)
    with pytest.raises(errors.Unauthenticated, match="has expired"):
        await api.secrets.list()


@pytest.fixture
async def shell(served: Served, api: Api) -> AsyncIterator[list[str]]:
    """A pod on a node whose agent echoes its input, and the outcomes of the calls."""
    ended: list[str] = []

    async def talk(requests: AsyncIterator[bytes], _context: Any) -> AsyncIterator[bytes]:
        try:
            async for _ in requests:
                yield PodExecResponse(stdout=b"here").SerializeToString()
        finally:
            ended.append("exec")

    methods: dict[str, Any] = {"Exec": grpc.stream_stream_rpc_method_handler(talk)}
    server = GrpcServer([grpc.method_handlers_generic_handler("steersman.nodeagent.v1.Streams", methods)], services=[])
    now = datetime.now(UTC)
    write_identity(served.folder, "n1", served.authority, "system:node:n1", hosts=["n1"], now=now)
    port = server.listen("127.0.0.1:0", TLSFiles.of(served.folder / "n1.pem", served.ca))
    await server.start()
    node = Node()
    node.metadata.name = "n1"
    node.status.addresses.add(type="InternalIP", address="127.0.0.1")
    node.status.daemon_endpoints.kubelet_endpoint.port = port
    await api.nodes.create(node)
    await api.pods.create(pod(node="n1"))
    yield ended
    await server.stop(0)


async def test_a_shell_after_its_permission_was_revoked(served: Served, api: Api, shell: list[str]) -> None:
    await api.roles.create(access.role("r", "create", "pods/exec"))
    await api.rolebindings.create(access.binding("b", "r", "ann"))
    ann = served.as_user("ann")
    await becomes_allowed(ann, "create", "pods/exec")
    method: Any = ann.channel.stream_stream(EXEC)
    call = method()
    request = PodExecRequest()
    request.start.namespace, request.start.name = "default", "p"
    request.start.command.append("sh")
    await call.write(request.SerializeToString())
    assert PodExecResponse.FromString(await call.read()).stdout == b"here"
    await api.rolebindings.delete("b")
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        await call.read()
    assert caught.value.code() is grpc.StatusCode.PERMISSION_DENIED
    await eventually(lambda: shell == ["exec"])


async def test_one_user_opens_watches_without_end(served: Served, api: Api, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(open_streams, "USER_MAX", 20)
    await api.clusterroles.create(access.cluster_role("reader", "list watch get", "configmaps"))
    for user in ("ann", "bob"):
        await api.clusterrolebindings.create(access.cluster_binding(user, "reader", user=user))
        await becomes_allowed(served.as_user(user), "watch", "configmaps")
    ann = served.as_user("ann")
    watches = [ann.configmaps.watch() for _ in range(20)]
    for watch in watches:
        assert (await anext(watch)).initial_state_end
    with pytest.raises(errors.Exhausted, match="20 open streams"):
        await anext(ann.configmaps.watch())
    assert (await anext(served.as_user("bob").configmaps.watch())).initial_state_end
    await watches.pop().aclose()

    async def begins() -> bool:
        try:
            return (await anext(ann.configmaps.watch())).initial_state_end
        except errors.Exhausted:
            return False

    assert await eventually(begins)
