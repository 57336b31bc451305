"""A lab from an image with a boot loader and cloud-init, whose machines install and pull through the uplink."""

import pytest

from host.progress import Progress
from host.subprocesses import run
from lab.qemu import images
from tests.e2e.computer import ADDRESS, computer
from tests.machines import mirror
from tests.machines.virtual_lab import IMAGES, virtual_lab

pytestmark = [pytest.mark.root, pytest.mark.long, pytest.mark.machines, pytest.mark.timeout(7200)]

# In the mounted image: a boot loader, and the registries of the simulated network. `$1` is the CA of that for images.
FINISH = f"""
echo 'default /vmlinuz initrd=/initrd.img root=/dev/vda ro console=ttyS0 quiet' >/boot/extlinux.conf
extlinux --install /boot
printf '%s' "$1" | tee /usr/local/share/ca-certificates/internet.crt >>/etc/ssl/certs/ca-certificates.crt
{mirror.settings(ADDRESS)}
"""
MOUNTED = """
mount -o loop "$1" /mnt
mount --rbind /dev /mnt/dev
mount --rbind /sys /mnt/sys
mount -t proc proc /mnt/proc
chroot /mnt sh -ec "$2" finish "$3"
sync -f /mnt
"""


def write_cloud_image(file, authority):
    base = images.debian(IMAGES, ["cloud-init", "extlinux", "netplan.io"], "", Progress())
    run("qemu-img", "convert", "-O", "raw", base.disk, file)
    run("unshare", "--mount", "sh", "-ec", MOUNTED, "mounted", file, FINISH, authority.read_text())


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

            lab.up(offline=True)
            lab.shell("n1", f"busybox nc -w 5 {ADDRESS} {mirror.PORT}", code=1)
    finally:
        # Each run's image trusts another CA.
        run("rm", "-rf", "--", *({*IMAGES.glob("cloud-*")} - before))
