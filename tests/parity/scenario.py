"""Scenarios: commands that kubectl and steer both take. README.md describes the syntax."""

from __future__ import annotations

import copy
import json
import os
import re
import shlex
import textwrap
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import yaml

HERE = Path(__file__).parent
_HEAD = re.compile(r"== (?P<name>.*?)(?: \[(?P<options>[a-z ]+)\])?")
_MANIFEST = re.compile(r"\s+< (?=[a-z]+(?:\s+[{<]|$))")
_POD_SPECS = (("spec", "jobTemplate", "spec", "template", "spec"), ("spec", "template", "spec"), ("template", "spec"))


@dataclass(frozen=True)
class Step:
    """One command.

    Attributes:
        text: the command as it is written.
        succeeds: the outcome on Kubernetes; None: either.
        compares_output: False if the output is meant for people.
        saves_as: name of the file and of the variable that take the output; empty: none.
    """

    text: str
    words: tuple[str, ...]
    environment: dict[str, str]
    stdin: str
    succeeds: bool | None
    compares_output: bool
    saves_as: str


@dataclass(frozen=True)
class Scenario:
    """Commands that run in a namespace of their own.

    Attributes:
        is_alone: it changes the whole cluster, so no other scenario runs meanwhile.
        is_placed: it leaves the scheduler no choice, so the nodes of pods are compared.
    """

    name: str
    steps: tuple[Step, ...]
    is_alone: bool = False
    is_placed: bool = False

    def __str__(self) -> str:
        return "\n".join([f"== {self.name}", *(step.text for step in self.steps)])


def written() -> list[Scenario]:
    """Return the scenarios of the directory scenarios/, and with PARITY_CORNERS also of corners.txt."""
    paths = sorted(HERE.glob("scenarios/*.txt"))
    if os.environ.get("PARITY_CORNERS"):
        paths.append(HERE / "corners.txt")
    return [each for path in paths for each in parse(path.stem, path.read_text())]


def parse(topic: str, text: str) -> list[Scenario]:
    """Parse scenarios; their names start with the topic."""
    found = []
    for block in re.split(r"^(?=== )", re.sub(r"^#.*\n", "", text, flags=re.M), flags=re.M)[1:]:
        first, *commands = re.split(r"\n+(?=\S)", block.strip())
        head = _HEAD.fullmatch(first)
        options = set((head["options"] or "").split())
        assert options <= {"alone", "placed"}, first
        steps = tuple(map(_step, commands))
        found.append(Scenario(f"{topic}: {head['name']}", steps, "alone" in options, "placed" in options))
    return found


def _step(text: str) -> Step:
    command, literal, stdin = text.partition(" <<\n")
    if literal:
        stdin = textwrap.dedent(stdin) + "\n"
    else:
        command, *manifests = _MANIFEST.split(text)
        stdin = "".join(f"---\n{json.dumps(manifest(each))}\n" for each in manifests)
    words = shlex.split(command)
    marks = words.pop(0) if set(words[0]) <= set("!?~") else ""
    environment = {}
    while re.match(r"[A-Z_]+=", words[0]):
        name, _, environment[name] = words.pop(0).partition("=")
    words, saves_as = (words[:-2], words[-1]) if words[-2:-1] == [">"] else (words, "")
    succeeds = None if "?" in marks else "!" not in marks
    return Step(text, tuple(words), environment, stdin, succeeds, "~" not in marks and not saves_as, saves_as)


def manifest(text: str) -> dict[str, Any]:
    """Return an object of manifests.yaml with changes, as in `deployment {name: a, main: {image: b}}`."""
    base, *rest = text.split(maxsplit=1)
    changes = yaml.safe_load(rest[0]) if rest else {}
    obj = copy.deepcopy(bases()[base])
    if "name" in changes:
        obj = json.loads(json.dumps(obj).replace('"web"', '"{}"'.format(changes["name"])))
        obj["metadata"]["name"] = changes.pop("name")
    if "main" in changes:
        _merge(_pod_spec(obj)["containers"][0], changes.pop("main"))
    if "pod" in changes:
        _merge(_pod_spec(obj), changes.pop("pod"))
    _merge(obj, changes)
    return obj


@cache
def bases() -> dict[str, dict[str, Any]]:
    """Return a small valid object of each kind, by name."""
    # JSON has no aliases, so no two objects share a part.
    return json.loads(json.dumps(yaml.safe_load((HERE / "manifests.yaml").read_text())))


def _pod_spec(obj: dict[str, Any]) -> dict[str, Any]:
    for path in _POD_SPECS:
        inner = obj
        for name in path:
            inner = inner.get(name, {})
        if inner:
            return inner
    return obj["spec"]


def _merge(target: dict[str, Any], changes: dict[str, Any]) -> None:
    for key, value in changes.items():
        if value == "DROP":
            del target[key]
        elif value and isinstance(value, dict) and isinstance(target.get(key), dict):
            _merge(target[key], value)
        else:
            target[key] = value
