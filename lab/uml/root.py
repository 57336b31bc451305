"""The root file system of a machine: the computer's programs, with changes on the machine's disk, and systemd.

Nothing is downloaded or copied: the first start takes no longer than others.
"""

from __future__ import annotations

import shlex
from pathlib import Path

UNITS = Path("etc/systemd/system")
# Services of a computer with users and hardware. They would take most of the time until the first login.
_MASKED = (
    "apparmor.service",
    "ipvsadm.service",
    "ldconfig.service",
    "modprobe@.service",
    "sys-fs-fuse-connections.mount",
    "systemd-binfmt.service",
    "systemd-hwdb-update.service",
    "systemd-journal-catalog-update.service",
    "systemd-journal-flush.service",
    "systemd-logind.service",
    "systemd-machine-id-commit.service",
    "systemd-modules-load.service",
    "systemd-random-seed.service",
    "systemd-remount-fs.service",
    "systemd-sysusers.service",
    "systemd-udev-trigger.service",
    "systemd-udevd.service",
    "systemd-update-done.service",
    "systemd-update-utmp.service",
    "timers.target",
)

_SCRIPT = """\
#!/bin/sh
set -e
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
mount -t proc proc /proc
mount -t ext4 /dev/ubda /mnt
cd /mnt
mkdir -p kernel/lib upper work root data
ln -sfn {modules} kernel/lib/modules
modprobe -d /mnt/kernel overlay
mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
cd root
# Older labs have a link.
[ ! -L usr/lib/modules ] || rm usr/lib/modules
mkdir -p var/lib/steersman usr/lib/modules
mount --bind ../data var/lib/steersman
mount --bind {modules} usr/lib/modules
if [ ! -e etc/steersman-lab ]; then
    # Every command by ssh would run what a person's .bashrc starts.
    rm -rf {units} etc/resolv.conf etc/steersman root/.steer root/.bashrc var/lib/cni
    mkdir -p {units}/multi-user.target.wants
    for unit in {masked}; do
        ln -s /dev/null {units}/$unit
    done
    # They look for disks, consoles and old scripts at the start, and whenever a service is added.
    mkdir -p etc/systemd/system-generators
    for generator in /usr/lib/systemd/system-generators/*; do
        ln -sf /dev/null "etc/systemd/system-generators/${{generator##*/}}"
    done
    # Programs of the machine may be in /tmp, which Debian empties.
    : >etc/tmpfiles.d/tmp.conf
    : >etc/fstab
    echo "nameserver 127.0.0.1" >etc/resolv.conf
    # The kernel has NAT for the older variant alone.
    for program in iptables ip6tables; do
        ln -sf /usr/sbin/$program-legacy etc/alternatives/$program
        ln -sf /usr/sbin/$program-legacy-restore etc/alternatives/$program-restore
        ln -sf /usr/sbin/$program-legacy-save etc/alternatives/$program-save
    done
    : >etc/steersman-lab
fi
echo {name} >etc/hostname
cp -RP {files}/. .
ip link set lo up
{network}
umount /proc
pivot_root . mnt
exec chroot . /lib/systemd/systemd --show-status=false --log-level=warning
"""


def first_program(name: str, files: Path, network: str, modules: Path) -> str:
    """Return the script that makes the root file system and starts systemd.

    Args:
        name: host name.
        files: folder with files that are copied over those of the computer, such as etc/hosts and units.
        network: commands that configure the network.
        modules: folder with the modules of the kernel.
    """
    return _SCRIPT.format(
        modules=modules,
        units=UNITS,
        masked=" ".join(_MASKED),
        name=shlex.quote(name),
        files=shlex.quote(str(files)),
        network=network,
    )


def enable_unit(files: Path, name: str, text: str, target: str = "multi-user.target") -> None:
    """Add a unit that starts with the machine to its files."""
    wants = files / UNITS / f"{target}.wants"
    wants.mkdir(parents=True, exist_ok=True)
    (files / UNITS / name).write_text(text)
    link = wants / name
    link.unlink(missing_ok=True)
    link.symlink_to(f"../{name}")
