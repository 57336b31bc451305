"""The differences between the cluster and a revision that is not installed yet."""

from __future__ import annotations

from collections.abc import Sequence

from steersman import errors
from steersman.client import Api
from steersman.manifests.files import ManifestError
from steersman.messages import codec

from steer.apply.diff import to_texts
from steer.helm import release_objects
from steer.helm.release import Release
from steer.helm.release_installer import applier_of, missing, read
from steer.selection.resources import Target


async def diff(api: Api, release: Release, history: Sequence[Release], *, force: bool) -> list[tuple[Target, str, str]]:
    """Return each object as YAML before and after the installation of a revision.

    Raises:
        ManifestError: the chart has invalid objects.
        ApiError: an object is rejected.
    """
    found = read(release)
    applier = applier_of(api, release, "server", force=force)
    await applier.define_kinds(found)
    if found.problems:
        raise ManifestError(found.problems)
    objects = release_objects.collect(found, release)
    states = [(target, *await applier.diff(target)) for target in objects.targets]
    for target in missing(objects, history):
        try:
            live = await target.fetch(api)
        except (errors.NotFound, errors.Unsupported):
            continue
        if release_objects.is_deletable(live, release):
            states.append((target, to_texts(None, codec.encode_object(live))[1], ""))
    return states
