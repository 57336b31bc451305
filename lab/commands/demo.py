"""The example of `steer up --demo`: apply it, wait for it, and send requests to its Service."""

from __future__ import annotations

import sys
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import click
from steersman import kinds
from steersman.apps.v1 import Deployment
from steersman.client import connect
from steersman.config import Context

from host.commands.admin import steer_command
from host.deadline import Deadline, wait_for
from host.subprocesses import CommandFailed, run
from lab import network
from lab.layout import Lab
from lab.machines.readiness import LabFailed

MANIFEST = Path(__file__).resolve().parent.parent.parent / "examples" / "web.yaml"
READY_DEADLINE_S = 60.0
REQUESTS = 6
REQUESTS_MAX = 60

# Run in a node's network namespace: one HTTP request, its answer's body on standard output.
_ASK = "import sys,urllib.request as r; print(r.urlopen(sys.argv[1], timeout=2).read().decode().strip())"


@dataclass(frozen=True)
class Example:
    """The applied example.

    Attributes:
        service: "address:port" of the Service.
        pods: the pods of the Deployment.
        nodes: the cluster's nodes.
    """

    service: str
    pods: list[Any]
    nodes: list[Any]


async def apply(context: Context, manifest: Path = MANIFEST) -> Example:
    """Apply the example and wait until all of its pods are ready.

    Raises:
        LabFailed: they are not ready in time.
        ManifestError: the example cannot be read.
    """
    from steersman.manifests import files

    manifests = files.read([str(manifest)])
    async with connect(context) as api:
        applied = [await api.resource(type(m.obj)).apply(m.obj, field_manager="steer", force=True) for m in manifests]
        deployment = next(obj for obj in applied if type(obj).__name__ == "Deployment")
        service = next(obj for obj in applied if type(obj).__name__ == "Service")
        name, namespace = deployment.metadata.name, deployment.metadata.namespace

        def is_available(found: Deployment | None) -> bool:
            return found is not None and found.status.available_replicas >= found.spec.replicas

        deadline = Deadline(READY_DEADLINE_S)
        try:
            await wait_for(api.deployments.wait(name, is_available, namespace=namespace), deadline)
        except TimeoutError as error:
            raise LabFailed(
                f"the example's pods are not ready within {deadline.waited_s:.0f} s: steer describe pods"
            ) from error
        selector = ",".join(f"{k}={v}" for k, v in deployment.spec.selector.match_labels.items())
        pods = await api.pods.list(namespace=namespace, label_selector=selector)
        nodes = await api.nodes.list()
    return Example(f"{service.spec.cluster_ip}:{service.spec.ports[0].port}", pods, nodes)


def show(example: Example) -> None:
    """Print the nodes and the example's pods."""
    from steer.columns import registry
    from steer.output import printers

    now = datetime.now(UTC)
    for title, kind, objects in (
        ("steer get nodes -o wide", kinds.by_api("v1", "Node"), example.nodes),
        ("steer get pods -o wide", kinds.by_api("v1", "Pod"), example.pods),
    ):
        chosen = registry.columns(kind, wide=True, with_namespace=False)
        rows = [registry.cells(obj, chosen, now) for obj in registry.order(kind, objects)]
        click.echo(f"\n$ {title}")
        click.echo(printers.format_table([column.heading for column in chosen], rows))


def example_step(*, is_applied: bool) -> tuple[str, str]:
    """Return the next command for the example, and its purpose."""
    if is_applied:
        return "scale deploy/web --replicas 5", "scale the example"
    return "apply -f examples/web.yaml", "run an example"


def show_next_steps(steps: list[tuple[str, str]]) -> None:
    """Print commands of `steer` with their purposes."""
    shown = steer_command()
    click.echo("\nNext:")
    width = max(len(words) for words, _ in steps)
    for words, why in steps:
        click.echo(f"  {shown} {words:<{width}}   # {why}")


def ask(lab: Lab, url: str) -> str:
    """Send one request from the first node and return the answer.

    Raises:
        CommandFailed: there was none.
    """
    namespace = network.NAMESPACES / lab.nodes[0].namespace
    return run("nsenter", f"--net={namespace}", sys.executable, "-c", _ASK, url).strip()


def answers(lab: Lab, example: Example) -> list[str]:
    """Return answers of the Service; send requests until every pod has answered, within a bound."""
    found: list[str] = []
    for _ in range(REQUESTS_MAX):
        # Rules of the newest endpoints may be a moment behind their readiness.
        with suppress(CommandFailed):
            found.append(ask(lab, f"http://{example.service}/"))
        if len(found) >= REQUESTS and len(set(found)) >= len(example.pods):
            break
    return found
