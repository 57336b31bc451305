"""Waiting until the workloads of a release are ready."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from typing import Any

from steersman import until
from steersman.client import Api

from steer.errors import CommandError
from steer.output.progress import ProgressLine
from steer.selection.resources import Target
from steer.wait.rollout_status import progress as rollout_progress


def _is_rolled_out(target: Target) -> Callable[[Any], bool]:
    return lambda obj: obj is not None and rollout_progress(obj, str(target)).done


def _until(target: Target) -> Callable[[Any], bool] | None:
    """Return the state to wait for; None if the object is ready when it exists."""
    if target.kind.kind in ("Deployment", "StatefulSet", "DaemonSet"):
        strategy = getattr(target.manifest.spec, "update_strategy", None)
        # Pods of this strategy are replaced by hand.
        return None if strategy is not None and strategy.type == "OnDelete" else _is_rolled_out(target)
    return until.ready() if target.kind.kind == "Pod" else None


async def wait(api: Api, targets: Sequence[Target], timeout_s: float) -> None:
    """Wait until all workloads are ready.

    Raises:
        CommandError: a rollout failed, or some are not ready in time.
    """
    waited = {str(target): (target, state) for target in targets if (state := _until(target)) is not None}
    progress = ProgressLine()

    async def wait_for(name: str, target: Target, state: Callable[[Any], bool]) -> None:
        client = api.resource(target.kind)
        await client.wait(target.name, state, namespace=target.namespace)
        del waited[name]
        progress.show(f"waiting for {', '.join(waited)}")

    progress.show(f"waiting for {', '.join(waited)}")
    tasks = [asyncio.create_task(wait_for(name, *each)) for name, each in list(waited.items())]
    try:
        async with asyncio.timeout(timeout_s or None):
            await asyncio.gather(*tasks)
    except TimeoutError:
        name = min(waited)
        where = f"see steer why {name} -n {waited[name][0].namespace}"
        raise CommandError(f"not ready after {timeout_s:g} s: {', '.join(waited)}; {where}") from None
    finally:
        progress.clear()
        for task in tasks:
            task.cancel()
