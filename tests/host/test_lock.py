"""Commands that would change a computer at the same time."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from host import lock, requirements
from host.lock import Locked
from host.requirements import RequirementsMissing


def test_the_second_command_is_refused_and_told_of_the_first(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(requirements.os, "geteuid", lambda: 0)
    file = tmp_path / "lock"
    with lock.exclusive("steer init", file):
        refused = pytest.raises(Locked, match=r"^steer init \(process \d+\) is changing this machine; wait")
        with refused, lock.exclusive("steer join", file):
            pass
    refused = pytest.raises(Locked, match=r"^steer join \(process \d+\) is")
    with lock.exclusive("steer join", file), refused, lock.exclusive("steer init", file):
        pass


def test_a_killed_command_leaves_no_lock(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(requirements.os, "geteuid", lambda: 0)
    file = tmp_path / "lock"
    script = f"""
import os, pathlib, signal
from host import lock, requirements
requirements.os.geteuid = lambda: 0
with lock.exclusive("steer init", pathlib.Path({str(file)!r})):
    os.kill(os.getpid(), signal.SIGKILL)
"""
    assert subprocess.run([sys.executable, "-c", script], check=False).returncode == -9
    with lock.exclusive("steer init", file):
        pass


def test_other_users_cannot_hold_the_lock(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(requirements.os, "geteuid", lambda: 1000)
    refused = pytest.raises(RequirementsMissing, match="root rights, for steer init")
    with refused, lock.exclusive("steer init", tmp_path / "lock"):
        pass
    assert not (tmp_path / "lock").exists()
