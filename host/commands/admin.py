"""The administrator's client configuration."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import click

if TYPE_CHECKING:
    from host.settings import MachineSettings


def config_path(ctx: click.Context) -> Path:
    """Return the person's configuration file."""
    from steersman import config

    given = (ctx.find_root().obj or {}).get("config")
    return Path(given) if given else config.default_path()


def save_context(ctx: click.Context, chosen: MachineSettings) -> Path:
    """Add the cluster to the person's configuration file; return the file."""
    from steersman import config

    path = config_path(ctx)
    config.save(path, chosen.client("admin"))
    return path


def _sudo_user() -> str:
    """Return the user who has run this command with sudo; empty if it was root itself."""
    user = os.environ.get("SUDO_USER", "")
    return "" if user == "root" else user


def steer_command() -> str:
    """Return the words with which the person runs steer with the same permissions and configuration again."""
    steer = Path(sys.argv[0])
    shown = str(steer)
    if str(steer.parent) in os.environ.get("PATH", "").split(":"):
        shown = steer.name
    elif Path.cwd() != Path("/") and steer.resolve().is_relative_to(Path.cwd()):
        shown = str(steer.resolve().relative_to(Path.cwd()))
    return f"sudo {shown}" if _sudo_user() else shown


def explain_sudo() -> None:
    """Tell a user of sudo why steer does not find the cluster without it."""
    if user := _sudo_user():
        click.echo(
            f"The cluster's keys give root's power over its machines, so only root can read them. As {user}, use "
            f"{steer_command()} for every command, or a shell of sudo -i."
        )
