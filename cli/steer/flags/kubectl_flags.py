"""Translation of kubectl's flag syntax to click's, and flags that many commands take because kubectl does."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, TypeVar

import click
from click.core import ParameterSource

_TRUTH = {"true": True, "1": True, "yes": True, "false": False, "0": False, "no": False}
_VALIDATIONS = {"strict": "strict", "true": "strict", "warn": "warn", "ignore": "ignore", "false": "ignore"}
F = TypeVar("F", bound=Callable[..., Any])
T = TypeVar("T")


def shared_option(*names: str, **settings: Any) -> Callable[[F], F]:
    """Return a flag that shared code reads with `shared_value`; the command's function has no parameter for it."""

    def record(ctx: click.Context, param: click.Parameter, value: object) -> None:
        if ctx.get_parameter_source(str(param.name)) is ParameterSource.COMMANDLINE:
            ctx.meta[f"{__name__}.{param.name}"] = value

    # Eager, so that the callbacks of other flags see it.
    return click.option(*names, expose_value=False, is_eager=True, callback=record, **settings)


def shared_value(name: str, default: T) -> T:
    """Return the value of a `shared_option` of the running command, or `default` if it was not given."""
    ctx = click.get_current_context(silent=True)
    value: T = default if ctx is None else ctx.meta.get(f"{__name__}.{name}", default)
    return value


def validate_option(command: F) -> F:
    """`--validate[=strict|warn|ignore]`, which `field_validation` returns."""
    return shared_option(
        "--validate",
        type=click.Choice(list(_VALIDATIONS), case_sensitive=False),
        default="strict",
        is_flag=False,
        flag_value="strict",
        help="Unknown fields in manifests: strict (true) refuses them; warn and ignore (false) drop them.",
    )(command)


def field_validation() -> str:
    """Return how the running command treats unknown fields: "strict", "warn" or "ignore"."""
    return _VALIDATIONS[shared_value("validate", "strict")]


def save_config_option(command: F) -> F:
    """`--save-config`, which `saves_config` returns."""
    return shared_option(
        "--save-config", is_flag=True, help="Record the fields as applied, so that a later apply can remove them."
    )(command)


def saves_config() -> bool:
    """Return whether the running command records its writes as declarative."""
    return shared_value("save_config", False)


def to_click_flags(params: Sequence[click.Parameter], words: Sequence[str]) -> list[str]:
    """Translate arguments as kubectl accepts them to arguments that click accepts.

    Raises:
        click.BadParameter: the value of a boolean flag is neither true nor false.
    """
    options = [param for param in params if isinstance(param, click.Option)]
    alone = {name: f"{name}={option.flag_value}" for option in options for name in _alone(option)}
    flags = {name: option for option in options if option.is_flag for name in option.opts if name.startswith("--")}
    short = {name for option in options if not option.is_flag for name in option.opts if not name.startswith("--")}
    found: list[str] = []
    for index, word in enumerate(words):
        if word == "--":
            return [*found, *words[index:]]
        name, equals, value = word.partition("=")
        if word in alone:
            found.append(alone[word])
        elif equals and name in short:
            found += [name, value]
        elif equals and name in flags:
            if value.lower() not in _TRUTH:
                raise click.BadParameter(f"{value!r} is not a boolean; use true or false", param_hint=name)
            if _TRUTH[value.lower()]:
                found.append(name)
            elif flags[name].secondary_opts:
                found.append(flags[name].secondary_opts[0])
        else:
            found.append(word)
    return found


def _alone(option: click.Option) -> list[str]:
    """Return the names under which an option may be given without a value."""
    valueless = not option.is_flag and isinstance(option.flag_value, str)
    return [name for name in option.opts if name.startswith("--")] if valueless else []
