"""Ctrl-C ends `steer` at once and quietly, whatever it is doing."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from tests.apiserver.objects import config_map
from tests.support.cli.cluster import Cluster

SIGINT, INTERRUPTED = 2, 130


@contextmanager
def process(cluster: Cluster, *words: str, **options: object) -> Iterator[subprocess.Popen[str]]:
    started = cluster.start_process(*words, **options)
    try:
        yield started
    finally:
        started.kill()
        started.communicate()


def test_interrupted_at_any_moment(cluster: Cluster, namespace: str) -> None:
    """Interrupt at increasing delays, from before the first import to after the last line."""
    for step in range(12):
        with process(cluster, "get", "pods", "-n", namespace) as command:
            # The progress made by then does not matter: no moment may cause a traceback.
            with suppress(subprocess.TimeoutExpired):
                command.wait(step * 0.03)
            command.send_signal(SIGINT)
            _, err = command.communicate(timeout=20)
        # Before the program starts, Python itself reports the interrupt.
        assert "in report_errors" not in err
        assert not err.startswith("error: ")


def test_interrupted_while_waiting_for_standard_input(cluster: Cluster, namespace: str) -> None:
    """One interrupt is enough, although the read cannot be cancelled."""
    with process(cluster, "apply", "-n", namespace, "-f", "-", stdin=subprocess.PIPE) as command:
        with pytest.raises(subprocess.TimeoutExpired):
            command.wait(1)
        command.send_signal(SIGINT)
        assert command.wait(20) == INTERRUPTED


def test_an_interrupt_in_an_editor_keeps_the_edit(cluster: Cluster, namespace: str, tmp_path: Path) -> None:
    """The terminal sends the signal to both processes; only the editor responds to it."""
    editor = tmp_path / "editor"
    editor.write_text('#!/bin/sh\nkill -INT $PPID\nsed -i s/before/after/ "$1"\n')
    editor.chmod(0o755)
    cluster.create(config_map("edited", namespace, value="before"))
    with process(cluster, "edit", "cm", "edited", "-n", namespace, env={"STEER_EDITOR": str(editor)}) as command:
        assert command.wait(20) == 0
    assert cluster.json("get", "cm", "edited", "-n", namespace)["data"]["value"] == "after"
