"""Random sequences of changes, pauses and deletions of a workload. The same seed gives the same sequence.

`PARITY_SEEDS=100-199 ./dev test-parity -k random` tries other seeds.
"""

from __future__ import annotations

import json
import os
import random
from itertools import takewhile
from typing import Any

from tests.parity.scenario import Scenario, parse

SEEDS = "1-7"
STEPS = int(os.environ.get("PARITY_STEPS", "7"))
_COMMON = ("apply", "apply", "apply", "patch", "edit", "delete", "delete")
# The verbs of each kind, as often as they are likely. The template of a Job is immutable.
VERBS = {
    "deployment": (*_COMMON, "scale", "scale", "pause", "pause", "pause", "undo", "delete pods"),
    "statefulset": (*_COMMON, "scale", "undo", "partition", "delete pods"),
    "daemonset": (*_COMMON, "undo", "delete pods"),
    "replicaset": (*_COMMON, "scale", "delete pods"),
    "rc": (*_COMMON, "scale", "delete pods"),
    "job": ("suspend", "suspend", "parallelism", "parallelism", "delete"),
    "cronjob": ("apply", "edit", "suspend", "run", "run", "delete"),
}
CASCADES = ("background", "foreground", "orphan")
_DELETE_PODS = "~ delete pods --all"
MAIN = {
    "image": ["shop/web:1", "shop/web:2"],
    "args": [["a"], ["b", "a"]],
    "stdin": [True, False],
    "workingDir": ["/srv", ""],
    "resources": [{"requests": {"cpu": "10m"}}, {"limits": {"memory": "16Mi"}}],
    "securityContext": [{"runAsUser": 0}, {"runAsUser": 1000, "readOnlyRootFilesystem": True}],
}
POD = {
    "hostPID": [True, False],
    "terminationGracePeriodSeconds": [0, 5],
    "automountServiceAccountToken": [True, False],
    "tolerations": [[{"key": "a", "operator": "Exists"}], [{"key": "b", "value": "c"}]],
}
# kubectl keeps fields that no file has named, and steer does the same; both take a field back once a file names it.
PATCHES = (
    {"metadata": {"labels": {"patched": "true"}}},
    {"metadata": {"labels": {"patched": None}}},
    {"spec": {"minReadySeconds": 0}},
    {"spec": {"template": {"metadata": {"annotations": {"patched": "true"}}}}},
    {"spec": {"template": {"spec": {"hostPID": True}}}},
    {"spec": {"template": {"spec": {"containers": [{"name": "main", "stdin": True}]}}}},
    {"spec": {"template": {"spec": {"containers": [{"name": "main", "image": "shop/web:3"}]}}}},
)


def chosen() -> list[Scenario]:
    """Return the scenarios of the seeds in PARITY_SEEDS, such as "7" or "1-100"."""
    first, _, last = os.environ.get("PARITY_SEEDS", SEEDS).partition("-")
    return [generate(seed) for seed in range(int(first), int(last or first) + 1)]


def generate(seed: int) -> Scenario:
    """Return the scenario of a seed."""
    chance = random.Random(seed)
    kind = list(VERBS)[seed % len(VERBS)]
    lines = [f"== seed {seed}"]
    verbs: list[str] = []
    for _ in range(STEPS):
        verbs.append(_next_verb(chance, kind, verbs))
        lines.append(_command(chance, verbs[-1], kind, verbs.count(verbs[-1])))
        # A ReplicaSet keeps the pods of earlier templates, and chance decides which of them it deletes.
        is_mixed = kind in ("replicaset", "rc") and verbs[-1] in ("apply", "patch", "edit") and len(verbs) > 1
        # Kubernetes may not update the pods that a DaemonSet adopts (differences.toml).
        if is_mixed or (kind == "daemonset" and lines[-1].endswith("orphan")):
            lines.append(_DELETE_PODS)
    [scenario] = parse("random", "\n".join(lines))
    return scenario


def _next_verb(chance: random.Random, kind: str, earlier: list[str]) -> str:
    since_deletion = list(takewhile(lambda verb: verb != "delete", reversed(earlier)))
    if not since_deletion:
        return "apply"
    verb = chance.choice(VERBS[kind])
    # kubectl's apply keeps the fields that an undo has brought back (differences.toml).
    return "patch" if verb == "apply" and "undo" in since_deletion else verb


def _command(chance: random.Random, verb: str, kind: str, count: int) -> str:
    """Return the command for the `count`th use of a verb."""

    def patch(**spec: object) -> str:
        return f"patch {kind} web -p '{json.dumps({'spec': spec})}'"

    match verb:
        case "apply":
            # kubectl says "configured" if only its copy of the file has changed.
            return f"apply -o name -f - < {kind} {json.dumps(_changes(chance, kind))}"
        case "patch":
            return f"patch {kind} web -p '{json.dumps(chance.choice(PATCHES))}'"
        case "edit":
            return f"EDITOR=\"sed -i '/^ *-* *image:/s/web:./web:{chance.randint(1, 4)}/'\" edit {kind} web"
        case "scale":
            return f"scale {kind} web --replicas {chance.randint(0, 3)}"
        case "pause":
            return patch(paused=count % 2 == 1)
        case "suspend":
            return patch(suspend=count % 2 == 1)
        case "parallelism":
            return patch(parallelism=chance.randint(1, 3))
        case "partition":
            return patch(updateStrategy={"rollingUpdate": {"partition": chance.randint(0, 2)}})
        case "undo":
            return f"? rollout undo {kind}/web"
        case "run":
            return f"create job run-{count} --from cronjob/web"
        case "delete pods":
            return _DELETE_PODS
    return f"delete {kind} web --cascade={chance.choice(CASCADES)}"


def _changes(chance: random.Random, kind: str) -> dict[str, Any]:
    def some(choices: dict[str, list[Any]]) -> dict[str, Any]:
        return {key: chance.choice(values) for key, values in choices.items() if chance.random() < 0.4}

    def names() -> list[str]:
        return chance.sample("abc", chance.randint(1, 3))

    main = some({**MAIN, "env": [[{"name": name.upper(), "value": chance.choice("12")} for name in names()]]})
    pod = some({**POD, "initContainers": [[{"name": name, "image": "shop/init:1"} for name in names()]]})
    # Without replicas, kubectl resets them to 1 if the last file had them, even after `scale`.
    spec = {} if "scale" not in VERBS[kind] else {"replicas": chance.randint(0, 3)}
    if kind in ("job", "cronjob"):
        main.setdefault("image", "shop/web:1")
    metadata = some({"labels": [dict.fromkeys(names(), "x")]})
    return {key: part for key, part in {"metadata": metadata, "spec": spec, "main": main, "pod": pod}.items() if part}
