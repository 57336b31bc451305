"""A restore in place, and its undo. Both show a plan and ask; the addon does the work."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from steersman.rules.recreation.fields import REPLACED_CLAIM, is_same
from steersman.rules.recreation.manifest import annotations_of

from steer.backups import runs
from steer.backups.in_place_plan import plan_table
from steer.backups.saved_claims import read_backups
from steer.errors import USAGE, CommandError
from steer.generators import Data, backups
from steer.output.confirmation import confirm
from steer.output.results import print_note
from steer.undo.selection import CLAIMS, key_of

if TYPE_CHECKING:
    from steersman.client import Api

    from steer.undo.plan import Facts, PastChange


async def confirmed(api: Api, restore: Data, *, yes: bool) -> Data:
    """Return a Restore in place that names its claims, once the user has agreed to its plan. Raises CommandError."""
    spec = restore["spec"]
    namespace = spec["namespace"]
    known = await read_backups(api, namespace)
    backup = next((it for it in known if (it.backup, it.repository) == (spec["backup"], spec["repository"])), None)
    names = [each["name"] for each in spec.get("claims", ())] or sorted(backup.claims | backup.failed if backup else ())
    if not names:
        raise CommandError(
            f"this cluster has no Backup {spec['backup']} with claims of the namespace {namespace}; see steer get "
            "backups, or name the claims with --claim"
        )
    if backup is not None and (lacking := sorted(set(names) - backup.claims)):
        others = ", ".join(sorted(backup.claims)) or "none"
        raise CommandError(f"the backup has no data of {namespace}/{lacking[0]}; with --claim, choose among: {others}")
    age = f", {backup.age(datetime.now(UTC))} old" if backup else ""
    await _ask(api, namespace, names, f"the data of the backup {spec['backup']}{age}", yes=yes)
    return {**restore, "spec": {**spec, "claims": [{"name": name} for name in names]}}


def replaced_claims(facts: Facts) -> list[PastChange]:
    """Return the changes of an undo if all are deletions of claims that were replaced in place, once or more often."""
    for each in facts.changes:
        live = facts.live.get(key_of(each.change))
        is_deleted_claim = each.change.resource == CLAIMS and each.change.is_deletion and each.before
        if not (is_deleted_claim and live and REPLACED_CLAIM in annotations_of(live)) or is_same(live, each.change.uid):
            return []
    if len({each.change.namespace for each in facts.changes}) > 1:
        raise CommandError("undo the restores in place of one namespace at a time", USAGE)
    return list(facts.changes)


async def undo(api: Api, replaced: Sequence[PastChange], *, yes: bool, dry_run: bool) -> None:
    """Give claims the data that a restore in place replaced. Raises CommandError."""
    await runs.require_addon(api)
    namespace = replaced[0].change.namespace
    await _ask(
        api, namespace, [it.change.name for it in replaced], "the data from before the restore", yes=yes or dry_run
    )
    if not dry_run:
        await runs.create(api, backups.undo_in_place(runs.dated("undo"), [each.before for each in replaced]))


async def _ask(api: Api, namespace: str, names: Sequence[str], source: str, *, yes: bool) -> None:
    claims = {each.metadata.name: each for each in await api.persistentvolumeclaims.list(namespace=namespace)}
    volumes = {each.metadata.name: each for each in await api.persistentvolumes.list()}
    nodes = {each.metadata.name: each for each in await api.nodes.list()}
    pods = await api.pods.list(namespace=namespace)
    print_note(plan_table(source, {name: claims.get(name) for name in names}, volumes, pods, nodes) + "\n")
    confirm(f"Replace the data of {', '.join(names)} in namespace {namespace}?", yes=yes)
