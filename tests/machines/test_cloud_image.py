"""A lab from an image with a boot loader and cloud-init, whose machines install and pull through the uplink."""

import pytest

from host.progress import Progress
from host.subprocesses import run
from lab.qemu import images
from lab.virtual.fabric import GATEWAY
from tests.e2e.computer import ADDRESS, computer
from tests.machines import mirror
from tests.machines.virtual_lab import IMAGES, virtual_lab

pytestmark = [pytest.mark.root, pytest.mark.long, pytest.mark.machines, pytest.mark.timeout(7200)]

# In the mounted root: GRUB, and the registries of the simulated network. `$1` is the CA of the one for images.
FINISH = f"""
printf 'linux /vmlinuz root=/dev/vda1 ro console=ttyS0 quiet\\ninitrd /initrd.img\\nboot\\n' >/boot/lab.cfg
grub-mkimage -O i386-pc -p '(hd0,msdos1)/boot/grub' -c /boot/lab.cfg -o /boot/core.img biosdisk part_msdos ext2 linux
# Cloud images of Debian and Ubuntu use netplan.
dpkg --purge ifupdown
sed -i s,/dev/vda,/dev/vda1, /etc/fstab
printf '%s' "$1" | tee /usr/local/share/ca-certificates/internet.crt >>/etc/ssl/certs/ca-certificates.crt
{mirror.settings(ADDRESS)}
"""
# Makes the disk `$1` from the file system `$1.root`: a boot sector, the rest of GRUB, and a partition at 1 MiB.
ASSEMBLE = """
mount -o loop "$1.root" /mnt
chroot /mnt sh -ec "$2" finish "$3"
cat /mnt/usr/lib/grub/i386-pc/boot.img /mnt/boot/core.img >"$1.boot"
truncate --size 1M "$1.boot"
umount /mnt
dd if="$1.root" of="$1" bs=1M seek=1 conv=sparse
echo 'start=2048, type=83, bootable' | sfdisk --quiet "$1"
dd if="$1.boot" of="$1" bs=440 count=1 conv=notrunc
dd if="$1.boot" of="$1" bs=512 skip=1 seek=1 conv=notrunc
rm "$1.root" "$1.boot"
"""
# Prints the network settings that an image with ifupdown would get.
WITH_IFUPDOWN = """
mount -o ro -L cidata /mnt
cloud-init devel net-convert -p /mnt/network-config -k yaml -D debian -O eni -d /tmp/eni
cat /tmp/eni/etc/network/interfaces.d/*
"""


def write_cloud_image(file, authority):
    base = images.debian(IMAGES, ["cloud-guest-utils", "cloud-init", "grub-pc-bin", "netplan.io"], "", Progress())
    run("qemu-img", "convert", "-O", "raw", base.disk, f"{file}.root")
    run("unshare", "--mount", "sh", "-ec", ASSEMBLE, "assemble", file, FINISH, authority.read_text())


def test_machines_from_a_cloud_image_become_a_cluster_that_pulls_images():
    packages = mirror.download()
    before = {*IMAGES.glob("cloud-*")}
    try:
        with virtual_lab() as lab, computer(lab.world) as host:
            host.serve_images("library/web")
            host.start(*mirror.server(packages, ADDRESS))
            write_cloud_image(lab.world.folder / "cloud.img", lab.world.folder / "internet.crt")
            lab.prefix = host.inside

            assert "started control, n1" in lab.up(image="cloud.img", cpus=1, offline=False)
            lab.steer("create", "deployment", "web", "--image", "web", "--", "sleep", "inf")
            lab.steer("wait", "deploy/web", "--for", "condition=Available", "--timeout", "10m")
            assert host.downloads()
            assert f"gateway {GATEWAY}" in lab.shell("n1", WITH_IFUPDOWN)

            lab.up(offline=True)
            lab.shell("n1", f"busybox nc -w 5 {ADDRESS} {mirror.PORT}", code=1)
    finally:
        # Each run's image trusts another CA.
        run("rm", "-rf", "--", *({*IMAGES.glob("cloud-*")} - before))
