"""The supervisor of a machine."""

from __future__ import annotations

import subprocess
import sys
from ipaddress import IPv4Address
from pathlib import Path

import pytest

from host.machine import Machine
from host.services import oom_score, supervisor
from host.services.program import Program
from tests.support.eventually import eventually_sync


def test_services_run_on_while_the_disk_is_full(tmp_path: Path) -> None:
    machine = Machine("full", IPv4Address("127.0.0.1"), tmp_path)
    machine.logs.mkdir()
    for name in ("supervisord.log", "writes.log"):
        (machine.logs / name).symlink_to("/dev/full")
    # More output than fits into a pipe that is not read.
    rounds = tmp_path / "rounds"
    script = f"while head -c 100000 /dev/zero; do echo >>{rounds}; sleep 0.05; done"
    text = supervisor.configuration(machine, [Program("writes", ["sh", "-c", script])])
    # Only root may run a supervisor with this setting.
    machine.supervisor_config.write_text(text.replace("user = root\n", ""))
    command = [sys.executable, "-m", "host.services.supervisord", "--configuration", str(machine.supervisor_config)]
    with Path("/dev/full").open("wb") as full:
        process = subprocess.Popen(command, stdout=full, stderr=full)
    try:
        eventually_sync(lambda: process.poll() is not None or (rounds.exists() and rounds.stat().st_size > 5), 30)
        assert process.poll() is None
    finally:
        process.terminate()
        process.wait(30)


@pytest.mark.root
def test_a_service_gets_its_own_oom_score_and_others_the_usual_one(tmp_path: Path) -> None:
    machine = Machine("scores", IPv4Address("127.0.0.1"), tmp_path)
    script = "cat /proc/self/oom_score_adj; exec catatonit -P"
    # Raising a score needs no capability, and goes the same way as lowering it.
    programs = [Program("own", ["sh", "-c", script], oom_score_adj=777), Program("usual", ["sh", "-c", script])]
    services = supervisor.Supervisor(machine)
    services.apply(programs, log_level="info")
    try:
        assert eventually_sync(lambda: services.last_words("own"), 30) == "777"
        assert eventually_sync(lambda: services.last_words("usual"), 30) == str(oom_score.read())
    finally:
        supervisor._call(machine, "supervisor.shutdown")
        eventually_sync(lambda: not (tmp_path / "supervisord.pid").exists(), 30)


@pytest.mark.root
def test_services_do_not_depend_on_the_directory_of_the_login(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("XDG_RUNTIME_DIR", "DBUS_SESSION_BUS_ADDRESS", "TMPDIR"):
        monkeypatch.setenv(name, "/run/user/54321")
    machine = Machine("login", IPv4Address("127.0.0.1"), tmp_path)
    services = supervisor.Supervisor(machine)
    services.apply([Program("counts", ["sh", "-c", "env | grep -c user/54321; exec catatonit -P"])], log_level="info")
    try:
        assert eventually_sync(lambda: services.last_words("counts"), 30) == "0"
    finally:
        supervisor._call(machine, "supervisor.shutdown")
        eventually_sync(lambda: not (tmp_path / "supervisord.pid").exists(), 30)


@pytest.mark.root
def test_changed_services_stop_before_those_that_they_report_to(tmp_path: Path) -> None:
    machine = Machine("order", IPv4Address("127.0.0.1"), tmp_path)
    names = ("store", "apiserver", "controllers", "containerd", "nodeagent")
    stops = tmp_path / "stops"

    def programs(version):
        script = f"trap 'echo $0 >>{stops}; exit' TERM; echo {version}; while sleep 0.05; do :; done"
        return [Program(name, ["sh", "-c", script, name]) for name in names]

    services = supervisor.Supervisor(machine)
    services.apply(programs("old"), log_level="info")
    try:
        eventually_sync(lambda: all(services.last_words(name) == "old" for name in names), 30)
        services.apply(programs("new"), log_level="info")
        first, *_, next_to_last, last = stops.read_text().split()
        assert (first, next_to_last, last) == ("nodeagent", "apiserver", "store")
    finally:
        supervisor._call(machine, "supervisor.shutdown")
        eventually_sync(lambda: not (tmp_path / "supervisord.pid").exists(), 30)


def test_a_signal_ends_the_wait_of_an_idle_supervisor_and_a_fork_does_not_inherit_that():
    program = """
import os, signal
from host.services import supervisord
poller = supervisord.PromptPoller(None)
for _ in range(supervisord.QUICK_POLLS):
    poller.poll(0)
signal.signal(signal.SIGCHLD, lambda *_: None)
if not os.fork():
    os._exit(signal.set_wakeup_fd(-1) != -1)
assert poller.poll(3600) == ([], [])
assert os.wait()[1] == 0
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=60)
