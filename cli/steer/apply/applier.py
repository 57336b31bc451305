"""Applying and deleting single objects, for commands that do so for many."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any

from steersman.client import Api
from steersman.meta.v1.requests_pb2 import IGNORE

from steer.apply import exports
from steer.apply.diff import to_texts
from steer.apply.prune import applied_entry, is_unchanged
from steer.errors import CommandError
from steer.output import printers
from steer.selection.resources import Target

if TYPE_CHECKING:
    from steersman.manifests.files import ManifestReading


# kubectl's copy of the manifest in its exports. It would be outdated after the next apply.
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


@dataclass(frozen=True)
class Applier:
    """Applies single objects with the flags of a command.

    Attributes:
        api: the client.
        manager: the field manager.
        dry_run: none, client or server.
        force: whether to take ownership of fields that other managers own.
        declarative: whether the manifest wins over updates by other managers.
        subresource: the subresource to apply; empty: the object.
    """

    api: Api
    manager: str
    dry_run: str
    force: bool
    declarative: bool = True
    subresource: str = ""
    _done: dict[int, tuple[Any, str]] = field(default_factory=dict)
    """Results of objects that were applied before their turn, by the identity of their manifests."""

    async def define_kinds(self, found: ManifestReading) -> None:
        """Apply the definitions of custom resources first, and decode the objects that need them."""
        from steersman import errors, kinds
        from steersman.apiextensions.v1.custom_resource_definition_pb2 import CustomResourceDefinition
        from steersman.custom_resources import discovery

        for each in [each for each in found.manifests if isinstance(each.obj, CustomResourceDefinition)]:
            target = Target(kinds.of(each.obj), each.obj.metadata.name, "", each.obj, data=each.data)
            # The errors are reported when its turn comes.
            with suppress(errors.ApiError):
                if self.dry_run == "none":
                    applied, _ = self._done[id(each.obj)] = await self.apply(target)
                else:
                    applied = await self._write(target, await self._live(target), dry_run=True)
                discovery.update(None, applied)
        found.decode_rejected()

    async def apply(self, target: Target) -> tuple[Any, str]:
        """Return the resulting object, and created, configured or unchanged."""
        from steersman import errors

        if id(target.manifest) in self._done:
            return self._done[id(target.manifest)]
        try:
            live = await self._live(target)
        except errors.Unsupported:
            if self.dry_run == "none":
                raise
            # Its definition was not created, either.
            return target.manifest, "created"
        if self.dry_run == "client":
            if live is None:
                return target.manifest, "created"
            is_same = is_unchanged(self._manifest(target, live), printers.to_data(live))
            return live, "unchanged" if is_same else "configured"
        applied = await self._write(target, live, dry_run=self.dry_run == "server")
        if live is None:
            return applied, "created"
        return applied, "unchanged" if self._applied_state(applied) == self._applied_state(live) else "configured"

    async def diff(self, target: Target) -> tuple[str, str]:
        """Return an object as YAML before and after its application, which is only tried."""
        from steersman import errors
        from steersman.messages import codec

        try:
            live = await self._live(target)
        except errors.Unsupported:
            # A kind that is defined together with its object.
            return to_texts(None, codec.encode_object(target.manifest))
        wanted = codec.encode_object(await self._write(target, live, dry_run=True))
        if live is None:
            return to_texts(None, wanted)
        present = codec.encode_object(live)
        # A controller may have written the status between the two calls.
        wanted["metadata"]["resourceVersion"] = present["metadata"]["resourceVersion"]
        if target.kind.has_status and "status" in present:
            wanted["status"] = present["status"]
        return to_texts(present, wanted)

    async def _live(self, target: Target) -> Any:
        from steersman import errors

        if not target.name:
            raise CommandError(
                f"{target.kind.kind} without metadata.name: apply needs a name; steer create generates one"
            )
        try:
            return await target.fetch(self.api)
        except errors.NotFound:
            return None

    def _applied_state(self, obj: Any) -> tuple[dict[str, Any], bytes]:
        """Return the part of an object that an apply can change. Controllers write the rest at any time."""
        data = printers.to_data(obj)
        data["metadata"].pop("resourceVersion", None)
        if self.subresource != "status" and self.api.resource(type(obj)).kind.has_status:
            data.pop("status", None)
        entry = applied_entry(obj, self.manager, self.subresource)
        return data, entry.fields_v1.raw if entry is not None else b""

    def _manifest(self, target: Target, live: Any) -> dict[str, Any]:
        """Return the manifest to send: the file's values, with the namespace and annotations of the command."""
        from steersman.messages import codec, older_versions

        given = target.manifest.metadata
        data = dict(older_versions.converted(target.data)) if target.data else codec.encode_object(target.manifest)
        metadata = {**data["metadata"], "namespace": target.namespace}
        metadata["annotations"] = {**given.annotations, **(metadata.get("annotations") or {})}
        metadata["annotations"].pop(LAST_APPLIED, None)
        data["metadata"] = {name: value for name, value in metadata.items() if value or name == "labels"}
        if self.subresource == "scale":
            return {"metadata": data["metadata"], "spec": {"replicas": (data.get("spec") or {}).get("replicas")}}
        # The version in an export of this very object protects the changes that were made since.
        is_other_object = live is None or given.uid not in ("", live.metadata.uid)
        return exports.portable(data) if is_other_object else data

    async def _write(self, target: Target, live: Any, *, dry_run: bool) -> Any:
        from steersman import errors

        client = self.api.resource(target.kind)
        is_first = live is not None and all(entry.operation != "Apply" for entry in live.metadata.managed_fields)
        write = partial(client.apply, field_manager=self.manager, force=self.force or is_first, dry_run=dry_run)
        try:
            return await write(
                self._manifest(target, live),
                subresource=self.subresource,
                declarative=self.declarative,
                # The file was checked when it was read.
                field_validation=IGNORE,
            )
        except errors.Unsupported:
            if self.subresource:
                raise
        # An apiserver of an earlier release takes only messages.
        return await write(target.manifest)


async def delete_if_unchanged(api: Api, obj: Any, propagation_policy: str) -> Any:
    """Delete an object and return it; return None if it was deleted or replaced meanwhile."""
    from steersman import errors

    metadata = obj.metadata
    try:
        return await api.resource(type(obj)).delete(
            metadata.name, namespace=metadata.namespace, uid=metadata.uid, propagation_policy=propagation_policy
        )
    except (errors.NotFound, errors.Conflict):
        return None
