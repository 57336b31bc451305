"""Marking nodes as unschedulable and schedulable."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click
from steersman.client import Api

from steer import session
from steer.edit.conditional_patch import patch_if_unchanged
from steer.errors import USAGE, CommandError
from steer.flags.params import Command, dry_run_option, manager_option
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import Target

if TYPE_CHECKING:
    from steersman.core.v1 import Node


async def nodes(api: Api, words: tuple[str, ...], selector: str) -> list[Target]:
    """Return the nodes named by arguments (`n1 node/n2`) or matching a selector.

    Raises:
        CommandError: no node is given, or an argument names another kind.
    """
    from steersman import kinds

    node = kinds.by_name("node")
    if bool(words) == bool(selector):
        raise CommandError("specify either the names of nodes or -l SELECTOR", USAGE)
    if selector:
        found = await api.nodes.list(label_selector=selector)
        return [Target(node, each.metadata.name, "", found=each) for each in found]
    targets = []
    for word in words:
        kind, slash, name = word.partition("/")
        if slash and kinds.by_name(kind) is not node:
            raise CommandError(f"{word} is not a node", USAGE)
        targets.append(Target(node, name if slash else word, ""))
    return targets


async def set_unschedulable(
    api: Api, target: Target, *, unschedulable: bool, manager: str, dry_run: str, results: Results
) -> None:
    """Set or clear a node's spec.unschedulable and print the result.

    Raises:
        NotFound: the node does not exist.
    """

    def decide(node: Node) -> dict[str, Any]:
        return {} if node.spec.unschedulable == unschedulable else {"spec": {"unschedulable": unschedulable or None}}

    obj, was_changed = await patch_if_unchanged(api, target, decide, manager=manager, dry_run=dry_run)
    done = "cordoned" if unschedulable else "uncordoned"
    results.show(obj, done if was_changed else f"already {done}")


def build(verb: str, text: str, examples: str, *, unschedulable: bool) -> click.Command:
    """Return the command `cordon` or `uncordon`."""

    @click.command(cls=Command, name=verb, help=text, epilog=examples)
    @click.argument("words", nargs=-1, metavar="NODE...")
    @click.option("-l", "--selector", default="", metavar="SELECTOR", help="Update all nodes whose labels match.")
    @manager_option
    @dry_run_option
    @click.pass_context
    def command(ctx: click.Context, words: tuple[str, ...], selector: str, manager: str, dry_run: str) -> None:
        async def work(api: Api) -> int:
            failures, results = ErrorCollector(), Results(None, dry_run)
            for target in await nodes(api, words, selector):
                with failures.collect():
                    await set_unschedulable(
                        api, target, unschedulable=unschedulable, manager=manager, dry_run=dry_run, results=results
                    )
            return failures.code

        raise SystemExit(session.run(ctx, None, work))

    return command
