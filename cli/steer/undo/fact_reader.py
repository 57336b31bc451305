"""Reads the changes that an undo takes back, their versions, and the current objects."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from steersman import auth_reviews, errors, kinds
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.apps.v1 import StatefulSet
from steersman.authorization.v1.self_subject_access_review_pb2 import SelfSubjectAccessReview
from steersman.custom_resources.kind import kinds_of, versions_of
from steersman.history.v1.history_pb2 import Change, ListChangesRequest, Versions
from steersman.messages import codec

from steer.errors import CommandError
from steer.output.results import print_note
from steer.undo import history_client, restoration, selection
from steer.undo.plan import Facts, PastChange, parents_of
from steer.undo.reversal import Manifest
from steer.undo.selection import DEFINITIONS, STATEFUL_SETS, ObjectKey, key_of

if TYPE_CHECKING:
    from steersman.client import Api

CONCURRENT_READS = 16


def built_in_kind(resource: str) -> kinds.Kind | None:
    """Return a built-in kind by its plural with the group."""
    return next((kind for kind in kinds.built_in() if kind.qualified_plural == resource), None)


async def served_kind(api: Api, change: Change) -> kinds.Kind | None:
    """Return the kind of a change as it is served now; None if its definition or version is gone."""
    if not change.definition_uid:
        return built_in_kind(change.resource)
    try:
        definition = await api.resource(CustomResourceDefinition).get(change.resource)
    except errors.NotFound:
        return None
    for kind in kinds_of(definition):
        if kind.version == change.version:
            kinds.add(kind)
            return kind
    return None


class FactReader:
    """Reads the facts of one undo."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._deletions: Sequence[Change] = ()
        self._recorded_kinds: dict[tuple[str, str, str], kinds.Kind | None] = {}

    async def read(self, named: Sequence[Change]) -> Facts:
        """Return the facts for changes, with the deletions that followed from them."""
        response = await history_client.list_changes(self._api, ListChangesRequest(only_deletions=True))
        self._deletions = response.changes
        oldest = min(named, key=lambda change: change.revision)
        if response.has_more and oldest.is_deletion and oldest.revision < response.changes[-1].revision:
            raise CommandError(f"change {oldest.number} is older than the latest {len(response.changes)} deletions")
        if oldest.is_deletion and response.gap_time.seconds >= oldest.time.seconds:
            print_note("warning: the store did not take all changes since then, so objects may be missing")
        changes = [*named, *selection.dependents(named, self._deletions)]
        versions = await history_client.get_versions(self._api, (change.number for change in changes))
        claims = await self._missing_claims(changes, versions)
        versions |= await history_client.get_versions(self._api, (change.number for change in claims))
        numbers = {change.number for change in named}
        past = [
            replace(await self._decode(change, versions[change.number]), is_named=change.number in numbers)
            for change in (*changes, *claims)
        ]
        return await self._with_present(past)

    async def _missing_claims(self, changes: Sequence[Change], versions: dict[int, Versions]) -> list[Change]:
        """Return the deletions of the claims that StatefulSets need, unless those are included or exist."""
        included = set(map(key_of, changes))
        found = []
        for change in changes:
            if change.resource != STATEFUL_SETS or not change.is_deletion:
                continue
            old = StatefulSet.FromString(versions[change.number].before)
            prefixes = [f"{each.metadata.name}-{change.name}" for each in old.spec.volume_claim_templates]
            ordinals = range(old.spec.ordinals.start, old.spec.ordinals.start + old.spec.replicas)
            since_s = old.metadata.creation_timestamp.seconds
            for claim in selection.claims_of(change, prefixes, since_s, self._deletions):
                if key_of(claim) in included or int(claim.name.rpartition("-")[2]) not in ordinals:
                    continue
                live = await self._get(built_in_kind(claim.resource), key_of(claim))
                if not live or restoration.is_same(live, claim.uid):
                    found.append(claim)
        return found

    async def _decode(self, change: Change, versions: Versions) -> PastChange:
        if change.is_too_large:
            return PastChange(change, problem="it was too large for the history")
        key = (change.resource, change.version, change.definition_uid)
        if key not in self._recorded_kinds:
            self._recorded_kinds[key] = await self._recorded_kind(change)
        kind = self._recorded_kinds[key]
        if kind is None:
            return PastChange(change, problem=f"the definition of its version {change.version} is no longer known")
        before, after = (_manifest(kind, data) for data in (versions.before, versions.after))
        return PastChange(change, before, after, kind.has_status)

    async def _recorded_kind(self, change: Change) -> kinds.Kind | None:
        """Return the kind whose messages encode a change. A new definition of the same name numbers its fields anew."""
        if not change.definition_uid:
            return built_in_kind(change.resource)
        deletion = next((each for each in self._deletions if each.uid == change.definition_uid), None)
        if deletion is not None:
            versions = await history_client.get_versions(self._api, [deletion.number])
            definition = CustomResourceDefinition.FromString(versions[deletion.number].before)
        else:
            try:
                definition = await self._api.resource(CustomResourceDefinition).get(change.resource)
            except errors.NotFound:
                return None
        if definition.metadata.uid != change.definition_uid:
            return None
        return next((kind for kind in versions_of(definition) if kind.version == change.version), None)

    async def _with_present(self, past: Sequence[PastChange]) -> Facts:
        changes = {key_of(each.change): each.change for each in past}
        samples = {(change.resource, change.version): change for change in changes.values()}
        served = {name: await served_kind(self._api, change) for name, change in samples.items()}
        parents = {parent for change in changes.values() for parent in parents_of(change)}
        places = {key: built_in_kind(key.resource) for key in parents}
        places |= {key: served[change.resource, change.version] for key, change in changes.items()}
        limit = asyncio.Semaphore(CONCURRENT_READS)

        async def get(key: ObjectKey) -> Manifest | None:
            async with limit:
                try:
                    return await self._get(places[key], key)
                except errors.Forbidden:
                    if key in changes:
                        raise
                    return None

        found = dict(zip(places, await asyncio.gather(*map(get, places)), strict=True))
        unserved = {
            key
            for key, change in changes.items()
            if places[key] is None and found.get(ObjectKey(DEFINITIONS, "", change.resource))
        }
        return Facts(
            changes=[
                replace(each, problem=f"its version {each.change.version} is no longer served")
                if key_of(each.change) in unserved
                else each
                for each in past
            ],
            live={key: manifest for key, manifest in found.items() if manifest},
            missing=frozenset(key for key in parents if found[key] == {}),
            denied=await self._denied(each.change for each in past),
            latest={key: await self._latest(change) for key, change in changes.items() if not change.is_deletion},
        )

    async def _get(self, kind: kinds.Kind | None, key: ObjectKey) -> Manifest:
        """Return an object; empty if it does not exist."""
        if kind is None:
            return {}
        try:
            return codec.encode_object(await self._api.resource(kind).get(key.name, namespace=key.namespace))
        except errors.NotFound:
            return {}

    async def _denied(self, changes: Iterable[Change]) -> frozenset[tuple[str, ObjectKey]]:
        decided: dict[tuple[str, ObjectKey], bool] = {}
        denied = set()
        for change in changes:
            verb, key = "create" if change.is_deletion else "update", key_of(change)
            # Rules cannot allow creates by name.
            asked = (verb, key._replace(name="") if change.is_deletion else key)
            if asked not in decided:
                review = SelfSubjectAccessReview()
                attributes = review.spec.resource_attributes
                attributes.resource, _, attributes.group = key.resource.partition(".")
                attributes.verb, attributes.namespace, attributes.name = verb, key.namespace, asked[1].name
                decided[asked] = (await auth_reviews.ask(self._api, review)).status.allowed
            if not decided[asked]:
                denied.add((verb, key))
        return frozenset(denied)

    async def _latest(self, change: Change) -> Change:
        request = ListChangesRequest(
            namespace=change.namespace, resource=change.resource, name=change.name, first_number=change.number, limit=1
        )
        return next(iter((await history_client.list_changes(self._api, request)).changes), change)


def _manifest(kind: kinds.Kind, data: bytes) -> Manifest:
    if not data:
        return {}
    return {"apiVersion": kind.api_version, "kind": kind.kind, **codec.encode(kind.message.FromString(data))}
