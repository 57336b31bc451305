"""Creates saved objects again, for an undo or a restore, and says how each differs from the saved one.

A run keeps no list of its work. An annotation marks the objects, and an interim field manager those that still lack
their owners, so a second run completes an interrupted one.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, cast

from steersman import errors, kinds
from steersman.custom_resources import discovery
from steersman.custom_resources.kind import kinds_of
from steersman.messages import codec
from steersman.meta.v1 import OwnerReference
from steersman.rules.recreation import fields
from steersman.rules.recreation.claim_users import ClaimUsers
from steersman.rules.recreation.comparison import differences, format_paths
from steersman.rules.recreation.manifest import (
    CLAIM,
    DEFINITION,
    Manifest,
    annotations_of,
    group_kind,
    is_custom,
    owners_of,
    place_of,
)
from steersman.rules.recreation.order import creation_order, webhook_services
from steersman.rules.volumes.persistent_volumes import UNDO_OF, ClaimKey

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.messages.types import Object
    from steersman.resource import ResourceClient

ESTABLISH_S = 60.0
# For all webhooks together. Their images may have to be pulled.
WEBHOOKS_S = 180.0
# For all operators together, to adopt their claims.
ADOPTION_S = 60.0


@dataclass
class Recreation:
    """A saved object, and the outcome of its creation.

    Attributes:
        saved: the object as it was stored.
        wanted: the object to create, with the annotation that marks it.
        is_created: this run or an earlier one has created it.
        problems: the ways in which the cluster now differs from the saved state.
        warnings: changes of values that no author chose.
    """

    saved: Manifest
    wanted: Manifest
    is_created: bool = False
    problems: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    @property
    def uid(self) -> str:
        """The UID that the object had."""
        return str(self.saved["metadata"]["uid"])


class Recreator:
    """One run. It never overwrites an object, and a refused object stops only the objects that need its data."""

    def __init__(self, api: Api, *, manager: str, marker: str, on_done: Callable[[Recreation], None]) -> None:
        """Create it with the interim field manager, the name of the annotation, and a handler for each object."""
        self._api = api
        self._manager = manager
        self._marker = marker
        self._on_done = on_done
        self._kinds = {(kind.api_version, kind.kind): kind for kind in kinds.built_in()}
        self._new_uids: dict[str, str] = {}
        self._webhooks_deadline_s: float | None = None

    async def run(self, objects: Sequence[Recreation], users: ClaimUsers, without_data: Collection[ClaimKey]) -> None:
        """Create objects, and record the outcome in each.

        Args:
            objects: the objects, in any order.
            users: all saved objects, including those that are left to their controllers.
            without_data: the saved names of claims that are missing or empty.

        Raises:
            ApiError: the definitions cannot be read.
        """
        if any(is_custom(it) for each in objects for it in (each.saved, *owners_of(each.saved))):
            self._kinds |= {(kind.api_version, kind.kind): kind for kind in await discovery.load(self._api)}
        held = users.dependents(without_data)
        absent = {each.uid for each in objects}
        rank = creation_order([each.wanted for each in objects])
        without_owners = []
        for each in sorted(objects, key=lambda it: rank(it.wanted)):
            try:
                is_unfinished = await self._ensure(each, held.get(each.uid))
            except errors.ApiError as error:
                each.problems.append(error.message)
                if fields.has_data(each.saved):
                    held |= users.dependents([place_of(each.saved)])
            else:
                absent.discard(each.uid)
                if is_unfinished and any(owner["uid"] in absent for owner in owners_of(each.saved)):
                    without_owners.append(each)
                elif is_unfinished:
                    await self._finish(each)
            self._on_done(each)
        operated = {
            each.uid for each in objects if each.is_created and is_custom(each.saved) and each.saved.get("status")
        }
        await self._wait_for_adoption(without_owners, operated)
        for each in without_owners:
            # An object whose owner was refused is finished by the run that creates the owner.
            if missing := [owner for owner in owners_of(each.saved) if owner["uid"] in absent]:
                each.problems.append(f"it lacks its owner {missing[0]['kind']} {missing[0]['name']}")
            else:
                await self._finish(each)

    async def _wait_for_adoption(self, objects: Sequence[Recreation], operated: Collection[str]) -> None:
        """Give operators time to adopt the claims of the custom resources with these UIDs, which lost their status.

        CloudNativePG recognizes a restored database only by claims without an owner.
        """
        with suppress(TimeoutError, errors.ApiError):
            async with asyncio.timeout(ADOPTION_S):
                for each in objects:
                    if fields.has_data(each.saved) and any(it["uid"] in operated for it in owners_of(each.saved)):
                        namespace, name = place_of(each.wanted)
                        await self._api.persistentvolumeclaims.wait(
                            name,
                            lambda found: found is None or bool(found.metadata.owner_references),
                            namespace=namespace,
                            timeout_s=ADOPTION_S,
                        )

    def _client(self, manifest: Manifest) -> ResourceClient[Any]:
        kind = self._kinds.get((manifest["apiVersion"], manifest["kind"]))
        if kind is None:
            raise errors.NotFound(f"{manifest['apiVersion']} {manifest['kind']} is not served; install its definition")
        return self._api.resource(kind)

    async def _find(self, of_kind: Manifest, namespace: str, name: str) -> Manifest:
        try:
            return codec.encode_object(await self._client(of_kind).get(name, namespace=namespace))
        except errors.NotFound:
            return {}

    async def _ensure(self, obj: Recreation, lacking: ClaimKey | None) -> bool:
        """Create an object unless it exists, and compare it; return whether it still has the interim manager."""
        place = place_of(obj.wanted)
        # Reading comes first, because a quota or a taken port would hide that the object exists.
        found = await self._find(obj.wanted, *place)
        if not found:
            if lacking is not None:
                raise errors.FailedPrecondition(f"it could start without the data of the claim {lacking[1]}")
            try:
                found = await self._create(obj)
            except errors.AlreadyExists:
                if not (found := await self._find(obj.wanted, *place)):
                    raise
        if "deletionTimestamp" in found["metadata"]:
            raise errors.Conflict("it is being deleted; repeat the command when it is gone")
        if fields.is_blank_default(found):
            found = await self._fill(obj, found)
        obj.is_created = annotations_of(found).get(self._marker) == annotations_of(obj.wanted)[self._marker]
        if fields.has_data(obj.saved) and not obj.is_created:
            raise errors.AlreadyExists("another claim has its name, and not its data")
        self._new_uids[obj.uid] = found["metadata"]["uid"]
        self._compare(obj, found)
        if group_kind(found) == DEFINITION:
            await self._wait_until_served(place[1])
        return obj.is_created and any(each.get("manager") == self._manager for each in fields.authors_of(found))

    def _compare(self, obj: Recreation, found: Manifest) -> None:
        controllers = {self._new_uids.get(each["uid"]) for each in owners_of(obj.saved) if each.get("controller")}
        is_made_by_owner = any(each["uid"] in controllers for each in owners_of(found))
        if is_made_by_owner and group_kind(found) not in (CLAIM, "Secret", "ConfigMap"):
            return
        if paths := differences(obj.saved, obj.wanted, found, allows_additions=obj.is_created):
            state = "it was created, but" if obj.is_created else "it exists and is never overwritten, but"
            obj.problems.append(f"{state} differs in {format_paths(paths)}")

    async def _create(self, obj: Recreation) -> Manifest:
        await self._check_references(obj)
        wanted = obj.wanted
        try:
            return await self._write(obj, wanted)
        except (errors.Conflict, errors.Invalid) as refusal:
            for other in fields.with_new_addresses(wanted) if group_kind(wanted) == "Service" else ():
                with suppress(errors.Conflict, errors.Invalid):
                    created = await self._write(obj, other)
                    obj.warnings.append(f"{refusal.message}; it got a new one")
                    return created
            raise

    async def _check_references(self, obj: Recreation) -> None:
        """Check that the cluster has the data, the node or the webhook servers that an object needs."""
        wanted = obj.wanted
        if fields.has_data(obj.saved) and UNDO_OF not in annotations_of(wanted):
            raise errors.FailedPrecondition("it is missing, and would get an empty volume in place of its data")
        if group_kind(wanted) == "Pod" and (node := wanted["spec"].get("nodeName")):
            # The pod would be accepted, and deleted a minute later.
            with suppress(errors.Forbidden):
                await self._api.nodes.get(node)
        for namespace, name in sorted(webhook_services(wanted)):
            if not await self._has_endpoints(namespace, name):
                obj.problems.append(f"its Service {namespace}/{name} has no ready pod, so it did not admit new objects")

    async def _has_endpoints(self, namespace: str, name: str) -> bool:
        if self._webhooks_deadline_s is None:
            self._webhooks_deadline_s = asyncio.get_running_loop().time() + WEBHOOKS_S
        try:
            if (await self._api.services.get(name, namespace=namespace)).spec.selector:
                await self._api.endpoints.wait(
                    name,
                    lambda found: found is not None and any(subset.addresses for subset in found.subsets),
                    namespace=namespace,
                    timeout_s=max(1.0, self._webhooks_deadline_s - asyncio.get_running_loop().time()),
                )
        except (errors.NotFound, errors.DeadlineExceeded, TimeoutError):
            return False
        return True

    async def _write(self, obj: Recreation, manifest: Manifest) -> Manifest:
        client = self._client(manifest)
        message = decode_saved(client.kind, manifest, obj.warnings.append)
        return codec.encode_object(await client.create(message, field_manager=self._manager))

    async def _fill(self, obj: Recreation, blank: Manifest) -> Manifest:
        client = self._client(blank)
        message = decode_saved(client.kind, obj.wanted, obj.warnings.append)
        message.metadata.resource_version = blank["metadata"]["resourceVersion"]
        return codec.encode_object(await client.update(message, field_manager=self._manager))

    async def _wait_until_served(self, name: str) -> None:
        try:
            definition = await self._api.customresourcedefinitions.wait(
                name, lambda found: found is not None and bool(kinds_of(found)), timeout_s=ESTABLISH_S
            )
        except (errors.DeadlineExceeded, TimeoutError):
            raise errors.DeadlineExceeded(f"it is not established; see steer describe crd {name}") from None
        discovery.update(None, definition)
        self._kinds |= {(kind.api_version, kind.kind): kind for kind in kinds_of(definition)}

    async def _finish(self, obj: Recreation) -> None:
        """Give an object its owners, whose UIDs are known only now, and then its field managers."""
        namespace, name = place_of(obj.wanted)
        client = self._client(obj.wanted)
        authors = json.dumps(fields.authors_of(obj.saved))
        owners: list[OwnerReference] = []

        def adopt(current: Object) -> None:
            present = current.metadata.owner_references
            for each in owners:
                if not any(it.uid == each.uid or (it.controller and each.controller) for it in present):
                    present.append(each)

        def hand_back(current: Object) -> None:
            fields.return_to_authors(current.metadata, json.loads(authors), self._manager)

        try:
            for each in owners_of(obj.saved):
                # The garbage collector would delete an object whose owner is missing.
                if uid := self._new_uids.get(each["uid"]) or await self._surviving_uid(each, namespace):
                    owners.append(codec.decode(OwnerReference, {**each, "uid": uid}, is_part=True))
                    authors = authors.replace(each["uid"], uid)
                else:
                    obj.warnings.append(f"it is restored without its owner {each['kind']} {each['name']}")
            for change in (adopt, hand_back) if owners else (hand_back,):
                await client.modify(name, change, namespace=namespace, field_manager=self._manager)
        except errors.ApiError as error:
            # A pod or a Job may have ended and been deleted.
            if not isinstance(error, errors.NotFound) or group_kind(obj.saved) not in ("Pod", "Job.batch"):
                obj.problems.append(f"it lacks its earlier owners and field managers: {error.message}")

    async def _surviving_uid(self, owner: Manifest, namespace: str) -> str:
        found = await self._find(owner, namespace, owner["name"])
        is_alive = found and fields.is_same(found, owner["uid"]) and "deletionTimestamp" not in found["metadata"]
        return found["metadata"]["uid"] if is_alive else ""


def decode_saved(kind: kinds.Kind, manifest: Manifest, warn: Callable[[str], None]) -> Object:
    """Decode an object, and drop the fields that its definition has lost. Raises Invalid."""
    content = {name: value for name, value in manifest.items() if name not in ("apiVersion", "kind")}
    try:
        decoded = codec.decode(kind.message, content, on_unknown=lambda problem: warn(str(problem)))
    except codec.DecodeError as error:
        raise errors.Invalid(f"it does not fit the current definition: {error}") from error
    return cast("Object", decoded)
