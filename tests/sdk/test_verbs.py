"""The verbs of a client take what people have at hand, and refuse what would do nothing."""

from __future__ import annotations

import asyncio
import json
import socket
from collections.abc import AsyncIterator, Callable, Coroutine
from datetime import UTC, datetime
from typing import Any

import pytest
from steersman import config, connect, errors, testing, until
from steersman._client.arguments import patch_json, selector_text
from steersman.apps.v1 import Deployment
from steersman.core.v1 import ConfigMap, Container, Pod
from steersman.resource import RESTARTED
from steersman.streams.lines import LINE_BYTES_MAX, lines_of
from steersman.testing import ControlPlane
from structlog.testing import capture_logs

from tests.support.eventually import eventually


@pytest.fixture
async def plane() -> AsyncIterator[ControlPlane]:
    async with testing.control_plane("apiserver") as made:
        yield made


async def test_verbs_take_an_object_for_its_name(plane: ControlPlane) -> None:
    client = plane.api.configmaps
    made = await client.create(ConfigMap(metadata={"name": "it", "namespace": "kube-public"}, data={"a": "1"}))
    assert await client.get(made) == made
    changed = await client.modify(made, lambda found: found.data.update(a="2"))
    assert (await client.patch(made, {"data": {"b": "3"}})).data == {"a": "2", "b": "3"}
    assert (await client.wait(made, until.exists(), timeout_s=10)).metadata.uid == changed.metadata.uid
    await client.delete(made)
    again = await client.create(ConfigMap(metadata={"name": "it", "namespace": "kube-public"}))
    # It is another object by now.
    with pytest.raises(errors.Conflict):
        await client.delete(made)
    await client.delete(again)


async def test_selectors_are_dictionaries_or_text(plane: ControlPlane) -> None:
    for name in ("a", "b"):
        await plane.api.configmaps.create(ConfigMap(metadata={"name": name, "labels": {"is": name, "kind": "letter"}}))
    found = await plane.api.configmaps.list(label_selector={"kind": "letter", "is": "b"})
    assert [each.metadata.name for each in found] == ["b"]
    found = await plane.api.configmaps.list(label_selector="kind=letter", field_selector={"metadata.name": "a"})
    assert [each.metadata.name for each in found] == ["a"]


async def test_modify_refuses_functions_whose_change_would_be_lost(plane: ControlPlane) -> None:
    made = await plane.api.configmaps.create(ConfigMap(metadata={"name": "it"}))

    async def later(found: ConfigMap) -> None:
        found.data["a"] = "1"

    change: Any
    for change, reason in ((later, "a plain function"), (lambda _found: ConfigMap(), "changes the object in place")):
        with pytest.raises(TypeError, match=reason):
            await plane.api.configmaps.modify(made, change)
    assert await plane.api.configmaps.get(made) == made


async def test_restart_replaces_the_pods_of_a_workload(plane: ControlPlane) -> None:
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "web:1"}]}}
    web = Deployment(metadata={"name": "web"}, spec={"selector": {"matchLabels": labels}, "template": template})
    await plane.api.deployments.create(web)
    restarted = await plane.api.deployments.restart("web")
    assert RESTARTED in restarted.spec.template.metadata.annotations
    with pytest.raises(errors.Unsupported, match="configmaps cannot be restarted; Deployment"):
        await plane.api.configmaps.restart("it")


async def test_port_forward_fails_at_once_without_a_pod(plane: ControlPlane) -> None:
    with pytest.raises(errors.NotFound):
        async with plane.api.pods.port_forward("nobody", 80):
            raise AssertionError("a port is forwarded to a pod that does not exist")


async def test_the_raw_calls_of_pods_are_below_rpc(plane: ControlPlane) -> None:
    pod = Pod(metadata={"name": "web"}, spec={"containers": [{"name": "main", "image": "web:1"}]})
    await plane.api.pods.create(pod)
    with pytest.raises(errors.ApiError):
        async for _ in plane.api.pods.logs(pod):
            raise AssertionError("a pod without a node has a log")


async def test_a_command_has_a_list_of_words_and_reads_bytes(plane: ControlPlane) -> None:
    wrong: Any = "text"
    with pytest.raises(TypeError, match="command: expected a list, got 'text'"):
        await plane.api.pods.exec("web", wrong)
    with pytest.raises(TypeError, match="a program reads bytes, not 'text'"):
        await plane.api.pods.exec("web", ["cat"], input=wrong)


async def test_logs_are_split_into_lines() -> None:
    async def chunks() -> AsyncIterator[bytes]:
        for chunk in (b"o", b"ne\ntw", b"o\n\n", b"\xff", b"x" * LINE_BYTES_MAX, b"end"):
            yield chunk

    lines = [line async for line in lines_of(chunks())]  # type: ignore[arg-type]
    assert lines[:3] == ["one", "two", ""]
    assert lines[3] == "\ufffd" + "x" * LINE_BYTES_MAX
    assert lines[4:] == ["end"]


def test_a_client_is_made_of_a_context_or_of_a_file(tmp_path: Any) -> None:
    context = config.Context("lab", "127.0.0.1:1", "", None, None, None, namespace="web")
    config.save(tmp_path / "config", context)
    for source in (context, tmp_path / "config", str(tmp_path / "config")):
        assert connect(source).namespace == "web"
        assert connect(source, namespace="other").namespace == "other"
    with pytest.raises(TypeError, match="belongs to a configuration file"):
        connect(context, context="lab")


async def test_a_verb_refuses_other_kinds(plane: ControlPlane) -> None:
    made: Any = await plane.api.configmaps.create(ConfigMap(metadata={"name": "it"}))
    with pytest.raises(TypeError, match="deployments: expected a name or a Deployment, got a ConfigMap"):
        await plane.api.deployments.scale(made, 3)
    with pytest.raises(TypeError, match="pods: expected a Pod, got a dict"):
        await plane.api.pods.create({"metadata": {"name": "it"}})  # type: ignore[arg-type]


def test_dictionaries_that_are_no_selectors_are_refused() -> None:
    wrong: Any
    for wrong, error in (
        ({"app": "web,tier=front"}, ValueError),
        ({"a,b": ""}, ValueError),
        ({"app": None}, TypeError),
    ):
        with pytest.raises(error, match="selector: "):
            selector_text(wrong)
    assert selector_text({"app.kubernetes.io/name": "web", "tier": ""}) == "app.kubernetes.io/name=web,tier="


async def test_a_patch_may_contain_parts_of_objects(plane: ControlPlane) -> None:
    other = ConfigMap(metadata={"labels": {"app": "web"}, "finalizers": ["example.org/a"]})
    moment = datetime(2026, 1, 31, 12, tzinfo=UTC)
    container = Container(name="web", resources={"requests": {"cpu": "250m"}})
    patch = {
        "labels": other.metadata.labels,
        "finalizers": other.metadata.finalizers,
        "when": moment,
        "containers": [container],
        "cpu": container.resources.requests["cpu"],
    }
    assert json.loads(patch_json(patch)) == {
        "labels": {"app": "web"},
        "finalizers": ["example.org/a"],
        "when": "2026-01-31T12:00:00+00:00",
        "containers": [{"name": "web", "resources": {"requests": {"cpu": "250m"}}}],
        "cpu": "250m",
    }
    with pytest.raises(TypeError, match="a patch cannot contain"):
        patch_json({"a": object()})


async def test_a_patch_with_an_unknown_field_is_refused(plane: ControlPlane) -> None:
    await plane.api.configmaps.create(ConfigMap(metadata={"name": "it"}))
    with pytest.raises(errors.Invalid, match="dat"):
        await plane.api.configmaps.patch("it", {"dat": {"a": "1"}})


async def test_warnings_of_the_apiserver_are_logged_once(plane: ControlPlane) -> None:
    pod = Pod(spec={"containers": [{"name": "main", "image": "web:1"}], "hostUsers": False})
    with capture_logs() as logs:
        for name in ("a", "b"):
            pod.metadata.name = name
            await plane.api.pods.create(pod)
    [warning] = [entry for entry in logs if entry["event"] == "warning of the apiserver"]
    assert "hostUsers" in warning["text"]


def away(address: str) -> config.Context:
    return config.Context("away", address, "", None, None, None)


@pytest.mark.parametrize("is_silent", [False, True], ids=["refuses connections", "does not respond"])
@pytest.mark.parametrize("verb", ["list", "create", "wait", "watch"])
async def test_a_call_says_soon_that_the_apiserver_is_away(verb: str, is_silent: bool) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server, capture_logs() as logs:
        address = f"127.0.0.1:{server.getsockname()[1]}"
        if not is_silent:
            server.close()
        async with connect(away(address)) as api:
            calls: dict[str, Callable[[], Coroutine[Any, Any, Any]]] = {
                "list": api.configmaps.list,
                "create": lambda: api.configmaps.create(ConfigMap(metadata={"name": "it"})),
                "wait": lambda: api.configmaps.wait("it", until.exists()),
                "watch": lambda: anext(api.configmaps.watch()),
            }
            asking = asyncio.create_task(calls[verb]())
            if verb in ("create", "watch") and not is_silent:
                # An object may have been written, and informers resume watches: both are not repeated.
                with pytest.raises(errors.Unavailable, match="connection refused"):
                    await asking
                return
            await eventually(lambda: any(entry["event"] == "waiting for the apiserver" for entry in logs))
            assert not asking.done()
            asking.cancel()


async def test_a_wait_does_not_claim_what_the_apiserver_has_not_said() -> None:
    async with connect(away("127.0.0.1:1")) as api:
        with pytest.raises(until.WaitTimeout, match=r"the apiserver is unavailable: failed to connect") as caught:
            await api.configmaps.wait("it", until.exists(), timeout_s=0.2)
        assert "does not exist" not in str(caught.value)


async def test_a_closed_client_says_so_at_once() -> None:
    api = connect(away("127.0.0.1:1"))
    await api.close()
    with pytest.raises(errors.Unavailable, match="closed"):
        await api.configmaps.list()
    with pytest.raises(errors.Unavailable, match="closed"):
        await api.configmaps.wait("it", until.exists())
