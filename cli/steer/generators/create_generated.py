"""Creation of generated objects, and the flags that all such commands share."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any, TypeVar

import click
from steersman import kinds

from steer import session
from steer.edit import merge_patch
from steer.errors import USAGE, CommandError
from steer.flags.kubectl_flags import save_config_option, saves_config, validate_option
from steer.flags.params import Command, dry_run_option, explicit_value, manager_option, result_option
from steer.generators import Data, message
from steer.output.results import Results

F = TypeVar("F", bound=Callable[..., Any])


def create_options(command: F) -> F:
    """`-n --field-manager --dry-run -o --validate --save-config`."""
    for option in (
        save_config_option,
        validate_option,
        result_option,
        dry_run_option,
        manager_option,
        session.namespace_option,
    ):
        command = option(command)
    return command


def create_object(ctx: click.Context, data: Data, *, verb: str = "created") -> Any:
    """Create an object from plain data as the command's flags ask, and print the result.

    Returns:
        The stored object, or the generated one in a dry run.

    Raises:
        CommandError: the data is invalid.
    """
    namespace, dry_run, manager = (explicit_value(ctx, name) for name in ("namespace", "dry_run", "manager"))
    obj = message(data)
    results = Results(explicit_value(ctx, "fmt"), dry_run)
    if dry_run == "client":
        if namespace and kinds.of(obj).namespaced:
            obj.metadata.namespace = namespace
        results.show(obj, verb)
        results.close()
        return obj

    async def work(api: Any) -> Any:
        return await api.resource(type(obj)).create(
            obj, field_manager=manager, declarative=saves_config(), dry_run=dry_run == "server"
        )

    made = session.run(ctx, namespace, work)
    results.show(made, verb)
    results.close()
    return made


def with_overrides(data: Data, text: str) -> Data:
    """Return a generated object with the merge patch of `--overrides`."""
    try:
        patch = json.loads(text)
    except ValueError as error:
        raise CommandError(f"--overrides is not JSON: {error}", USAGE) from error
    if not isinstance(patch, dict):
        raise CommandError("--overrides must be a JSON object", USAGE)
    merged: Data = merge_patch.apply_patch(data, patch)
    return merged


def create_command(
    group: click.Group, name: str, *aliases: str, examples: str
) -> Callable[[Callable[..., Data]], click.Command]:
    """Add a subcommand of `create` whose function returns the object as plain data."""

    def decorate(make: Callable[..., Data]) -> click.Command:
        own: list[click.Parameter] = list(reversed(getattr(make, "__click_params__", [])))

        @create_options
        def body(namespace: str | None, manager: str, dry_run: str, fmt: str | None, **words: Any) -> None:
            create_object(click.get_current_context(), make(**words))

        given: list[click.Parameter] = list(reversed(getattr(body, "__click_params__", [])))
        command = Command(
            name, params=[*own, *given], callback=body, help=make.__doc__, epilog="\b\nExamples:\n" + examples
        )
        group.add_command(command)
        for alias in aliases:
            group.add_command(_hidden(command, alias), alias)
        return command

    return decorate


def _hidden(command: click.Command, name: str) -> click.Command:
    """Return an alias of a command that help does not list."""
    return Command(
        name, params=command.params, callback=command.callback, help=command.help, epilog=command.epilog, hidden=True
    )
