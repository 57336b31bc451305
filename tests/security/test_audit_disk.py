"""A full or slow disk of the audit log does not block requests."""

from __future__ import annotations

import errno
import os
import threading
from pathlib import Path
from typing import Any

import pytest
from steersman.client import Api

from apiserver.audit import writer
from apiserver.audit.log import RotatedFile
from apiserver.audit.writer import BackgroundWriter
from tests.apiserver.objects import config_map
from tests.support.apiserver.audit import audited
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually, eventually_sync

__all__ = ["audited"]


def dropped(served: Served) -> float:
    value = served.apiserver._metrics_registry.get_sample_value("apiserver_audit_events_dropped_total")
    return value or 0.0


async def test_a_write_is_answered_with_the_audit_disk_full(audited: tuple[Served, Path]) -> None:
    served, log = audited
    api = served.as_user("admin", "system:masters")
    file: Any = served.apiserver._audit_file
    write = file.write

    def full(_line: str) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    file.write = full
    assert (await api.configmaps.create(config_map(a="1"))).metadata.uid
    await eventually(lambda: dropped(served) > 0)
    file.write = write
    await api.configmaps.create(config_map("later"))
    await eventually(lambda: '"later"' in log.read_text())


async def test_calls_continue_while_the_audit_disk_hangs(audited: tuple[Served, Path]) -> None:
    served, _ = audited
    api: Api = served.as_user("admin", "system:masters")
    file: Any = served.apiserver._audit_file
    write, awake = file.write, threading.Event()

    def hangs(line: str) -> None:
        awake.wait(30)
        write(line)

    file.write = hangs
    try:
        for number in range(5):
            await api.configmaps.create(config_map(f"c{number}"))
        assert not awake.is_set()
    finally:
        awake.set()


def test_lines_that_wait_for_the_disk_are_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writer, "QUEUED_BYTES_MAX", 100)
    awake, written, lost = threading.Event(), [], []

    class Slow:
        def write(self, line: str) -> None:
            awake.wait(30)
            written.append(line)

    background = BackgroundWriter(Slow(), lambda: lost.append(1))
    for _ in range(50):
        background.write("x" * 10)
    assert len(lost) == 40
    awake.set()
    eventually_sync(lambda: len(written) == 10)
    background.close()


def test_a_line_that_does_not_fit_on_the_disk_is_not_written_partially(tmp_path: Path) -> None:
    file = RotatedFile(tmp_path / "audit.log", bytes_max=10_000, kept=1)
    file.write("first")
    real: Any = file._file

    class Full:
        """A disk with three free bytes."""

        closed = False

        def write(self, data: bytes) -> int:
            if real.seek(0, os.SEEK_END) >= 9:
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
            return int(real.write(data[:3]))

        def truncate(self, size: int) -> int:
            return int(real.truncate(size))

        def fileno(self) -> int:
            return int(real.fileno())

    file._file = Full()  # type: ignore[assignment]
    with pytest.raises(OSError, match="No space left"):
        file.write("second")
    file._file = real
    file.write("third")
    file.close()
    assert (tmp_path / "audit.log").read_text() == "first\nthird\n"
