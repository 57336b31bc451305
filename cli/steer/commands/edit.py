"""`steer edit`."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import click
from steersman._base import file_tree
from steersman.client import Api

from steer import session
from steer.edit import edit_buffer, merge_patch
from steer.edit.stored_edit import OverlappingEditError, store_edit
from steer.errors import FAILED, CommandError, describe_error
from steer.flags.params import Command, manager_option
from steer.interrupts import ignore_interrupts
from steer.output.results import ErrorCollector, Results, print_note
from steer.selection.resources import ResourceArgs, Target, resolve, resource_options
from steer.terminal.command_words import split_command

EPILOG = """\b
Examples:
  steer edit deploy/web
  steer edit cm site -o json
  STEER_EDITOR="code --wait" steer edit svc/web

\b
The editor is $STEER_EDITOR, $KUBE_EDITOR, $VISUAL, $EDITOR, or vi (on Windows notepad).
"""
DEFAULT_EDITOR = "notepad" if sys.platform == "win32" else "vi"
EDITORS = ("STEER_EDITOR", "KUBE_EDITOR", "VISUAL", "EDITOR")


@click.command(cls=Command, epilog=EPILOG)
@click.argument("words", nargs=-1, metavar="KIND NAME | KIND/NAME...")
@resource_options(everything=False)
@session.namespace_option
@click.option("--subresource", type=click.Choice(["status"]), help="Edit this subresource instead of the object.")
@click.option("--output-patch", is_flag=True, help="Print the changes as a merge patch.")
@click.option("-o", "--output", "fmt", type=click.Choice(["yaml", "json"]), default="yaml", help="Format to edit in.")
@manager_option
@click.pass_context
def command(
    ctx: click.Context,
    words: tuple[str, ...],
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    selector: str,
    field_selector: str,
    subresource: str | None,
    output_patch: bool,
    fmt: str,
    manager: str,
) -> None:
    """Edit objects in an editor, one after another.

    Concurrent changes to other fields are kept. If the same field was changed, the editor opens again.
    """
    choice = ResourceArgs(words, filenames, recursive, selector, field_selector)

    async def work(api: Api) -> int:
        failures = ErrorCollector()
        for target in await resolve(api, choice):
            with failures.collect():
                await Session(api, target, fmt, manager, subresource or "", show_patch=output_patch).run()
        return failures.code

    raise SystemExit(session.run(ctx, namespace, work))


class Session:
    """Edits one object."""

    def __init__(self, api: Api, target: Target, fmt: str, manager: str, subresource: str, *, show_patch: bool) -> None:
        self._api = api
        self._target = target
        self._fmt = fmt
        self._manager = manager
        self._subresource = subresource
        self._show_patch = show_patch

    async def run(self) -> None:
        """Open the editor until the result is stored or the edit is abandoned.

        Raises:
            CommandError: the edit was abandoned with errors; the message names the file with the text.
            NotFound: the object does not exist (any more).
        """
        from steersman import errors
        from steersman.manifests.files import ManifestError

        original = await self._read()
        text = edit_buffer.format_buffer(original, self._fmt)
        problems: list[str] = []
        while True:
            # In a thread, so that keepalives continue while the editor is open.
            with ignore_interrupts():
                edited = await asyncio.to_thread(open_editor, edit_buffer.add_notes(text, problems), self._fmt)
            body = edit_buffer.strip_notes(edited)
            if problems and body == text:
                self._give_up(text, problems)
            text = body
            try:
                wanted = edit_buffer.parse_buffer(body, original)
                patch = merge_patch.create_patch(original, wanted) if wanted is not None else {}
                if not patch:
                    print_note(f"{self._target}: edit cancelled, no changes made")
                    return
                if self._show_patch:
                    click.echo(f"Patch: {json.dumps(patch)}")
                await self._store(patch, original)
                return
            except OverlappingEditError as error:
                original = await self._read()
                problems = [f"{self._target} was modified concurrently: {error}"]
            except (ManifestError, CommandError, errors.Invalid, errors.Forbidden, errors.FailedPrecondition) as error:
                problems = describe_error(error)[0]

    async def _read(self) -> dict[str, Any]:
        from steer.output import printers

        return printers.to_data(await self._target.fetch(self._api))

    async def _store(self, patch: dict[str, Any], original: dict[str, Any]) -> None:
        written = await store_edit(
            self._api, self._target, patch, original, manager=self._manager, subresource=self._subresource
        )
        Results().show(written, "edited")

    def _give_up(self, text: str, problems: list[str]) -> None:
        with tempfile.NamedTemporaryFile(
            "w", prefix="steer-edit-", suffix=f".{self._fmt}", delete=False, encoding="utf-8"
        ) as file:
            file.write(text)
        raise CommandError(f"{problems[0]}\nno changes were stored; a copy of your edit is in {file.name}", FAILED)


def open_editor(text: str, fmt: str) -> str:
    """Open a text in the user's editor and return the saved text.

    Raises:
        CommandError: the editor cannot be started, or exits with an error.
    """
    editor = next((os.environ[name] for name in EDITORS if os.environ.get(name)), DEFAULT_EDITOR)
    with file_tree.temporary_directory(prefix="steer-edit-") as folder:
        path = Path(folder, f"object.{fmt}")
        path.write_text(text, encoding="utf-8")
        try:
            done = subprocess.run([*split_command(editor), str(path)], check=False)
        except (OSError, ValueError) as error:
            raise CommandError(f"cannot start the editor {editor!r}: {error}; set STEER_EDITOR to another") from error
        if done.returncode != 0:
            raise CommandError(f"the editor {editor!r} exited with code {done.returncode}; no changes were stored")
        from steersman._yaml.text import UnreadableText, read_file

        try:
            return read_file(path).replace("\r\n", "\n")
        except UnreadableText as error:
            raise CommandError(f"the saved file is {error}") from error
