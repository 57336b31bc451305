"""Creates a Backup or a Restore, and follows it until it ends."""

from __future__ import annotations

import sys
from contextlib import aclosing
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from steersman.client import DELETED, Api
from steersman.custom_resources import discovery
from steersman.kinds import Kind
from steersman.messages import codec

from steer.errors import CommandError
from steer.generators import Data, backups, message
from steer.output.progress import ProgressLine
from steer.output.results import Results, print_note
from steer.wait.resuming_watch import watch_resuming

if TYPE_CHECKING:
    from steersman.messages.types import Object

SETUP = "docs/backups.md shows the setup"


def dated(prefix: str) -> str:
    """Return a name with the current time."""
    return f"{prefix}-{datetime.now(UTC):%Y%m%d-%H%M%S}"


async def require_addon(api: Api) -> Kind:
    """Load the kinds of the addon, and return that of repositories. Raises CommandError if the addon is disabled."""
    kind = next(
        (it for it in await discovery.load(api) if it.qualified_plural == f"backuprepositories.{backups.GROUP}"), None
    )
    if kind is None or not await api.deployments.list(namespace="kube-system", field_selector="metadata.name=backup"):
        raise CommandError(f"the addon backup is not enabled; run steer addons enable backup ({SETUP})")
    return kind


async def choose_repository(api: Api, name: str) -> str:
    """Return the named or the only repository. Raises CommandError."""
    known: list[str] = [each.metadata.name for each in await api.resource(await require_addon(api)).list()]
    if not known:
        raise CommandError(f"there is no BackupRepository; {SETUP}")
    if name in known or (not name and len(known) == 1):
        return name or known[0]
    raise CommandError(f"choose a --repository among {', '.join(known)}")


async def create(api: Api, run: Data, *, fmt: str | None = None, dry_run: str = "none", waits: bool = True) -> None:
    """Create a run, and wait for its end. Raises CommandError unless it is Completed."""
    obj = message(run)
    if dry_run != "client":
        obj = await api.resource(type(obj)).create(obj, dry_run=dry_run == "server")
    results = Results(fmt, dry_run)
    results.show(obj, "created")
    results.close()
    sys.stdout.flush()
    if waits and dry_run == "none":
        status = await _follow(api, obj)
        if status["phase"] != "Failed":
            print_note("\n".join(backups.summary(status)))
        if status["phase"] != "Completed":
            raise CommandError(status["message"])


async def _follow(api: Api, obj: Object) -> Data:
    """Show the progress of a run; return its final status. Without a terminal, each step gets one line."""
    line, step = ProgressLine(), ""
    try:
        async with aclosing(watch_resuming(api.resource(type(obj)), name=obj.metadata.name)) as events:
            async for event in events:
                if event.type == DELETED:
                    break
                status: Data = codec.encode(event.object).get("status", {}) if event.object is not None else {}
                if "completionTime" in status:
                    return status
                if text := status.get("message"):
                    line.show(text)
                    if not sys.stderr.isatty() and not text.startswith(
                        ("waiting for the pod", "running ", step or "\n")
                    ):
                        print_note(text)
                        step = text.partition(":")[0]
    finally:
        line.clear()
    raise CommandError(f"{obj.metadata.name} was deleted before it ended")
