"""Reads the changes that an undo takes back, their versions, and the current objects."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

from steersman import errors, kinds
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.custom_resources.kind import kinds_of, versions_of
from steersman.history.v1.history_pb2 import Change, ListChangesRequest, Versions
from steersman.messages import codec
from steersman.rules.recreation.claim_users import needs_claim
from steersman.rules.recreation.fields import is_same
from steersman.rules.recreation.manifest import has_finished, pod_template

from steer.errors import CommandError
from steer.permissions import is_allowed
from steer.undo import history_client, selection
from steer.undo.plan import Facts, PastChange, parents_of
from steer.undo.reversal import Manifest
from steer.undo.selection import CLAIMS, DEFINITIONS, ObjectKey, key_of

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
        changes = [*named, *selection.dependents(named, self._deletions)]
        places = set(map(key_of, changes))
        probable = {key_of(each): each for each in selection.probable_dependents(changes, self._deletions)}
        further = [each for key, each in probable.items() if key not in places and await self._is_wanted(each)]
        changes += [*further, *selection.dependents(further, self._deletions)]
        past = await self._read_versions(changes)
        claims = await self._needed_claims(list(past.values()))
        past |= await self._read_versions([each for each in claims if each.number not in past])
        numbers = {change.number for change in (*named, *claims)}
        facts = await self._with_present([replace(each, is_named=number in numbers) for number, each in past.items()])
        return replace(facts, has_gap=oldest.is_deletion and response.gap_time.seconds >= oldest.time.seconds)

    async def _read_versions(self, changes: Sequence[Change]) -> dict[int, PastChange]:
        versions = await history_client.get_versions(self._api, (change.number for change in changes))
        return {change.number: await self._decode(change, versions[change.number]) for change in changes}

    async def _is_wanted(self, deletion: Change) -> bool:
        """Return whether a deleted object has no successor."""
        live = await self._get(built_in_kind(deletion.resource), key_of(deletion))
        return not live or is_same(live, deletion.uid)

    async def _needed_claims(self, changes: Sequence[PastChange]) -> list[Change]:
        """Return the deletions of the claims that workloads need once they are restored, or scaled up again."""
        included = {key_of(each.change): each.change for each in changes}
        by_namespace: dict[str, list[Change]] = defaultdict(list)
        for change in self._deletions:
            if change.resource == CLAIMS:
                by_namespace[change.namespace_uid].append(change)
        found: dict[ObjectKey, Change] = {}
        for past in changes:
            if not past.before or not pod_template(past.before) or (has_finished(past.before) and len(changes) > 1):
                continue
            since_s = int(datetime.fromisoformat(past.before["metadata"]["creationTimestamp"]).timestamp())
            for claim in selection.claim_deletions(past.change, since_s, by_namespace[past.change.namespace_uid]):
                if not needs_claim(past.before, claim.name) or (past.after and needs_claim(past.after, claim.name)):
                    continue
                # A claim that was replaced after the change becomes a conflict.
                if claim.revision > past.change.revision or await self._is_wanted(claim):
                    found[key_of(claim)] = included.get(key_of(claim), claim)
        return list(found.values())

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
                decided[asked] = await is_allowed(self._api, verb, *asked[1])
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
