"""`steer completion`."""

from __future__ import annotations

import click

from steer.flags.params import Command
from steer.output import printers

EPILOG = """\b
Examples:
  source <(steer completion bash)                                  for the current shell
  steer completion bash > /etc/bash_completion.d/steer             for all new shells
  steer completion zsh > "${fpath[1]}/_steer"
  steer completion fish > ~/.config/fish/completions/steer.fish
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def command(shell: str) -> None:
    """Print a shell completion script.

    It completes commands, kinds, object names, namespaces, containers and contexts.
    """
    from click.shell_completion import get_completion_class

    kind = get_completion_class(shell)
    assert kind is not None
    script = kind(click.get_current_context().find_root().command, {}, "steer", "_STEER_COMPLETE")
    printers.write((script.source_template % script.source_vars()).strip())
