"""Seeds: a few in every run, and $MODEL_SEEDS in long ones. A seed takes seconds."""

from __future__ import annotations

import os

import pytest

SEEDS = int(os.environ.get("MODEL_SEEDS", "50"))
MANY = pytest.param(range(2, 2 + SEEDS), marks=[pytest.mark.long, pytest.mark.timeout(300 + 30 * SEEDS)])


@pytest.fixture(params=[range(2), MANY], ids=["few", "many"])
def seeds(request: pytest.FixtureRequest) -> range:
    """Seeds of the random actions; a failure names its seed."""
    found: range = request.param
    return found
