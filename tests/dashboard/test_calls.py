"""Calls that pages make over their WebSocket."""

from __future__ import annotations

import asyncio
import json
from typing import Any

import pytest
from steersman import until
from steersman.core.v1 import Secret
from websockets.exceptions import ConnectionClosedError, InvalidStatus

from tests.support.dashboard.site import Site

WEB = {"resource": "deployments.apps", "namespace": "shop", "name": "web"}


async def get(site: Site, path: str) -> tuple[str, str]:
    """Return status line and head of a page."""
    reader, writer = await asyncio.open_connection("127.0.0.1", site.port)
    writer.write(f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1:{site.port}\r\n\r\n".encode())
    text = (await reader.read()).decode()
    writer.close()
    head = text.partition("\r\n\r\n")[0]
    return head.splitlines()[0], head


async def responses(socket: Any, call: int) -> Any:
    """Yield the responses of a call until it ends."""
    while True:
        message = json.loads(await socket.recv())
        if message["call"] == call:
            if "response" not in message:
                return
            yield message["response"]


async def test_only_pages_with_the_secret_can_call(site: Site) -> None:
    async with site.socket(secret="wrong") as socket:
        with pytest.raises(ConnectionClosedError, match="another secret"):
            await socket.recv()
    with pytest.raises(InvalidStatus):
        async with site.socket(origin="http://evil.example.com"):
            pass


async def test_only_the_files_of_the_pages_are_served(site: Site) -> None:
    status, head = await get(site, "/")
    assert status == "HTTP/1.1 200 OK"
    assert "script-src 'self'" in head and "frame-ancestors 'none'" in head
    for path in ("/../server.py", "/%2e%2e/server.py", "//etc/passwd"):
        assert (await get(site, path))[0] == "HTTP/1.1 404 Not Found"


async def test_rows_come_at_once_and_change(site: Site) -> None:
    await site.plane.api.deployments.wait("web", until.ready(), namespace="shop")
    async with site.socket() as socket:
        await socket.send(
            json.dumps({"call": 1, "method": "Table", "request": {"resource": "pods", "namespace": "shop"}})
        )
        stream, rows = responses(socket, 1), {}
        headings = (await anext(stream))["headings"]
        async for response in stream:
            rows |= {row["key"]: row for row in response.get("rows", ())}
            if response.get("complete"):
                break
        status = headings.index("STATUS")
        assert sorted(row["cells"][status] for row in rows.values()) == ["Pending", "Pending", "Running", "Running"]
        await site.plane.api.deployments.scale("web", 0, namespace="shop")
        gone: set[str] = set()
        async for response in stream:
            gone |= set(response.get("removed", ()))
            if len(gone) == 2:
                break
        assert all(key.startswith("shop/web-") for key in gone)


async def test_the_overview_names_what_needs_attention(site: Site) -> None:
    async with site.socket() as socket:
        await socket.send(json.dumps({"call": 1, "method": "Overview", "request": {}}))
        async for response in responses(socket, 1):
            problems = [each["object"]["name"] for each in response.get("problems", ())]
            if len(problems) == 2 and response["nodes"][0].get("pods"):
                break
        assert all(name.startswith("large-") for name in problems), "the pods stand for their workload"
        assert {node["name"] for node in response["nodes"]} == {"n1", "n2"}


async def test_an_object_is_explained_with_its_relatives(site: Site) -> None:
    large = {**WEB, "name": "large"}
    await site.plane.api.deployments.wait("web", until.ready(), namespace="shop")
    found = await site.call("Why", **large)
    assert not found.get("good")
    assert "insufficient cpu" in found["findings"][0]["text"]
    assert any("3900m of 4 cpu free" in text for text in found["findings"][0]["details"]), "the pods of others count"
    tree = (await site.call("Tree", **WEB))["lines"]
    assert [(line["kind"], line.get("depth", 0)) for line in tree] == [
        ("Deployment", 0),
        ("ReplicaSet", 1),
        ("Pod", 2),
        ("Pod", 2),
    ]
    assert any(item["sort"] == "created" for item in (await site.call("Timeline", **WEB))["items"])


async def test_an_edit_is_tried_and_then_stored(site: Site) -> None:
    await site.plane.api.deployments.wait("web", until.ready(), namespace="shop")
    original = (await site.call("Object", **WEB))["manifest"]
    edited = original.replace("replicas: 2", "replicas: 3", 1)
    asked = {"object": WEB, "original": original, "manifest": edited}
    diff = (await site.call("Edit", **asked, dryRun=True))["diff"]
    assert "+  replicas: 3" in diff
    assert (await site.plane.api.deployments.get("web", namespace="shop")).spec.replicas == 2
    await site.call("Edit", **asked)
    assert (await site.plane.api.deployments.get("web", namespace="shop")).spec.replicas == 3
    with pytest.raises(AssertionError, match="changed by others meanwhile: spec"):
        await site.call("Edit", **{**asked, "manifest": original.replace("replicas: 2", "replicas: 5", 1)})
    with pytest.raises(AssertionError, match="replicas"):
        await site.call("Edit", **{**asked, "manifest": original.replace("replicas: 2", "replicas: many", 1)})


async def test_values_of_secrets_are_hidden_and_survive_edits(site: Site) -> None:
    await site.plane.api.secrets.create(
        Secret(metadata={"name": "keys", "namespace": "shop"}, data={"a": b"1", "b": b"2"})
    )
    keys = {"resource": "secrets", "namespace": "shop", "name": "keys"}
    original = (await site.call("Object", **keys))["manifest"]
    assert "MQ==" not in original
    edited = original.replace("a: aGlkZGVu", "a: Mw==")
    diff = (await site.call("Edit", object=keys, original=original, manifest=edited))["diff"]
    assert "Mw==" not in diff
    assert dict((await site.plane.api.secrets.get("keys", namespace="shop")).data) == {"a": b"3", "b": b"2"}


async def test_no_page_shows_a_secrets_values_or_their_copy_in_an_annotation(site: Site) -> None:
    def applied(value: str) -> Secret:
        annotations = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps({"stringData": {"a": value}})}
        return Secret(
            metadata={"name": "db", "namespace": "shop", "annotations": annotations}, string_data={"a": value}
        )

    client = site.plane.api.secrets
    await client.create(applied("hunter1"))
    stored = await client.update(applied("hunter2"))
    asked = {"resource": "secrets", "namespace": "shop", "name": "db"}
    original = (await site.call("Object", **asked))["manifest"]
    edited = original.replace("  annotations:\n", "  annotations:\n    checked: today\n")
    diff = await site.call("Edit", object=asked, original=original, manifest=edited)
    timeline = str(await site.call("Timeline", **asked))
    assert "data.a" in timeline
    for shown in (original, str(diff), timeline):
        assert "hunter" not in shown and "aHVudGVy" not in shown
    found = await client.get("db", namespace="shop")
    assert dict(found.metadata.annotations) == {**stored.metadata.annotations, "checked": "today"}


async def test_workloads_are_scaled_restarted_and_deleted(site: Site) -> None:
    client = site.plane.api.deployments
    await site.call("Scale", object=WEB, replicas=1)
    assert (await client.get("web", namespace="shop")).spec.replicas == 1
    await site.call("Restart", **WEB)
    assert (await client.get("web", namespace="shop")).spec.template.metadata.annotations
    await site.call("Delete", **WEB)
    await client.wait("web", until.deleted(), namespace="shop")


async def test_an_error_ends_its_call_only(site: Site) -> None:
    async with site.socket() as socket:
        calls = [
            {"method": "Object", "request": {**WEB, "name": "none"}},
            {"method": "Table", "request": {"resource": "nothings"}},
            {"method": "Table", "request": {"unknown": 1}},
            {"method": "Nothing"},
            {"method": "Cluster"},
        ]
        for number, call in enumerate(calls):
            await socket.send(json.dumps({"call": number, **call}))
        found: dict[int, Any] = {}
        while len(found) < len(calls):
            message = json.loads(await socket.recv())
            found.setdefault(message["call"], message)
        errors = [found[number].get("error", "") for number in range(len(calls))]
        for text, expected in zip(
            errors, ("not found", "unknown kind", "invalid request", "unknown method"), strict=False
        ):
            assert expected in text
        assert found[4]["response"]["user"] == "admin"
