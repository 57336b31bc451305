"""Carries out the plan of an undo with the user's own permissions. It can be interrupted and repeated."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from steersman import errors
from steersman._client.recreator import Recreation, Recreator, decode_saved
from steersman.messages import codec
from steersman.rules.recreation.claim_users import ClaimUsers, needs_claim
from steersman.rules.recreation.fields import UNDO_MANAGER, authors_of, has_data, return_to_authors
from steersman.rules.recreation.manifest import place_of
from steersman.rules.tenants import RESTORED_FROM
from steersman.rules.volumes.persistent_volumes import ClaimKey

from steer.output.results import print_note
from steer.undo.fact_reader import served_kind
from steer.undo.plan import DONE, LOST, RESTORE, REVERT, Step, claims_without_data
from steer.undo.reversal import content
from steer.undo.selection import ObjectKey

if TYPE_CHECKING:
    from steersman.client import Api


async def execute(
    api: Api, steps: Sequence[Step], report: Callable[[Step, str], None], warn: Callable[[str], None] = print_note
) -> dict[ObjectKey, str]:
    """Write the objects, and call `report` with each written step and a verb. Return how objects still differ."""
    problems = {step.key: step.note for step in steps if step.action == LOST}
    restored = {step.past.change.uid: step for step in steps if step.action == RESTORE or _is_unfinished(step)}
    objects = [Recreation(step.past.before, step.wanted) for step in restored.values()]

    def on_done(obj: Recreation) -> None:
        if obj.is_created and restored[obj.uid].action == RESTORE:
            report(restored[obj.uid], "restored")

    without_data = claims_without_data(steps)
    users = ClaimUsers([step.past.before for step in steps if step.past.before])
    await Recreator(api, manager=UNDO_MANAGER, marker=RESTORED_FROM, on_done=on_done).run(objects, users, without_data)
    for obj in objects:
        key = restored[obj.uid].key
        for warning in obj.warnings:
            warn(f"warning: {key}: {warning}")
        if obj.problems:
            problems[key] = "; ".join(obj.problems)
        if has_data(obj.saved) and not obj.is_created:
            without_data.append(place_of(obj.saved))
    for step in steps:
        if step.action == REVERT:
            try:
                await _revert(api, step, without_data)
                report(step, "reverted")
            except errors.ApiError as error:
                problems[step.key] = error.message
    return problems


def _is_unfinished(step: Step) -> bool:
    """Return whether an earlier run created an object, and did not give it its owners and managers."""
    is_restored = step.action == DONE and step.past.change.is_deletion
    return is_restored and any(each.get("manager") == UNDO_MANAGER for each in authors_of(step.live))


async def _revert(api: Api, step: Step, without_data: Sequence[ClaimKey]) -> None:
    change = step.past.change
    for namespace, name in without_data:
        if namespace == change.namespace and needs_claim(step.wanted, name):
            raise errors.FailedPrecondition(f"it could start without the data of the claim {name}")
    kind = await served_kind(api, change)
    if kind is None:
        raise errors.NotFound(f"version {change.version} of {change.resource} is not served")
    dropped: list[str] = []
    wanted = decode_saved(kind, step.wanted, dropped.append)
    planned = content(step.live, has_status=step.past.has_status)

    def revert(current: Any) -> None:
        if content(codec.encode_object(current), has_status=step.past.has_status) != planned:
            raise errors.Conflict("it changed after the plan was shown; run the command again")
        wanted.metadata.uid = step.live["metadata"]["uid"]
        wanted.metadata.resource_version = current.metadata.resource_version
        current.CopyFrom(wanted)

    for write in (revert, lambda current: return_to_authors(current.metadata, step.managers, UNDO_MANAGER)):
        await api.resource(kind).modify(change.name, write, namespace=change.namespace, field_manager=UNDO_MANAGER)
    if dropped:
        raise errors.Invalid(f"it was reverted without a field that its definition has lost: {dropped[0]}")
