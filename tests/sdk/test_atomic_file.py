"""Files that are replaced as a whole. `tests/faults/node` cuts the power."""

from __future__ import annotations

import os
import signal
import stat
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from steersman._base import atomic_file

from tests.support import simulated_platform

KILLED = """
import os, pathlib, signal, sys
from steersman._base import atomic_file
with atomic_file.writing(pathlib.Path(sys.argv[1])) as file:
    file.write(b"half")
    file.flush()
    os.kill(os.getpid(), signal.SIGKILL)
"""
TWO_WRITES = """
import pathlib, sys
from steersman._base import atomic_file
path = pathlib.Path(sys.argv[1])
atomic_file.make_directory(path.parent)
atomic_file.write(path, "old")
atomic_file.write(path, "new \\u2713\\n", mode=0o600)
"""


@pytest.fixture
def path(tmp_path):
    (tmp_path / "state").write_text("old")
    return tmp_path / "state"


def contents(folder):
    return {each.name: each.read_text() for each in folder.iterdir()}


def mode_of(path):
    return stat.S_IMODE(Path(path).stat().st_mode)


def test_the_content_is_synced_before_the_rename_and_the_directory_after_it(path, monkeypatch):
    synced = []
    monkeypatch.setattr(
        os, "fsync", lambda file: synced.append((Path(f"/proc/self/fd/{file}").readlink(), path.read_text()))
    )
    atomic_file.write(path, "new")
    atomic_file.write(path, "newer", sync=False)
    assert synced == [(path.with_name(".state.new"), "old"), (path.parent, "new")]
    assert contents(path.parent) == {"state": "newer"}


def test_a_failed_write_leaves_the_old_content_and_nothing_else(path):
    with pytest.raises(KeyboardInterrupt), atomic_file.writing(path) as file:
        file.write(b"half")
        raise KeyboardInterrupt
    assert contents(path.parent) == {"state": "old"}


@pytest.mark.parametrize("mode", [0o600, 0o666])
def test_a_file_has_its_mode_before_its_content_and_keeps_it(path, mode):
    with atomic_file.writing(path, mode=mode) as file:
        assert mode_of(file.name) == mode
    atomic_file.write(path, "new")
    assert mode_of(path) == mode


def test_the_leftover_of_a_killed_writer_goes_with_the_next_write_or_the_file(path):
    def kill_writer():
        assert subprocess.run([sys.executable, "-c", KILLED, path], check=False).returncode == -signal.SIGKILL
        assert contents(path.parent) == {"state": "old", ".state.new": "half"}

    kill_writer()
    atomic_file.write(path, "old")
    assert contents(path.parent) == {"state": "old"}
    kill_writer()
    atomic_file.remove(path)
    assert contents(path.parent) == {}


def test_concurrent_writers_never_show_a_mixture(path):
    whole = {letter * 20_000 for letter in "abcd"}

    def write(text):
        for _ in range(50):
            atomic_file.write(path, text, sync=False)
            assert path.read_text() in whole

    with ThreadPoolExecutor(len(whole)) as writers:
        list(writers.map(write, whole))
    assert list(path.parent.iterdir()) == [path]


def test_a_file_that_appears_meanwhile_is_kept_on_request(tmp_path):
    with pytest.raises(FileExistsError), atomic_file.writing(tmp_path / "state", replace=False):
        (tmp_path / "state").write_text("other")
    assert contents(tmp_path) == {"state": "other"}


@pytest.mark.parametrize("system", simulated_platform.ABSENT_NAMES)
def test_clients_on_other_systems_write_the_same_bytes(system, tmp_path):
    subprocess.run(simulated_platform.command(system, "-c", TWO_WRITES, str(tmp_path / "new" / "state")), check=True)
    assert [each.read_bytes() for each in (tmp_path / "new").iterdir()] == ["new ✓\n".encode()]
