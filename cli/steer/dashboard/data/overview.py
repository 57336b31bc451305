"""Problems of the cluster: objects in a bad state, full nodes, and warnings."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Iterable, Mapping
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from steersman import errors, kinds
from steersman.controller.informer import Key
from steersman.dashboard.v1 import (
    Health,
    KindSummary,
    NodeSummary,
    ObjectRequest,
    OverviewRequest,
    OverviewResponse,
    Problem,
    Warning,
)
from steersman.rules import selectors
from typing_extensions import override

from steer.dashboard.data import health
from steer.dashboard.data.causes import Causes, follow_causes
from steer.dashboard.data.live_kinds import Changes, LiveKinds, any_change
from steer.dashboard.data.network import SLICES, ServiceSummaries
from steer.dashboard.data.nodes import NodeSummaries
from steer.why.facts import moment_of, one_line

if TYPE_CHECKING:
    from steersman.batch.v1 import CronJob
    from steersman.core.v1 import Pod

    from steer.objects import PodController

WORKLOADS = ("deployments.apps", "statefulsets.apps", "daemonsets.apps", "jobs.batch", "cronjobs.batch")
FOLLOWED = ("nodes", "pods", *WORKLOADS, "services", "persistentvolumeclaims", "events")
SCHEDULES = "backupschedules.backup.steersman.io"
OF_SERVICES = ("services", SLICES, "pods")
# An object on its way is no problem at first.
PATIENCE_S = 60
PROBLEMS_MAX, WARNINGS_MAX, NODES_MAX = 100, 50, 12


class _Counted:
    """The objects of one kind with their health, which is calculated when an object changes."""

    def __init__(self, kind: kinds.Kind, changes: Changes) -> None:
        self.kind = kind
        self.changes = changes
        self.health: dict[Key, tuple[Health, str]] = {}

    def update(self) -> None:
        """Take in the changes."""
        for key in self.changes.take():
            obj = self.changes.objects.get(key)
            self.health.pop(key, None)
            if obj is not None:
                self.health[key] = self.changes.derived.get(health.of, key, obj)

    def summary(self, namespace: str) -> KindSummary:
        """Count the objects of a namespace by health."""
        found = Counter(level for key, (level, _) in self.health.items() if _is_in(key, namespace))
        good = found[Health.HEALTH_GOOD] + found[Health.HEALTH_UNSPECIFIED]
        return KindSummary(
            resource=self.kind.qualified_plural,
            kind=self.kind.kind,
            total=sum(found.values()),
            good=good,
            progressing=found[Health.HEALTH_PROGRESSING],
            bad=found[Health.HEALTH_BAD],
        )

    def problems(self, namespace: str, now: datetime) -> Iterable[tuple[Any, Problem]]:
        """Yield the objects in a bad state, and those that have been on their way for long."""
        for key, (level, text) in self.health.items():
            if level not in (Health.HEALTH_BAD, Health.HEALTH_PROGRESSING) or not _is_in(key, namespace):
                continue
            obj: Any = self.changes.objects.get(key)
            created = obj.metadata.creation_timestamp.seconds
            is_new = now.timestamp() - created < PATIENCE_S
            if (
                level == Health.HEALTH_PROGRESSING
                and is_new
                and not (self.kind.kind == "Pod" and health.is_unschedulable(obj))
            ):
                continue
            named = ObjectRequest(resource=self.kind.qualified_plural, namespace=key.namespace, name=key.name)
            yield obj, Problem(object=named, kind=self.kind.kind, health=level, text=text, created=created)


class _CountedServices(_Counted):
    """Services, whose health depends on their endpoints and pods."""

    def __init__(self, changes: Changes, related: Mapping[str, Changes], namespace: str) -> None:
        super().__init__(kinds.by_name("services"), changes)
        self._summaries = ServiceSummaries(related, namespace)

    @override
    def update(self) -> None:
        self.changes.take()
        now = datetime.now(UTC)
        for name in self._summaries.update():
            key, summary = Key(*name.split("/")), self._summaries.summary(name, now)
            self.health.pop(key, None)
            if summary is not None:
                is_starting = summary.replicas.progressing and not summary.replicas.good
                self.health[key] = (Health.HEALTH_PROGRESSING if is_starting else summary.health, summary.problem)


def _is_in(key: Key, namespace: str) -> bool:
    return not namespace or key.namespace in ("", namespace)


async def overview(live: LiveKinds, request: OverviewRequest) -> AsyncIterator[OverviewResponse]:
    """Yield the state of the cluster, again after changes."""
    # Pods of all namespaces, because all of them fill the nodes.
    of_nodes = live.follow_readable({"nodes": "", "pods": ""})
    async with (
        of_nodes as on_nodes,
        live.follow_readable(dict.fromkeys((*FOLLOWED, *await _backup_schedules(live)), request.namespace)) as followed,
        live.follow_readable(dict.fromkeys(OF_SERVICES, request.namespace)) as of_services,
        follow_causes(live, request.namespace) as causes,
    ):
        if not followed:
            raise errors.Forbidden("you may not list what the overview shows; choose a namespace")
        nodes = NodeSummaries(on_nodes)
        names: set[str] = set()
        events = followed.pop("events", None)
        counted = {resource: _Counted(kinds.by_name(resource), changes) for resource, changes in followed.items()}
        watched = [*followed.values(), *on_nodes.values(), *causes.followed, *([events] if events else [])]
        if "services" in followed and len(of_services) == len(OF_SERVICES):
            counted["services"] = _CountedServices(followed["services"], of_services, request.namespace)
            watched += of_services.values()
        while True:
            causes.update()
            for each in counted.values():
                each.update()
            if events is not None:
                events.take()
            names.update(nodes.update())
            now = datetime.now(UTC)
            yield OverviewResponse(
                problems=_problems(counted, causes, request.namespace, now),
                nodes=_nodes(nodes, names, now),
                kinds=[each.summary(request.namespace) for each in counted.values()],
                warnings=_warnings(events, request.namespace, now),
            )
            # An object that takes too long becomes a problem without a change.
            await any_change(watched, PATIENCE_S / 4)


async def _backup_schedules(live: LiveKinds) -> list[str]:
    """Return the kind of backup schedules if the cluster has it. A backup that fails at night is a problem."""
    return [SCHEDULES] if await live.has_custom_kind(SCHEDULES) else []


def _problems(counted: dict[str, _Counted], causes: Causes, namespace: str, now: datetime) -> list[Problem]:
    """Return the problems with their causes. A workload is left out if its pods are listed, since they say more."""
    found: list[tuple[Any, Problem]] = []
    pods: list[Pod] = []
    for resource, each in counted.items():
        for obj, problem in each.problems(namespace, now):
            if resource == "pods":
                pods.append(obj)
            elif resource in WORKLOADS and _has_pod_among(obj, pods):
                continue
            found.append((obj, problem))
    found.sort(key=lambda each: (each[1].health != Health.HEALTH_BAD, -each[1].created))
    for obj, problem in found[:PROBLEMS_MAX]:
        problem.text = causes.of(obj, obj.metadata.uid, now) or problem.text
    return [problem for _, problem in found[:PROBLEMS_MAX]]


def _has_pod_among(workload: PodController | CronJob, pods: list[Pod]) -> bool:
    selector = getattr(workload.spec, "selector", None)
    if selector is None:
        return False
    wanted = selectors.of_message(selector)
    return any(
        pod.metadata.namespace == workload.metadata.namespace and wanted.matches(pod.metadata.labels) for pod in pods
    )


def _nodes(nodes: NodeSummaries, names: set[str], now: datetime) -> list[NodeSummary]:
    """Return the nodes that matter most: those with problems, then the fullest. Forget the names of removed ones."""
    found = [each for name in sorted(names) if (each := nodes.summary(name, now)) is not None]
    names.intersection_update(each.name for each in found)
    found.sort(key=lambda node: (node.health == Health.HEALTH_GOOD, not node.problems, -_fullness(node)))
    return found[:NODES_MAX]


def _fullness(node: NodeSummary) -> float:
    shares = ((node.cpu, node.cpu_max), (node.memory, node.memory_max), (node.pods, node.pods_max))
    # Rounded, so that nodes change their places seldom.
    return round(max(used / total if total else 0.0 for used, total in shares), 1)


def _warnings(events: Changes | None, namespace: str, now: datetime) -> list[Warning]:
    if events is None:
        return []
    recent = [
        event
        for event in events.objects.list()
        if event.type == "Warning" and (not namespace or event.metadata.namespace == namespace)
    ]
    recent.sort(key=moment_of, reverse=True)
    found = []
    for event in recent[:WARNINGS_MAX]:
        about = event.involved_object
        resource = next((kind.qualified_plural for kind in kinds.every() if kind.kind == about.kind), "")
        found.append(
            Warning(
                object=ObjectRequest(resource=resource, namespace=about.namespace, name=about.name),
                kind=about.kind,
                reason=event.reason,
                message=one_line(event.message),
                time=int(moment_of(event).timestamp()),
                count=event.count,
            )
        )
    return found
