"""The actions and kinds that the pages offer. The apiserver decides, and checks each call again."""

from __future__ import annotations

from steersman import kinds
from steersman.client import Api
from steersman.dashboard.v1 import ObjectRequest, PermissionsResponse, ReadableKindsResponse, SummaryRequest

from steer.dashboard.data.cluster import custom_kinds
from steer.permissions import is_allowed


async def permissions(api: Api, request: ObjectRequest) -> PermissionsResponse:
    """Return the actions that the user may take on an object or, without a name, on a kind."""
    kind = kinds.by_name(request.resource)
    # Roles in a namespace apply to the Namespace object too.
    own = request.name if kind.qualified_plural == "namespaces" else ""
    namespace = request.namespace if kind.namespaced else own

    async def may(verb: str, subresource: str = "") -> bool:
        return await is_allowed(api, verb, kind.qualified_plural, namespace, request.name, subresource)

    if not request.name:
        return PermissionsResponse(may_create=await may("create"))
    is_pod = kind.qualified_plural == "pods"
    may_patch = await may("patch")
    return PermissionsResponse(
        may_edit=may_patch and await may("get"),
        may_restart=may_patch,
        may_scale=await may("update", "scale"),
        may_delete=await may("delete"),
        may_read_logs=is_pod and await may("get", "log"),
        may_exec=is_pod and await may("create", "exec"),
    )


async def readable_kinds(api: Api, request: SummaryRequest) -> ReadableKindsResponse:
    """Return the kinds that the user may list in a namespace."""
    lists_all = await is_allowed(api, "list", "*.*", "")
    response = ReadableKindsResponse()
    for kind in (*kinds.built_in(), *await custom_kinds(api)):
        namespace = request.namespace if kind.namespaced else ""
        if lists_all or await is_allowed(api, "list", kind.qualified_plural, namespace):
            response.resources.append(kind.qualified_plural)
    return response
