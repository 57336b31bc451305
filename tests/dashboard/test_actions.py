"""Create and Undo, as the pages call them."""

import json

import pytest

SETTINGS = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\ndata: {color: red}\n---\n"


async def test_objects_are_created_with_their_namespace_even_if_the_page_cancels(site):
    text = "apiVersion: v1\nkind: Namespace\nmetadata: {name: new}\n---\n" + SETTINGS % "a"
    async with site.socket() as socket:
        request = {"namespace": "new", "manifests": text}
        await socket.send(json.dumps({"call": 1, "method": "CreateObjects", "request": request}))
        await socket.send(json.dumps({"call": 1, "cancel": True}))
    await site.plane.api.configmaps.wait("a", lambda found: found is not None, namespace="new", timeout_s=30)
    with pytest.raises(AssertionError, match=r"(?s)exists.*Created: configmap/b"):
        await site.call("CreateObjects", namespace="new", manifests=SETTINGS % "b" * 2)


async def test_an_undo_writes_only_the_agreed_plan_and_keeps_later_changes(site):
    maps = site.plane.api.configmaps
    await site.call("CreateObjects", manifests=SETTINGS % "a")
    await maps.patch("a", {"data": {"color": "blue"}})
    [change] = (await site.call("Changes", namespace="default"))["changes"]
    digest = (await site.call("Undo", number=change["number"]))["planDigest"]
    with pytest.raises(AssertionError, match="since the plan was shown"):
        await site.call("Undo", number=change["number"], planDigest="another")
    await maps.patch("a", {"data": {"color": "green"}})
    with pytest.raises(AssertionError, match="conflict"):
        await site.call("Undo", number=change["number"], planDigest=digest)
    assert (await maps.get("a")).data["color"] == "green"
    with pytest.raises(AssertionError, match="no change 0"):
        await site.call("Undo")
