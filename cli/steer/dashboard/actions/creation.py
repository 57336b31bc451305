"""Creates objects from manifests. All are tried before the first one is stored."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from steersman import errors, kinds
from steersman.client import Api
from steersman.dashboard.v1 import CreateObjectsRequest, CreateObjectsResponse, ObjectRequest, TemplateResponse
from steersman.manifests import files
from steersman.manifests.files import Manifest

from steer.apply.exports import portable_object
from steer.dashboard.data.object_pages import MANAGER
from steer.errors import CommandError
from steer.generators import base, workloads
from steer.output import printers

OBJECTS_MAX = 200
# Admission refuses other objects until these exist.
_PREREQUISITES = frozenset({"Namespace", "ServiceAccount", "PriorityClass", "RuntimeClass", "Role", "ClusterRole"})


async def template(request: ObjectRequest) -> TemplateResponse:
    """Return a manifest of a kind to begin with."""
    kind = kinds.by_name(request.resource)
    if kind.qualified_plural == "deployments.apps":
        return TemplateResponse(manifest=files.yaml_of([workloads.deployment("example", ["nginx"], 1, None, ())]))
    return TemplateResponse(manifest=files.yaml_of([base(kind.api_version, kind.kind, "example")]))


async def create(api: Api, request: CreateObjectsRequest) -> CreateObjectsResponse:
    """Create the objects of a text, in its order.

    Raises:
        ManifestError: the text is invalid.
        CommandError: an object was refused. The message names the objects that were created before it.
    """
    manifests = await asyncio.to_thread(files.parse, request.manifests, "manifest")
    if not 0 < len(manifests) <= OBJECTS_MAX:
        raise CommandError(f"the text has {len(manifests)} objects; give 1 to {OBJECTS_MAX}")
    for each in manifests:
        if kinds.of(each.obj).namespaced and not each.obj.metadata.namespace:
            each.obj.metadata.namespace = request.namespace or api.namespace
    await _try_all(api, manifests)
    response = CreateObjectsResponse()
    created: list[str] = []
    for each in manifests:
        kind = kinds.of(each.obj)
        try:
            obj = await api.resource(kind).create(portable_object(each.obj), field_manager=MANAGER)
        except errors.ApiError as error:
            raise CommandError(f"{each.place}: {error.message}\nCreated: {', '.join(created) or 'nothing'}") from error
        created.append(printers.full_name(obj))
        response.objects.add(resource=kind.qualified_plural, namespace=obj.metadata.namespace, name=obj.metadata.name)
    return response


async def _try_all(api: Api, manifests: Sequence[Manifest]) -> None:
    problems = []
    follows_prerequisite = False
    for each in manifests:
        kind = kinds.of(each.obj)
        try:
            await api.resource(kind).create(portable_object(each.obj), field_manager=MANAGER, dry_run=True)
        except (errors.Invalid, errors.AlreadyExists) as error:
            problems.append(f"{each.place}: {error.message}")
        except (errors.Forbidden, errors.NotFound) as error:
            if not follows_prerequisite:
                problems.append(f"{each.place}: {error.message}")
        follows_prerequisite |= kind.kind in _PREREQUISITES
    if problems:
        raise CommandError("\n".join([*problems, "Nothing was created."]))
