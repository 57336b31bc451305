"""The units of the services."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from host.runtime import containerd
from host.services.program import Program
from host.services.systemd import TARGET, quote, unit
from host.settings import MachineSettings
from tests.support.prerequisites import need
from tests.support.uml.debian import DebianMachine

APPLY = """
import sys
from pathlib import Path
from host.services.program import Program
from host.services.systemd import Systemd
program = Program("sleeper", ["/bin/sh", "-c", "while sleep 999; do :; done", sys.argv[1]])
print("restarted", Systemd(Path("/run/ending")).apply([program], log_level="info"))
"""


def test_a_unit_has_the_command_line_word_by_word() -> None:
    program = Program("store", [sys.executable, "-m", "store", '--name=a "b" 100% $HOME \\'])
    [command] = [line for line in unit(program, "info").splitlines() if line.startswith("ExecStart=")]
    assert command.endswith(r'"--name=a \"b\" 100%% $HOME \\" "--log-level=info"')


def test_a_line_break_cannot_begin_another_setting() -> None:
    with pytest.raises(ValueError, match="line break"):
        quote("a\nExecStartPost=/bin/true")


def test_systemd_accepts_the_units(tmp_path: Path) -> None:
    need("systemd")
    (tmp_path / TARGET).write_text("[Unit]\nDescription=test\n")
    paths = []
    for name in ("store", "containerd"):
        paths.append(tmp_path / f"steersman-{name}.service")
        paths[-1].write_text(unit(Program(name, [sys.executable, "-m", name], niceness=5), "info"))
    done = subprocess.run(["systemd-analyze", "verify", *paths], capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "steersman" not in done.stderr, done.stderr


def test_the_services_that_a_cluster_cannot_lose_are_protected_from_the_oom_killer() -> None:
    machine = MachineSettings("a", "10.0.0.1", members={"a": "10.0.0.1"})
    programs = [*machine.control_programs, *machine.node_programs]
    protected = {each.name for each in programs if "\nOOMScoreAdjust=-99" in unit(each, "info")}
    assert protected - {"containerd"} == {"store", "apiserver", "nodeagent", "netproxy"}
    assert ("containerd" in protected) == (containerd.oci_runtime(has_own_cgroup_mounts=False) == "runc")


def test_the_watchdog_of_fenced_pods_is_not_killed_with_the_agent() -> None:
    assert "\nKillMode=process\n" in unit(Program("nodeagent", ["agent"]), "info")


@pytest.mark.root
@pytest.mark.e2e
@pytest.mark.long
def test_a_changed_unit_is_restarted_although_the_first_attempt_was_killed(tmp_path: Path) -> None:
    said = DebianMachine(tmp_path / "machine").run(
        f"""
        set -e
        apply() {{ {sys.executable} -c '{APPLY}' $1; }}
        mkdir /killer
        printf '#!/bin/sh\\nkill -9 $PPID' >/killer/systemctl
        chmod +x /killer/systemctl
        apply old
        (PATH=/killer; apply new) || echo "status $?"
        apply new
        echo argument $(tr '\\0' '\\n' </proc/$(systemctl show -P MainPID steersman-sleeper)/cmdline | sed -n 4p)
        apply new
        """,
        300,
    )
    assert "status 137" in said and "argument new" in said
    assert said.count("restarted []") == 1
