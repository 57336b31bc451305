"""Asks the program of an operator for its name and permissions."""

from __future__ import annotations

import asyncio
import json
import os
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from steersman import config
from steersman._base import file_tree
from steersman.controller.permissions import Permission

from steer.errors import CommandError
from steer.images.builders import run_program
from steer.images.image import to_object_name
from steer.operators.objects import Operator, flags_in

TIMEOUT_S = 120


def _with_absolute_paths(context: config.Context) -> config.Context:
    def absolute(value: Path | bytes | None) -> Path | bytes | None:
        return value.absolute() if isinstance(value, Path) else value

    return replace(
        context,
        authority=absolute(context.authority),
        certificate=absolute(context.certificate),
        key=absolute(context.key),
        token_file=context.token_file and context.token_file.absolute(),
    )


async def inspect(
    program: Path, flags: Sequence[str], directory: Path, context: config.Context, packages: Path | None
) -> Operator:
    """Run the set-up of a program in a directory, with further Python packages. Raises CommandError."""
    with file_tree.temporary_directory(prefix="steer-operator-") as temporary:
        answer = Path(temporary) / "permissions.json"
        configuration = Path(temporary) / "config"
        config.save(configuration, _with_absolute_paths(context))
        paths = os.pathsep.join(str(each) for each in (packages, os.environ.get("PYTHONPATH")) if each)
        variables = {**os.environ, "STEERCONFIG": str(configuration), "PYTHONPATH": paths}
        command = (sys.executable, str(program), *flags_in(context.namespace), *flags, f"--write-permissions={answer}")
        try:
            async with asyncio.timeout(TIMEOUT_S):
                await run_program(program.name, *command, cwd=directory, env=variables)
        except TimeoutError:
            remedy = "give lasting work to manager.background()"
            raise CommandError(f"the set-up of {program.name} has not returned after {TIMEOUT_S} s; {remedy}") from None
        if not answer.exists():
            raise CommandError(f"{program.name} has ended without calling steersman.run_controller(NAME, setup)")
        found = json.loads(answer.read_text(encoding="utf-8"))
    name = found["name"]
    if not name or name != to_object_name(name):
        raise CommandError(
            f"{program.name}: the name {name!r} must have at most 50 lowercase letters, digits and dashes"
        )
    return Operator(name, [Permission(**each) for each in found["permissions"]])
