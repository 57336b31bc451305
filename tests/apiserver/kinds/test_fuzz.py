"""Random messages: validation accepts or rejects them, and never crashes.

The messages are made from the descriptors with seeds that stay the same; the long run makes more of them.
"""

from __future__ import annotations

import random
from typing import Any

import pytest
from google.protobuf.message import Message
from steersman import kinds
from steersman.messages import codec

from tests.apiserver.kinds.cases import prepared, strategy_of, violations
from tests.sdk import manifests
from tests.support.apiserver.fuzz import scramble


def judge(kind: kinds.Kind, seed: int) -> None:
    """Run every strategy hook on a random object, and on an update from a valid object to it."""
    source = random.Random(f"{kind} {seed}")
    strategy = strategy_of(kind)
    good: Any = prepared(codec.decode_object(manifests.of(kind.api_version, kind.kind)))
    wild: Any = kind.message()
    if source.random() < 0.5:
        wild.CopyFrom(good)
    scramble(wild, source, source.choice([0.05, 0.3, 0.7]))
    if kind.kind == "CustomResourceDefinition":
        # Only the apiserver writes them: writers get the stored ones before any other step.
        del wild.status.protos[:], wild.status.compressed_protos[:]
        wild.status.ClearField("field_history")
    new: Message = type(wild)()
    new.CopyFrom(wild)
    violations(prepared(wild))
    strategy.warnings(wild)
    strategy.held_allocations(wild)
    strategy.needed_allocations(wild, None)
    strategy.grace_period_s(wild, None)
    for read in strategy.fields.values():
        assert isinstance(read(wild), str)
    for old in (good, wild):
        strategy.default(new)
        strategy.prepare_update(new, old)
        strategy.validate(new)
        strategy.validate_update(new, old)
        strategy.bumps_generation(new, old)
        if kind.has_status:
            strategy.prepare_status_update(new, old)
            strategy.validate_status_update(new, old)
    assert kind.message.FromString(new.SerializeToString()) is not None


@pytest.mark.parametrize("kind", list(kinds.every()), ids=str)
@pytest.mark.slow
def test_rules_never_fail(kind: kinds.Kind) -> None:
    for seed in range(40):
        judge(kind, seed)


@pytest.mark.long
@pytest.mark.parametrize("kind", list(kinds.every()), ids=str)
def test_rules_never_fail_for_long(kind: kinds.Kind) -> None:
    for seed in range(40, 1000):
        judge(kind, seed)
