"""Keeps the results of the run for `build/conformance.md`."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from typing import Any

import pytest
import steersman.sync
from steersman.sync import Api

from tests.conformance.behaviour import ATTRIBUTE, catalogue
from tests.conformance.page import FAILS, HOLDS, RESULTS, SKIPPED
from tests.conformance.real_pods import RealPods
from tests.e2e.cluster import EXAMPLE, World, world
from tests.store.process import free_port

_results: dict[str, str] = {}


def behaviours_of(item: Any) -> tuple[str, ...]:
    """Return the behaviours that a test checks: those of its function, or the one that its case is named after."""
    case = getattr(item, "callspec", None)
    return (case.id,) if case is not None and case.id in catalogue() else getattr(item.function, ATTRIBUTE, ())


def pytest_collection_modifyitems(items: list[Any]) -> None:
    """Leave these tests to `./dev conformance`: what they check has faster tests, too."""
    for item in items:
        if behaviours_of(item):
            item.add_marker(pytest.mark.long)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: Any, call: Any) -> Iterator[None]:
    """Record the worst outcome of the tests of a behaviour."""
    outcome: Any = yield
    report = outcome.get_result()
    if report.when == "call" or not report.passed:
        state = HOLDS if report.passed else FAILS if report.failed else SKIPPED
        for name in behaviours_of(item):
            _results[name] = max(_results.get(name, HOLDS), state, key=(HOLDS, SKIPPED, FAILS).index)


def pytest_sessionfinish() -> None:
    """Merge the results into those of earlier runs."""
    if _results:
        known = json.loads(RESULTS.read_text()) if RESULTS.exists() else {}
        merged = {name: held for name, held in {**known, **_results}.items() if name in catalogue()}
        RESULTS.parent.mkdir(exist_ok=True)
        RESULTS.write_text(json.dumps(merged, indent=1, sort_keys=True))


@pytest.fixture(scope="session")
def cluster() -> Iterator[World]:
    """Share a cluster with real containers. CONFORMANCE_PROXY_MODE sets how its nodes forward traffic."""
    with world(nodes=2) as made:
        mode = os.environ.get("CONFORMANCE_PROXY_MODE", "iptables")
        made.up("--nodes", "2", "--proxy-mode", mode, "--registry-port", str(free_port()))
        made.steer("apply", "-f", str(EXAMPLE))
        yield made


@pytest.fixture(scope="session")
def api(cluster: World) -> Iterator[Api]:
    """Yield a client of the cluster."""
    with steersman.sync.connect(cluster.config) as connected:
        yield connected


@pytest.fixture(scope="module")
def pods(api: Api) -> Iterator[RealPods]:
    """Yield the pods of a module, which are deleted after it."""
    made = RealPods(api)
    yield made
    made.delete_all()
