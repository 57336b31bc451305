"""`steer expose`."""

from __future__ import annotations

from typing import Any

import click
from steersman.client import Api

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.kubectl_flags import save_config_option, saves_config
from steer.flags.params import Command, dry_run_option, manager_option, result_option
from steer.generators import Data, message, networking, pairs
from steer.generators.create_generated import with_overrides
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import ResourceArgs, Target, resolve

EPILOG = """\b
Examples:
  steer expose deploy/web --port 80 --target-port 8080
  steer expose deploy/web --port 80 --type NodePort --name web-outside
  steer expose pod/web-6n-x2x --port 80                 select this pod by its labels
  steer expose service/web --port 443 --target-port https --name web-https
"""
KINDS = ("Pod", "Service", "ReplicationController", "ReplicaSet", "Deployment", "StatefulSet", "DaemonSet")


@click.command(cls=Command, epilog=EPILOG)
@click.argument("words", nargs=-1, metavar="KIND NAME | KIND/NAME...")
@session.file_options
@session.namespace_option
@click.option(
    "--port", "ports", default="", metavar="N,...", help="Ports of the Service (default: the ports of the containers)."
)
@click.option("--target-port", default="", metavar="N|NAME", help="Port that the pods listen on (default: the same).")
@click.option(
    "--protocol",
    default="",
    type=click.Choice(["", "TCP", "UDP", "SCTP"]),
    help="Protocol of the ports (default: the protocol of the containers' ports).",
)
@click.option("--name", default="", metavar="NAME", help="Name of the Service (default: the name of the object).")
@click.option("--type", "kind", type=click.Choice(list(networking.TYPES.values())), help="Type of the Service.")
@click.option(
    "--selector",
    default="",
    metavar="KEY=VALUE,...",
    help="Labels of the pods to select (default: the selector of the object).",
)
@click.option(
    "-l",
    "--labels",
    multiple=True,
    metavar="KEY=VALUE,...",
    help="Labels of the Service (default: the object's labels).",
)
@click.option("--cluster-ip", default="", metavar="ADDRESS", help="Cluster IP; None creates a headless Service.")
@click.option(
    "--external-ip", default="", metavar="ADDRESS", help="Additional external IP on which the nodes accept traffic."
)
@click.option("--load-balancer-ip", default="", metavar="ADDRESS", help="IP to request from the load balancer.")
@click.option("--external-name", default="", metavar="HOST", help="Host name for a Service of type ExternalName.")
@click.option("--session-affinity", default="", type=click.Choice(["", "None", "ClientIP"]), help="Session affinity.")
@click.option("--overrides", default="{}", metavar="JSON", help="JSON merge patch to apply to the generated Service.")
@manager_option
@dry_run_option
@result_option
@save_config_option
@click.pass_context
def command(
    ctx: click.Context,
    words: tuple[str, ...],
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    ports: str,
    target_port: str,
    protocol: str,
    name: str,
    kind: str | None,
    selector: str,
    labels: tuple[str, ...],
    cluster_ip: str,
    external_ip: str,
    load_balancer_ip: str,
    external_name: str,
    session_affinity: str,
    overrides: str,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Expose the pods of an object as a new Service."""
    numbers = _numbers(ports)

    async def work(api: Api) -> int:
        targets = await resolve(api, ResourceArgs(words, filenames, recursive))
        if name and len(targets) > 1:
            raise CommandError("--name requires a single object", USAGE)
        results, failures = Results(fmt, dry_run), ErrorCollector()
        for target in targets:
            with failures.collect():
                made = message(with_overrides(service_of(target, await target.fetch(api)), overrides))
                made.metadata.namespace = target.namespace
                if dry_run != "client":
                    made = await api.services.create(
                        made, field_manager=manager, declarative=saves_config(), dry_run=dry_run == "server"
                    )
                results.show(made, "exposed")
        results.close()
        return failures.code

    def service_of(target: Target, obj: Any) -> Data:
        pods, known = (pairs([selector], "--selector") if selector else selected(target, obj)), protocols(obj)
        wanted = numbers or list(known)
        if not wanted:
            raise CommandError(f"{target} declares no ports; specify --port", USAGE)
        return networking.exposing(
            name or target.name,
            pods,
            networking.exposed_ports(wanted, known, target_port, protocol),
            labels=pairs(labels, "--labels") if labels else dict(obj.metadata.labels),
            type=kind or "",
            cluster_ip=cluster_ip,
            external_ip=external_ip,
            load_balancer_ip=load_balancer_ip,
            external_name=external_name,
            affinity=session_affinity,
        )

    raise SystemExit(session.run(ctx, namespace, work))


def _numbers(text: str) -> list[int]:
    numbers = []
    for part in text.split(",") if text else []:
        if not part.strip().isdecimal() or not 1 <= int(part) <= 65535:
            raise CommandError(f"--port {part!r} is not a port: 1 to 65535", USAGE)
        numbers.append(int(part))
    return numbers


def selected(target: Target, obj: Any) -> dict[str, str]:
    """Return the labels by which a Service can select an object's pods.

    Raises:
        CommandError: the object has no pods, or its selector cannot be expressed in a Service.
    """
    if target.kind.kind not in KINDS:
        raise CommandError(f"{target}: {target.kind.plural} cannot be exposed", USAGE)
    if target.kind.kind == "Pod":
        if not obj.metadata.labels:
            raise CommandError(f"{target} has no labels that a Service could select")
        return dict(obj.metadata.labels)
    found = obj.spec.selector
    if not hasattr(found, "match_labels"):
        if not found:
            raise CommandError(f"{target} has no pod selector")
        return dict(found)
    if found.match_expressions:
        raise CommandError(f"{target} uses match expressions, which Services do not support; specify --selector")
    return dict(found.match_labels)


def protocols(obj: Any) -> dict[int, str]:
    """Return the ports of an object's containers, or of a Service, with their protocols."""
    if obj.DESCRIPTOR.name == "Service":
        return {port.port: port.protocol or "TCP" for port in obj.spec.ports}
    spec = obj.spec if obj.DESCRIPTOR.name == "Pod" else obj.spec.template.spec
    return {port.container_port: port.protocol or "TCP" for each in spec.containers for port in each.ports}
