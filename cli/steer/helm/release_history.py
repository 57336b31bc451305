"""The stored revisions of releases."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from steersman import errors
from steersman.client import Api

from steer.errors import NOT_FOUND, CommandError
from steer.helm import helm_releases
from steer.helm.release import DEPLOYED, FAILED, NAME, STATUS, SUPERSEDED, Release, from_secret, to_secret

# Older revisions are deleted.
REVISIONS_MAX = 10


async def read(api: Api, name: str) -> list[Release]:
    """Return the revisions of a release, oldest first; empty if there is none.

    Raises:
        CommandError: the release belongs to Helm.
    """
    found = await api.secrets.list(namespace=api.namespace, label_selector={NAME: name})
    if not found:
        await helm_releases.refuse(api, name)
    return sorted(map(from_secret, found), key=lambda each: each.revision)


async def require(api: Api, name: str) -> list[Release]:
    """Return the revisions of a release, oldest first, at least one.

    Raises:
        CommandError: there is no such release.
    """
    history = await read(api, name)
    if not history:
        raise CommandError(f"release {name} not found in namespace {api.namespace}; see steer list -A", NOT_FOUND)
    return history


async def newest(api: Api, namespace: str) -> list[Release]:
    """Return the newest revision of each release; an empty namespace means all."""
    found = await api.secrets.list(namespace=namespace, label_selector=f"{NAME},{STATUS}!={SUPERSEDED}")
    # A failed change follows the revision that is still deployed.
    ordered = sorted(map(from_secret, found), key=lambda each: each.revision)
    last = {(each.namespace, each.name): each for each in ordered}
    return [last[key] for key in sorted(last)]


async def add(api: Api, release: Release, earlier: Sequence[Release]) -> None:
    """Store a new revision. It replaces failed ones with the same objects, so that retries do not pile up."""
    await api.secrets.create(to_secret(release))
    for each in earlier:
        if each.status == FAILED and each.manifest == release.manifest:
            await delete(api, each)


async def set_status(api: Api, release: Release, status: str, description: str) -> Release:
    """Store the state of a revision and return it."""
    changed = replace(release, status=status, description=description)
    await api.secrets.update(to_secret(changed))
    return changed


async def set_deployed(api: Api, release: Release, earlier: Sequence[Release], description: str) -> None:
    """Make a revision the deployed one, and delete the oldest."""
    await set_status(api, release, DEPLOYED, description)
    for each in earlier:
        if each.status == DEPLOYED:
            await set_status(api, each, SUPERSEDED, each.description)
    for each in earlier[: 1 - REVISIONS_MAX]:
        await delete(api, each)


async def delete(api: Api, release: Release) -> None:
    """Forget a revision."""
    with suppress(errors.NotFound):
        await api.secrets.delete(to_secret(release))
