"""Deletes an object so that it can be created again, for `--force` of apply and replace."""

from __future__ import annotations

from contextlib import suppress

from steersman import errors
from steersman.client import Api

from steer.args.resources import Target
from steer.errors import CommandError
from steer.ops.exports import portable_object
from steer.ops.wait_deleted import wait_deleted


async def delete_for_recreation(
    api: Api, target: Target, *, grace_period_s: int, propagation_policy: str, timeout_s: float
) -> None:
    """Delete the object of a manifest and wait until it is gone.

    Args:
        api: the client.
        target: the object, with its manifest.
        grace_period_s: the grace period; negative: the object's own.
        propagation_policy: how dependents are deleted.
        timeout_s: time to wait; 0: no limit.

    Raises:
        Invalid: the manifest could not be created afterwards; nothing was deleted.
        CommandError: the object is still there after the timeout.
    """
    client = api.resource(target.kind)
    # Quota and allocated addresses can refuse it only because the old object still exists.
    with suppress(errors.AlreadyExists, errors.Conflict, errors.Forbidden, errors.Exhausted):
        await client.create(portable_object(target.manifest), dry_run=True)
    try:
        old = await client.delete(
            target.name,
            namespace=target.namespace,
            grace_period_s=None if grace_period_s < 0 else grace_period_s,
            propagation_policy=propagation_policy,
        )
    except errors.NotFound:
        return
    if await wait_deleted(api, [old], name=lambda _: str(target), timeout_s=timeout_s or None):
        raise CommandError(f"{target}: timed out after {timeout_s:g} s waiting for deletion; it was not recreated")
