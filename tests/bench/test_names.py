"""`./dev bench` without names runs every module that it lists."""

from __future__ import annotations

import importlib

from tests.bench.__main__ import names


def test_every_listed_benchmark_can_be_run() -> None:
    assert "store" in names()
    assert [name for name in names() if not hasattr(importlib.import_module(f"tests.bench.{name}"), "run")] == []
