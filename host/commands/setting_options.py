"""The options of `steer up`, `init` and `join` for the settings of a cluster."""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping
from functools import partial
from pathlib import Path
from typing import TypeVar

import click

from host.plan.cluster_settings import FLAGS, UP, ClusterSettings, Flag, flags_of

F = TypeVar("F", bound=Callable[..., object])

ipv6_address_option = click.option(
    "--ipv6-address", metavar="IP", help="Second address, with dual stack.  [default: the only one beside --address]"
)


def data_dir_option(
    text: str = "Existing directory for this machine's store, images, volumes and logs.  [default: /var/lib/steersman]",
) -> Callable[[F], F]:
    """Return the option `--data-dir`."""
    return click.option(
        "--data-dir", type=click.Path(exists=True, file_okay=False, path_type=Path), metavar="DIR", help=text
    )


def setting_options(command: str, only: Container[str] = FLAGS) -> Callable[[F], F]:
    """Return a decorator that adds the options of some fields. Each is a keyword argument, None unless it was given."""

    def add(function: F) -> F:
        for name, flag in reversed(flags_of(command).items()):
            if name in only:
                function = _option(name, flag, ", or as before" if command == UP else "")(function)
        return function

    return add


def _option(name: str, flag: Flag, after_default: str) -> Callable[[F], F]:
    return click.option(
        f"--{flag.name}/--{flag.opposite}" if flag.opposite else f"--{flag.name}",
        name,
        is_flag=not flag.metavar and not flag.choices,
        type=click.Choice(list(flag.choices)) if flag.choices else None,
        default=None,
        metavar=flag.metavar or None,
        callback=partial(_convert, name, flag),
        help=f"{flag.help}  [default: {flag.default}{after_default}]",
    )


def _convert(name: str, flag: Flag, _ctx: click.Context, parameter: click.Parameter, word: str | bool | None) -> object:
    if not isinstance(word, str):
        return word
    try:
        value = flag.choices[word] if flag.choices else flag.parse(word)
        ClusterSettings().changed({name: value})
    except ValueError as error:
        raise click.BadParameter(str(error), param=parameter) from None
    return value


def given(values: Mapping[str, object]) -> dict[str, object]:
    """Return the values of the options that were given."""
    return {name: value for name, value in values.items() if value is not None}
