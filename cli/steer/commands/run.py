"""`steer run`."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click
from steersman.client import Api

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.kubectl_flags import save_config_option, saves_config
from steer.flags.params import DURATION, Command, dry_run_option, manager_option, result_option
from steer.generators import message, networking, pairs, workloads
from steer.generators.create_generated import with_overrides
from steer.output.results import Results, print_note

if TYPE_CHECKING:
    from steersman.core.v1 import Pod, Service


EPILOG = """\b
Examples:
  steer run web --image shop/web:1 --port 80 --expose      create a pod and a Service
  steer run -it --rm shell --image busybox -- sh           an interactive shell; the pod is deleted at the end
  steer run once --image busybox --restart Never --attach -- date
  steer run web --image shop/web:1 --env COLOR=blue --dry-run=client -o yaml
"""
# Time to wait for the container's exit code after its output has ended.
END_S = 10.0


@click.command(cls=Command, epilog=EPILOG)
@click.argument("name", metavar="NAME")
@click.argument("words", nargs=-1, metavar="[-- [COMMAND] ARGUMENT...]")
@click.option("--image", required=True, metavar="IMAGE", help="Image to run.")
@click.option(
    "--command",
    "as_command",
    is_flag=True,
    help="Use the arguments after -- as the command of the container, replacing the image's entrypoint.",
)
@click.option(
    "--env", "environment", multiple=True, metavar="NAME=VALUE", help="Environment variable; can be repeated."
)
@click.option("--port", type=click.IntRange(1, 65535), metavar="N", help="Port that the container exposes.")
@click.option("--expose", is_flag=True, help="Create a ClusterIP Service for --port.")
@click.option("-l", "--labels", multiple=True, metavar="KEY=VALUE,...", help="Labels of the pod (default: run=NAME).")
@click.option("--annotations", multiple=True, metavar="KEY=VALUE", help="Annotation of the pod; can be repeated.")
@click.option(
    "--restart",
    type=click.Choice(["Always", "OnFailure", "Never"]),
    default="Always",
    show_default=True,
    help="Restart policy.",
)
@click.option("-i", "--stdin", is_flag=True, help="Pass stdin to the container.")
@click.option("-t", "--tty", is_flag=True, help="Allocate a TTY for the container.")
@click.option(
    "--attach/--no-attach", default=None, help="Attach to the container until it exits (default: true with -i)."
)
@click.option("--rm/--no-rm", default=False, help="Delete the pod after the container exits. Requires --attach or -i.")
@click.option("--leave-stdin-open", is_flag=True, help="Keep stdin open after the first attach ends.")
@click.option("--privileged", is_flag=True, help="Run the container in privileged mode.")
@click.option("--image-pull-policy", type=click.Choice(["Always", "IfNotPresent", "Never"]), help="Image pull policy.")
@click.option("--overrides", metavar="JSON", help="JSON merge patch to apply to the generated pod.")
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
@dry_run_option
@result_option
@save_config_option
@click.pass_context
def command(
    ctx: click.Context,
    name: str,
    words: tuple[str, ...],
    image: str,
    as_command: bool,
    environment: tuple[str, ...],
    port: int | None,
    expose: bool,
    labels: tuple[str, ...],
    annotations: tuple[str, ...],
    restart: str,
    stdin: bool,
    tty: bool,
    attach: bool | None,
    rm: bool,
    leave_stdin_open: bool,
    privileged: bool,
    image_pull_policy: str | None,
    overrides: str | None,
    pod_running_timeout: float,
    quiet: bool,
    namespace: str | None,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Create a pod that runs an image."""
    attached = stdin if attach is None else attach
    if rm and not attached:
        raise CommandError("--rm requires --attach or -i", USAGE)
    if rm and dry_run != "none":
        raise CommandError("--rm cannot be combined with --dry-run", USAGE)
    if tty and not stdin:
        raise CommandError("-t requires -i", USAGE)
    if expose and port is None:
        raise CommandError("--expose requires --port", USAGE)
    label_map = pairs(labels, "--labels") or {"run": name}
    pod = workloads.pod(
        name,
        image,
        words=words,
        as_command=as_command,
        environment=dict(_variable(word) for word in environment),
        labels=label_map,
        annotations=pairs(annotations, "--annotations"),
        port=port,
        restart=restart,
        stdin=stdin,
        tty=tty,
        stdin_once=stdin and not leave_stdin_open,
        privileged=privileged,
        pull_policy=image_pull_policy or "",
    )
    if overrides is not None:
        pod = with_overrides(pod, overrides)
    made = [message(pod)]
    if expose:
        one = networking.exposing(
            name, label_map, networking.exposed_ports([port or 0], {}, "", ""), labels={}, type="ClusterIP"
        )
        made.insert(0, message(one))
    results = Results(fmt, dry_run)
    silent = quiet or (attached and fmt is None and dry_run == "none")
    if dry_run == "client":
        for obj in made:
            obj.metadata.namespace = namespace or ""
            results.show(obj, "created")
        results.close()
        return

    async def work(api: Api) -> int:
        stored = []
        for obj in made:
            one = await api.resource(type(obj)).create(
                obj, field_manager=manager, declarative=saves_config(), dry_run=dry_run == "server"
            )
            stored.append(one)
            if not silent:
                results.show(one, "created")
        results.close()
        if not attached or dry_run != "none":
            return 0
        try:
            return await _attached(api, stored[-1], stdin=stdin, tty=tty, restart=restart, limit_s=pod_running_timeout)
        finally:
            if rm:
                await _remove(api, stored, quiet=quiet)

    raise SystemExit(session.run(ctx, namespace, work))


def _variable(word: str) -> tuple[str, str]:
    key, equals, value = word.partition("=")
    if not equals or not key:
        raise CommandError(f"--env {word!r} is not NAME=VALUE", USAGE)
    return key, value


async def _attached(api: Api, pod: Pod, *, stdin: bool, tty: bool, restart: str, limit_s: float) -> int:
    from steer.terminal.attach import attach_terminal, exit_code, wait_started

    namespace, name, container = pod.metadata.namespace, pod.metadata.name, pod.spec.containers[0].name
    there = await wait_started(api, namespace, name, container, limit_s)
    await attach_terminal(api, there, container, stdin=stdin, tty=tty and sys.stdin.isatty())
    if restart == "Always":
        return 0
    if stdin and not pod.spec.containers[0].stdin_once:
        # With --leave-stdin-open, the container may keep running.
        return await exit_code(api, namespace, name, container, END_S) or 0
    code = await exit_code(api, namespace, name, container, max(END_S, limit_s))
    if code is None:
        raise CommandError(
            f"pod/{name} has no exit code: it was deleted, or its end was not reported (see steer why pod/{name})"
        )
    return code


async def _remove(api: Api, objects: list[Pod | Service], *, quiet: bool) -> None:
    """Delete the created objects, ignoring those already deleted."""
    from steersman import errors

    from steer.output import printers

    for obj in objects:
        try:
            await api.resource(type(obj)).delete(
                obj.metadata.name, namespace=obj.metadata.namespace, uid=obj.metadata.uid
            )
        except (errors.NotFound, errors.Conflict):
            continue
        if not quiet:
            print_note(f"{printers.full_name(obj)} deleted")
