"""Tests that need the programs of Kubernetes; only `./dev test-parity` runs them."""

from __future__ import annotations

from pathlib import Path

import pytest


def pytest_itemcollected(item):
    if Path(__file__).parent in item.path.parents:
        item.add_marker(pytest.mark.long)
