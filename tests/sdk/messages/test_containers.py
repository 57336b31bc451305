"""Lists and maps of messages have the operators and methods of Python's, and can be copied."""

from __future__ import annotations

import copy
import pickle
from collections.abc import Callable
from typing import Any

import pytest
from steersman.core.v1 import Container, ResourceRequirements
from steersman.messages import codec
from steersman.meta.v1 import ObjectMeta


def container() -> Container:
    return Container(name="web", command=["sh"], ports=[{"container_port": 80}], resources={"limits": {"cpu": "1"}})


def test_lists_grow_by_plus() -> None:
    made = container()
    made.command += ["-c"]
    made.ports += [{"containerPort": 443}]
    assert made.command == ["sh", "-c"]
    assert [port.container_port for port in made.ports] == [80, 443]
    assert [*made.command, "x"] == made.command + ["x"]  # noqa: RUF005
    assert ["x"] + made.command == ["x", "sh", "-c"]  # noqa: RUF005
    assert len(made.ports) == 2


def test_lists_find_replace_and_insert() -> None:
    made = container()
    https = made.ports.add(name="https", container_port=443)
    assert made.ports.index(https) == 1
    assert made.command.count("sh") == 1
    made.ports[0] = {"containerPort": 8080}
    made.ports.insert(0, {"name": "first"})
    assert codec.encode(made)["ports"] == [
        {"name": "first", "containerPort": 0},
        {"containerPort": 8080},
        {"name": "https", "containerPort": 443},
    ]
    with pytest.raises(IndexError):
        made.ports[3] = {"containerPort": 1}


def test_maps_unite() -> None:
    made = ObjectMeta(labels={"a": "1"})
    assert made.labels | {"b": "2"} == {"a": "1", "b": "2"}
    assert {"a": "0", "b": "2"} | made.labels == {"a": "1", "b": "2"}
    made.labels |= {"b": "2"}
    assert made == ObjectMeta(labels={"a": "1", "b": "2"})


@pytest.mark.parametrize("way", [copy.copy, copy.deepcopy, lambda value: pickle.loads(pickle.dumps(value))])
def test_everything_can_be_copied(way: Callable[[Any], Any]) -> None:
    made, meta = container(), ObjectMeta(labels={"a": "1"})
    limits = made.resources.limits
    for value in (made, made.command, made.ports, limits, limits["cpu"], meta.labels):
        copied = way(value)
        assert copied == value
        assert copied is not value


def test_copies_are_independent() -> None:
    made = container()
    limits = copy.deepcopy(made.resources.limits)
    limits["cpu"].value = "2"
    assert ResourceRequirements(limits=limits).limits["cpu"] == 2
    assert made.resources.limits["cpu"] == 1
