"""`steer debug`."""

from __future__ import annotations

import secrets
import sys
from collections.abc import Callable
from dataclasses import dataclass
from dataclasses import replace as replace_of
from typing import TYPE_CHECKING

import click
from steersman.client import Api

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import DURATION, Command, manager_option
from steer.generators import base, debug_pod, message, pair
from steer.generators.debug_pod import PROFILES, CopyOptions, Tools
from steer.output import printers
from steer.output.results import print_note
from steer.selection.resources import Target
from steer.terminal.attach import attach_terminal, wait_started

if TYPE_CHECKING:
    from steersman.core.v1 import Node, Pod

EPILOG = """\b
Examples:
  steer debug -it web-6n-x2x --image busybox                  add a container with a shell to a running pod
  steer debug -it web-6n-x2x --image busybox --target web     share the process namespace of container web
  steer debug -it node/n1 --image busybox                     a shell on a node; its file system is at /host
  steer debug -it web-6n-x2x --copy-to web-debug --image busybox
  steer debug web-6n-x2x --copy-to web-debug --set-image '*=shop/web:debug'
"""
ATTEMPTS = 10
_LETTERS = "bcdfghjklmnpqrstvwxz2456789"


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", metavar="POD | node/NAME")
@click.argument("words", nargs=-1, metavar="[-- COMMAND [ARGUMENT]...]")
@click.option("--image", default="", metavar="IMAGE", help="Image of the debug container.")
@click.option(
    "-c",
    "--container",
    default="",
    metavar="NAME",
    help="Name of the debug container, or of the container to change with --copy-to.",
)
@click.option("--target", default="", metavar="NAME", help="Share the process namespace of this container.")
@click.option("-i", "--stdin", is_flag=True, help="Pass stdin to the container.")
@click.option("-t", "--tty", is_flag=True, help="Allocate a TTY for the container.")
@click.option("--attach/--no-attach", default=None, help="Attach to the container (default: true with -i).")
@click.option(
    "--env", "environment", multiple=True, metavar="NAME=VALUE", help="Environment variable; can be repeated."
)
@click.option(
    "--arguments-only",
    is_flag=True,
    help="Pass the arguments after -- to the image's entrypoint instead of replacing it.",
)
@click.option(
    "--profile",
    type=click.Choice(list(PROFILES)),
    help="Security profile of the container (default: general; sysadmin for nodes).",
)
@click.option(
    "--copy-to", default="", metavar="NAME", help="Debug a copy of the pod with this name instead of the pod itself."
)
@click.option("--replace", is_flag=True, help="With --copy-to: delete the original pod.")
@click.option("--same-node", is_flag=True, help="With --copy-to: schedule the copy on the same node.")
@click.option(
    "--set-image",
    "images",
    multiple=True,
    metavar="CONTAINER=IMAGE",
    help="With --copy-to: change the image of a container; * matches all.",
)
@click.option(
    "--share-processes/--no-share-processes",
    default=True,
    help="With --copy-to: share one process namespace between all containers.",
)
@click.option(
    "--keep-labels",
    is_flag=True,
    help="With --copy-to: keep the labels, so that Services and controllers select the copy.",
)
@click.option("--keep-probes", is_flag=True, help="With --copy-to: keep the probes.")
@click.option("--keep-liveness", is_flag=True, help="With --copy-to: keep the liveness probes.")
@click.option("--keep-readiness", is_flag=True, help="With --copy-to: keep the readiness probes.")
@click.option("--keep-startup", is_flag=True, help="With --copy-to: keep the startup probes.")
@click.option("--keep-annotations/--no-keep-annotations", default=True, help="With --copy-to: keep the annotations.")
@click.option(
    "--keep-init-containers/--no-keep-init-containers", default=True, help="With --copy-to: keep the init containers."
)
@click.option(
    "--image-pull-policy", type=click.Choice(["Always", "IfNotPresent", "Never"]), help="Pull policy of the image."
)
@click.option(
    "--pod-running-timeout",
    type=DURATION,
    default=60.0,
    metavar="DURATION",
    help="Time to wait until the container runs.",
)
@click.option("-q", "--quiet", is_flag=True, help="Suppress informational messages.")
@session.namespace_option
@manager_option
@click.pass_context
def command(
    ctx: click.Context,
    what: str,
    words: tuple[str, ...],
    image: str,
    container: str,
    target: str,
    stdin: bool,
    tty: bool,
    attach: bool | None,
    environment: tuple[str, ...],
    arguments_only: bool,
    profile: str | None,
    copy_to: str,
    replace: bool,
    same_node: bool,
    images: tuple[str, ...],
    share_processes: bool,
    keep_labels: bool,
    keep_probes: bool,
    keep_liveness: bool,
    keep_readiness: bool,
    keep_startup: bool,
    keep_annotations: bool,
    keep_init_containers: bool,
    image_pull_policy: str | None,
    pod_running_timeout: float,
    quiet: bool,
    namespace: str | None,
    manager: str,
) -> None:
    """Debug pods and nodes.

    Adds an ephemeral container to a running pod, creates a changed copy of a pod, or starts a pod on a node.
    """
    attached = stdin if attach is None else attach
    named = session.parse_one_name([what] if "/" in what else ["pod", what])
    if named.kind.kind not in ("Pod", "Node"):
        raise CommandError(f"cannot debug {named.kind.plural}, only pods and nodes", USAGE)
    on_node = named.kind.kind == "Node"
    probes = {"livenessProbe": keep_liveness, "readinessProbe": keep_readiness, "startupProbe": keep_startup}
    kept_probes = frozenset(name for name, is_kept in probes.items() if is_kept or keep_probes)
    if not copy_to and (replace or same_node or images or keep_labels or kept_probes):
        raise CommandError("--replace, --same-node, --set-image and --keep-... require --copy-to", USAGE)
    if on_node and (copy_to or target):
        raise CommandError("--copy-to and --target cannot be used with a node", USAGE)
    if not image and not (copy_to and (images or container)):
        raise CommandError("--image is required", USAGE)
    tools = Tools(
        name=container or "debugger",
        image=image,
        words=words,
        arguments_only=arguments_only,
        environment=dict(pair(word, "--env") for word in environment),
        stdin=stdin,
        tty=tty,
        profile=profile or ("sysadmin" if on_node else "general"),
        pull_policy=image_pull_policy or "",
    )

    copy = CopyOptions(
        name=copy_to,
        same_node=same_node,
        share_processes=share_processes,
        keep_labels=keep_labels,
        kept_probes=kept_probes,
        keep_annotations=keep_annotations,
        keep_init_containers=keep_init_containers,
        images=dict(pair(word, "--set-image") for word in images),
    )

    async def work(api: Api) -> None:
        obj = await Target(named.kind, named.name or "", "" if on_node else api.namespace).fetch(api)
        debugger = _Debugger(api, tools, manager, print_note if not quiet else lambda _: None)
        if on_node:
            pod, debugged = await debugger.start_on_node(obj), tools.name
        elif copy_to:
            pod, debugged = await debugger.copy(obj, copy, container)
            if replace:
                await api.pods.delete(obj.metadata.name, namespace=obj.metadata.namespace, uid=obj.metadata.uid)
        else:
            pod, debugged = await debugger.add_container(obj, target, has_name=bool(container))
        if attached:
            running = await wait_started(api, pod.metadata.namespace, pod.metadata.name, debugged, pod_running_timeout)
            await attach_terminal(api, running, debugged, stdin=stdin, tty=tty and sys.stdin.isatty())

    session.run(ctx, namespace, work)


@dataclass(frozen=True)
class _Debugger:
    """Creates debug containers."""

    api: Api
    tools: Tools
    manager: str
    note: Callable[[str], None]

    async def add_container(self, pod: Pod, target: str, *, has_name: bool) -> tuple[Pod, str]:
        """Add an ephemeral container to a pod; return the pod and the container's name."""
        from steersman import errors

        tools = self.tools if has_name else replace_of(self.tools, name=f"debugger-{_suffix()}")
        extra = debug_pod.ephemeral(tools, target)
        made = message({**base("v1", "Pod", "p"), "spec": {"containers": [], "ephemeralContainers": [extra]}})
        for _ in range(ATTEMPTS):
            if tools.name in _names(pod):
                raise CommandError(f"pod/{pod.metadata.name} already has a container {tools.name!r}")
            pod.spec.ephemeral_containers.extend(made.spec.ephemeral_containers)
            try:
                pod = await self.api.pods.update_ephemeral_containers(pod, field_manager=self.manager)
            except errors.Conflict:
                pod = await self.api.pods.get(pod.metadata.name, namespace=pod.metadata.namespace)
                continue
            self.note(f"Added container {tools.name} to pod/{pod.metadata.name}.")
            return pod, tools.name
        raise CommandError(f"pod/{pod.metadata.name} kept changing; no container was added, try again")

    async def start_on_node(self, node: Node) -> Pod:
        """Create a pod on a node with access to the node's file system."""
        name = f"node-debugger-{node.metadata.name[:200]}-{_suffix()}"
        pod = message(debug_pod.node_pod(name, node.metadata.name, self.tools))
        made = await self.api.pods.create(pod, field_manager=self.manager)
        where = f"node {node.metadata.name}; the node's file system is at /host"
        self.note(f"Created {printers.full_name(made)} on {where}.")
        return made

    async def copy(self, pod: Pod, options: CopyOptions, container: str) -> tuple[Pod, str]:
        """Create a copy of a pod; return it and the name of the container to attach to."""
        from steersman.messages import codec

        change = container if container in {each.name for each in pod.spec.containers} else ""
        tools = self.tools if self.tools.image or change else None
        made = message(debug_pod.copied(codec.encode_object(pod), options, tools, change))
        made = await self.api.pods.create(made, field_manager=self.manager)
        self.note(f"Created {printers.full_name(made)}, a copy of pod/{pod.metadata.name}.")
        return made, change or (tools.name if tools is not None else made.spec.containers[0].name)


def _names(pod: Pod) -> set[str]:
    """Return the names of all containers of a pod."""
    spec = pod.spec
    extra = {each.ephemeral_container_common.name for each in spec.ephemeral_containers}
    return {each.name for each in (*spec.init_containers, *spec.containers)} | extra


def _suffix() -> str:
    return "".join(secrets.choice(_LETTERS) for _ in range(5))
