"""`--local`: changes manifests and prints them, without a cluster."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import click
from steersman import kinds

from steer.edit.conditional_patch import apply_locally
from steer.errors import USAGE, CommandError
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import ResourceArgs, Target

F = TypeVar("F", bound=Callable[..., Any])


def local_option(command: F) -> F:
    """`--local`."""
    return click.option("--local", is_flag=True, help="Change the manifests of -f, not the cluster; use with -o.")(
        command
    )


def edit_locally(
    choice: ResourceArgs, decide: Callable[[Target, Any], dict[str, Any]], verb: str, fmt: str | None, dry_run: str
) -> int:
    """Print each manifest with the merge patch that `decide` returns for it; return the exit code.

    Raises:
        CommandError: the flags need a cluster.
        ManifestError: a manifest is invalid.
    """
    from steersman.manifests import files

    if choice.words or choice.selector or choice.fields or not choice.filenames or dry_run == "server":
        raise CommandError("--local requires -f FILE, and takes no names, selectors or --dry-run=server", USAGE)
    results, failures = Results(fmt, dry_run), ErrorCollector()
    for manifest in files.read(choice.filenames, recursive=choice.recursive):
        obj = manifest.obj
        with failures.collect():
            target = Target(kinds.of(obj), obj.metadata.name, obj.metadata.namespace, manifest=obj)
            results.show(apply_locally(obj, decide(target, obj)), verb)
    results.close()
    return failures.code
