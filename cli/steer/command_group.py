"""The root command group: imports commands lazily and adds the global flags to each."""

from __future__ import annotations

import importlib
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import click

from steer.interrupts import raise_on_interrupt
from steer.main import COMMANDS, GROUP, MOVED_ENTRY_POINTS, OTHERS, SECTIONS
from steer.selection import discovery

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

EXAMPLES = """\b
Examples:
  steer up                          start a local cluster of three nodes
  steer apply -f web.yaml           create or update the objects in a manifest
  steer get pods -o wide            list pods with their IPs and nodes
  steer get deployments -w          watch deployments
  steer why pod/web-6n-x2x          explain why a pod is pending or failing
  steer tree deploy/web             show owned objects and their health
  steer logs web-6n-x2x -f          stream the logs of a pod
  steer explain pod.spec.volumes    show the documentation of a field
"""


FURTHER = "Global flags: steer --help"


def _keep(ctx: click.Context, param: click.Parameter, value: object) -> object:
    """Record a global flag given after the command name as if it had been given before it."""
    if value not in (None, ()):
        root = ctx.find_root()
        root.obj = {**(root.obj or {}), str(param.name): value}
    return value


_OPTIONS: list[tuple[list[str], dict[str, Any]]] = [
    (
        ["--config", "--kubeconfig"],
        {
            "metavar": "FILE",
            "help": "Path to the client configuration file (default: $STEERCONFIG or ~/.steer/config).",
        },
    ),
    (
        ["--context"],
        {"metavar": "NAME", "help": "Name of the configuration context to use (default: the current context)."},
    ),
    (["--as", "as_user"], {"metavar": "USER", "help": "Username to impersonate for the request."}),
    (
        ["--as-group", "as_groups"],
        {
            "metavar": "GROUP",
            "multiple": True,
            "help": "Group to impersonate for the request; can be repeated. Requires --as.",
        },
    ),
    (["--as-uid"], {"metavar": "UID", "help": "UID to impersonate for the request. Requires --as."}),
    (
        ["--request-timeout"],
        {
            "metavar": "DURATION",
            "help": "Time to wait before giving up on a single request, such as 5s or 1m; 0 means no timeout.",
        },
    ),
    (
        ["-v", "--verbosity"],
        {"metavar": "LEVEL", "type": int, "help": "Log verbosity: 6 logs requests, 7 also logs their content."},
    ),
]


def global_options() -> list[click.Option]:
    """Return the global flags, which are accepted before and after the command name."""
    return [click.Option(names, **settings) for names, settings in _OPTIONS]


class LazyGroup(click.Group):
    """A click group that imports a command only when it is called."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        """Return the names of all commands, sorted."""
        return sorted([*COMMANDS, *OTHERS])

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Return the command with this name, or None."""
        command = self._imported(cmd_name)
        if command is not None:
            for each in _with_subcommands(command):
                _give_global_options(each, ctx.params.get("namespace"))
                if ctx.resilient_parsing:
                    from steer.completion import install_completion

                    install_completion(each, cmd_name if each is command else each.name or "")
        return command

    def _imported(self, name: str) -> click.Command | None:
        if name in COMMANDS:
            module = importlib.import_module(f"steer.commands.{COMMANDS[name][0]}")
            command: click.Command = module.command
            return command
        if name not in OTHERS:
            # Scanning all installed entry points is slow, and most unknown names are typing errors.
            from steer.selection.suggestions import closest

            if closest(name, self.list_commands(click.get_current_context())) is not None:
                return None
        from importlib.metadata import EntryPoint, entry_points

        for found in entry_points(group=GROUP, name=name):
            loaded: click.Command = EntryPoint(name, MOVED_ENTRY_POINTS.get(found.value, found.value), GROUP).load()
            # These commands change this machine, and undo what an interrupt leaves half done.
            raise_on_interrupt()
            return loaded
        return None

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Accept short flags as kubectl writes them: `-n=shop`."""
        from steer.flags.kubectl_flags import to_click_flags

        return super().parse_args(ctx, to_click_flags(self.params, args))

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Resolve the command name; an unknown one gets an error with the closest match."""
        name = args[0]
        if self.get_command(ctx, name) is None and not name.startswith("-"):
            if name in OTHERS:
                raise click.UsageError(
                    f"steer {name} is part of the package steersman-server, which is not installed; "
                    "./install.sh in a clone of Steersman installs it (docs/client-install.md has other ways)",
                    ctx,
                )
            from steer.selection.suggestions import did_you_mean

            words = did_you_mean(name, self.list_commands(ctx)) or "; see steer --help"
            raise click.UsageError(f"unknown command {name!r}{words}", ctx)
        return super().resolve_command(ctx, args)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """Complete command names without importing the commands, or flags."""
        from steer import completion

        if incomplete.startswith("-"):
            completion.install_completion(self, "steer")
            return super().shell_complete(ctx, incomplete)
        rows = [(name, text) for name, (_, text) in COMMANDS.items()] + list(OTHERS.items())
        return completion.commands(rows, incomplete)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the list of commands by task, without importing them."""
        summaries = {name: text for name, (_, text) in COMMANDS.items()} | OTHERS
        width = max(map(len, summaries))
        for title, names in SECTIONS.items():
            with formatter.section(title):
                formatter.write_dl([(name.ljust(width), summaries[name]) for name in names])


def _with_subcommands(command: click.Command) -> Iterator[click.Command]:
    yield command
    if isinstance(command, click.Group):
        for inner in command.commands.values():
            yield from _with_subcommands(inner)


def _give_global_options(command: click.Command, namespace: str | None) -> None:
    """Accept the global flags after the command name too, and `-n` before it."""
    taken = {name for param in command.params for name in param.opts}
    for option in global_options():
        if taken.isdisjoint(option.opts):
            option.hidden, option.expose_value, option.callback = True, False, _keep
            command.params.append(option)
    if not (command.epilog or "").endswith(FURTHER):
        command.epilog = f"{command.epilog or ''}\n\n{FURTHER}"
    for param in command.params:
        if param.name == "namespace" and isinstance(param, click.Option):
            param.default = namespace


def _print_version(ctx: click.Context, _: click.Parameter, is_given: bool) -> None:
    if is_given and not ctx.resilient_parsing:
        from steer.commands import version

        ctx.invoke(version.command, client=True, fmt=None)
        ctx.exit()


@click.group(
    cls=LazyGroup, epilog=EXAMPLES, context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100}
)
@click.option("-n", "--namespace", metavar="NAME", help="Namespace (default: the context's).")
@click.option(
    "--version",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    # The help lists the flags that every command takes.
    hidden=True,
    callback=_print_version,
)
@click.pass_context
def cli(ctx: click.Context, /, namespace: str | None, **options: Any) -> None:
    """steer controls a Steersman cluster.

    The flags below are accepted before and after the command name.
    """
    ctx.obj = {**options, **(ctx.obj or {})}
    discovery.enable(ctx)


cli.params.extend(global_options())
