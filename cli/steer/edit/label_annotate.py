"""`steer label` and `steer annotate`, which edit the two maps in an object's metadata."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

import click
from steersman.client import Api

from steer import session
from steer.edit.conditional_patch import patch_if_unchanged
from steer.edit.local_edit import edit_locally, local_option
from steer.errors import USAGE, CommandError
from steer.flags import edits
from steer.flags.params import Command, dry_run_option, manager_option, result_option
from steer.output import printers
from steer.output.results import ErrorCollector, Results, print_note
from steer.selection.resources import ResourceArgs, Target, resolve, resource_options

if TYPE_CHECKING:
    from steersman.messages.types import Object


class MetadataMap(NamedTuple):
    """One of the maps in metadata.

    Attributes:
        verb: name of the command, "label".
        field: name of the map, "labels".
        one: singular of the map's name.
        done: past tense of the verb.
        help: description of the command.
        examples: examples of the command.
    """

    verb: str
    field: str
    one: str
    done: str
    help: str
    examples: str


def build(about: MetadataMap) -> click.Command:
    """Return the command that edits a map."""

    @click.command(cls=Command, name=about.verb, help=about.help, epilog=about.examples)
    @click.argument("words", nargs=-1, metavar="KIND NAME... KEY=VALUE... KEY-...")
    @resource_options(all_namespaces=True)
    @session.namespace_option
    @click.option("--overwrite/--no-overwrite", default=False, help=f"Change {about.field} that already exist.")
    @click.option("--list", "listing", is_flag=True, help=f"List the {about.field}.")
    @click.option(
        "--resource-version", default="", metavar="VERSION", help="Update only if the object has this resourceVersion."
    )
    @local_option
    @manager_option
    @dry_run_option
    @result_option
    @click.pass_context
    def command(
        ctx: click.Context,
        words: tuple[str, ...],
        filenames: tuple[str, ...],
        recursive: bool,
        namespace: str | None,
        selector: str,
        field_selector: str,
        everything: bool,
        all_namespaces: bool,
        overwrite: bool,
        listing: bool,
        resource_version: str,
        local: bool,
        manager: str,
        dry_run: str,
        fmt: str | None,
    ) -> None:
        things, changes = edits.split_edits(words)
        choice = ResourceArgs(things, filenames, recursive, selector, field_selector, everything, all_namespaces)
        edit = edits.map_edit(changes, labels=about.field == "labels")
        if not changes and not listing:
            raise CommandError("specify KEY=VALUE, or KEY- to remove", USAGE)
        editor = _MapEditor(about, edit, overwrite, manager, dry_run, resource_version)
        if local:
            if listing:
                raise CommandError("--local cannot be combined with --list", USAGE)
            raise SystemExit(edit_locally(choice, editor.patch, about.done, fmt, dry_run))

        async def work(api: Api) -> int:
            targets = await resolve(api, choice)
            if resource_version and len(targets) > 1:
                raise CommandError("--resource-version requires a single object", USAGE)
            results, failures = Results(fmt, dry_run), ErrorCollector()
            for target in targets:
                with failures.collect():
                    obj, was_changed = await editor.run(api, target)
                    if changes:
                        results.show(obj, _result_verb(about, edit, was_changed))
                    if listing:
                        _list(obj, about, head=len(targets) > 1)
            results.close()
            return failures.code

        raise SystemExit(session.run(ctx, namespace, work))

    return command


@dataclass(frozen=True)
class _MapEditor:
    """Edits a map of single objects with the flags of the command."""

    about: MetadataMap
    edit: edits.MapEdit
    overwrite: bool
    manager: str
    dry_run: str
    version: str

    def patch(self, target: Target, obj: Object) -> dict[str, Any]:
        """Return the merge patch for an object; empty if nothing would change."""
        present = dict(getattr(obj.metadata, self.about.field))
        taken = self.edit.conflicts(present)
        if taken and not self.overwrite:
            key, value = min(taken.items())
            raise CommandError(f"{target}: {self.about.one} {key!r} is already {value!r}; use --overwrite to change it")
        patch = self.edit.patch(present)
        return {"metadata": {self.about.field: patch}} if patch else {}

    async def run(self, api: Api, target: Target) -> tuple[Any, bool]:
        """Return the resulting object, and whether it changed; print a note for missing keys."""
        present: dict[str, str] = {}

        def decide(obj: Object) -> dict[str, Any]:
            present.clear()
            present.update(getattr(obj.metadata, self.about.field))
            return self.patch(target, obj)

        result = await patch_if_unchanged(
            api, target, decide, manager=self.manager, dry_run=self.dry_run, version=self.version
        )
        for key in self.edit.missing(present):
            print_note(f"{target}: {self.about.one} {key!r} not found")
        return result


def _result_verb(about: MetadataMap, edit: edits.MapEdit, was_changed: bool) -> str:
    if not was_changed:
        return f"not {about.done}"
    return f"un{about.done}" if about.verb == "label" and not edit.put else about.done


def _list(obj: Object, about: MetadataMap, *, head: bool) -> None:
    entries = dict(getattr(obj.metadata, about.field))
    if head:
        printers.write(f"{printers.full_name(obj)}:")
    for key in sorted(entries):
        printers.write(f"{'  ' if head else ''}{key}={entries[key]}")
