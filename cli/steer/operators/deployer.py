"""Brings an operator into a cluster, and removes it."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, cast

from steersman import errors, kinds
from steersman.client import Api
from steersman.config import Context
from steersman.controller.permissions import OPERATOR_LABEL, labels_of
from steersman.manifests import files

from steer.apply.applier import Applier, delete_if_unchanged
from steer.errors import CommandError
from steer.flags.params import MANAGER
from steer.images.build import Build
from steer.images.image import LOCAL, ImageName, split_name
from steer.images.node_images import Delivery, list_nodes
from steer.images.rollout import Rollout
from steer.operators.inspection import inspect
from steer.operators.objects import Operator, objects_of
from steer.output.results import Results
from steer.selection.resources import Target, read_manifests

if TYPE_CHECKING:
    from steersman.messages.types import Object

_KINDS = ("deployments", "rolebindings", "clusterrolebindings", "roles", "clusterroles", "serviceaccounts")


@dataclass(frozen=True)
class Deployer:
    """Deploys the operator of a directory. Methods raise CommandError, ManifestError and ApiError.

    Attributes:
        program: the file that calls `run_controller`.
        flags: further flags of that program.
        manifests: the files to apply before its set-up runs.
        image: the image to run; None: the one of `build`.
    """

    api: Api
    context: Context
    build: Build
    program: Path
    flags: Sequence[str]
    manifests: Sequence[Path]
    replicas: int
    image: str | None

    async def roll_out(self) -> Rollout:
        """Apply the manifests, ask the program, build its image, and apply its objects."""
        api = self.api
        await api.namespaces.get(api.namespace)
        if self.image is None:
            await list_nodes(api)
        results = Results()
        applier = Applier(api, MANAGER, "none", force=False)
        if names := [str(each) for each in self.manifests]:
            found = files.read_all(names)
            await applier.define_kinds(found)
            for target in read_manifests(api, names, found=found):
                results.show(*await applier.apply(target))
        operator = await self._inspect()
        if self.image is None:
            image, delivery = await self.build.run(ImageName(LOCAL + operator.name))
        else:
            image = split_name(self.image)
            delivery = Delivery()
        targets = []
        for obj in objects_of(operator, api.namespace, self.image or str(image), self.flags, self.replicas):
            metadata = cast("Object", obj).metadata
            targets.append(Target(kinds.of(obj), metadata.name, metadata.namespace, obj))
            await self._check_free(targets[-1], operator)
        applied = []
        for target in targets:
            stored, verb = await applier.apply(target)
            results.show(stored, verb)
            applied.append(stored)
        await prune(api, operator.name, kept={each.metadata.uid for each in applied})
        return Rollout(image, delivery, applied[-1:])

    async def render(self) -> str:
        """Return the operator's own objects as YAML."""
        assert self.image is not None
        return files.to_yaml(
            objects_of(await self._inspect(), self.api.namespace, self.image, self.flags, self.replicas)
        )

    async def _inspect(self) -> Operator:
        packages = await self.build.install_requirements()
        return await inspect(self.program, self.flags, self.build.recipe.directory, self.context, packages)

    async def _check_free(self, target: Target, operator: Operator) -> None:
        """Refuse to take over an object: other pods of a service account would get the operator's permissions."""
        with suppress(errors.NotFound):
            if (await target.fetch(self.api)).metadata.labels.get(OPERATOR_LABEL) != operator.name:
                remedy = "delete it, give run_controller another name, or use another namespace"
                raise CommandError(f"{target} exists, and does not belong to this operator; {remedy}")


async def prune(api: Api, name: str, kept: Collection[str]) -> int:
    """Delete the objects of an operator, except the ones with some UIDs; return their number."""
    count = 0
    for kind in _KINDS:
        for obj in await api.resource(kind).list(label_selector=labels_of(name, api.namespace)):
            if obj.metadata.uid not in kept and await delete_if_unchanged(api, obj, "Background") is not None:
                Results().show(obj, "deleted")
                count += 1
    return count
