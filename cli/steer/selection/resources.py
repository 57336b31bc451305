"""Selection of the objects a command works on: by name, manifest, selector, or all of a kind."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import reduce
from operator import getitem
from typing import TYPE_CHECKING, Any, TypeVar

import click
from steersman import kinds
from steersman.client import Api

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.kubectl_flags import field_validation
from steer.output.results import ErrorCollector, print_note

if TYPE_CHECKING:
    from steersman.manifests.files import Manifest, ManifestReading
    from steersman.messages.types import Object

F = TypeVar("F", bound=Callable[..., Any])


@dataclass(frozen=True)
class Target:
    """One object that a command works on.

    Attributes:
        kind: the kind.
        name: the name.
        namespace: the namespace; empty for cluster-scoped kinds.
        manifest: the object as given in a manifest; None if it was selected otherwise.
        found: the object as returned by a list; None if it was not listed.
        data: the manifest as plain data; None if there is only its message.
    """

    kind: kinds.Kind
    name: str
    namespace: str
    manifest: Any = None
    found: Any = None
    data: Any = None

    def __str__(self) -> str:
        group = f".{self.kind.group}" if self.kind.group else ""
        return f"{self.kind.singular}{group}/{self.name}"

    async def read(self, api: Api) -> Any:
        """Return the object, from the list if it was just listed.

        Raises:
            NotFound: the object does not exist.
        """
        return self.found if self.found is not None else await self.fetch(api)

    async def fetch(self, api: Api) -> Any:
        """Read the object from the apiserver, even if it was listed before."""
        return await api.resource(self.kind).get(self.name, namespace=self.namespace)


@dataclass(frozen=True)
class ResourceArgs:
    """The arguments and flags that select objects.

    Attributes:
        words: kinds and names.
        filenames: manifests.
        recursive: whether to descend into subdirectories.
        selector: label selector.
        fields: field selector.
        everything: `--all`.
        all_namespaces: whether to search all namespaces.
    """

    words: Sequence[str] = ()
    filenames: Sequence[str] = ()
    recursive: bool = False
    selector: str = ""
    fields: str = ""
    everything: bool = False
    all_namespaces: bool = False


async def resolve(api: Api, choice: ResourceArgs, *, all_of_kind: bool = False) -> list[Target]:
    """Return the objects selected by arguments and flags, in order.

    Args:
        api: the client; lists objects where a selector is given.
        choice: the arguments and flags.
        all_of_kind: whether a kind alone selects all its objects, without `--all`.

    Raises:
        CommandError: nothing is selected, or the flags contradict each other.
        ManifestError: a manifest is invalid.
    """
    if bool(choice.words) == bool(choice.filenames):
        raise CommandError("specify objects either as KIND NAME or KIND/NAME, or with -f FILE", USAGE)
    if choice.filenames:
        if choice.selector or choice.everything or choice.fields:
            raise CommandError("-f cannot be combined with -l, --field-selector or --all", USAGE)
        return read_manifests(api, choice.filenames, recursive=choice.recursive)
    named = session.parse_names(choice.words)
    by_name = [item for item in named if item.name is not None]
    chooses = bool(choice.selector or choice.fields or choice.everything)
    if by_name:
        if chooses:
            raise CommandError("names cannot be combined with -l, --field-selector or --all", USAGE)
        return [Target(item.kind, item.name or "", _place(api, item.kind)) for item in by_name]
    if choice.everything and choice.selector:
        raise CommandError("--all cannot be combined with -l", USAGE)
    if not chooses and not all_of_kind:
        raise CommandError("specify the name of an object, -l SELECTOR, or --all", USAGE)
    return [target for item in named for target in await _listed(api, item.kind, choice)]


async def _listed(api: Api, kind: kinds.Kind, choice: ResourceArgs) -> list[Target]:
    objects = await api.resource(kind).list(
        namespace="" if choice.all_namespaces else _place(api, kind),
        label_selector=choice.selector,
        field_selector=choice.fields,
    )
    return [Target(kind, obj.metadata.name, obj.metadata.namespace, found=obj) for obj in objects]


def read_manifests(
    api: Api,
    filenames: Sequence[str],
    *,
    recursive: bool = False,
    failures: ErrorCollector | None = None,
    found: ManifestReading | None = None,
) -> list[Target]:
    """Return the objects in manifests, in order; objects without a namespace get the current one.

    Args:
        api: the client.
        filenames: files, directories, glob patterns, URLs.
        recursive: whether to descend into subdirectories.
        failures: collects invalid manifests, and the valid ones are returned; None: any invalid manifest raises.
        found: the manifests, if they have been read.

    Raises:
        CommandError: a manifest's namespace differs from `-n`, or there are no objects.
        ManifestError: a manifest is invalid.
    """
    from steersman.manifests import files

    found = found or files.read_all(filenames, recursive=recursive)
    if found.rejected and field_validation() != "strict":
        _drop_unknown_fields(found, filenames)
    for place, what in found.warnings:
        print_note(f"warning: {place}: {what}")
    if found.problems:
        error = files.ManifestError(found.problems)
        if failures is None or not found.manifests:
            raise error
        failures.add(error)
    targets = []
    for manifest in found.manifests:
        obj = manifest.obj
        kind = kinds.of(obj)
        namespace = _namespace_of(api, kind, obj, str(manifest.place))
        targets.append(Target(kind, obj.metadata.name, namespace, manifest=obj, data=manifest.data))
    if not targets:
        raise CommandError(f"{', '.join(filenames)}: no objects found")
    return targets


def _drop_unknown_fields(found: ManifestReading, filenames: Sequence[str]) -> None:
    """Accept the manifests that were rejected only for unknown fields, without these fields."""
    from steersman.messages import codec

    for item, _ in found.rejected:
        unknown: list[codec.DataProblem] = []
        with suppress(codec.DecodeError):
            codec.decode_object(item.data, on_unknown=unknown.append)
        for problem in unknown:
            # The path can differ if the manifest has an older version of its kind; then the error remains.
            with suppress(LookupError, TypeError):
                reduce(getitem, problem.path[:-1], item.data).pop(problem.path[-1], None)
            if field_validation() == "warn":
                found.warnings.append((item.place((*item.path, *problem.path)), str(problem)))
    found.decode_rejected()

    def position(manifest: Manifest) -> tuple[int, str, int]:
        source = manifest.place.source
        given = (index for index, name in enumerate(filenames) if source.startswith(name.removeprefix("./")))
        return next(given, len(filenames)), source, manifest.place.line

    # They were added last, but may come before objects that need them.
    found.manifests.sort(key=position)


def _namespace_of(api: Api, kind: kinds.Kind, obj: Object, place: str) -> str:
    if not kind.namespaced:
        return ""
    given = requested_namespace()
    declared = str(obj.metadata.namespace)
    if given and declared and declared != given:
        raise CommandError(f"{place}: namespace {declared!r} in the manifest does not match -n {given!r}")
    if not declared:
        obj.metadata.namespace = api.namespace
    return str(obj.metadata.namespace)


def requested_namespace() -> str:
    """Return the namespace given with `-n`; empty without it."""
    context = click.get_current_context(silent=True)
    return str((context.params.get("namespace") if context is not None else None) or "")


def _place(api: Api, kind: kinds.Kind) -> str:
    return api.namespace if kind.namespaced else ""


def resource_options(*, everything: bool = True, all_namespaces: bool = False) -> Callable[[F], F]:
    """`-f -R -l --field-selector`, and optionally `--all` and `-A`."""

    def add(command: F) -> F:
        if everything:
            command = click.option("--all", "everything", is_flag=True, help="Select all objects of the kind.")(command)
        if all_namespaces:
            command = session.all_namespaces_option(command)
        return session.file_options(session.selector_options(command))

    return add
