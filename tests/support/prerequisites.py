"""A pytest plugin that skips the tests for which this machine lacks a privilege or a program, and says so.

Tests declare them by the markers `root` and `needs`, and fixtures by calling `need`. With CI=true such a test fails,
unless $STEERSMAN_TESTS_MAY_LACK lists the prerequisite: "root", or Debian packages.
"""

import os
import subprocess
from collections import Counter
from functools import cache
from pathlib import Path

import pytest

from host import privileges

MAY_LACK = "STEERSMAN_TESTS_MAY_LACK"
_PACKAGES = Path(privileges.__file__).with_name("system_packages.sh")
_PREFIX = "this machine lacks "
# Tests change the environment.
_ENVIRONMENT = dict(os.environ)
_missing_privilege = cache(privileges.find_missing)


@cache
def _is_provided(package):
    return (
        subprocess.run(["/bin/sh", "-c", '. "$0"; is_provided "$1"', _PACKAGES, package], env=_ENVIRONMENT).returncode
        == 0
    )


def need(*packages):
    """Skip the current test unless the machine has the programs of these Debian packages."""
    for package in packages:
        if not _is_provided(package):
            _lack(package, f"the programs of the Debian package {package}; as root, ./dev setup installs them")


def _lack(name, description):
    is_ci = _ENVIRONMENT.get("CI", "").lower() not in ("", "0", "false")
    if is_ci and name not in _ENVIRONMENT.get(MAY_LACK, "").split():
        pytest.fail(f"{_PREFIX}{description}. In CI that is a failure, unless {MAY_LACK} lists {name}", pytrace=False)
    pytest.skip(_PREFIX + description)


def pytest_configure(config):
    config.addinivalue_line("markers", "needs(*packages): needs the programs of these Debian packages")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if item.get_closest_marker("root") and _missing_privilege():
        _lack("root", _missing_privilege())
    for marker in item.iter_markers("needs"):
        need(*marker.args)


def pytest_terminal_summary(terminalreporter):
    reasons = Counter(each.longrepr[2].removeprefix("Skipped: ") for each in terminalreporter.stats.get("skipped", ()))
    lines = [f"{count} not run: {reason}" for reason, count in reasons.most_common() if reason.startswith(_PREFIX)]
    if lines:
        terminalreporter.section("tests that this machine cannot run", yellow=True)
        terminalreporter.line("\n".join(lines))
