"""Each command and flag in kubectl's help exists in steer, or is listed as a difference."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Iterator

import click
from steer.command_group import cli

from tests.parity import findings
from tests.support.kubernetes import program


def help_of(*words: str) -> str:
    environment = {"GOGC": "off", "KUBECONFIG": os.devnull}
    return subprocess.run(
        [program("kubectl"), *words], env=environment, capture_output=True, text=True, check=True
    ).stdout


def lacking(path: tuple[str, ...], command: click.Command) -> Iterator[str]:
    """Yield the flags and subcommands that a command lacks, such as "get --raw"."""
    text = help_of(*path, "--help")
    known = {name for param in command.params for name in (*param.opts, *param.secondary_opts)}
    flags = re.findall(r"^    (?:(-\w), )?(--[\w-]+)=", text if path else help_of("options"), re.M)
    for short, long in flags:
        if missing := [name for name in (long, short) if name and name not in known]:
            yield " ".join((*path, missing[0]))
    for section in re.findall(r"^[A-Z].*Commands.*:\n((?:  \S.*\n)+)", text, re.M):
        for name in re.findall(r"^  (\S+)", section, re.M):
            with click.Context(command) as ctx:
                inner = command.get_command(ctx, name) if isinstance(command, click.Group) else None
            yield from [" ".join((*path, name))] if inner is None else lacking((*path, name), inner)


def test_steer_lacks_exactly_the_listed_commands_and_flags():
    gaps, patterns = list(lacking((), cli)), findings.intended_gaps()
    unlisted = [gap for gap in gaps if not any(findings.matches(pattern, gap) for pattern in patterns)]
    outdated = [pattern for pattern in patterns if not any(findings.matches(pattern, gap) for gap in gaps)]
    assert not unlisted and not outdated, f"not listed: {unlisted}\nlisted, but not lacking: {outdated}"
