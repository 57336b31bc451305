"""`steer drain`."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Mapping
from contextlib import AsyncExitStack
from typing import TYPE_CHECKING, Any

import click
from steersman._base.retry import Backoff
from steersman.client import Api

from steer import session
from steer.drain.cordon import nodes, set_unschedulable
from steer.drain.drain_plan import DrainOptions, DrainPlan, name_of, plan
from steer.drain.node_volumes import NodeVolumes, warn_about_pinned
from steer.errors import FAILED, CommandError, print_error
from steer.flags.params import DURATION, MANAGER, Command, dry_run_option
from steer.output.progress import ProgressLine
from steer.output.results import ErrorCollector, Results, print_note
from steer.selection.resources import Target
from steer.wait.wait_deleted import wait_deleted

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

EPILOG = """\b
Examples:
  steer drain n1 --ignore-daemonsets                     evict all pods, respecting disruption budgets
  steer drain n1 --ignore-daemonsets --delete-emptydir-data --timeout 5m
  steer drain n1 --pod-selector app=web                  evict only these pods
  steer drain n1 --ignore-daemonsets --move-volumes      also move local volumes to other nodes
  steer drain n1 --dry-run                               only show which pods would be evicted
  steer uncordon n1                                      allow new pods again
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("words", nargs=-1, metavar="NODE...")
@click.option("-l", "--selector", default="", metavar="SELECTOR", help="Drain all nodes whose labels match.")
@click.option("--pod-selector", default="", metavar="SELECTOR", help="Evict only pods whose labels match.")
@click.option("--ignore-daemonsets", is_flag=True, help="Ignore pods managed by a DaemonSet.")
@click.option(
    "--delete-emptydir-data", is_flag=True, help="Continue even if pods use emptyDir volumes. Their data is deleted."
)
@click.option(
    "--force", is_flag=True, help="Continue even if pods are not managed by a controller. They are not recreated."
)
@click.option(
    "--grace-period",
    type=int,
    default=-1,
    metavar="SECONDS",
    help="Seconds that pods get to terminate gracefully; -1 uses the pods' own grace period.",
)
@click.option(
    "--timeout",
    type=DURATION,
    default=0.0,
    metavar="DURATION",
    help="Time to wait before giving up, such as 90s or 5m; 0 means no limit.",
)
@click.option(
    "--disable-eviction",
    is_flag=True,
    help="Delete pods instead of evicting them, which bypasses PodDisruptionBudgets.",
)
@click.option(
    "--skip-wait-for-delete-timeout",
    type=click.IntRange(0),
    default=0,
    metavar="SECONDS",
    help="Do not wait for pods whose deletion started more than this many seconds ago; 0 waits for all.",
)
@click.option(
    "--move-volumes",
    is_flag=True,
    help="Copy local volumes to other nodes while their pods run, and evict each pod for the last difference.",
)
@dry_run_option
@click.pass_context
def command(
    ctx: click.Context,
    words: tuple[str, ...],
    selector: str,
    pod_selector: str,
    ignore_daemonsets: bool,
    delete_emptydir_data: bool,
    force: bool,
    grace_period: int,
    timeout: float,
    disable_eviction: bool,
    skip_wait_for_delete_timeout: int,
    move_volumes: bool,
    dry_run: str,
) -> None:
    """Drain nodes in preparation for maintenance: cordon them and evict their pods.

    Evictions that a PodDisruptionBudget refuses are retried. If a pod would be lost (see --force,
    --delete-emptydir-data, --ignore-daemonsets), no pod is evicted and the node stays cordoned.

    A pod with a local volume can run on another node only with --move-volumes. An interrupted move continues when the
    command is run again; steer uncordon cancels it.
    """
    rules = DrainOptions(ignore_daemonsets, delete_emptydir_data, force)

    async def work(api: Api) -> int:
        failures, results = ErrorCollector(), Results(None, dry_run)
        for target in await nodes(api, words, selector):
            with failures.collect():
                await drain(api, target, results)
        return failures.code

    async def drain(api: Api, target: Target, results: Results) -> None:
        await set_unschedulable(api, target, unschedulable=True, manager=MANAGER, dry_run=dry_run, results=results)
        pods = await api.pods.list(label_selector=pod_selector, field_selector=f"spec.nodeName={target.name}")
        sets = {(each.metadata.namespace, each.metadata.name) for each in await api.daemonsets.list()}
        decided = plan(pods, sets, rules)
        _check(target, decided)
        waited = [pod for pod in decided.go if not _is_stuck(pod, skip_wait_for_delete_timeout)]
        evictor = PodEvictor(api, None if grace_period < 0 else grace_period, dry_run, evict=not disable_eviction)
        deadline = asyncio.get_running_loop().time() + timeout if timeout else None
        if move_volumes:
            evicted = await move(api, target, decided, evictor, deadline)
            waited = [pod for pod in waited if pod.metadata.uid not in evicted]
        else:
            await warn_about_pinned(api, target.name, decided.go)
        left = await evictor.run(waited, deadline and deadline - asyncio.get_running_loop().time())
        if left:
            names = ", ".join(name_of(pod) for pod in left)
            raise CommandError(f"{target}: timed out after {timeout:g} s; remaining pods: {names}")
        results.show(await target.fetch(api), "drained")

    async def move(
        api: Api, target: Target, decided: DrainPlan, evictor: PodEvictor, deadline: float | None
    ) -> set[str]:
        """Move the volumes of a node; return the UIDs of the pods that were evicted for that."""
        # A copy may take hours, and outlasts a restart of the apiserver.
        api.wait_for_server = True
        async with AsyncExitStack() as stack:
            scheduler = session.scheduler_channel(ctx, None)
            if scheduler is not None:
                stack.push_async_callback(scheduler.close)
            volumes = NodeVolumes(api, scheduler, target.name, Results(None, dry_run))
            planned = await volumes.plan(decided.go, pod_selector)
            if dry_run != "none":
                for group, node in planned:
                    volumes.show(group, node)
                return set()
            try:
                async with asyncio.timeout_at(deadline):
                    await volumes.move([group for group, _ in planned], lambda pods: evictor.run(pods, None))
            except TimeoutError:
                raise CommandError(
                    f"{target}: timed out after {timeout:g} s while moving volumes; run the command again to continue, "
                    f"or steer uncordon {target.name} to cancel"
                ) from None
        return {pod.metadata.uid for group, _ in planned for pod in group.pods}

    raise SystemExit(session.run(ctx, None, work))


def _check(target: Target, decided: DrainPlan) -> None:
    """Print warnings about the plan.

    Raises:
        CommandError: some pods must not be evicted.
    """
    if decided.forbidden:
        for text, pods in decided.forbidden.items():
            print_error(f"{target}: cannot evict {text}: {_names(pods)}")
        raise CommandError(
            f"{target} was not drained and stays cordoned (steer uncordon {target.name} reverts that)", FAILED
        )
    for text, pods in decided.warnings.items():
        print_note(f"warning: {text}: {_names(pods)}")


def _names(pods: list[str]) -> str:
    return ", ".join(pods)


def _is_stuck(pod: Pod, limit_s: int) -> bool:
    import time

    if not limit_s or not pod.metadata.HasField("deletion_timestamp"):
        return False
    return bool(time.time() - pod.metadata.deletion_timestamp.seconds > limit_s)


class PodEvictor:
    """Evicts or deletes pods concurrently, each as soon as its disruption budget allows."""

    def __init__(self, api: Api, grace_period_s: int | None, dry_run: str, *, evict: bool) -> None:
        self._api = api
        self._grace_period_s = grace_period_s
        self._dry_run = dry_run
        self._evict = evict
        self._progress = ProgressLine()

    async def run(self, pods: list[Pod], timeout_s: float | None) -> list[Pod]:
        """Evict the pods and wait until they are deleted.

        Returns:
            The pods that remain after `timeout_s` seconds.

        Raises:
            ApiError: an eviction is not permitted.
        """
        results = Results(None, self._dry_run)
        verb = "evicted" if self._evict else "deleted"
        if self._dry_run == "client":
            for pod in pods:
                results.show(pod, verb)
            return []
        left = {pod.metadata.uid: pod for pod in pods}

        async def one(pod: Pod) -> None:
            await self._start(pod)
            if self._dry_run == "server":
                results.show(pod, verb)
                return
            await wait_deleted(self._api, [pod], name=name_of)
            del left[pod.metadata.uid]
            self._progress.clear()
            results.show(pod, verb)
            self._show_remaining(left)

        try:
            async with asyncio.timeout(timeout_s):
                await _together([one(pod) for pod in pods])
        except TimeoutError:
            return list(left.values())
        finally:
            self._progress.clear()
        return []

    async def _start(self, pod: Pod) -> None:
        """Evict or delete a pod; retry while a disruption budget refuses. A missing pod is not an error."""
        from steersman import errors

        backoff = Backoff(base_s=0.5, limit_s=5.0)
        metadata = pod.metadata
        said = False
        options: Mapping[str, Any] = {
            "namespace": metadata.namespace,
            "uid": metadata.uid,
            "grace_period_s": self._grace_period_s,
            "dry_run": self._dry_run == "server",
        }
        while True:
            try:
                if self._evict:
                    await self._api.pods.evict(metadata.name, **options)
                else:
                    await self._api.pods.delete(metadata.name, **options)
                return
            except errors.NotFound:
                return
            except errors.Conflict:
                # The pod was replaced by one of the same name, or it changes too quickly.
                if not await self._still_exists(pod):
                    return
                await asyncio.sleep(backoff.next_s())
            except errors.Exhausted as error:
                if self._dry_run == "server":
                    print_note(f"{name_of(pod)} would be delayed: {error.message}")
                    return
                if not said:
                    self._progress.clear()
                    print_note(f"{name_of(pod)}: eviction delayed, retrying: {error.message}")
                    said = True
                await asyncio.sleep(backoff.next_s())

    async def _still_exists(self, pod: Pod) -> bool:
        from steersman import errors

        try:
            current = await self._api.pods.get(pod.metadata.name, namespace=pod.metadata.namespace)
        except errors.NotFound:
            return False
        return bool(current.metadata.uid == pod.metadata.uid)

    def _show_remaining(self, left: Mapping[str, Pod]) -> None:
        if left:
            self._progress.show(f"waiting for {len(left)} pods: {', '.join(map(name_of, left.values()))}")


async def _together(works: list[Awaitable[None]]) -> None:
    """Run all coroutines concurrently; cancel the others when one fails."""
    tasks = [asyncio.ensure_future(work) for work in works]
    try:
        await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()
