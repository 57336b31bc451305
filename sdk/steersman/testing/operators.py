"""An operator under test, with the permissions that it has in a cluster."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from os import PathLike, fspath

from steersman.controller.manager import Manager
from steersman.controller.permissions import access_objects
from steersman.controller.setups import Setup, run_setups
from steersman.custom_resources import discovery
from steersman.manifests import files
from steersman.testing.control_plane import ControlPlane, control_plane

_NAME = "operator"
_NAMESPACE = "default"


@asynccontextmanager
async def operator(setup: Setup[Manager], *manifests: str | PathLike[str]) -> AsyncIterator[ControlPlane]:
    """Run a control plane with an operator, whose service account has the rules of `steer operator deploy`.

    Args:
        setup: the operator's set-up. As with that command, it first runs as administrator to find the rules.
        manifests: files to apply before it, in order, such as its CustomResourceDefinitions.

    Raises:
        ManifestError: a file is invalid.
    """
    async with control_plane() as plane:
        for path in manifests:
            for manifest in files.read([fspath(path)]):
                await plane.api.resource(type(manifest.obj)).apply(manifest.obj, field_manager="testing")
            await discovery.load(plane.api)
        trial = Manager(plane.api, _NAME)
        await run_setups(trial, [setup])
        for obj in access_objects(_NAME, _NAMESPACE, trial.permissions):
            await plane.api.resource(type(obj)).create(obj)
        groups = ("system:serviceaccounts", f"system:serviceaccounts:{_NAMESPACE}")
        manager = Manager(await plane.connect(f"system:serviceaccount:{_NAMESPACE}:{_NAME}", *groups), _NAME)
        await run_setups(manager, [setup])
        async with manager:
            yield plane
