"""Writes the objects of addons to a cluster."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from steersman import errors, kinds, until
from steersman.client import Api
from steersman.messages import codec

from host.addons import kube_api
from host.addons.catalog import AddonError
from host.deadline import Deadline, wait_for

MANAGER = "steer-addons"
READY_S = 60.0
Manifest = dict[str, Any]


async def publish_kube_api(api: Api, before: Sequence[str], enabled: Sequence[str]) -> None:
    """Let the Service `kubernetes` follow the addon `kube-api`, given the names of addons. Raises AddonError."""
    try:
        if kube_api.NAME in (*before, *enabled):
            await kube_api.publish(api, is_enabled=kube_api.NAME in enabled)
    except errors.ApiError as error:
        raise AddonError(f"cannot change the ports of the Service kubernetes: {error.message}") from error


async def write(api: Api, initial: Sequence[Manifest], former: Sequence[Manifest], wanted: Sequence[Manifest]) -> None:
    """Apply objects, delete those that are no longer wanted, and wait for the Deployments.

    Args:
        api: client of an administrator.
        initial: objects that are created if they are missing.
        former: the objects of the addons that were enabled.
        wanted: the objects of those that are.

    Raises:
        AddonError: the apiserver did not accept an object, or the pods are not ready in time.
    """
    try:
        for obj in map(codec.decode_object, initial):
            with suppress(errors.AlreadyExists):
                await api.resource(type(obj)).create(obj)
        for obj in map(codec.decode_object, wanted):
            await api.resource(type(obj)).apply(obj, field_manager=MANAGER, force=True)
        for data in former:
            # Deleting a definition would delete the users' objects.
            if data["kind"] != "CustomResourceDefinition" and _name(data) not in map(_name, wanted):
                kind, namespace, name = _name(data)
                with suppress(errors.NotFound):
                    await api.resource(kinds.by_api(data["apiVersion"], kind)).delete(name, namespace=namespace)
        for _, namespace, name in (_name(data) for data in wanted if data["kind"] == "Deployment"):
            ready = api.deployments.wait(name, until.ready(), namespace=namespace)
            await wait_for(ready, Deadline(READY_S))
    except errors.ApiError as error:
        raise AddonError(f"cannot write the objects of the addons: {error.message}") from error
    except TimeoutError as error:
        raise AddonError(f"the Deployment {name} is not ready; steer why deployment/{name} -n {namespace}") from error


def _name(data: Manifest) -> tuple[str, str, str]:
    return data["kind"], data["metadata"].get("namespace", ""), data["metadata"]["name"]
