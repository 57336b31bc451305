"""`steer up --simulated`."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import click
from steer.errors import USAGE, CommandError

from host.plan.cluster_settings import FLAGS, ClusterSettings
from host.progress import Progress
from lab.layout import DEFAULT_NAME
from lab.simulated import services, state, up
from lab.simulated.state import Simulation

# The settings that have an effect without containers.
SETTINGS = ("patient", "node_grace_s", "log_level", "history_mb", "addons")


def check_flags(values: Mapping[str, object], control_planes: int | None) -> None:
    """Refuse flags that ask for something that a simulated cluster lacks. It is always offline."""
    services.check_addons(ClusterSettings().changed(values).addons)
    refused = [FLAGS[name].name for name, value in values.items() if value and name not in (*SETTINGS, "offline")]
    if control_planes not in (None, 1):
        refused.append("control-planes")
    if refused:
        possible = ", ".join(f"--{FLAGS[name].name}" for name in SETTINGS)
        raise CommandError(f"--{refused[0]} needs real nodes; a simulated cluster takes --nodes, {possible}", USAGE)


def start(name: str, nodes: int | None, values: Mapping[str, object], config: Path, *, with_demo: bool) -> None:
    """Start a simulated cluster, or change it by the flags, and tell the user."""
    progress = Progress()
    lab = state.locate(name)
    with up.locked(lab):
        known = state.read(lab)
        if known is None and any(lab.home.glob("[!.]*")):
            raise CommandError(
                f"{lab.home} exists, and is not a simulated cluster; choose another --name, or delete that cluster"
            )
        wanted = _wanted(known or Simulation(lab, nodes or Simulation.count), nodes, values)
        is_unchanged = wanted == known and up.can_keep_running(wanted)
        simulation = up.bring_up(wanted, config, progress)
        up.select_context(simulation, config)
    took = f"after {time.monotonic() - progress.started:.1f} s"
    outcome = f"is up again {took}, with its objects" if known else f"is up {took}"
    size = f"{simulation.count} simulated node{'s' * (simulation.count > 1)}"
    click.echo(f"The cluster {name!r} of {size} {'is already running' if is_unchanged else outcome}.", err=True)
    _introduce(simulation, progress, with_demo=with_demo)


def _introduce(simulation: Simulation, progress: Progress, *, with_demo: bool) -> None:
    # It imports the client, which would delay the start of the services.
    from lab.commands import demo

    name = simulation.lab.name
    if with_demo:
        with progress.step("applying examples/web.yaml, waiting for its pods"):
            example = asyncio.run(demo.apply(services.admin_context(simulation)))
        demo.show(example)
    click.echo("\nNo container runs: the control plane is real, and the nodes only report their pods as running.")
    chosen = "" if name == DEFAULT_NAME else f" --name {name}"
    demo.show_next_steps(
        [
            demo.example_step(is_applied=with_demo),
            ("api grpcurl pods list", "print a call for grpcurl"),
            (f"node stop n1{chosen}", "see pods move to other nodes"),
            (f"down{chosen}", "delete the cluster and its data"),
        ]
    )


def _wanted(known: Simulation, nodes: int | None, values: Mapping[str, object]) -> Simulation:
    if nodes is not None and nodes < known.count:
        raise CommandError(
            f"the cluster {known.lab.name!r} has {known.count} nodes, and steer up does not delete any; "
            f"steer lab remove-node {known.lab.name} n{known.count} deletes one"
        )
    settings = known.settings.changed({name: values[name] for name in SETTINGS if name in values})
    return replace(known, count=nodes or known.count, settings=settings, stopped=frozenset())
