"""Random sequences of apply, patch, edit, scale and delete. The same seed gives the same sequence.

`PARITY_SEEDS=100-199 ./dev test-parity -k random` tries other seeds.
"""

from __future__ import annotations

import json
import os
import random
from typing import Any

from tests.parity.scenario import Scenario, parse

SEEDS = "1-6"
STEPS = 8
KINDS = ("deployment", "statefulset", "daemonset")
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
    {"spec": {"revisionHistoryLimit": 20}},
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
    kind = KINDS[seed % len(KINDS)]
    verbs = ["apply"] * 4 + ["patch", "patch", "edit", "delete"] + ["scale"] * (kind != "daemonset")
    lines, exists = [f"== seed {seed}"], False
    for _ in range(STEPS):
        verb = chance.choice(verbs) if exists else "apply"
        exists = verb != "delete"
        lines.append(_command(chance, verb, kind))
    [scenario] = parse("random", "\n".join(lines))
    return scenario


def _command(chance: random.Random, verb: str, kind: str) -> str:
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
    return f"delete {kind} web --cascade={chance.choice(['background', 'foreground'])}"


def _changes(chance: random.Random, kind: str) -> dict[str, Any]:
    def some(choices: dict[str, list[Any]]) -> dict[str, Any]:
        return {key: chance.choice(values) for key, values in choices.items() if chance.random() < 0.4}

    def names() -> list[str]:
        return chance.sample("abc", chance.randint(1, 3))

    main = some({**MAIN, "env": [[{"name": name.upper(), "value": chance.choice("12")} for name in names()]]})
    pod = some({**POD, "initContainers": [[{"name": name, "image": "shop/init:1"} for name in names()]]})
    # Without replicas, kubectl resets them to 1 if the last file had them, even after `scale`.
    spec = {} if kind == "daemonset" else {"replicas": chance.randint(0, 3)}
    metadata = some({"labels": [dict.fromkeys(names(), "x")]})
    return {key: part for key, part in {"metadata": metadata, "spec": spec, "main": main, "pod": pod}.items() if part}
