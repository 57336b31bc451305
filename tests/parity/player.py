"""Plays a scenario on both clusters in lockstep, and compares them after every command.

The next command starts when both clusters are at rest (rest.py) and their objects agree. Only a difference costs
time: it counts when it has stayed the same for `PATIENCE_S`.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from steersman import kinds
from steersman.kinds import Kind

from tests.parity import findings, nodes, rest
from tests.parity.clusters import Cluster, Object
from tests.parity.findings import Finding
from tests.parity.masks import Masks
from tests.parity.scenario import Scenario, Step, manifest
from tests.support.steer_command import Done

PATIENCE_S = float(os.environ.get("PARITY_PATIENCE_S", "30"))
REST_MAX_S = 120
SIDE_BY_SIDE = 12
POLL_MIN_S, POLL_MAX_S = 0.1, 2.0
EVENT = kinds.by_api("v1", "Event")
# The kinds that controllers create or change for a kind. The last comparison reads all kinds.
_DEPENDENTS = {
    "Deployment": ("ReplicaSet",),
    "ReplicaSet": ("Pod",),
    "ReplicationController": ("Pod",),
    "DaemonSet": ("Pod", "ControllerRevision"),
    "StatefulSet": ("Pod", "ControllerRevision", "PersistentVolumeClaim"),
    "CronJob": ("Job",),
    "Job": ("Pod",),
    "Service": ("Endpoints",),
    "Endpoints": ("EndpointSlice",),
}
_PENDING = "pending work"
_CREATED_BY = {"run": "Pod", "expose": "Service", "autoscale": "HorizontalPodAutoscaler", "quota": "ResourceQuota"}
_READS = ("get", "describe", "diff", "explain", "events", "wait", "version", "api-resources", "api-versions")


@dataclass
class Result:
    """The outcome of a scenario.

    Attributes:
        is_intended: tells the differences that are listed.
        findings: all differences, each with the first command after which it was seen.
        kinds: the kinds whose objects were compared.
    """

    is_intended: Callable[[Finding], bool]
    findings: dict[Finding, str] = field(default_factory=dict)
    kinds: set[str] = field(default_factory=set)

    def unintended(self) -> list[str]:
        return [
            f"{finding}\n    after {step}" for finding, step in self.findings.items() if not self.is_intended(finding)
        ]


class _Side:
    """A scenario on one cluster."""

    def __init__(self, cluster: Cluster, namespace: str, directory: Path, masks: Masks) -> None:
        self.cluster = cluster
        self.masks = masks
        self._namespace = namespace
        self._directory = directory
        self._variables = {"NS": namespace}
        directory.mkdir(parents=True)

    def run(self, step: Step) -> Done:
        def expand(text: str) -> str:
            return re.sub(r"\$([A-Z]+)", lambda match: self._variables.get(match[1], match[0]), text)

        words = ["-n", self._namespace, *map(expand, step.words)]
        done = self.cluster.run(words, self._directory, step.environment, expand(step.stdin))
        if step.saves_as:
            (self._directory / step.saves_as).write_text(done.out)
            self._variables[step.saves_as] = done.out.partition("\n")[0]
        return done

    def read(self, of_kinds: Iterable[Kind]) -> list[Object]:
        """Return the scenario's objects. Cluster-scoped ones have its namespace in their name."""
        return [
            obj
            for kind in of_kinds
            for obj in self.cluster.list(kind, self._namespace)
            if kind.namespaced or self._namespace in obj["metadata"]["name"]
        ]


class Player:
    """Plays one scenario."""

    def __init__(
        self,
        scenario: Scenario,
        namespace: str,
        clusters: Iterable[Cluster],
        directory: Path,
        is_intended=findings.is_intended,
    ) -> None:
        self._scenario = scenario
        self._namespace = namespace
        applies = any(step.words[0] == "apply" for step in scenario.steps)
        self._sides = [
            _Side(
                each,
                namespace,
                directory / each.name,
                Masks(namespace, keeps_nodes=scenario.is_placed, applies=applies),
            )
            for each in clusters
        ]
        self._kinds = {EVENT}
        self._result = Result(is_intended)

    def play(self) -> Result:
        """Return the differences.

        Raises:
            AssertionError: the outcome of a command on Kubernetes is not as the scenario says.
        """
        try:
            self._create_namespace()
            for step in self._scenario.steps:
                self._play(step)
                if any(each.at == _PENDING for each in self._result.findings):
                    return self._result
            namespaced = {kind for kind in kinds.built_in() if kind.namespaced and kind.kind != "Event"}
            self._compare_at_rest(self._kinds | namespaced, "the last command")
        finally:
            if self._scenario.is_alone:
                self._delete_cluster_objects()
        return self._result

    def _create_namespace(self) -> None:
        for side in self._sides:
            side.cluster.create(manifest(f"namespace {{name: {self._namespace}}}"))
        needed = [kinds.by_name("serviceaccounts"), kinds.by_name("configmaps")]
        for _ in _polls():
            if all(len(side.read(needed)) == len(needed) for side in self._sides):
                return
        raise AssertionError("a new namespace lacks its service account or the ConfigMap with the CA")

    def _play(self, step: Step) -> None:
        name, command = self._scenario.name, " ".join(step.words)
        theirs, ours = done = [side.run(step) for side in self._sides]
        assert step.succeeds in (None, not theirs.code), f"kubectl exits with {theirs.code}: {step.text}\n{theirs.err}"
        self._kinds.update(_kinds_of(step))
        if step.words[0] not in _READS:
            self._compare_at_rest(self._kinds, step.text)
        found = list(findings.compare_data(name, f"exit status of {command}", theirs.code, ours.code))
        if step.compares_output:
            outputs = [side.masks.output(step.words, each.out) for side, each in zip(self._sides, done, strict=True)]
            compare = findings.compare_lines if all(isinstance(o, list) for o in outputs) else findings.compare_data
            found += compare(name, f"output of {command}", *outputs)
        errors = "".join(f"\n    {each.err.strip()[:1000]}" for each in done if each.err)
        self._record(found, step.text[:300] + errors)

    def _compare_at_rest(self, of_kinds: Iterable[Kind], after: str) -> None:
        previous, changed_at, found = None, 0.0, []
        for now in _polls():
            current = [side.read(of_kinds) for side in self._sides]
            if current != previous:
                previous, before, found = current, found, self._compare(*current)
                changed_at = changed_at if found == before else now
            is_new = any(each not in self._result.findings and not self._result.is_intended(each) for each in found)
            if not is_new or now - changed_at > PATIENCE_S:
                break
        self._result.kinds.update(obj["kind"] for obj in current[0])
        self._record(found, after[:300])

    def _compare(self, theirs: list[Object], ours: list[Object]) -> list[Finding]:
        name, pairs = self._scenario.name, list(zip(self._sides, (theirs, ours), strict=True))
        work = [rest.pending_work(objects) for _, objects in pairs]
        found = list(findings.compare_data(name, "", *(side.masks.objects(objects) for side, objects in pairs)))
        return [*found, Finding(name, _PENDING, *map(str, work))] if any(work) else found

    def _record(self, found: Iterable[Finding], after: str) -> None:
        for finding in found:
            self._result.findings.setdefault(finding, after)

    def _delete_cluster_objects(self) -> None:
        for side in self._sides:
            for kind in self._kinds:
                for obj in side.read([] if kind.namespaced else [kind]):
                    side.cluster.delete(kind, obj)


def _polls() -> Iterator[float]:
    """Yield the time at growing intervals, for at most `REST_MAX_S`."""
    deadline, interval_s = time.monotonic() + REST_MAX_S, POLL_MIN_S
    while time.monotonic() < deadline:
        time.sleep(interval_s)
        yield time.monotonic()
        interval_s = min(interval_s * 1.5, POLL_MAX_S)


def _kinds_of(step: Step) -> Iterator[Kind]:
    """Yield the kinds of the objects that a command may create, and the kinds that depend on them."""
    if step.words[0] in _READS or any(word.startswith("--dry-run") for word in step.words):
        return
    names = re.findall(r'\bkind"?: "?(\w+)', step.stdin)
    names += [_CREATED_BY.get(word, word.partition("/")[0]) for word in step.words[:2]]
    while names:
        with suppress(kinds.UnknownKindError):
            kind = kinds.by_name(names.pop().lower())
            names += _DEPENDENTS.get(kind.kind, ())
            yield kind


@contextmanager
def playing(
    scenarios: Iterable[Scenario], both: list[Cluster], directory: Path, is_intended=findings.is_intended
) -> Iterator[dict[str, Future[Result]]]:
    """Play scenarios side by side, with stand-ins for the nodes; yield their futures by name."""
    with ExitStack() as stack:
        for cluster in both:
            stack.enter_context(nodes.running(cluster))
        pool = ThreadPoolExecutor(SIDE_BY_SIDE)
        stack.callback(pool.shutdown, cancel_futures=True)
        futures = {}
        for number, played in enumerate(sorted(scenarios, key=lambda each: not each.is_alone)):
            namespace = f"parity{number:04}"
            futures[played.name] = pool.submit(Player(played, namespace, both, directory / namespace, is_intended).play)
            if played.is_alone:
                wait(futures.values())
        yield futures
