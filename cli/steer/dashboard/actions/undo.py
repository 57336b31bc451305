"""Lists the latest changes, and takes one back as `steer undo` does."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Sequence
from datetime import UTC, datetime

from steersman.client import Api
from steersman.dashboard.v1 import ChangesResponse, ObjectRequest, UndoRequest, UndoResponse
from steersman.history.v1.history_pb2 import ListChangesRequest

from steer.backups import in_place
from steer.errors import CommandError
from steer.permissions import is_allowed
from steer.undo import history_client, proposal
from steer.undo.fact_reader import FactReader
from steer.undo.plan import Step

LISTED_MAX = 50
DATA_TIMEOUT_S = 60.0


async def changes(api: Api, request: ObjectRequest) -> ChangesResponse:
    """Return the latest changes of an object or, without a name, of a namespace."""
    asked = ListChangesRequest(
        namespace=request.namespace,
        resource=request.resource,
        name=request.name,
        limit=LISTED_MAX,
        only_by_users=not request.name,
        wait_for_others=True,
    )
    response = ChangesResponse()
    for change in (await history_client.list_changes(api, asked)).changes:
        verb, name = ("create", "") if change.is_deletion else ("update", change.name)
        response.changes.add(
            number=change.number,
            time=change.time.seconds,
            user=change.user,
            object=ObjectRequest(resource=change.resource, namespace=change.namespace, name=change.name),
            is_deletion=change.is_deletion,
            may_undo=await is_allowed(api, verb, change.resource, change.namespace, name),
        )
    return response


async def undo(api: Api, request: UndoRequest) -> UndoResponse:
    """Return the plan for a change, or carry out the plan that the user has agreed to.

    Raises:
        CommandError: the plan has conflicts or is no longer the agreed one, or an object did not come back as before.
    """
    asked = ListChangesRequest(first_number=request.number, last_number=request.number, wait_for_others=True)
    named = list((await history_client.list_changes(api, asked)).changes) if request.number > 0 else []
    if not named:
        raise CommandError(f"the history has no change {request.number} that you may see")
    facts = await FactReader(api).read(named)
    if in_place.replaced_claims(facts):
        raise CommandError(f"this undo would replace the data of volumes; run steer undo {request.number}")
    planned = await proposal.propose(api, facts, datetime.now(UTC))
    if planned.conflicts:
        raise CommandError(f"{planned.table}\n\nNothing was changed, because of the conflicts.")
    gap = [f"warning: {proposal.GAP}"] if facts.has_gap else []
    if not request.plan_digest:
        return UndoResponse(text="\n".join([planned.table, *gap]), plan_digest=_digest(planned.steps))
    if request.plan_digest != _digest(planned.steps):
        raise CommandError("The objects have changed since the plan was shown. Nothing was written; begin again.")
    lines: list[str] = []
    outcome = await proposal.carry_out(api, planned.steps, DATA_TIMEOUT_S, lines.append, lines.append)
    if outcome.problems or not outcome.has_data or gap:
        problems = [f"{key}: {problem}" for key, problem in outcome.problems.items()]
        raise CommandError("\n".join([*lines, *problems, *gap, "The undo is incomplete."]))
    return UndoResponse(text="\n".join(lines) or "This change was undone already.")


def _digest(steps: Sequence[Step]) -> str:
    return hashlib.sha256(json.dumps([(step.action, step.past.change.number) for step in steps]).encode()).hexdigest()
