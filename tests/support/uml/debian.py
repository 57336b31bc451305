"""A virtual machine with Debian as it is installed: systemd, a root file system to write to, and IPVS in its kernel.

It has the programs of this computer. What it writes goes to its disk, and survives a power cut if it was synced.
"""

from __future__ import annotations

from pathlib import Path

from lab.uml import root
from lab.uml.kernel import DEBIAN
from tests.support.uml.machine import Machine

ADDRESS = "192.0.2.1"
# Its network card leads nowhere, and is of a type whose module no node needs.
_NETWORK = f"""\
modprobe -d /mnt/kernel ifb numifbs=0
ip link add lan0 type ifb
ip address add {ADDRESS}/24 dev lan0
ip link set lan0 up
ip route add default via 192.0.2.254
"""

_SERVICE = f"""\
[Unit]
After=basic.target

[Service]
Type=oneshot
Environment=HOME=/root
ExecStart=/bin/sh -c 'sh /{root.UNITS}/test.sh 2>&1 | cat >/dev/console; sync; {{off}}'
"""

_SCRIPT = """\
echo 1 >/proc/sys/kernel/printk
{script}
echo "the script ended with $?"
"""


class DebianMachine(Machine):
    """A machine that runs a script in a shell, after systemd has started."""

    def __init__(self, folder: Path, *, disk_mib: int = 4096, memory_mib: int = 1536) -> None:
        super().__init__(folder, disk_mib=disk_mib, memory_mib=memory_mib)

    def run(self, script: str, timeout_s: float, *, orderly: bool = False) -> str:
        """Boot, run a script and switch off; return the output. The script must succeed.

        With `orderly`, systemd stops its services before, instead of a power cut.
        """
        files = self.folder / "files"
        off = "systemctl --no-block poweroff" if orderly else "echo o >/proc/sysrq-trigger"
        root.enable_unit(files, "test.service", _SERVICE.format(off=off))
        (files / root.UNITS / "test.sh").write_text(_SCRIPT.format(script=f"(\n{script}\n)"))
        (files / "etc" / "hosts").write_text("127.0.0.1 localhost vm1\n")
        before = len(self.output())
        self.boot(root.first_program("vm1", files, _NETWORK, DEBIAN.modules))
        try:
            self.wait_until_off(timeout_s)
        finally:
            self.cut_power()
            self.wait_until_off()
        output = self.output()[before:]
        assert "the script ended with 0" in output, output
        return output
