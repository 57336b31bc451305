"""Shell completion for kinds, object names, releases, namespaces, containers, contexts and fields.

Any failure completes to nothing: the prompt is no place for error messages.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from typing import TYPE_CHECKING, Any, TypeVar

import click
from click.shell_completion import CompletionItem

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.kinds import Kind

T = TypeVar("T")
# Give up quickly: a person who pressed tab is waiting.
PATIENCE_S = 2.0
# Commands whose first argument is a pod unless it names another kind.
POD_FIRST = frozenset({"logs", "exec", "attach", "port-forward", "cp", "debug"})
NODES_ONLY = frozenset({"cordon", "uncordon", "drain"})
OF_RELEASES = frozenset({"upgrade", "rollback", "uninstall", "history", "diff"})


def install_completion(command: click.Command, name: str) -> None:
    """Add completion to the arguments and flags of a command."""
    for param in command.params:
        if isinstance(param, click.Argument):
            if name == "explain":
                _set(param, fields)
            elif "context" in name and param.name in ("name", "old"):
                _set(param, contexts)
            elif name in OF_RELEASES and param.name in ("name", "names", "release"):
                _set(param, releases)
            elif param.name == "pod":
                _set(param, pods)
            elif param.name in ("what", "kind", "target") or name in POD_FIRST | NODES_ONLY:
                _set(param, words)
        elif param.name in _BY_OPTION:
            _set(param, _BY_OPTION[param.name])


def _set(param: click.Parameter, complete: Callable[..., Any]) -> None:
    param._custom_shell_complete = complete


def _flags(ctx: click.Context) -> dict[str, Any]:
    """Return the global flags given so far, before or after the command name."""
    found: dict[str, Any] = {}
    here: click.Context | None = ctx
    while here is not None:
        found = {**{key: value for key, value in here.params.items() if value is not None}, **found}
        here = here.parent
    return {**(ctx.find_root().obj or {}), **found}


def _ask(ctx: click.Context, work: Callable[[Api], Awaitable[list[T]]]) -> list[T]:
    async def talk() -> list[T]:
        from pathlib import Path

        from steersman import config
        from steersman.client import connect

        flags = _flags(ctx)
        path = Path(flags["config"]) if flags.get("config") else None
        context = config.with_namespace(config.load(path, flags.get("context")), flags.get("namespace"))
        async with asyncio.timeout(PATIENCE_S), connect(context) as api:
            api.wait_for_server = False
            return await work(api)

    try:
        return asyncio.run(talk())
    except Exception:
        return []


def _beginning(words: Iterable[str], incomplete: str) -> list[str]:
    return sorted({word for word in words if word.startswith(incomplete)})


def _names(ctx: click.Context, kind: Kind) -> list[str]:
    async def work(api: Api) -> list[str]:
        everywhere = bool(ctx.params.get("all_namespaces"))
        where = api.namespace if kind.namespaced and not everywhere else ""
        objects: list[Any] = await api.resource(kind).list(namespace=where)
        return [obj.metadata.name for obj in objects]

    return _ask(ctx, work)


Completer = Callable[[click.Context, click.Parameter, str], list[str]]


def _with_custom_kinds(complete: Completer) -> Completer:
    """Let a function read the custom resources, if a name is unknown or all kinds are completed."""

    def completer(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
        from steersman import kinds
        from steersman.custom_resources import discovery

        def discover() -> None:
            _ask(ctx, discovery.load)

        kinds.discover_with(discover)
        try:
            return complete(ctx, param, incomplete)
        finally:
            kinds.discover_with(None)

    return completer


def _kinds(incomplete: str) -> list[str]:
    from steersman import kinds

    every = list(kinds.every())
    words = [kind.plural for kind in every]
    # Where two kinds share a plural, only the first one is offered by its short name.
    words = [kind.plural if words.index(kind.plural) == i else kind.qualified_plural for i, kind in enumerate(every)]
    found = _beginning(words, incomplete)
    return found or _beginning((name for kind in every for name in (kind.singular, *kind.short_names)), incomplete)


@_with_custom_kinds
def words(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete kinds, then names, and `KIND/NAME`. For commands on pods or nodes, complete their names."""
    from steersman import kinds

    given = [value for value in ctx.params.get(param.name or "") or () if isinstance(value, str)]
    command = ctx.info_name or ""
    before, comma, last = incomplete.rpartition(",")
    kind_word, slash, beginning = incomplete.partition("/")
    if slash:
        try:
            return [f"{kind_word}/{name}" for name in _beginning(_names(ctx, kinds.by_name(kind_word)), beginning)]
        except kinds.UnknownKindError:
            return []
    if command in NODES_ONLY:
        return _beginning(_names(ctx, kinds.by_name("nodes")), incomplete)
    if command in POD_FIRST:
        return _beginning(_names(ctx, kinds.by_name("pods")), incomplete) if not given else []
    if given and "/" not in given[0] and "," not in given[0]:
        try:
            names = _names(ctx, kinds.by_name(given[0]))
        except kinds.UnknownKindError:
            return []
        return _beginning((name for name in names if name not in given), incomplete)
    if given:
        return []
    return [f"{before}{comma}{kind}" for kind in _kinds(last)]


def namespaces(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete namespaces."""
    from steersman import kinds

    return _beginning(_names(ctx, kinds.by_name("namespaces")), incomplete)


def pods(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete pods."""
    from steersman import kinds

    return _beginning(_names(ctx, kinds.by_name("pods")), incomplete)


def releases(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete releases of charts."""

    async def work(api: Api) -> list[str]:
        from steer.helm import release_history

        return [release.name for release in await release_history.newest(api, api.namespace)]

    return _beginning(_ask(ctx, work), incomplete)


def containers(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete the containers of the pod already given on the line."""
    # click leaves arguments unparsed while a flag still lacks its value.
    given = ctx.params.get("what") or ctx.params.get("target") or ctx.args[:1]
    pod = (given if isinstance(given, str) else given[0] if given else "").removeprefix("pod/").removeprefix("pods/")

    async def work(api: Api) -> list[str]:
        from steer.selection import pods

        return pods.container_names(await api.pods.get(pod, namespace=api.namespace))

    return _beginning(_ask(ctx, work), incomplete) if pod and "/" not in pod else []


def contexts(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete context names."""
    from pathlib import Path

    from steersman import config

    from steer import kubeconfig as file

    flags = _flags(ctx)
    path = Path(flags["config"]) if flags.get("config") else config.default_path()
    try:
        return _beginning(map(str, file.read(path)["contexts"]), incomplete)
    except Exception:
        return []


def forms(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete output formats."""
    from steer.output.formats import PLAIN, WITH_VALUE

    return _beginning([*PLAIN, *(f"{name}=" for name in WITH_VALUE)], incomplete)


@_with_custom_kinds
def fields(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete kinds, and fields after a dot."""
    from steersman import kinds

    from steer.output import schema as known

    if "." not in incomplete:
        return _kinds(incomplete)
    *way, beginning = incomplete.split(".")
    try:
        found = known.field_at(kinds.by_name(way[0]), way[1:])
    except LookupError:
        return []
    names = [field.name for field in known.fields_of(found.message)] if found.message is not None else []
    return [".".join([*way, name]) for name in _beginning(names, beginning)]


_BY_OPTION: dict[str | None, Callable[..., Any]] = {
    "namespace": namespaces,
    "wanted": namespaces,
    "container": containers,
    "context": contexts,
    "form": forms,
}


def commands(table: Iterable[tuple[str, str]], incomplete: str) -> list[CompletionItem]:
    """Complete command names, with their descriptions."""
    return [CompletionItem(name, help=text) for name, text in sorted(table) if name.startswith(incomplete)]
