"""Settings for all tests."""

from __future__ import annotations

import gc
import logging
import os
import sys

import pytest
import structlog
from hypothesis import HealthCheck, settings

pytest.register_assert_rewrite("tests.support")
pytest_plugins = [
    "tests.jobs.plugin",
    "tests.support.prerequisites",
    "tests.support.quarantine",
    "tests.support.timeouts",
]

# Some tests run `steer` in their own process, where the log of an apiserver must not become part of its output.
structlog.configure(
    logger_factory=structlog.PrintLoggerFactory(sys.__stderr__),
    wrapper_class=structlog.make_filtering_bound_logger(logging.INFO),
)
LOGGING = structlog.get_config()

# No test judges speed: other work may share the machine. In CI every run tries the same examples, so that a change is
# judged by what it changed; new examples are tried by developers.
settings.register_profile(
    "steersman", deadline=None, suppress_health_check=[HealthCheck.too_slow], derandomize=bool(os.environ.get("CI"))
)
settings.load_profile("steersman")


def pytest_sessionstart(session):
    if not hasattr(session.config, "workerinput"):
        from tests.support import leftovers

        leftovers.remove_all()


def pytest_collection_finish():
    # Modules and collected tests live until the end, and every full collection would visit them again.
    gc.collect()
    gc.freeze()


def pytest_runtest_setup():
    # A program that an earlier test ran in this process may have configured logging, and so dropped warnings.
    structlog.configure(**LOGGING)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    # grpcio's threads may outlive a test, and stay in the network namespace in which they began. From a test node's,
    # they reach no server of a later test. So files with such a node run last; xdist needs --no-loadscope-reorder.
    with_node = {item.path for item in items if "node" in item.fixturenames and item.get_closest_marker("root")}
    items.sort(key=lambda item: item.path in with_node)
