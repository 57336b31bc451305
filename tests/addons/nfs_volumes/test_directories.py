"""Directories on a real NFS server. Server and client run in a virtual machine, because many kernels have neither."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from tests.support.uml import nfs_server
from tests.support.uml.debian import DebianMachine

ROOT = Path(__file__).resolve().parents[3]


@pytest.mark.root
@pytest.mark.e2e
def test_directories_are_created_and_deleted_inside_the_export_alone(tmp_path: Path) -> None:
    machine = DebianMachine(tmp_path / "machine", disk_mib=512, memory_mib=512)
    machine.run(f"set -e\n{nfs_server.START}\ncd {ROOT}\n{sys.executable} -m tests.addons.nfs_volumes.in_machine", 300)
