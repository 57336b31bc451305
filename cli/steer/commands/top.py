"""`steer top`."""

from __future__ import annotations

from decimal import Decimal
from typing import TYPE_CHECKING, Any

import click
from steersman.client import Api

from steer import session
from steer.columns.usage import Usage, cores, mebibytes, of_pod, share, sort, use_of
from steer.errors import USAGE, CommandError
from steer.flags.params import DURATION, Command, Group
from steer.output import printers
from steer.output.results import print_note

if TYPE_CHECKING:
    from steersman.metrics.v1 import NodeMetricsList, PodMetricsList

EPILOG = """\b
Examples:
  steer top nodes
  steer top pods -A --sort-by memory
  steer top pod web-6n-x2x --containers
  steer top pods --since 1h                draw the last hour (steer addons enable metrics)
"""
UNKNOWN = "<unknown>"
# The apiserver waits a few seconds for the nodes' metrics and reports the nodes that did not answer.
ANSWER_S = 20.0


@click.group(cls=Group, epilog=EPILOG)
def command() -> None:
    """Show the current CPU and memory usage of pods or nodes."""


SORT = click.option("--sort-by", type=click.Choice(["cpu", "memory"]), help="Sort by this column, largest first.")
SINCE = click.option(
    "--since",
    type=DURATION,
    metavar="DURATION",
    help="Draw the usage of a duration such as 1h or 2d, including deleted pods.",
)
HEADERS = click.option("--no-headers", is_flag=True, help="Do not print headers.")


def pods(
    ctx: click.Context,
    name: str | None,
    namespace: str | None,
    all_namespaces: bool,
    selector: str,
    field_selector: str,
    containers: bool,
    total: bool,
    sort_by: str | None,
    since: float | None,
    no_headers: bool,
) -> None:
    """Show the CPU and memory usage of pods."""
    from steersman.metrics.v1.pod_metrics_pb2 import ListPodMetricsRequest, PodMetricsList

    if name and (selector or field_selector or all_namespaces):
        raise CommandError("a name cannot be combined with -l, --field-selector or -A", USAGE)
    if since is not None:
        if selector or field_selector or containers or total:
            raise CommandError("--since cannot be combined with -l, --field-selector, --containers or --sum", USAGE)
        by, matchers = ["namespace", "pod"] if all_namespaces else ["pod"], {"pod": name} if name else {}
        _draw(ctx, namespace, since, by, matchers, all_namespaces, sort_by, not no_headers)
        return

    async def work(api: Api) -> Any:
        method = api.channel.unary_unary(
            "/steersman.metrics.v1.Pods/List",
            request_serializer=ListPodMetricsRequest.SerializeToString,
            response_deserializer=PodMetricsList.FromString,
        )
        request = ListPodMetricsRequest(
            namespace="" if all_namespaces else api.namespace,
            name=name or "",
            label_selector=selector,
            field_selector=field_selector,
        )
        if name:
            # Report an unknown pod instead of one without metrics.
            await api.pods.get(name, namespace=api.namespace)
        return await api.unary(method, request, idempotent=True, timeout_s=ANSWER_S)

    found: Any = session.run(ctx, namespace, work)
    _warn_unanswered(found)
    if not found.items:
        print_note("No metrics found: no matching pods are running")
        return
    rows: list[list[str]] = []
    sum_of = Usage()
    for use, metrics in sort(((of_pod(each), each) for each in found.items), sort_by or ""):
        place = [metrics.metadata.namespace] if all_namespaces else []
        sum_of += use
        if not containers:
            rows.append([*place, metrics.metadata.name, cores(use.cpu), mebibytes(use.memory)])
            continue
        inner = sort(((use_of(each.usage), each) for each in metrics.containers), sort_by or "")
        rows += [
            [*place, metrics.metadata.name, each.name, cores(use.cpu), mebibytes(use.memory)] for use, each in inner
        ]
    head = [*(["NAMESPACE"] if all_namespaces else []), *(["POD", "NAME"] if containers else ["NAME"])]
    if total:
        empty = [""] * (len(head) - 1)
        rows.append([*empty, "total", cores(sum_of.cpu), mebibytes(sum_of.memory)])
    printers.write(printers.format_table([*head, "CPU(cores)", "MEMORY(bytes)"], rows, head=not no_headers))


def nodes(
    ctx: click.Context,
    name: str | None,
    selector: str,
    show_capacity: bool,
    sort_by: str | None,
    since: float | None,
    no_headers: bool,
) -> None:
    """Show the CPU and memory usage of nodes, and its share of the allocatable amount."""
    from steersman.metrics.v1.node_metrics_pb2 import ListNodeMetricsRequest, NodeMetricsList

    if name and selector:
        raise CommandError("a name cannot be combined with -l", USAGE)
    if since is not None:
        if selector or show_capacity:
            raise CommandError("--since cannot be combined with -l or --show-capacity", USAGE)
        # The usage of all pods of a node has no name of a pod.
        _draw(
            ctx, None, since, ["node"], {"pod": "", **({"node": name} if name else {})}, True, sort_by, not no_headers
        )
        return

    async def work(api: Api) -> tuple[Any, list[Any]]:
        method = api.channel.unary_unary(
            "/steersman.metrics.v1.Nodes/List",
            request_serializer=ListNodeMetricsRequest.SerializeToString,
            response_deserializer=NodeMetricsList.FromString,
        )
        known = [await api.nodes.get(name)] if name else await api.nodes.list(label_selector=selector)
        request = ListNodeMetricsRequest(name=name or "", label_selector=selector)
        return await api.unary(method, request, idempotent=True, timeout_s=ANSWER_S), known

    found, known = session.run(ctx, None, work)
    _warn_unanswered(found)
    uses = {each.metadata.name: use_of(each.usage) for each in found.items}
    measured = [(uses[node.metadata.name], node) for node in known if node.metadata.name in uses]
    rows = []
    for use, node in sort(measured, sort_by or ""):
        has = use_of(node.status.capacity if show_capacity else node.status.allocatable)
        rows.append(
            [
                node.metadata.name,
                cores(use.cpu),
                share(use.cpu, has.cpu or Decimal(0)),
                mebibytes(use.memory),
                share(use.memory, has.memory or Decimal(0)),
            ]
        )
    rows += [[node.metadata.name, *[UNKNOWN] * 4] for node in known if node.metadata.name not in uses]
    if not rows:
        print_note("No resources found")
        return
    printers.write(
        printers.format_table(["NAME", "CPU(cores)", "CPU(%)", "MEMORY(bytes)", "MEMORY(%)"], rows, head=not no_headers)
    )


def _draw(
    ctx: click.Context,
    namespace: str | None,
    since_s: float,
    by: list[str],
    matchers: dict[str, str],
    is_global: bool,
    sort_by: str | None,
    with_headings: bool,
) -> None:
    """Print the usage over time. `by` has the labels that name a row, and `matchers` the values of others."""
    from steer.columns import usage_history
    from steer.describe.usage_reader import read_usage

    async def work(api: Api) -> Any:
        return await read_usage(api, since_s, by, matchers, "" if is_global else api.namespace)

    cpu, memory = session.run(ctx, namespace, work)
    # Series without any label are those of the node as a whole.
    rows = [row for row in usage_history.rows(cpu, memory, sort_by or "") if row[len(by) - 1]]
    if not rows:
        print_note("No metrics found in this time")
        return
    head = [*(["NAMESPACE"] if len(by) > 1 else []), "NAME", "CPU", "MAX", "CPU OVER TIME", "MEMORY", "MAX"]
    printers.write(printers.format_table([*head, "MEMORY OVER TIME"], rows, head=with_headings))
    if usage_history.is_stale([*cpu.values(), *memory.values()]):
        print_note(
            "warning: there are no recent samples; is the disk full, or the database new? See: steer addons list"
        )


def _warn_unanswered(found: NodeMetricsList | PodMetricsList) -> None:
    for each in found.unanswered:
        print_note(f"warning: no metrics from node {each.node}: {each.reason}")


_POD_OPTIONS = (
    click.argument("name", required=False, metavar="[NAME]"),
    session.namespace_option,
    session.all_namespaces_option,
    session.selector_options,
    click.option("--containers", is_flag=True, help="Show the usage of each container."),
    click.option("--sum", "total", is_flag=True, help="Add a line with the total."),
    SORT,
    SINCE,
    HEADERS,
    click.pass_context,
)
_NODE_OPTIONS = (
    click.argument("name", required=False, metavar="[NAME]"),
    click.option("-l", "--selector", default="", metavar="SELECTOR", help="Show only nodes whose labels match."),
    click.option(
        "--show-capacity", is_flag=True, help="Base the percentages on the capacity instead of the allocatable amount."
    ),
    SORT,
    SINCE,
    HEADERS,
    click.pass_context,
)


def _add(body: Any, options: tuple[Any, ...], *names: str) -> None:
    for option in reversed(options):
        body = option(body)
    for index, name in enumerate(names):
        parameters = list(reversed(body.__click_params__))
        command.add_command(
            Command(name, params=parameters, callback=body, help=body.__doc__, epilog=EPILOG, hidden=index > 0)
        )


_add(pods, _POD_OPTIONS, "pods", "pod", "po")
_add(nodes, _NODE_OPTIONS, "nodes", "node", "no")
