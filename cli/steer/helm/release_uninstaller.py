"""Deletes the objects of a release, then the release."""

from __future__ import annotations

from collections.abc import Sequence

from steersman.client import Api

from steer.helm import hook_runner, release_history
from steer.helm.release import UNINSTALLING, Release
from steer.helm.release_installer import collect_known, delete_owned, manager_of
from steer.helm.release_lock import ReleaseLock
from steer.helm.release_objects import only_in
from steer.wait.wait_deleted import require_deleted


async def uninstall(
    api: Api, lock: ReleaseLock, history: Sequence[Release], *, run_hooks: bool, wait: bool, timeout_s: float
) -> None:
    """Delete the objects of all revisions, and forget the release. Can be repeated after a failure.

    Raises:
        CommandError: a hook failed, or objects remain after `timeout_s` seconds.
        ApiError: an object could not be deleted.
    """
    newest = history[-1]
    revisions = [collect_known(each) for each in history]
    lock.check()
    await release_history.set_status(api, newest, UNINSTALLING, newest.description)
    if run_hooks:
        await hook_runner.run(api, revisions[-1].hooks, "pre-delete", manager_of(newest), timeout_s)
    # Hooks of earlier changes may have left objects.
    everything = [target for each in revisions for target in [*each.targets, *(hook.target for hook in each.hooks)]]
    deleted = []
    for target in only_in(everything, []):
        lock.check()
        obj = await delete_owned(api, target, newest)
        if obj is not None:
            deleted.append(obj)
    if wait:
        await require_deleted(api, deleted, timeout_s)
    if run_hooks:
        await hook_runner.run(api, revisions[-1].hooks, "post-delete", manager_of(newest), timeout_s)
    for each in history:
        await release_history.delete(api, each)
