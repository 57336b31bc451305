"""Reads the objects of a cluster, and creates them in another."""

from __future__ import annotations

import asyncio
import json
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import IO, Any

from google.protobuf.message import Message
from steersman import errors, kinds
from steersman.client import Api
from steersman.core.v1 import ServiceAccount
from steersman.custom_resources import discovery
from steersman.messages import codec
from steersman.meta.v1 import ObjectMeta
from steersman.rules.recreation import Manifest, group_kind

from addons.backup import plan
from addons.backup.model import FAILED, RESTORE_MANAGER, SKIPPED, SNAPSHOT_ANNOTATION, Objects, RestoreSpec, StepFailed
from addons.backup.mover import selection

# The status is one object, whose size is limited.
LISTED_MAX, MESSAGE_CHARACTERS_MAX = 100, 300
ESTABLISH_S, POLL_S = 60.0, 0.1


async def save(api: Api, namespaces: Sequence[str], file: IO[bytes]) -> int:
    """Write a line of JSON for each object of some namespaces, or of all, and of the cluster; return their number."""
    custom: dict[str, kinds.Kind] = {}
    for each in await discovery.load(api):
        # The stored version needs no conversion, whose webhook does not run yet during a restore.
        if each.version_spec.storage or each.qualified_plural not in custom:
            custom[each.qualified_plural] = each
    excluded = {each.metadata.name for each in await api.namespaces.list() if plan.is_excluded(each.metadata)}
    count = 0
    for kind in (*kinds.built_in(), *custom.values()):
        if not selection.is_saved_kind(kind.group, kind.kind):
            continue
        for namespace in dict.fromkeys(namespaces) if namespaces and kind.namespaced else [""]:
            try:
                found = await api.resource(kind).list(namespace=namespace)
            except errors.ApiError as error:
                raise StepFailed(f"cannot list {kind.qualified_plural}: {error.message}") from error
            for obj in map(codec.encode_object, found):
                is_foreign = group_kind(obj) == "Namespace" and namespaces and obj["metadata"]["name"] not in namespaces
                if selection.is_saved(obj) and not is_foreign and obj["metadata"].get("namespace") not in excluded:
                    file.write(json.dumps(obj).encode() + b"\n")
                    count += 1
    return count


class ObjectRestorer:
    """Creates saved objects. An annotation marks them, so a second run completes the work of an interrupted one."""

    def __init__(self, api: Api, spec: RestoreSpec, snapshot: str, show: Callable[[str], None]) -> None:
        self._api, self._spec, self._snapshot, self._show = api, spec, snapshot, show
        self._result: Objects = {"restored": 0, "skipped": 0, "failed": 0, "notRestored": []}
        self._new_uids: dict[str, str] = {}
        self._missing_claims: dict[str, list[str]] = defaultdict(list)

    async def restore(self, objects: Sequence[Manifest]) -> Objects:
        """Create the objects in order, and then give them their owners. A refused object does not stop the others."""
        await discovery.load(self._api)
        created: list[tuple[Manifest, Manifest]] = []
        for number, saved in enumerate(objects):
            if number % 50 == 0:
                self._show(f"restoring objects: {number} of {len(objects)}")
            wanted = selection.restored(saved, self._spec, self._snapshot)
            try:
                if await self._create(saved, wanted):
                    created.append((saved, wanted))
            except (errors.ApiError, codec.DecodeError, StepFailed) as error:
                self._note(wanted, FAILED, str(error))
        for saved, wanted in created:
            try:
                await self._adopt(saved, wanted)
                self._result["restored"] += 1
            except (errors.ApiError, codec.DecodeError) as error:
                self._note(wanted, FAILED, f"cannot set its owners: {error}")
        self._result["notRestored"].sort(key=lambda each: each["phase"] != FAILED)
        return self._result

    async def _create(self, saved: Manifest, wanted: Manifest) -> bool:
        """Create an object unless it exists; return whether it comes from the backup."""
        kind, name, namespace = group_kind(saved), wanted["metadata"]["name"], wanted["metadata"].get("namespace", "")
        obj = codec.decode_object(wanted)
        client = self._api.resource(kinds.of(obj))
        has_data = kind == selection.CLAIM and saved.get("status", {}).get("phase") in ("Bound", "Lost")
        try:
            # Reading comes first, because a quota or a taken port would hide that the object exists.
            found = await client.get(name, namespace=namespace)
        except errors.NotFound:
            if has_data:
                self._missing_claims[namespace].append(name)
                raise StepFailed("the backup lacks its data; create the claim, and run the restore again") from None
            if missing := selection.claims_used(wanted, self._missing_claims[namespace]):
                raise StepFailed(f"it would start without the data of the claim {missing[0]}") from None
            try:
                found = await client.create(obj, field_manager=RESTORE_MANAGER)
            except errors.AlreadyExists:
                found = await client.get(name, namespace=namespace)
        self._new_uids[saved["metadata"]["uid"]] = found.metadata.uid
        if kind == selection.DEFINITION:
            await self._learn(name)
        if isinstance(obj, ServiceAccount) and name == "default":
            found = await client.modify(name, lambda it: _fill_blank_account(it, obj), namespace=namespace)
        if found.metadata.annotations.get(SNAPSHOT_ANNOTATION) == self._snapshot:
            return True
        self._note(wanted, SKIPPED, "it exists")
        return False

    async def _learn(self, name: str) -> None:
        """Wait until the apiserver serves the kind of a definition."""
        try:
            async with asyncio.timeout(ESTABLISH_S):
                while True:
                    found = await self._api.customresourcedefinitions.get(name)
                    if any(each.type == "Established" and each.status == "True" for each in found.status.conditions):
                        break
                    await asyncio.sleep(POLL_S)
        except TimeoutError:
            raise StepFailed(f"it is not established; see steer describe crd {name}") from None
        discovery.update(None, found)

    async def _adopt(self, saved: Manifest, wanted: Manifest) -> None:
        """Give a new object its owners, whose uids are known only now, and its field managers."""
        owners = [
            # The garbage collector would delete an object whose owner is missing.
            {**each, "uid": self._new_uids[each["uid"]]}
            for each in saved["metadata"].get("ownerReferences", ())
            if each["uid"] in self._new_uids
        ]
        annotations = wanted["metadata"]["annotations"]
        data = {"ownerReferences": owners, "managedFields": selection.managed_fields(saved), "annotations": annotations}
        former = codec.decode(ObjectMeta, data)

        def change(obj: Any) -> None:
            metadata = obj.metadata
            if any(each.manager == RESTORE_MANAGER for each in metadata.managed_fields):
                if not metadata.owner_references:
                    metadata.owner_references.extend(former.owner_references)
                # The controller creates claims without their annotations.
                metadata.annotations.update({**former.annotations, **metadata.annotations})

        def hand_back(obj: Any) -> None:
            if former.managed_fields and any(each.manager == RESTORE_MANAGER for each in obj.metadata.managed_fields):
                del obj.metadata.managed_fields[:]
                obj.metadata.managed_fields.extend(former.managed_fields)

        client = self._api.resource(kinds.by_api(wanted["apiVersion"], wanted["kind"]))
        name, namespace = wanted["metadata"]["name"], wanted["metadata"].get("namespace", "")
        # A pod or a Job may have ended and been deleted.
        with suppress(errors.NotFound):
            if owners or group_kind(saved) == selection.CLAIM:
                await client.modify(name, change, namespace=namespace, field_manager=RESTORE_MANAGER)
            await client.modify(name, hand_back, namespace=namespace, field_manager=RESTORE_MANAGER)

    def _note(self, obj: Manifest, phase: str, message: str) -> None:
        result, metadata = self._result, obj["metadata"]
        result["failed" if phase == FAILED else "skipped"] += 1
        if result["failed" if phase == FAILED else "skipped"] <= LISTED_MAX:
            name = "/".join(filter(None, (metadata.get("namespace"), metadata["name"])))
            text = " ".join(message.split())[:MESSAGE_CHARACTERS_MAX]
            result["notRestored"].append({"object": f"{obj['kind']} {name}", "phase": phase, "message": text})


def _fill_blank_account(found: ServiceAccount, wanted: ServiceAccount) -> None:
    """Fill the account that a controller creates in each new namespace, unless a user has changed it."""

    def content(account: Message) -> Manifest:
        data = codec.encode(account)
        metadata = data.pop("metadata")
        return data | {key: metadata[key] for key in ("labels", "annotations") if metadata.get(key)}

    if not content(found):
        found.MergeFrom(wanted)
