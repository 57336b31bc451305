"""The cluster on this computer that a command acts on: the one of `--name`, or else of the current context."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection
from enum import Enum
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, TypeVar

import click
from click.core import ParameterSource
from steer.errors import USAGE, CommandError

if TYPE_CHECKING:
    from steersman.config import Context

F = TypeVar("F", bound=Callable[..., object])

NAME = "lab"


class Form(Enum):
    """How a cluster was made."""

    LOCAL = "steer up"
    VIRTUAL = "steer lab up"
    INSTALLED = "steer init"
    ELSEWHERE = "another computer"


class Cluster(NamedTuple):
    """The name of a cluster, and how it was made."""

    name: str
    form: Form


def choose(current: Cluster | None, usual: Cluster | None, forms: Collection[Form], *, is_destructive: bool) -> str:
    """Return the name of the cluster for a command without `--name`.

    Args:
        current: the cluster of the current context; None: there is no context.
        usual: the lab named `lab`, or else the installed cluster. Scripts may count on reaching it.
        forms: the clusters that the command can act on.
        is_destructive: the command stops or deletes something.

    Raises:
        CommandError: a destructive command could mean two clusters.
    """
    fallback = usual.name if usual is not None and usual.form in forms else None
    wanted = current.name if current is not None and current.form in forms else None
    if is_destructive and current is not None and current != usual and (wanted or fallback):
        choices = " or ".join(f"--name {name}" for name in (wanted, fallback) if name)
        raise CommandError(f"the current context is {current.name!r}; name the cluster with {choices}", USAGE)
    return wanted or fallback or NAME


def is_local(name: str) -> bool:
    """Return whether `steer up` has made a cluster with this name, even if its files are damaged."""
    from lab import layout

    return bool(layout.NAME.fullmatch(name)) and os.access(layout.Lab(name).state, os.F_OK)


def is_virtual(name: str) -> bool:
    """Return whether there is a lab of virtual machines with this name."""
    from lab import layout
    from lab.drivers import virtual

    return bool(layout.NAME.fullmatch(name)) and os.access(virtual.file_of(name), os.F_OK)


def _lab(name: str) -> Cluster | None:
    if is_local(name):
        return Cluster(name, Form.LOCAL)
    return Cluster(name, Form.VIRTUAL) if is_virtual(name) else None


def _installed() -> Cluster | None:
    from steersman._base.formats import UnsupportedFormat

    from host import settings

    try:
        known = settings.read()
    except (OSError, settings.SettingsError, UnsupportedFormat):
        # The commands that need these settings report it.
        return None
    return Cluster(known.cluster.name, Form.INSTALLED) if known is not None else None


def _context(ctx: click.Context) -> Context | None:
    """Return the current context, if there is one. Raises ConfigError if `--context` names a missing one."""
    from steersman import config
    from steersman._base.formats import UnsupportedFormat

    flags = ctx.find_root().obj or {}
    try:
        return config.load(Path(flags["config"]) if flags.get("config") else None, flags.get("context"))
    except (config.ConfigError, UnsupportedFormat):
        if flags.get("context"):
            raise
        return None


def _trusts(context: Context, cluster: Cluster) -> bool:
    """Return whether a context has the CA of a cluster, as a user's context with another name has."""
    from host import settings
    from lab import layout

    pki = settings.PKI if cluster.form is Form.INSTALLED else layout.Lab(cluster.name).pki
    try:
        own = context.authority.read_bytes() if isinstance(context.authority, Path) else context.authority
        return own == (pki / "ca.crt").read_bytes()
    except OSError:
        return False


def _cluster_of(context: Context, installed: Cluster | None) -> Cluster:
    named = _lab(context.name) or (installed if installed is not None and installed.name == context.name else None)
    trusted = (each for each in (_lab(NAME), installed) if each is not None and _trusts(context, each))
    return named or next(trusted, Cluster(context.name, Form.ELSEWHERE))


def target_option(*other_forms: Form, is_destructive: bool = False) -> Callable[[F], F]:
    """Return the option `--name` of a command for clusters of `steer up`, and of the other forms."""
    forms = (Form.LOCAL, *other_forms)

    def resolve(ctx: click.Context, _option: click.Parameter, name: str) -> str:
        if ctx.resilient_parsing or ctx.get_parameter_source("name") is not ParameterSource.DEFAULT:
            return name
        context, installed = _context(ctx), _installed()
        current = _cluster_of(context, installed) if context is not None else None
        usual = next((each for each in (_lab(NAME), installed) if each is not None and each.form in forms), None)
        name = choose(current, usual, forms, is_destructive=is_destructive)
        if current is not None and usual is not None and name != current.name:
            click.echo(f"warning: using the cluster {name!r} of this computer, not {current.name!r}", err=True)
        return name

    text = "default: the current context's"
    text = "default: lab; required if the current context names another cluster" if is_destructive else text
    text = f"Name of the cluster.  [{text}]"
    return click.option("--name", default=NAME, metavar="NAME", callback=resolve, help=text)
