"""Deletes an object and creates it again, for `--force` of apply and replace."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, TypeVar

from steersman import errors
from steersman.client import Api

from steer.apply.exports import portable_object
from steer.errors import CommandError, describe_api_error
from steer.selection.resources import Target
from steer.wait.wait_deleted import wait_deleted

T = TypeVar("T")


async def recreate(
    api: Api,
    target: Target,
    create: Callable[[], Awaitable[T]],
    *,
    grace_period_s: int,
    propagation_policy: str,
    timeout_s: float,
) -> T:
    """Delete the object of a manifest, wait until it is gone, and create it; return the result of `create`.

    Args:
        api: the client.
        target: the object, with its manifest.
        create: creates the new object.
        grace_period_s: the grace period; negative: the object's own.
        propagation_policy: how dependents are deleted.
        timeout_s: time to wait; 0: no limit.

    Raises:
        ApiError: a dry run of the creation was refused; nothing was deleted.
        CommandError: the object is still there after the timeout, or the new one was refused after the deletion.
    """
    client = api.resource(target.kind)
    try:
        # Quota and allocated addresses may refuse it only because the old object still exists.
        with suppress(errors.AlreadyExists, errors.Conflict):
            await client.create(portable_object(target.manifest), dry_run=True)
    except errors.Exhausted as error:
        if error.reason == "TOO_BUSY":
            raise
    try:
        old = await client.get(target.name, namespace=target.namespace)
        deleted = await client.delete(
            target.name,
            namespace=target.namespace,
            uid=old.metadata.uid,
            grace_period_s=None if grace_period_s < 0 else grace_period_s,
            propagation_policy=propagation_policy,
        )
    except errors.NotFound:
        return await create()
    if await wait_deleted(api, [deleted], name=lambda _: str(target), timeout_s=timeout_s or None):
        raise CommandError(f"{target}: timed out after {timeout_s:g} s waiting for deletion; it was not recreated")
    try:
        return await create()
    except errors.ApiError as error:
        message, code = describe_api_error(error)
        raise CommandError(f"{message}; {await _restore(api, target, old)}", code) from error


async def _restore(api: Api, target: Target, old: Any) -> str:
    """Create a deleted object again; return the outcome in words."""
    from steersman.messages import codec
    from steersman.rules.recreation.fields import Origin, creatable, has_data

    saved = codec.encode_object(old)
    # The volume of a claim went with it, so the claim has to ask for its deleted data.
    wanted = creatable(saved, Origin.HISTORY if has_data(saved) else Origin.EXPORT)
    try:
        await api.resource(target.kind).create(codec.decode_object(wanted))
    except errors.AlreadyExists:
        return f"{target} exists again; check it with steer get"
    except errors.ApiError as error:
        return f"{target} is deleted, and its earlier version was refused too: {error.message}"
    return f"{target} was deleted, and created again in its earlier version"
