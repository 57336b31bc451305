"""Carries out the plan of an undo with the user's own permissions. It can be interrupted and repeated."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from steersman import errors, kinds
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.custom_resources.kind import kinds_of
from steersman.messages import codec
from steersman.meta.v1.object_meta_pb2 import ManagedFieldsEntry, OwnerReference

from steer.errors import CommandError, describe_api_error, print_error
from steer.output.results import print_note
from steer.undo import restoration
from steer.undo.fact_reader import served_kind
from steer.undo.plan import DONE, RESTORE, REVERT, Step
from steer.undo.reversal import Manifest, content
from steer.undo.selection import CLAIMS, DEFINITIONS, NAMESPACES

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.resource import ResourceClient

# Owns the fields of a restored object until it has its earlier managers and its owners again.
MANAGER = "steer-undo"
ESTABLISHED_S = 30.0
# Later objects cannot be created without these, or would get empty volumes.
_NEEDED_BY_OTHERS = (NAMESPACES, DEFINITIONS, CLAIMS)
_REFUSALS = (
    *(errors.AlreadyExists, errors.Conflict, errors.Exhausted, errors.FailedPrecondition),
    *(errors.Forbidden, errors.Invalid, errors.NotFound),
)


class Executor:
    """Writes the objects of a plan."""

    def __init__(self, api: Api, report: Callable[[Step, str], None]) -> None:
        """`report` is called with each written step and a verb."""
        self._api = api
        self._report = report
        self._clients: dict[tuple[str, str], ResourceClient[Any]] = {}

    async def run(self, steps: Sequence[Step]) -> int:
        """Write the objects, then give them their owners and managers; return the number of refused writes.

        Raises:
            CommandError: an object was refused that later ones need.
        """
        failures = 0
        written = [step for step in steps if step.action == DONE and _is_unfinished(step.live)]
        for step in steps:
            if step.action not in (RESTORE, REVERT):
                continue
            try:
                await (self._restore(step) if step.action == RESTORE else self._revert(step))
            except _REFUSALS as error:
                message = f"{step.key}: {describe_api_error(error)[0]}"
                if step.action == RESTORE and step.key.resource in _NEEDED_BY_OTHERS:
                    raise CommandError(f"{message}\nStopped here; the same command continues.") from error
                print_error(message)
                failures += 1
            else:
                self._report(step, "restored" if step.action == RESTORE else "reverted")
                written.append(step)
        for step in written:
            try:
                await self._finish(step)
            except _REFUSALS as error:
                print_note(f"warning: {step.key} lacks its earlier owners and field managers: {error.message}")
        return failures

    async def _client(self, step: Step) -> ResourceClient[Any]:
        change = step.past.change
        name = (change.resource, change.version)
        if name not in self._clients:
            kind = await served_kind(self._api, change)
            if kind is None:
                raise errors.NotFound(f"version {change.version} of {change.resource} is not served")
            self._clients[name] = self._api.resource(kind)
        return self._clients[name]

    async def _restore(self, step: Step) -> None:
        client = await self._client(step)
        try:
            await client.create(_message(client.kind, step.wanted), field_manager=MANAGER)
        except errors.AlreadyExists:
            if not restoration.is_default_account(step.key):
                raise
            # The controller was first.
            await client.update(_message(client.kind, step.wanted), field_manager=MANAGER)
        except errors.Conflict as error:
            if step.key.resource != "services":
                raise
            await self._restore_elsewhere(client, step, error)
        if step.key.resource == DEFINITIONS:
            await self._api.resource(CustomResourceDefinition).wait(
                step.key.name, lambda found: found is not None and bool(kinds_of(found)), timeout_s=ESTABLISHED_S
            )

    async def _restore_elsewhere(self, client: ResourceClient[Any], step: Step, taken: errors.Conflict) -> None:
        for manifest in restoration.with_new_addresses(step.wanted):
            with suppress(errors.Conflict):
                await client.create(_message(client.kind, manifest), field_manager=MANAGER)
                print_note(f"warning: {taken.message}; it got a new one")
                return
        raise taken

    async def _revert(self, step: Step) -> None:
        client = await self._client(step)
        has_status = step.past.has_status

        def revert(current: Any) -> None:
            if content(codec.encode_object(current), has_status=has_status) != content(
                step.live, has_status=has_status
            ):
                raise errors.Conflict("it changed after the plan was shown; run the command again")
            wanted = _message(client.kind, step.wanted)
            wanted.metadata.uid = step.live["metadata"]["uid"]
            wanted.metadata.resource_version = current.metadata.resource_version
            current.CopyFrom(wanted)

        await client.modify(step.key.name, revert, namespace=step.key.namespace, field_manager=MANAGER)

    async def _finish(self, step: Step) -> None:
        """Give an object its owners, and its managers, without which `steer apply` would not remove its fields."""
        client = await self._client(step)
        owners = await self._owners(step) if step.past.change.is_deletion else []
        managers = [
            codec.decode(ManagedFieldsEntry, each, is_part=True)
            for each in step.managers
            if not each.get("subresource")
        ]
        names = {MANAGER, *(each.manager for each in managers)}

        def finish(current: Any) -> None:
            metadata = current.metadata
            present = {each.uid for each in metadata.owner_references}
            is_adopted = any(each.controller for each in metadata.owner_references)
            metadata.owner_references.extend(
                each for each in owners if each.uid not in present and not (each.controller and is_adopted)
            )
            if managers:
                others = [each for each in metadata.managed_fields if each.manager not in names or each.subresource]
                metadata.ClearField("managed_fields")
                metadata.managed_fields.extend([*managers, *others])

        await client.modify(step.key.name, finish, namespace=step.key.namespace, field_manager=f"{MANAGER}-owners")

    async def _owners(self, step: Step) -> list[OwnerReference]:
        """Return the references to those of the earlier owners that exist or were restored."""
        found = []
        for data in step.past.before["metadata"].get("ownerReferences", ()):
            reference = codec.decode(OwnerReference, data, is_part=True)
            owner: Manifest = {}
            with suppress(errors.NotFound, kinds.UnknownKindError):
                client = self._api.resource(kinds.by_api(reference.api_version, reference.kind))
                owner = codec.encode(await client.get(reference.name, namespace=step.key.namespace))
            if owner and restoration.is_same(owner, reference.uid) and "deletionTimestamp" not in owner["metadata"]:
                reference.uid = owner["metadata"]["uid"]
                found.append(reference)
            else:
                print_note(f"warning: {step.key} is restored without its owner {reference.kind} {reference.name}")
        return found


def _is_unfinished(live: Manifest) -> bool:
    return any(each.get("manager") == MANAGER for each in live.get("metadata", {}).get("managedFields", ()))


def _message(kind: kinds.Kind, manifest: Manifest) -> Any:
    """Decode an object. Fields that its definition has lost are dropped, as from stored objects."""

    def warn(problem: codec.DataProblem) -> None:
        print_note(f"warning: {kind.singular}/{manifest['metadata']['name']}: {problem}")

    fields = {name: value for name, value in manifest.items() if name not in ("apiVersion", "kind")}
    try:
        return codec.decode(kind.message, fields, on_unknown=warn)
    except codec.DecodeError as error:
        raise errors.Invalid(f"it does not fit the current definition: {error}") from error
