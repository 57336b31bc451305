"""A power cut right after a node has written its state: the next boot reads what was written."""

from __future__ import annotations

import re
import sys
from pathlib import Path

import pytest

from tests.support.eventually import eventually_sync
from tests.support.uml.machine import Machine

ROOT = Path(__file__).resolve().parents[3]
BOOTED_WITHIN_S = 120
WRITTEN = {
    "checkpoints": "['apiserver-2', 'store-1']",
    "mounts": "[('db', 'disk-1', True)]",
    "volumes": "[('data', b'file system')]",
    "allocations": "['gpu-0', 'gpu-1']",
}

pytestmark = [pytest.mark.root, pytest.mark.long]


def printed(machine, verb):
    return dict(re.findall(rf"^{verb} (\w+): (\[.*\])\r?$", machine.output(), re.MULTILINE))


def after_power_cuts(folder, *flags):
    """Return what each kind of state holds after a cut of its own: the sync of one would also save the others."""
    machine = Machine(folder / "machine")
    reading = []
    try:
        for kind in (*WRITTEN, None):
            writing = ["--write", kind] if kind else []
            machine.switch_on([sys.executable, "-m", "tests.faults.node.state", *reading, *writing, *flags], {}, ROOT)
            eventually_sync(lambda kind=kind: kind in printed(machine, "wrote") or not machine.is_on, BOOTED_WITHIN_S)
            machine.cut_power()
            machine.wait_until_off()
            reading = ["--read", kind]
    finally:
        machine.cut_power()
    assert printed(machine, "wrote") == WRITTEN, machine.output()
    return printed(machine, "read")


def test_checkpoints_volume_records_and_device_allocations_survive_a_power_cut(tmp_path):
    assert after_power_cuts(tmp_path) == WRITTEN


def test_each_of_them_is_lost_without_syncs(tmp_path):
    """The test above detects a missing sync."""
    found = after_power_cuts(tmp_path, "--syncs-do-nothing")
    assert [kind for kind in WRITTEN if found[kind] == WRITTEN[kind]] == []
