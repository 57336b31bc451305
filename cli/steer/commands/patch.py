"""`steer patch`."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import click
from steersman.client import Api
from steersman.meta.v1.requests_pb2 import JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE

from steer import session
from steer.edit.conditional_patch import apply_locally
from steer.errors import USAGE, CommandError
from steer.flags.params import Command, dry_run_option, manager_option, result_option
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import ResourceArgs, Target, resolve, resource_options

EPILOG = """\b
Examples:
  steer patch deploy web -p '{"spec":{"replicas":4}}'
  steer patch deploy web -p 'spec: {template: {spec: {containers: [{name: web, image: "shop/web:2"}]}}}'
  steer patch cm site --type merge -p '{"data":{"color":null}}'
  steer patch deploy web --type json -p '[{"op":"replace","path":"/spec/replicas","value":3}]'
  steer patch deploy web --subresource scale --type merge -p '{"spec":{"replicas":2}}'
  steer patch pod db --subresource resize -p 'spec: {containers: [{name: db, resources: {limits: {cpu: "2"}}}]}'
"""
TYPES = {"strategic": STRATEGIC_MERGE, "merge": MERGE_PATCH, "json": JSON_PATCH}


@click.command(cls=Command, epilog=EPILOG)
@click.argument("words", nargs=-1, metavar="KIND NAME | KIND/NAME...")
@resource_options(everything=False)
@session.namespace_option
@click.option("-p", "--patch", "text", metavar="PATCH", help="Patch to apply, as YAML or JSON.")
@click.option("--patch-file", metavar="FILE", help="File with the patch; - for stdin.")
@click.option(
    "--type",
    "patch_type",
    type=click.Choice(list(TYPES)),
    default="strategic",
    show_default=True,
    help="Type of the patch: strategic merge, JSON merge (RFC 7386), or JSON patch (RFC 6902).",
)
@click.option(
    "--subresource",
    type=click.Choice(["status", "scale", "resize"]),
    help="Patch this subresource instead of the object.",
)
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
    text: str | None,
    patch_file: str | None,
    patch_type: str,
    subresource: str | None,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Update fields of objects with a patch."""
    if (text is None) == (patch_file is None):
        raise CommandError("specify either -p PATCH or --patch-file FILE", USAGE)
    document = parse(_read(patch_file) if patch_file is not None else text or "", patch_type)
    if dry_run == "client" and patch_type != "merge":
        raise CommandError(f"--dry-run=client does not support {patch_type} patches; use --dry-run=server", USAGE)
    choice = ResourceArgs(words, filenames, recursive, selector, field_selector)

    async def work(api: Api) -> int:
        results, failures = Results(fmt, dry_run), ErrorCollector()
        for target in await resolve(api, choice):
            with failures.collect():
                before = await target.fetch(api)
                after = await patched(api, target, before)
                same = after == before or (
                    dry_run == "none" and after.metadata.resource_version == before.metadata.resource_version
                )
                results.show(after, "patched (no change)" if same else "patched")
        results.close()
        return failures.code

    async def patched(api: Api, target: Target, before: Any) -> Any:
        if dry_run == "client":
            return apply_locally(before, document)
        return await api.resource(target.kind).patch(
            target.name,
            json.dumps(document).encode(),
            namespace=target.namespace,
            type=TYPES[patch_type],
            subresource=subresource or "",
            field_manager=manager,
            dry_run=dry_run == "server",
        )

    raise SystemExit(session.run(ctx, namespace, work))


def _read(path: str) -> str:
    import sys

    from steersman._yaml import text

    try:
        return text.read_stream(sys.stdin.buffer) if path == "-" else text.read_file(Path(path))
    except text.UnreadableText as error:
        raise CommandError(f"{path}: {error}") from error
    except OSError as error:
        raise CommandError(f"{path}: {error.strerror}") from error


def parse(text: str, patch_type: str) -> Any:
    """Parse a patch.

    Raises:
        CommandError: the text is neither YAML nor JSON, or not of the patch type's form.
    """
    from steersman._yaml.text import SyntaxProblem, documents

    try:
        found = [document.data for document in documents(text)]
    except SyntaxProblem as error:
        raise CommandError(f"the patch is neither JSON nor YAML: {error}", USAGE) from error
    wanted: type[Any] = list if patch_type == "json" else dict
    if len(found) != 1 or not isinstance(found[0], wanted):
        form = "a list of operations" if wanted is list else "a mapping"
        raise CommandError(f"a patch of type {patch_type} must be {form}", USAGE)
    return found[0]
