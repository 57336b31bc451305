"""The terminal interface, operated by its keys."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest
from steer.dashboard.data.live_kinds import LiveKinds
from steer.ui.app import ClusterApp
from steer.ui.screens import TableScreen
from steersman import testing, until
from steersman.core.v1 import Namespace
from steersman.manifests import files
from steersman.rbac.v1 import ClusterRole
from steersman.testing import ControlPlane
from textual.pilot import Pilot
from textual.widgets import Log, Static

from tests.support.dashboard.site import MANIFEST
from tests.support.eventually import eventually


@pytest.fixture
async def plane() -> AsyncIterator[ControlPlane]:
    async with testing.control_plane() as made:
        await made.node("n1")
        await made.api.namespaces.create(Namespace(metadata={"name": "shop"}))
        for name, cpu in (("web", "100m"), ("large", "64")):
            [found] = files.parse(MANIFEST % {"name": name, "cpu": cpu}, "manifest")
            await made.api.deployments.create(found.obj)
        await made.api.deployments.wait("web", until.ready(), namespace="shop")
        yield made


@pytest.fixture
async def pilot(plane: ControlPlane) -> AsyncIterator[Pilot[None]]:
    live = LiveKinds(plane.api)
    app = ClusterApp(plane.api, live, "pods", "", ["steer"])
    async with app.run_test(size=(140, 40)) as found:
        yield found
    await live.close()


def names(pilot: Pilot[None]) -> list[str]:
    """Return the names in the table on the screen."""
    screen = pilot.app.screen
    return [row.name for row in screen.table._shown] if isinstance(screen, TableScreen) else []


def picture(pilot: Pilot[None]) -> str:
    """Return the text of the table."""
    screen: Any = pilot.app.screen
    return "\n".join(screen.table.render_line(line).text for line in range(12))


async def shows(pilot: Pilot[None], condition: Callable[[], bool]) -> None:
    async def is_so() -> bool:
        await pilot.pause()
        return condition()

    await eventually(is_so, 20)


async def test_rows_change_and_are_filtered(pilot: Pilot[None], plane: ControlPlane) -> None:
    await shows(pilot, lambda: len(names(pilot)) == 4)
    lines = picture(pilot).splitlines()
    assert lines[0].split()[:4] == ["NAMESPACE", "NAME", "READY", "STATUS"]
    assert "Pending" in lines[1]
    await pilot.press("/", *"run web")
    await shows(pilot, lambda: len(names(pilot)) == 2)
    await plane.api.deployments.scale("web", 1, namespace="shop")
    await shows(pilot, lambda: len(names(pilot)) == 1)
    await pilot.press("escape")


async def test_a_workload_leads_to_its_pods_and_their_reasons(pilot: Pilot[None]) -> None:
    await pilot.press(":", *"deploy", "enter")
    await shows(pilot, lambda: names(pilot) == ["large", "web"])
    await pilot.press("enter")
    await shows(pilot, lambda: len(names(pilot)) == 2 and names(pilot)[0].startswith("large-"))
    await pilot.press("w")
    await shows(pilot, lambda: any("insufficient cpu" in line for line in pilot.app.screen.query_one(Log).lines))
    await pilot.press("escape", "escape")
    await shows(pilot, lambda: names(pilot) == ["large", "web"])


async def test_deleting_asks_first(pilot: Pilot[None], plane: ControlPlane) -> None:
    await pilot.press(":", *"deploy", "enter")
    await shows(pilot, lambda: names(pilot) == ["large", "web"])
    await pilot.press("down", "ctrl+d", "n")
    assert await plane.api.deployments.get("web", namespace="shop")
    await pilot.press("ctrl+d", "y")
    await plane.api.deployments.wait("web", until.deleted(), namespace="shop")
    await shows(pilot, lambda: names(pilot) == ["large"])


async def test_names_are_only_text(pilot: Pilot[None], plane: ControlPlane) -> None:
    name = "x[bold @click=screen.answer(True)]y"
    await plane.api.clusterroles.create(ClusterRole(metadata={"name": name}))
    pilot.app.action_go("clusterroles")  # type: ignore[attr-defined]
    await shows(pilot, lambda: name in names(pilot))
    await pilot.press("slash", *"bold", "enter")
    await shows(pilot, lambda: names(pilot) == [name])
    await pilot.press("ctrl+d")
    await pilot.pause()
    question = pilot.app.screen.query(Static).first()
    assert name in str(question.render())


async def test_an_unknown_kind_is_an_error(pilot: Pilot[None]) -> None:
    await shows(pilot, lambda: len(names(pilot)) == 4)
    await pilot.press(":", *"deplyo", "enter")
    await shows(pilot, lambda: any("did you mean" in each.message for each in pilot.app._notifications))
    assert len(names(pilot)) == 4
