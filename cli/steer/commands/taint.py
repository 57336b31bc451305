"""`steer taint`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click
from steersman.client import Api

from steer import session
from steer.edit.conditional_patch import patch_if_unchanged
from steer.errors import USAGE, CommandError
from steer.flags import edits
from steer.flags.edits import Taint
from steer.flags.kubectl_flags import validate_option
from steer.flags.params import Command, dry_run_option, everything_option, manager_option, result_option
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import ResourceArgs, Target, resolve

if TYPE_CHECKING:
    from steersman.core.v1 import Node, node_pb2

EPILOG = """\b
Examples:
  steer taint node n1 gpu=true:NoSchedule          schedule only pods that tolerate it
  steer taint nodes -l rack=r2 broken:NoExecute    also evict running pods that do not tolerate it
  steer taint node n1 gpu:NoSchedule-              remove the taint with this effect
  steer taint node n1 gpu-                         remove all taints with this key
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("words", nargs=-1, required=True, metavar="node NAME... KEY[=VALUE]:EFFECT... KEY[:EFFECT]-...")
@click.option("-l", "--selector", default="", metavar="SELECTOR", help="Update all nodes whose labels match.")
@everything_option
@click.option("--overwrite/--no-overwrite", default=False, help="Change taints that already exist.")
@manager_option
@dry_run_option
@result_option
@validate_option
@click.pass_context
def command(
    ctx: click.Context,
    words: tuple[str, ...],
    selector: str,
    everything: bool,
    overwrite: bool,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Update the taints of nodes.

    Effects: NoSchedule keeps new pods that do not tolerate the taint off the node; PreferNoSchedule tries to; NoExecute
    also evicts running pods.
    """
    things, changes = edits.split_edits(words)

    async def work(api: Api) -> int:
        edit = edits.taint_edit(changes)
        if not changes:
            raise CommandError("specify KEY=VALUE:EFFECT, or KEY- to remove", USAGE)
        targets = await resolve(api, ResourceArgs(things, selector=selector, everything=everything))
        if any(target.kind.kind != "Node" for target in targets):
            raise CommandError(f"{targets[0]} is not a node; only nodes have taints", USAGE)
        results, failures = Results(fmt, dry_run), ErrorCollector()
        for target in targets:
            with failures.collect():
                await one(api, target, edit, results)
        results.close()
        return failures.code

    async def one(api: Api, target: Target, edit: edits.TaintEdit, results: Results) -> None:
        def decide(node: Node) -> dict[str, Any]:
            present = [Taint(each.key, each.value, each.effect) for each in node.spec.taints]
            taken, missing, wanted = edit.conflicts(present), edit.missing(present), edit.applied(present)
            if missing:
                raise CommandError(f"{target}: taint {missing[0]!r} not found")
            if taken and not overwrite and wanted != present:
                raise CommandError(f"{target}: already has the taint {taken[0]!r}; use --overwrite to change it")
            if wanted == present:
                return {}
            before = {(each.key, each.effect): each for each in node.spec.taints}
            return {"spec": {"taints": [_plain(taint, before) for taint in wanted]}}

        obj, was_changed = await patch_if_unchanged(api, target, decide, manager=manager, dry_run=dry_run)
        done = "tainted" if edit.put else "untainted"
        results.show(obj, done if was_changed else f"not {done}")

    raise SystemExit(session.run(ctx, None, work))


def _plain(taint: Taint, before: dict[tuple[str, str], node_pb2.Taint]) -> dict[str, Any]:
    """Return a taint as data; an unchanged one keeps its timeAdded."""
    from steersman.messages import codec

    known = before.get((taint.key, taint.effect))
    if known is not None and known.value == taint.value:
        return codec.encode(known)
    return {"key": taint.key, "value": taint.value, "effect": taint.effect}
