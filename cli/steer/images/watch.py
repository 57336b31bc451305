"""Rolls out a directory once, or after every change with the logs of its pods."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from steersman import errors
from steersman.client import Api
from steersman.controller.informer import Informer
from steersman.core.v1 import Pod
from steersman.manifests.files import ManifestError

from steer.errors import CommandError
from steer.images import directory
from steer.images.build import Build
from steer.images.image import ImageName
from steer.images.rollout import Rollout, containers_of, wait_until_ready
from steer.output.results import ErrorCollector, print_note
from steer.output.sanitizer import Sanitizer
from steer.output.stream_writer import write_text

# Nodes never collect images that no registry has, so a watch removes its own older ones.
IMAGES_KEPT = 3
EARLIER_LINES_MAX = 1000


async def finish(api: Api, rollout: Rollout, timeout_s: float) -> int:
    """Report the nodes that were left out, and wait for the pods; return the exit code."""
    failures = ErrorCollector()
    with failures.collect():
        rollout.delivery.check_complete()
    with failures.collect():
        await wait_until_ready(api, rollout, timeout_s)
    return failures.code


@contextmanager
def _survived() -> Iterator[None]:
    """Print an error that the next change can repair."""
    try:
        yield
    except BrokenPipeError:
        raise
    except (CommandError, errors.ApiError, ManifestError, OSError) as error:
        ErrorCollector().add(error)
        print_note("waiting for the next change")


async def watch(
    api: Api, build: Build, roll_out: Callable[[], Awaitable[Rollout]], timeout_s: float, others: Sequence[Path] = ()
) -> None:
    """Roll out now and after each change of the recipe's files or of `others`, until cancelled.

    An error of the first build ends the watch, because its cause may be in the command line.
    """
    recipe = build.recipe
    sources = (recipe.directory, recipe.ignore_file, [*others, *filter(None, [recipe.dockerfile])])
    # Taken before the build, so that a change during it counts.
    snapshot = directory.take_snapshot(*sources)
    rollout = await roll_out()
    first = rollout.image
    later: list[ImageName] = []

    async def follow_up(rollout: Rollout) -> None:
        with _survived():
            await finish(api, rollout, timeout_s)
            await _remove_old_images(api, build, later)

    print_note(f"watching {recipe.directory}; Ctrl-C ends the watch, and the pods keep running")
    async with asyncio.TaskGroup() as group:
        logs = _LogFollower(api, group)
        while True:
            logs.show(rollout.image)
            waiting = group.create_task(follow_up(rollout))
            previous = rollout
            while rollout is previous:
                snapshot = await directory.wait_for_change(*sources, snapshot)
                waiting.cancel()
                with _survived():
                    rollout = await roll_out()
            if rollout.image != first:
                later[:] = [*(each for each in later if each != rollout.image), rollout.image]


async def _remove_old_images(api: Api, build: Build, images: list[ImageName]) -> None:
    if len(images) > IMAGES_KEPT:
        used = await _used_images(api)
        for image in images[:-IMAGES_KEPT]:
            if str(image) not in used:
                await build.nodes.delete(str(image))
                images.remove(image)


async def _used_images(api: Api) -> set[str]:
    """Return the images of pods and workloads, including the revisions that a Deployment can go back to."""
    specs = [pod.spec for pod in await api.pods.list()]
    specs += [each.spec.job_template.spec.template.spec for each in await api.cronjobs.list()]
    for client in (api.deployments, api.replicasets, api.statefulsets, api.daemonsets, api.jobs):
        specs += [each.spec.template.spec for each in await client.list()]
    return {each.image for spec in specs for each in (*spec.init_containers, *spec.containers)}


class _LogFollower:
    """Prints the output of each container that starts with the newest image, until it ends."""

    def __init__(self, api: Api, group: asyncio.TaskGroup) -> None:
        self._api = api
        self._group = group
        self._image = ImageName("")
        # By the UID of a pod and the name of a container: the ID of the last followed run.
        self._followed: dict[str, dict[str, str]] = {}
        self._pods = Informer(api.pods, namespace=api.namespace)
        self._pods.on_change(self._changed)
        group.create_task(self._pods.run())

    def show(self, image: ImageName) -> None:
        self._image = image
        for pod in self._pods.list():
            self._changed(None, pod)

    def _changed(self, old: Pod | None, pod: Pod | None) -> None:
        if pod is None:
            if old is not None:
                self._followed.pop(old.metadata.uid, None)
            return
        names = {
            each.name for each in containers_of(pod.spec, self._image.repository) if each.image == str(self._image)
        }
        for status in (*pod.status.init_container_statuses, *pod.status.container_statuses):
            has_run = not status.state.HasField("waiting") or status.last_state.HasField("terminated")
            if status.name in names and status.container_id and has_run:
                followed = self._followed.setdefault(pod.metadata.uid, {})
                if followed.get(status.name) != status.container_id:
                    followed[status.name] = status.container_id
                    self._group.create_task(self._follow(pod, status.name))

    async def _follow(self, pod: Pod, container: str) -> None:
        name = pod.metadata.name + (f"/{container}" if len(pod.spec.containers) > 1 else "")
        try:
            with suppress(errors.NotFound):
                log = self._api.pods.logs(pod, container=container, follow=True, tail_lines=EARLIER_LINES_MAX)
                async for line in log:
                    await write_text(f"[{name}] {Sanitizer().text(line.rstrip().encode(), final=True)}\n")
        except errors.ApiError as error:
            print_note(f"warning: the log of {name} has ended: {error.message}")
