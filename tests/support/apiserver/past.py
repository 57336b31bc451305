"""Namespaces that change hands, and reads of earlier revisions."""

from __future__ import annotations

from contextlib import aclosing

from steersman.client import Api
from steersman.core.v1 import ConfigMapList, Namespace
from steersman.meta.v1.requests_pb2 import ListRequest
from steersman.rules.tenants import RESTORED_FROM


async def remove_namespace(api: Api, name: str) -> Namespace:
    """Delete a namespace where no namespace controller runs, and return it. Its objects stay."""
    await api.namespaces.delete(name)
    found = await api.namespaces.get(name)
    del found.spec.finalizers[:]
    await api.namespaces.finalize(found)
    return found


async def restore_namespace(api: Api, deleted: Namespace) -> None:
    """Create a namespace again, as `steer undo` does."""
    annotations = {**deleted.metadata.annotations, RESTORED_FROM: deleted.metadata.uid}
    await api.namespaces.create(Namespace(metadata={"name": deleted.metadata.name, "annotations": annotations}))


async def next_change(api: Api, namespace: str, since: str) -> str:
    """Return the name of the first ConfigMap that changed after a resource version."""
    async with aclosing(api.configmaps.watch(namespace=namespace, resource_version=since)) as events:
        return (await anext(events)).object.metadata.name


async def list_page(api: Api, request: ListRequest) -> ConfigMapList:
    """Return a page of ConfigMaps."""
    return await api.configmaps._call("List", request, ConfigMapList)
