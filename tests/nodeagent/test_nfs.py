"""Volumes of NFS servers. Server and client run in a virtual machine, because many kernels have neither."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest
from steersman.core.v1 import NFSVolumeSource

from component_base import nfs
from tests.support.uml import nfs_server
from tests.support.uml.debian import ADDRESS, DebianMachine

ROOT = Path(__file__).resolve().parent.parent.parent

# A server with one version, which is neither the kernel's default nor the newest.
SERVER = nfs_server.START.replace('"-3"', '"-3 -4.0 -4.2"') + "echo served >/run/exported/file"
CLIENT = f"""
import sys
sys.path.insert(0, "{ROOT}")
from pathlib import Path
from steersman.core.v1 import NFSVolumeSource
from component_base import nfs

nfs.mount(NFSVolumeSource(server="{ADDRESS}", path="/"), Path("/run/mounted"), ["noatime"])
print("read:", Path("/run/mounted/file").read_text())
Path("/run/mounted/new").write_text("written")
print("on the server:", Path("/run/exported/new").read_text())
try:
    nfs.mount(NFSVolumeSource(server="{ADDRESS}", path="/missing"), Path("/run/missing"), [])
except OSError as error:
    print("refused:", error)
"""


@pytest.mark.root
@pytest.mark.e2e
def test_an_export_is_mounted_with_the_kernels_client(tmp_path: Path) -> None:
    (tmp_path / "client.py").write_text(CLIENT)
    machine = DebianMachine(tmp_path / "machine", disk_mib=512, memory_mib=512)
    output = machine.run(f"set -e\n{SERVER}\n{sys.executable} {tmp_path / 'client.py'}", 300)
    assert "read: served" in output
    assert "on the server: written" in output
    assert f"refused: cannot mount {ADDRESS}:/missing" in output


def test_the_helper_of_nfs_common_is_used_if_it_is_there() -> None:
    source = NFSVolumeSource(server="fd00::1", path="/data", read_only=True)
    with_helper = nfs.command(source, Path("/t"), ["vers=3"], helper=True, address="fd00::1")
    assert with_helper == ["mount", "-t", "nfs", "-o", "vers=3,ro", "--", "[fd00::1]:/data", "/t"]
    without = nfs.command(source, Path("/t"), [], helper=False, address="fd00::1")
    assert without[:6] == ["mount", "-i", "-t", "nfs4", "-o", "ro,addr=fd00::1,clientaddr=0.0.0.0"]


def test_a_failed_mount_names_what_the_node_lacks() -> None:
    assert "the kernel has no NFS client" in nfs.remedy(["ext4", "nfsd"], helper=True)
    assert "needs the package nfs-common" in nfs.remedy(["nfs", "nfs4"], helper=False)
    assert nfs.remedy(["nfs"], helper=True).endswith("exports this path to the node")


@pytest.mark.parametrize(
    ("options", "versions"),
    [
        ([], ["vers=4.2", "vers=4.1", "vers=4.0"]),
        (["nolock"], ["vers=4.2", "vers=4.1", "vers=4.0", "vers=3"]),
        (["nfsvers=4", "nolock"], ["vers=4.2", "vers=4.1", "vers=4.0"]),
        (["hard,nfsvers=4.1"], ["nfsvers=4.1"]),
    ],
)
def test_versions_are_tried_as_far_as_the_options_allow(options: list[str], versions: list[str]) -> None:
    assert [each[-1] for each in nfs.attempts(options, helper=False)] == versions
    assert len(nfs.attempts(options, helper=True)) == 1
