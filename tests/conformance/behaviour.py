"""Tests of Kubernetes' conformance behaviours, one for each line of `behaviours.tsv`.

    @behaviour("keep the rc around until all its pods are deleted")
    async def test_foreground_deletion(plane: ControlPlane) -> None: ...

A test of several behaviours names them all. A parametrised test names its cases after them.

The test runs in virtual time on a control plane with all controllers, the scheduler and fake nodes. Behaviours of
containers need a cluster with real ones: `@behaviour(NAME, real=True)` marks a test that takes the fixture `cluster`.

`./dev conformance` runs them all and writes `build/conformance.md`.
"""

from __future__ import annotations

import csv
import functools
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from steersman import testing
from steersman.testing import ControlPlane, run_virtual

CATALOGUE = Path(__file__).with_name("behaviours.tsv")
ATTRIBUTE = "conformance_behaviours"

Scenario = Callable[[ControlPlane], Awaitable[None]]


@dataclass(frozen=True)
class Behaviour:
    """A behaviour that Kubernetes' conformance tests check.

    Attributes:
        area: the special interest group that owns it.
        group: the subject.
        name: part of the name of the upstream test.
        behaviour: what must be true.
    """

    area: str
    group: str
    name: str
    behaviour: str


@cache
def catalogue() -> dict[str, Behaviour]:
    """Return all behaviours by name."""
    with CATALOGUE.open(newline="") as file:
        rows = csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE)
        return {row["name"]: Behaviour(**row) for row in rows}


def behaviour(*names: str, nodes: int = 2, real: bool = False) -> Callable[[Any], Any]:
    """Mark a function as the test of behaviours.

    Args:
        names: their names in the catalogue.
        nodes: number of fake nodes.
        real: the function is an ordinary test, and takes fixtures instead of a control plane.

    Raises:
        KeyError: the catalogue has no such behaviour.
    """
    for name in names:
        catalogue()[name]

    def decorate(scenario: Scenario) -> Any:
        if real:
            setattr(scenario, ATTRIBUTE, names)
            return scenario

        async def main() -> None:
            async with testing.control_plane(seed=1) as plane:
                for number in range(nodes):
                    await plane.node(f"n{number + 1}")
                await scenario(plane)

        # Without functools.wraps, pytest would look for a fixture named like the scenario's argument.
        def test() -> None:
            run_virtual(main())

        functools.update_wrapper(test, scenario)
        del test.__wrapped__  # type: ignore[attr-defined]
        setattr(test, ATTRIBUTE, names)
        return test

    return decorate
