"""Deletes the objects that aggregated APIs have in a namespace, so that the next one of its name does not get them."""

from __future__ import annotations

from urllib.parse import quote

from steersman.client import Api
from steersman.proxy.v1.proxy_pb2 import AggregatedResource

from controllers.aggregation import client

# These groups store nothing, so a server of theirs that is down holds up no namespace.
_METRICS = ("metrics.k8s.io", "custom.metrics.k8s.io", "external.metrics.k8s.io")
_NOT_SERVED = (404, 405)
PAGE = 500


async def empty_namespace(api: Api, namespace: str) -> list[str]:
    """Delete the objects, and return a message for each resource that may still have some. Raises ApiError."""
    obstacles = []
    for found in await client.discover(api):
        if found.group in _METRICS:
            continue
        if found.error:
            name = f"{found.version}.{found.group}"
            obstacles.append(f"APIService {name} is unavailable ({found.error}): repair its server, or delete it")
        for resource in found.resources:
            if not resource.namespaced or "/" in resource.name or not {"delete", "list"} <= set(resource.verbs):
                continue
            url = f"/apis/{found.group}/{found.version}/namespaces/{namespace}/{quote(resource.name)}"
            try:
                if await _delete_all(api, resource, url):
                    obstacles.append(f"Remaining objects: {resource.name}.{found.group}")
            except client.AggregatedError as error:
                obstacles.append(f"Failed to delete {resource.name}.{found.group}: {error}")
    return obstacles


async def _delete_all(api: Api, resource: AggregatedResource, url: str) -> bool:
    """Delete the objects of a collection; return whether some remain."""
    objects = await _first_page(api, url)
    if objects and "deletecollection" in resource.verbs:
        await client.request(api, "DELETE", url)
    else:
        for each in objects:
            match each:
                case {"metadata": {"name": str(name)}} if name:
                    await client.request(api, "DELETE", f"{url}/{quote(name, safe='')}")
    return bool(objects and await _first_page(api, url))


async def _first_page(api: Api, url: str) -> list[dict[str, object]]:
    try:
        return await client.items(api, f"{url}?limit={PAGE}")
    except client.AggregatedError as error:
        if error.status in _NOT_SERVED:
            return []
        raise
