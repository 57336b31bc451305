"""Installs a revision of a release: all checks first, then the writes, then the deletion of what it lacks."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from steersman import errors
from steersman.client import Api
from steersman.kinds import of as kind_of
from steersman.manifests import files
from steersman.manifests.files import ManifestError, ManifestReading
from steersman.rules.services import kube_api

from steer.apply.applier import Applier, delete_if_unchanged
from steer.errors import CommandError, describe_error
from steer.helm import hook_runner, readiness, release_history, release_objects
from steer.helm.release import FAILED, Release, check_size, current
from steer.helm.release_lock import ReleaseLock
from steer.helm.release_objects import ReleaseObjects, key_of
from steer.output import printers
from steer.output.results import print_note
from steer.output.sanitizer import Sanitizer
from steer.selection.resources import Target
from steer.why.kube_api_state import is_kube_api_enabled

UNCHANGED = "nothing was changed"


@dataclass(frozen=True)
class InstallOptions:
    """The flags of commands that install.

    Attributes:
        force: whether to take ownership of fields that other managers own.
        take_ownership: whether to make existing objects part of the release.
        run_hooks: whether to run the chart's hooks.
        wait: whether to wait until the workloads are ready.
        timeout_s: time for the workloads, and for each hook.
        dry_run: whether to run only the checks.
    """

    force: bool = False
    take_ownership: bool = False
    run_hooks: bool = True
    wait: bool = False
    timeout_s: float = 300.0
    dry_run: bool = False


class Installer:
    """Makes a revision the deployed one."""

    def __init__(self, api: Api, lock: ReleaseLock, options: InstallOptions) -> None:
        self._api = api
        self._lock = lock
        self._options = options

    async def install(self, release: Release, history: Sequence[Release], verb: str) -> None:
        """Install a revision, or only check it in a dry run.

        Args:
            release: the new revision.
            history: the earlier ones.
            verb: install, upgrade or rollback, for the hooks.

        Raises:
            CommandError: a check failed, and nothing was changed; or a write failed, and the message says what to do.
            ManifestError: the chart has invalid objects; nothing was changed.
        """
        check_size(release)
        await self._check(release, history, verb)
        if self._options.dry_run:
            return
        self._lock.check()
        await release_history.add(self._api, release, history)
        try:
            await self._write(release, history, verb)
        except BaseException as error:
            reason = _reason(error)
            with suppress(errors.ApiError):
                await release_history.set_status(self._api, release, FAILED, reason.partition("\n")[0])
            if isinstance(error, (errors.ApiError, CommandError)):
                raise CommandError(f"{reason}\n{_remedy(release, history)}") from error
            raise
        await release_history.set_deployed(self._api, release, history, release.description)
        printers.write(f"{release} {release.description}: revision {release.revision}, {release.chart}")
        if release.notes:
            print_note(f"\n{Sanitizer().text(release.notes.encode(), final=True)}")

    # --- checks -----------------------------------------------------------------------------------------------------

    async def _check(self, release: Release, history: Sequence[Release], verb: str) -> None:
        """Run all writes as server-side dry runs."""
        found = await self._read(release, verb)
        applier = self._applier(release, "server")
        await applier.define_kinds(found)
        objects = release_objects.collect(found, release)
        # First, because a rejected definition makes the objects of its kind invalid, too.
        definitions = [t for t in objects.targets if t.kind.kind == release_objects.DEFINITION]
        done = await self._dry_run(release, applier, definitions, UNCHANGED)
        results = dict(zip(map(key_of, definitions), done, strict=True))
        if found.problems:
            raise ManifestError(found.problems)
        if not objects.targets and not objects.hooks:
            raise CommandError(f"the chart {release.chart} renders no objects with these values")
        # Objects of kinds that change are checked when their definitions are written.
        changing = [t.manifest.spec for t in definitions if results[key_of(t)] != "unchanged"]
        kinds = {(spec.group, spec.names.kind) for spec in changing}
        others = [t for t in objects.targets if t not in definitions and (t.kind.group, t.kind.kind) not in kinds]
        hook_targets = await self._new_hook_targets(objects, verb)
        done = await self._dry_run(release, applier, [*others, *hook_targets], UNCHANGED)
        results.update(zip(map(key_of, others), done, strict=False))
        accounts = list(release_objects.api_clients(objects.targets))
        for account in accounts if accounts and not await is_kube_api_enabled(self._api) else ():
            print_note(
                f"warning: {release.chart} lets serviceaccount/{account} call the API, which is gRPC here; a program "
                f"that needs Kubernetes' REST API works only after: {kube_api.REMEDY}"
            )
        if self._options.dry_run:
            for target in objects.targets:
                result = results.get(key_of(target), "not checked: its definition changes")
                printers.write(f"{target} {result} (server dry run)")
            for target in missing(objects, history):
                live = await self._fetch(target)
                if live is not None and release_objects.is_deletable(live, release):
                    printers.write(f"{target} deleted (server dry run)")

    async def _new_hook_targets(self, objects: ReleaseObjects, verb: str) -> list[Target]:
        """Return the objects of hooks that will run. Existing ones are left out, because they are deleted first."""
        if not self._options.run_hooks:
            return []
        hooks_to_run = [hook for hook in objects.hooks if hook.events & {f"pre-{verb}", f"post-{verb}"}]
        return [hook.target for hook in hooks_to_run if await self._fetch(hook.target) is None]

    async def _dry_run(
        self, release: Release, applier: Applier, targets: Sequence[Target], consequence: str
    ) -> list[str]:
        """Return created, configured or unchanged for each object.

        Raises:
            CommandError: some are rejected; it lists all errors.
        """
        new_namespaces = {target.name for target in targets if target.kind.kind == "Namespace"} | {release.namespace}
        results = await asyncio.gather(
            *(self._dry_run_one(release, applier, target, new_namespaces) for target in targets),
            return_exceptions=True,
        )
        problems, done = [], []
        for target, result in zip(targets, results, strict=True):
            if isinstance(result, CommandError):
                problems.append(f"  {target}: {result}")
            elif isinstance(result, BaseException):
                raise result
            else:
                done.append(result)
        if problems:
            raise CommandError("\n".join([f"{release} cannot be installed; {consequence}:", *problems]))
        return done

    async def _dry_run_one(
        self, release: Release, applier: Applier, target: Target, new_namespaces: Collection[str]
    ) -> str:
        live = await self._fetch(target)
        if live is not None and target.kind.kind != release_objects.DEFINITION:
            owner = release_objects.owner_of(live)
            if owner and not release_objects.is_owned(live, release):
                raise CommandError(f"belongs to {owner}; uninstall that one, or give this chart other names")
            if (
                owner
                and release.revision == 1
                and release_objects.is_of_helm(live)
                and not self._options.take_ownership
            ):
                raise CommandError("was installed by helm; make it part of this release with --take-ownership")
            if not owner and not self._options.take_ownership:
                raise CommandError(
                    "exists and belongs to no release; delete it, or make it part of this one with --take-ownership"
                )
        try:
            return (await applier.apply(target))[1]
        except (errors.Unavailable, errors.DeadlineExceeded, errors.Unauthenticated):
            raise
        except errors.ApiError as error:
            is_new = isinstance(error, errors.NotFound) and target.namespace in new_namespaces
            if is_new and await self._is_namespace_missing(target):
                return "created"
            raise CommandError(f"{_reason(error)}{_advice(error, target)}") from error

    async def _read(self, release: Release, verb: str) -> ManifestReading:
        """Return the objects to install. A rollback leaves definitions alone: older ones would drop newer fields."""
        found = read(release)
        if verb == "rollback":
            present = {each.metadata.name for each in await self._api.customresourcedefinitions.list()}
            found.manifests = [
                each
                for each in found.manifests
                if kind_of(each.obj).kind != release_objects.DEFINITION or each.obj.metadata.name not in present
            ]
        return found

    async def _fetch(self, target: Target) -> Any:
        """Return an object; None if it does not exist, or its kind does not yet."""
        try:
            return await target.fetch(self._api)
        except (errors.NotFound, errors.Unsupported):
            return None

    async def _is_namespace_missing(self, target: Target) -> bool:
        try:
            await self._api.namespaces.get(target.namespace)
        except errors.NotFound:
            return True
        return False

    # --- writes -----------------------------------------------------------------------------------------------------

    async def _write(self, release: Release, history: Sequence[Release], verb: str) -> None:
        found = await self._read(release, verb)
        applier = self._applier(release, "none")
        # The dry run did not know these kinds and namespaces, so their objects are checked now.
        await applier.define_kinds(found)
        if found.problems:
            raise ManifestError(found.problems)
        objects = release_objects.collect(found, release)
        first = [t for t in objects.targets if t.kind.kind in (release_objects.DEFINITION, "Namespace")]
        rest = [t for t in objects.targets if t not in first]
        await self._apply(applier, first)
        if first:
            checked = self._applier(release, "server")
            await self._dry_run(release, checked, rest, "only definitions and namespaces were written")
        await self._run_hooks(objects, release, f"pre-{verb}")
        await self._apply(applier, rest)
        await self._delete_missing(release, objects, history)
        if self._options.wait:
            await readiness.wait(self._api, rest, self._options.timeout_s)
        await self._run_hooks(objects, release, f"post-{verb}")

    async def _apply(self, applier: Applier, targets: Sequence[Target]) -> None:
        for target in targets:
            self._lock.check()
            try:
                obj, done = await applier.apply(target)
            except errors.ApiError as error:
                raise CommandError(f"{target}: {_reason(error)}") from error
            printers.write(f"{printers.full_name(obj)} {done}")

    async def _delete_missing(self, release: Release, objects: ReleaseObjects, history: Sequence[Release]) -> None:
        for target in missing(objects, history):
            self._lock.check()
            await delete_owned(self._api, target, release)

    async def _run_hooks(self, objects: ReleaseObjects, release: Release, event: str) -> None:
        if self._options.run_hooks:
            await hook_runner.run(self._api, objects.hooks, event, manager_of(release), self._options.timeout_s)

    def _applier(self, release: Release, dry_run: str) -> Applier:
        return applier_of(self._api, release, dry_run, force=self._options.force)


def missing(objects: ReleaseObjects, history: Sequence[Release]) -> list[Target]:
    """Return the objects of earlier revisions that a new one lacks."""
    deployed = current(history)
    # Failed revisions after the deployed one may have created objects, too.
    since = [each for each in history if deployed is None or each.revision >= deployed.revision]
    return release_objects.only_in([t for each in since for t in collect_known(each).targets], objects.targets)


def applier_of(api: Api, release: Release, dry_run: str, *, force: bool) -> Applier:
    """Return what writes the objects of a release. It reverts changes by `steer scale` or `edit`, as `apply` does."""
    return Applier(api, manager_of(release), dry_run, force)


def manager_of(release: Release) -> str:
    """Return the field manager of a release. Two releases that write one object at the same time conflict."""
    return f"release:{release.namespace}/{release.name}"


def read(release: Release) -> ManifestReading:
    """Return the objects in the manifest of a revision."""
    return files.parse_all(release.manifest, f"chart {release.chart}")


def collect_known(release: Release) -> ReleaseObjects:
    """Return the objects of a stored revision. Those of kinds that the cluster no longer has were deleted with them."""
    return release_objects.collect(read(release), release)


async def delete_owned(api: Api, target: Target, release: Release) -> Any:
    """Delete an object if it belongs to a release, say so, and return it; return None otherwise."""
    try:
        live = await target.fetch(api)
    except (errors.NotFound, errors.Unsupported):
        return None
    if not release_objects.is_deletable(live, release):
        if release_objects.is_kept(live):
            print_note(f"{printers.full_name(live)} kept")
        return None
    deleted = await delete_if_unchanged(api, live, "Background")
    if deleted is not None:
        printers.write(f"{printers.full_name(deleted)} deleted")
    return deleted


def _reason(error: BaseException) -> str:
    if isinstance(error, asyncio.CancelledError):
        return "interrupted"
    return "\n".join(describe_error(error)[0])


def _advice(error: errors.ApiError, target: Target) -> str:
    if "immutable" not in error.message:
        return ""
    where = f" -n {target.namespace}" if target.namespace else ""
    return f"; to replace the object, run steer delete {target}{where}, and repeat"


def _remedy(release: Release, history: Sequence[Release]) -> str:
    deployed = current(history)
    back = (
        f"steer uninstall {release.name}" if deployed is None else f"steer rollback {release.name} {deployed.revision}"
    )
    return f"{release} is partly changed: repeat the command to try again, or run {back}"
