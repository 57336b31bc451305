"""Tests that the machine cannot run are listed, and in CI they fail."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from host import privileges
from tests.support.prerequisites import MAY_LACK

TOP = Path(__file__).resolve().parents[2]
SOURCE = """
import pytest
@pytest.mark.root
def test_a(): pass
@pytest.mark.needs("no-such-program")
def test_b(): pass
@pytest.mark.needs("sed")
def test_c(): pass
"""


@pytest.mark.parametrize(
    ("ci", "may_lack", "code", "result"),
    [
        ("", "", 0, "1 passed, 2 skipped"),
        ("true", "", 1, "1 passed, 2 errors"),
        ("true", "root", 1, "1 skipped, 1 error"),
    ],
)
def test_a_missing_prerequisite_is_a_skip_with_its_reason_and_a_failure_in_ci(tmp_path, ci, may_lack, code, result):
    (tmp_path / "test_it.py").write_text(SOURCE)
    unprivileged = [] if privileges.find_missing() else ["setpriv", "--bounding-set=-sys_admin", "--inh-caps=-all"]
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-p",
        "tests.support.prerequisites",
        "-c",
        os.devnull,
        "-o",
        "markers=root",
    ]
    environment = {**os.environ, "CI": ci, MAY_LACK: may_lack, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(
        [*unprivileged, *command, f"--rootdir={tmp_path}", tmp_path],
        cwd=TOP,
        env=environment,
        capture_output=True,
        text=True,
    )
    assert done.returncode == code and result in done.stdout, done.stdout
    assert "lacks the programs of the Debian package no-such-program" in done.stdout
