"""Hooks: objects that a chart creates before and after a change, usually Jobs, which must succeed."""

from __future__ import annotations

from collections.abc import Sequence

from steersman import errors, until
from steersman.client import Api

from steer.apply.applier import delete_if_unchanged
from steer.errors import CommandError
from steer.helm.hooks import Hook
from steer.output import printers
from steer.output.progress import ProgressLine
from steer.selection.resources import Target
from steer.wait.wait_deleted import require_deleted

BEFORE_CREATION, SUCCEEDED, FAILED = "before-hook-creation", "hook-succeeded", "hook-failed"


async def run(api: Api, hooks: Sequence[Hook], event: str, manager: str, timeout_s: float) -> None:
    """Run the hooks of an event, one after the other.

    Raises:
        CommandError: one failed or did not finish in time.
        ApiError: one was rejected.
    """
    chosen = [hook for hook in hooks if event in hook.events]
    for hook in chosen:
        if BEFORE_CREATION in hook.delete_policies:
            await _delete(api, hook.target, timeout_s)
        printers.write(f"{hook.target} {event} hook started")
        await api.resource(hook.target.kind).apply(hook.target.manifest, field_manager=manager, force=True)
        try:
            await _wait(api, hook, event, timeout_s)
        except CommandError:
            if FAILED in hook.delete_policies:
                await _delete(api, hook.target, timeout_s)
            raise
    # Later hooks of the event may need the earlier ones, such as a ConfigMap.
    for hook in chosen:
        if SUCCEEDED in hook.delete_policies:
            await _delete(api, hook.target, timeout_s)


async def _delete(api: Api, target: Target, timeout_s: float) -> None:
    try:
        deleted = await delete_if_unchanged(api, await target.fetch(api), "Background")
    except errors.NotFound:
        return
    if deleted is not None:
        await require_deleted(api, [deleted], timeout_s)


async def _wait(api: Api, hook: Hook, event: str, timeout_s: float) -> None:
    """Wait until a Job or a pod has finished. Other objects have no end."""
    target = hook.target
    if target.kind.kind == "Job":
        wanted, failed = until.condition("Complete"), until.condition("Failed")
    elif target.kind.kind == "Pod":
        wanted, failed = until.field("status.phase", "Succeeded"), until.field("status.phase", "Failed")
    else:
        return
    client = api.resource(target.kind)
    progress = ProgressLine()
    progress.show(f"waiting for {event} hook {target}")
    try:
        obj = await client.wait(target.name, wanted | failed, namespace=target.namespace, timeout_s=timeout_s)
    except until.WaitTimeout:
        raise CommandError(
            f"{event} hook {target} did not finish within {timeout_s:g} s; see steer why {target} -n {target.namespace}"
        ) from None
    finally:
        progress.clear()
    if failed(obj):
        logs = f"steer logs {target}"
        if FAILED in hook.delete_policies:
            # The nodes keep the logs of pods that no longer exist.
            logs = f"steer grep '' {f'-l job-name={target.name}' if target.kind.kind == 'Job' else target.name}"
        raise CommandError(f"{event} hook {target} failed; see {logs} -n {target.namespace}")
