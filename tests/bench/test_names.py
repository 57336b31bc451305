"""`./dev bench` without names runs every module that it lists."""

from __future__ import annotations

import importlib
from typing import get_type_hints

import pytest

from tests.bench.__main__ import names
from tests.bench.figures import Figure


@pytest.mark.parametrize("name", names())
def test_a_listed_benchmark_returns_figures(name: str) -> None:
    run = importlib.import_module(f"tests.bench.{name}").run
    assert get_type_hints(run)["return"] == list[Figure]
