"""An undo from its plan to its outcome, for the command and for the dashboard."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from steersman.client import Api

from steer.output import printers
from steer.undo import plan, report, volumes
from steer.undo.executor import execute
from steer.undo.plan import Facts, Step
from steer.undo.selection import CLAIMS, ObjectKey

GAP = "the store did not take all changes since then, so objects may be missing"


@dataclass(frozen=True)
class Proposal:
    """The steps of an undo, and the table that the user agrees to."""

    steps: Sequence[Step]
    table: str

    @property
    def conflicts(self) -> int:
        """Number of objects that cannot be undone."""
        return sum(step.action == plan.CONFLICT for step in self.steps)

    @property
    def writes(self) -> int:
        """Number of objects to write."""
        return sum(step.action in (plan.RESTORE, plan.REVERT) for step in self.steps)


@dataclass(frozen=True)
class Outcome:
    """The result of an undo.

    Attributes:
        problems: how objects still differ from their earlier versions.
        has_data: whether all restored claims have their data.
    """

    problems: Mapping[ObjectKey, str]
    has_data: bool


async def propose(api: Api, facts: Facts, now: datetime) -> Proposal:
    """Plan an undo, and find out whether the data of its claims still exists."""
    steps = plan.plan(facts)
    notes = {
        step.key: volumes.forecast(
            step, await volumes.read_volume(api, step), await volumes.read_driver(api, step), now.timestamp()
        )
        for step in steps
        if step.action == plan.RESTORE and step.key.resource == CLAIMS
    }
    return Proposal(steps, report.plan_table(steps, notes))


async def carry_out(
    api: Api, steps: Sequence[Step], timeout_s: float, write: Callable[[str], None], warn: Callable[[str], None]
) -> Outcome:
    """Write the objects, and wait for the data of claims. `write` gets a line for each."""
    problems = await execute(api, steps, lambda step, verb: write(f"{step.key} {verb}"), warn)
    deadline_s = asyncio.get_running_loop().time() + timeout_s
    has_data = True
    for step in steps:
        if step.key not in problems and step.past.change.is_deletion and volumes.expects_data(step):
            is_bound, text = await volumes.outcome(api, step, deadline_s)
            write(printers.escape_controls(f"{step.key} {text}"))
            has_data &= is_bound
    return Outcome(problems, has_data)
