"""`steer undo`."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import click
from steersman import kinds

from steer import session
from steer.errors import FAILED, NOT_FOUND, USAGE, CommandError, print_error
from steer.flags.params import DURATION, Command
from steer.output import printers
from steer.output.confirmation import confirm
from steer.output.results import print_note
from steer.undo.selection import NAMESPACES, ObjectKey

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.history.v1.history_pb2 import Change


EPILOG = """\b
Examples:
  steer undo                          list the latest changes and their authors
  steer undo namespace/shop           bring back a namespace with its objects and volumes
  steer undo deploy/web               take back its latest change or its deletion
  steer undo 41 45-48                 take back changes by their numbers
  steer undo --purge secret/token     remove its earlier versions from the history
"""
_NUMBERS = re.compile(r"([1-9][0-9]{0,15})(?:-([1-9][0-9]{0,15}))?")


@dataclass(frozen=True)
class _Options:
    yes: bool
    dry_run: bool
    skip_conflicts: bool
    timeout_s: float


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", nargs=-1, metavar="[KIND/NAME... | NUMBER... | FIRST-LAST]")
@session.namespace_option
@click.option("-A", "--all-namespaces", is_flag=True, help="With --purge: remove the history of the whole cluster.")
@click.option("--list", "lists", is_flag=True, help="List the changes of the object instead of undoing one.")
@click.option("--limit", type=click.IntRange(1, 50_000), default=20, show_default=True, help="Changes to list.")
@click.option("-o", "--output", "fmt", type=click.Choice(["json", "yaml"]), help="Output format of the list.")
@click.option("--dry-run", is_flag=True, help="Show the plan, and change nothing.")
@click.option("-y", "--yes", is_flag=True, help="Do not ask for confirmation.")
@click.option("--skip-conflicts", is_flag=True, help="Leave objects with conflicts alone, and undo the rest.")
@click.option(
    "--timeout", type=DURATION, default="60s", show_default=True, help="Time to wait for the data of restored claims."
)
@click.option("--purge", is_flag=True, help="Remove the history of an object, of a namespace (-n) or of all (-A).")
@click.pass_context
def command(
    ctx: click.Context,
    what: tuple[str, ...],
    namespace: str | None,
    all_namespaces: bool,
    lists: bool,
    limit: int,
    fmt: str | None,
    dry_run: bool,
    yes: bool,
    skip_conflicts: bool,
    timeout: float,
    purge: bool,
) -> None:
    """Bring back deleted objects, or take back changes.

    Shows the plan and asks first. Objects are written with your own permissions, and nothing is written if a later
    change conflicts. Without arguments, lists the latest changes in all namespaces that you may read.
    """
    is_list = lists or not (what or purge)
    if purge and (lists or dry_run or all_namespaces == bool(what or namespace)):
        raise CommandError("--purge takes KIND/NAME, -n NAMESPACE or -A, and neither --list nor --dry-run", USAGE)
    if fmt and not is_list:
        raise CommandError("-o applies to the list of changes only", USAGE)

    async def work(api: Api) -> int:
        from steersman import errors

        try:
            if not purge and not is_list:
                return await _undo(api, what, _Options(yes, dry_run, skip_conflicts, timeout))
            place = _place(api, what) if what else ObjectKey("", namespace or "", "")
            await (_purge(api, place, yes=yes) if purge else _list(api, place, limit, fmt))
        except errors.Unsupported as error:
            raise CommandError("the apiserver keeps no history; upgrade the cluster") from error
        return 0

    raise SystemExit(session.run(ctx, namespace, work))


def _place(api: Api, words: Sequence[str]) -> ObjectKey:
    try:
        item = session.parse_one_name(words)
    except kinds.UnknownKindError as error:
        if "." not in error.name:
            raise
        # A custom kind whose definition is gone.
        return ObjectKey(error.name, api.namespace, words[-1].rpartition("/")[2])
    namespace = api.namespace if item.kind.namespaced else ""
    return ObjectKey(item.kind.qualified_plural, namespace, item.name or "")


async def _list(api: Api, place: ObjectKey, limit: int, fmt: str | None) -> None:
    from google.protobuf.json_format import MessageToDict
    from steersman.history.v1.history_pb2 import ListChangesRequest

    from steer.undo import history_client, report

    request = ListChangesRequest(limit=limit, only_by_users=not place.name, wait_for_others=True, **place._asdict())
    changes = (await history_client.list_changes(api, request)).changes
    if fmt is not None:
        printers.write(printers.format_data([MessageToDict(change) for change in changes], fmt))
    elif changes:
        printers.write(report.changes_table(changes, datetime.now(UTC)))
    else:
        print_note("No changes found")


async def _purge(api: Api, place: ObjectKey, *, yes: bool) -> None:
    from steersman.history.v1.history_pb2 import PurgeRequest

    from steer.undo import history_client

    is_namespace = place.resource == NAMESPACES
    request = PurgeRequest(namespace=place.name) if is_namespace else PurgeRequest(**place._asdict())
    objects = f"{request.resource}/{request.name}" if request.name else "all objects"
    where = f" in namespace {request.namespace}" if request.namespace else ""
    confirm(f"Remove the history of {objects}{where} for good?", yes=yes)
    removed = await history_client.purge(api, request)
    printers.write(f"{removed} {'change' if removed == 1 else 'changes'} purged")


async def _named_changes(api: Api, words: Sequence[str]) -> list[Change]:
    """Return the changes with the given numbers, and the latest one of each given object."""
    from steersman.history.v1.history_pb2 import ListChangesRequest

    from steer.undo import history_client

    if not any("/" in word or _NUMBERS.fullmatch(word) for word in words[:1]):
        words = [f"{words[0]}/{name}" for name in words[1:]] or words
    found: dict[int, Change] = {}
    for word in words:
        if numbers := _NUMBERS.fullmatch(word):
            request = ListChangesRequest(first_number=int(numbers[1]), last_number=int(numbers[2] or numbers[1]))
            # What the cluster deleted in a range comes back only with its cause.
            request.only_by_users = bool(numbers[2])
        else:
            request = ListChangesRequest(limit=1, **_place(api, [word])._asdict())
        request.wait_for_others = not found
        changes = (await history_client.list_changes(api, request)).changes
        if not changes:
            where = f" in namespace {request.namespace}" if request.namespace else ""
            raise CommandError(
                f"the history has no change {'' if numbers else 'of '}{word}{where} that you may see; it keeps neither "
                "creations nor objects that a controller owns. steer undo lists the latest changes",
                NOT_FOUND,
            )
        found |= {change.number: change for change in changes}
    return list(found.values())


async def _undo(api: Api, words: Sequence[str], options: _Options) -> int:
    from steer.backups import in_place
    from steer.undo import proposal, report
    from steer.undo.fact_reader import FactReader

    named = await _named_changes(api, words)
    facts = await FactReader(api).read(named)
    if replaced := in_place.replaced_claims(facts):
        await in_place.undo(api, replaced, yes=options.yes, dry_run=options.dry_run)
        return 0
    now = datetime.now(UTC)
    planned = await proposal.propose(api, facts, now)
    printers.write("\n".join([*(report.heading(change, now) for change in named), "", planned.table]))
    if planned.conflicts and not (options.skip_conflicts and planned.conflicts < len(planned.steps)):
        advice = "; --skip-conflicts undoes the rest" if planned.writes else ""
        raise CommandError(f"nothing was changed: {_objects(planned.conflicts)} cannot be undone{advice}")
    if facts.has_gap:
        print_note(f"warning: {proposal.GAP}")
    if options.dry_run:
        return 0
    if planned.writes:
        printers.write("")
        confirm(f"Write {_objects(planned.writes)}?", yes=options.yes)
    outcome = await proposal.carry_out(api, planned.steps, options.timeout_s, printers.write, print_note)
    for key, problem in outcome.problems.items():
        print_error(f"{key}: {problem}")
    if outcome.problems:
        raise CommandError(
            f"{_objects(len(outcome.problems))} did not come back as before; the same command tries again"
        )
    if facts.has_gap:
        raise CommandError(f"{proposal.GAP}; compare the result with your manifests")
    return 0 if outcome.has_data else FAILED


def _objects(count: int) -> str:
    return "1 object" if count == 1 else f"{count} objects"
