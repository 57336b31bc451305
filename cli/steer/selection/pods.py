"""Selection of a pod and a container where an argument matches several."""

from __future__ import annotations

import asyncio
import sys
from contextlib import aclosing, suppress
from typing import TYPE_CHECKING

from steersman.rules.conditions import is_ready

from steer import session
from steer.errors import CommandError
from steer.flags.kubectl_flags import shared_value
from steer.selection.suggestions import did_you_mean

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.core.v1 import Pod

# This annotation names the container to use when none is given.
DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container"


def print_note(text: str) -> None:
    """Print which pod or container was selected, to standard error, unless the command has `--quiet`."""
    if not shared_value("quiet", False):
        print(text, file=sys.stderr, flush=True)


async def find_pods(api: Api, what: str) -> list[Pod]:
    """Return the pod with this name, or the pods selected by KIND/NAME, ready ones first.

    Raises:
        CommandError: the object has no selector, or no pods match it.
        NotFound: the pod or the object does not exist.
    """

    _, slash, name = what.partition("/")
    if not slash:
        return [await api.pods.get(what, namespace=api.namespace)]
    if not name:
        raise CommandError(f"{what!r} is not KIND/NAME")
    target = session.parse_one_name([what])
    obj = await api.resource(target.kind).get(target.name or "", namespace=api.namespace)
    if target.kind.kind == "Pod":
        return [obj]
    selector = _selector_of(obj)
    if selector is None:
        raise CommandError(f"{what} has no pod selector")
    pods = await api.pods.list(namespace=api.namespace, label_selector=selector)
    if not pods and (timeout_s := shared_value("pod_running_timeout", 0.0)):
        pods = await _first_pod(api, selector, timeout_s)
    if not pods:
        raise CommandError(f"{what} has no pods (see steer why {what})")
    return sorted(pods, key=_rank)


async def _first_pod(api: Api, selector: str, timeout_s: float) -> list[Pod]:
    """Wait for a running pod that matches; return none after the timeout."""
    from steer.wait.resuming_watch import watch_resuming

    with suppress(TimeoutError):
        watch = watch_resuming(
            api.pods, namespace=api.namespace, label_selector=selector, field_selector="status.phase=Running"
        )
        async with asyncio.timeout(timeout_s), aclosing(watch):
            async for event in watch:
                if event.object is not None:
                    return [event.object]
    return []


def _selector_of(obj: object) -> str | None:
    """Return the selector of an object as text; None if it selects nothing."""
    from steersman.rules import selectors

    selector = getattr(getattr(obj, "spec", None), "selector", None)
    if selector is None:
        return None
    found = selectors.of_message(selector) if hasattr(selector, "match_labels") else selectors.of_map(selector)
    return str(found) or None


def _rank(pod: Pod) -> tuple[bool, bool, bool, int, str]:
    """Sort key: scheduled, running, ready and newest pods first."""
    ready = is_ready(pod)
    return (
        not pod.spec.node_name,
        pod.status.phase != "Running",
        not ready,
        -pod.metadata.creation_timestamp.seconds,
        pod.metadata.name,
    )


async def find_pod(api: Api, what: str) -> Pod:
    """Return one pod; if several match, the first by `_rank`, with a note to the user.

    Raises:
        CommandError, NotFound: as `find_pods`.
    """
    pods = await find_pods(api, what)
    if len(pods) > 1:
        print_note(f"Found {len(pods)} pods, using pod/{pods[0].metadata.name}")
    return pods[0]


def container_names(pod: Pod) -> list[str]:
    """Return the names of all containers: regular, then init, then ephemeral ones."""
    spec = pod.spec
    ephemeral = [each.ephemeral_container_common.name for each in spec.ephemeral_containers]
    return [each.name for each in (*spec.containers, *spec.init_containers)] + ephemeral


def choose_container(pod: Pod, wanted: str) -> str:
    """Return the container to use: `wanted`, the annotated default, or the first one with a note to the user.

    Raises:
        CommandError: the pod has no container with this name.
    """
    known = container_names(pod)
    if wanted:
        if wanted not in known:
            hint = did_you_mean(wanted, known) or f"; available: {', '.join(known)}"
            raise CommandError(f"pod/{pod.metadata.name} has no container {wanted!r}{hint}")
        return wanted
    marked = pod.metadata.annotations.get(DEFAULT_CONTAINER, "")
    if marked in known:
        return str(marked)
    if len(known) > 1:
        print_note(f'Defaulted container "{known[0]}" out of: {", ".join(known)}')
    return known[0] if known else ""
