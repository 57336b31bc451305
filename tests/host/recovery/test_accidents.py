"""Each state of a machine has one accident, and a cluster of one is refused where it would discard newer data."""

from __future__ import annotations

from dataclasses import replace

import pytest

from host.membership.store_status import StoreMember, StoreStatus
from host.recovery.accidents import Accident, Observation, find_objection, recognize

FIVE = tuple(StoreMember(name, name, f"10.0.0.{number}", False) for number, name in enumerate("abcde", 1))


def stores(names, *, has_leader=False, members=FIVE, **indexes):
    chosen = [each for each in FIVE if each.name in names]
    return {
        each.address: StoreStatus(each.name, has_leader, False, indexes.get(each.name, 7), members) for each in chosen
    }


HEALTHY = Observation("a", "10.0.0.1", True, is_running=True, is_served=True, stores=stores("abc", has_leader=True))


@pytest.mark.parametrize(
    ("changes", "accident"),
    [
        ({}, None),
        ({"is_running": False, "is_served": False, "stores": {}}, None),
        ({"stores": stores("ab"), "is_served": False}, Accident.NO_QUORUM),
        ({"apiservers": {"10.0.0.2": (5,)}}, Accident.SUPERSEDED),
        ({"generation": 3, "lineage": (3,), "apiservers": {"10.0.0.2": (3, 5)}}, Accident.SUPERSEDED),
        ({"generation": 3, "lineage": (3,), "apiservers": {"10.0.0.2": (5,)}}, Accident.FORKED),
        ({"generation": 5, "lineage": (3, 5), "apiservers": {"10.0.0.2": (3,)}}, None),
        ({"successor": (5, "10.0.0.2")}, Accident.SUPERSEDED),
        ({"successor": (5, "10.0.0.2"), "generation": 5, "apiservers": {"10.0.0.3": ()}}, None),
        ({"stores": stores("bcd", has_leader=True, members=FIVE[1:])}, Accident.MEMBER_LOST),
        ({"stores": stores("bcd", has_leader=True), "is_store_broken": True}, Accident.MEMBER_LOST),
        ({"stores": stores("b"), "is_store_broken": True}, Accident.STORE_LOST),
        ({"has_address": False, "invalid_certificate": "expired"}, Accident.ADDRESS_CHANGED),
        ({"has_address": False, "invalid_certificate": "expired", "needs_token": True}, Accident.CERTIFICATE_INVALID),
        ({"has_address": False, "interrupted": "steer recover"}, Accident.INTERRUPTED),
        ({"is_control_plane": False, "stores": {}, "is_served": False}, Accident.NO_APISERVER),
    ],
)
def test_the_accident_is_recognized(changes, accident):
    assert recognize(replace(HEALTHY, **changes)) is accident


@pytest.mark.parametrize(
    ("changes", "objection"),
    [
        ({}, "is not lost"),
        ({"stores": stores("a", has_leader=True)}, "is not lost"),
        ({"stores": stores("abc")}, "is not lost"),
        ({"stores": stores("ab", b=8)}, "10.0.0.2 has survived too, and has newer data"),
        ({"stores": stores("b")}, "may have newer data"),
        ({"stores": stores("a"), "apiservers": {"10.0.0.2": (5,)}}, "Join it again"),
    ],
)
def test_a_cluster_of_one_is_refused_while_newer_data_answers(changes, objection):
    assert objection in find_objection(replace(HEALTHY, **changes))


@pytest.mark.parametrize("answering", [stores("a"), stores("ab"), stores("ab", a=8)])
def test_the_survivor_with_the_newest_data_may_become_a_cluster_of_one(answering):
    assert not find_objection(replace(HEALTHY, stores=answering))


def test_a_repeated_command_does_not_yield_to_the_survivor_that_it_has_compared():
    assert not find_objection(replace(HEALTHY, stores=stores("b"), interrupted="steer recover --new-cluster"))
