"""The next test run removes what a killed one has left."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from lab import network

pytestmark = [pytest.mark.root, pytest.mark.e2e]

TOP = Path(__file__).resolve().parents[2]
RUN = """
import sys
from tests.e2e.cluster import world
from tests.nodeagent.machine import machine

with world(nodes=1) as lab, machine() as node:
    lab.up("--nodes", "1")
    print(lab.lab.namespace_prefix, lab.folder, node.name, node.base, flush=True)
    sys.stdin.read()
"""


def test_the_labs_of_a_killed_run_are_removed_and_those_of_a_living_one_stay(tmp_path):
    environment = {**os.environ, "STEERSMAN_TEST_RECORDS": str(tmp_path / "records")}

    def run_pytest():
        command = [sys.executable, "-m", "pytest", "--collect-only", __file__]
        subprocess.run(command, cwd=TOP, env=environment, check=True)

    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([sys.executable, "-c", RUN], cwd=TOP, env=environment, **pipes) as run:
        lab, lab_folder, node, node_folder = run.stdout.readline().split()
        run_pytest()
        namespaces = [*network.namespaces(lab), *network.namespaces(node)]
        assert len(namespaces) >= 3 and all(map(network.processes, namespaces[-2:]))
        run.kill()
    processes = [pid for each in namespaces for pid in network.processes(each)]
    assert processes
    run_pytest()
    assert not network.namespaces(lab) and not network.namespaces(node)
    assert not Path(lab_folder).exists() and not Path(node_folder).exists()
    assert not [pid for pid in processes if is_running(pid)]


def is_running(pid):
    try:
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return False
