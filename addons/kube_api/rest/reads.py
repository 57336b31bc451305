"""Get and list."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import suppress

from aiohttp import web
from steersman import errors
from steersman.meta.v1.list_meta_pb2 import ListMeta
from steersman.meta.v1.requests_pb2 import GetRequest, ListRequest

from addons.kube_api.encoding import wire
from addons.kube_api.encoding.bodies import JSON
from addons.kube_api.encoding.representation import TABLE
from addons.kube_api.encoding.status import InvalidOption
from addons.kube_api.rest.call import Call

# Items that are encoded before other requests get their turn.
BATCH = 200
_METADATA, _ITEMS = 1, 2


def selection(call: Call) -> dict[str, str]:
    """Return the fields with which requests select objects."""
    return {
        "namespace": call.target.namespace,
        "label_selector": call.query.get("labelSelector", ""),
        "field_selector": call.query.get("fieldSelector", ""),
    }


def revision(call: Call) -> str:
    """Return the resource version of a request. The latest state is a valid answer to "0", which means any."""
    given = call.query.get("resourceVersion", "")
    return "" if given == "0" else given


def split_list(encoded: bytes) -> tuple[list[bytes], ListMeta]:
    """Return the encoded items and the metadata of an encoded list."""
    return list(wire.repeated(encoded, _ITEMS)), ListMeta.FromString(wire.first(encoded, _METADATA))


async def get(call: Call) -> web.StreamResponse:
    """Return an object."""
    form = call.representation()
    request = GetRequest(namespace=call.target.namespace, name=call.target.name, subresource=call.target.subresource)
    try:
        return call.respond(form, await call.rpc("Get", request))
    except errors.Forbidden:
        # The permission for the object is enough too, as in earlier releases. It shows the same.
        request.subresource = ""
        with suppress(errors.Forbidden):
            if call.target.subresource:
                return call.respond(form, await call.rpc("Get", request))
        raise


async def read_list(call: Call) -> web.StreamResponse:
    """Return a page, or without a limit all objects, even if the apiserver sends them in pages."""
    form, match = call.representation(), call.query.get("resourceVersionMatch", "")
    if match not in ("", "NotOlderThan", "Exact") or (match == "Exact" and not revision(call)):
        raise InvalidOption(
            "resourceVersionMatch", "must be NotOlderThan, or Exact with a resourceVersion other than 0"
        )
    if match and not call.query.get("resourceVersion"):
        raise InvalidOption("resourceVersionMatch", "needs a resourceVersion")
    if "sendInitialEvents" in call.query:
        raise InvalidOption("sendInitialEvents", "is only for watches")
    request = ListRequest(
        **selection(call),
        limit=max(0, call.number("limit") or 0),
        continue_token=call.query.get("continue", ""),
        resource_version=revision(call),
        is_exact=match == "Exact",
    )
    items, metadata = split_list(await call.rpc("List", request))
    if request.limit or (not metadata.continue_token and len(items) <= BATCH):
        return call.respond_with(form.media_type, form.of_list(items, metadata))
    whole = ListMeta(resource_version=metadata.resource_version)
    batches = _batches(call, request, items, metadata)
    if form.media_type != JSON or form.view == TABLE:
        return call.respond_with(
            form.media_type, form.of_list([each async for batch in batches for each in batch], whole)
        )
    response = web.StreamResponse(headers={"Content-Type": JSON})
    await response.prepare(call.request)
    await response.write(form.json_list_start(whole))
    separator = b""
    async for batch in batches:
        await response.write(separator + form.json_items(batch))
        separator = b","
    await response.write(b"]}\n")
    return response


async def _batches(
    call: Call, request: ListRequest, items: list[bytes], metadata: ListMeta
) -> AsyncIterator[list[bytes]]:
    """Yield the items of a first page and of all further ones."""
    while True:
        for start in range(0, len(items), BATCH):
            yield items[start : start + BATCH]
            await asyncio.sleep(0)
        if not metadata.continue_token:
            return
        request.continue_token = metadata.continue_token
        items, metadata = split_list(await call.rpc("List", request))


async def read_metrics(call: Call) -> web.StreamResponse:
    """Return the usage of pods or nodes, or of one."""
    form, name = call.representation(), call.target.name
    message = call.target.resource.request_of("List")
    given = {**selection(call), "name": name}
    request = message(**{key: value for key, value in given.items() if key in message.DESCRIPTOR.fields_by_name})
    items, _ = split_list(await call.rpc("List", request))
    if not name:
        return call.respond_with(form.media_type, form.of_list(items, ListMeta()))
    if not items:
        raise not_found(call)
    return call.respond(form, items[0])


async def read_absent(call: Call) -> web.StreamResponse:
    """Answer for a kind that Steersman lacks."""
    form = call.representation()
    if call.target.name:
        raise not_found(call)
    return call.respond_with(form.media_type, form.of_list([], ListMeta(resource_version="1")))


def not_found(call: Call) -> errors.NotFound:
    """Return the error for the object of a request."""
    facts = {"resource": call.kind.qualified_plural, "name": call.target.name}
    return errors.NotFound("not found", reason="NOT_FOUND", facts=facts)
