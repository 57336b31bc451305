"""The package logic of install.sh and ./dev, with real apt and dpkg and a repository of small packages."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.packaging.overlay_root import SOURCE, OverlayRoot, overlay_root
from tests.support.steer_command import Done

pytestmark = pytest.mark.root

# No packages are installed, and apt knows only /srv/debs.
EMPTY_DEBIAN = """
rm -rf /var/lib/dpkg /var/lib/apt/lists /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/* /usr/sbin/policy-rc.d
rm -rf /usr/local/lib/steersman
mkdir -p /var/lib/dpkg/updates /var/lib/dpkg/info /var/lib/apt/lists /srv/debs
touch /var/lib/dpkg/status /srv/debs/Packages
echo 'deb [trusted=yes] copy:/srv/debs ./' >/etc/apt/sources.list
for program in containerd runc docker-registry busybox; do
    while found=$(command -v $program); do rm "$found"; hash -r; done
done
"""
# As the postinst scripts of debhelper do it.
DAEMON = """
mkdir -p lib/systemd/system
printf '[Service]\\nExecStart=/bin/true\\n[Install]\\nWantedBy=multi-user.target\\n' >lib/systemd/system/NAME.service
printf '#!/bin/sh\\ndeb-systemd-helper enable NAME.service\\n/usr/sbin/policy-rc.d || exit 0\\ntouch /run/started\\n' \\
    >DEBIAN/postinst
chmod 755 DEBIAN/postinst
"""


class Debian:
    """A machine and its package repository."""

    def __init__(self, root: OverlayRoot) -> None:
        self.root = root
        root.sh(EMPTY_DEBIAN)

    def publish(self, name: str, *programs: str, relations: str = "", content: str = "") -> None:
        """Add a package with programs in /usr/bin, and with the files that the script `content` makes."""
        self.root.sh(f"""
            cd $(mktemp -d); chmod 755 .; mkdir -p DEBIAN usr/bin usr/share/{name}
            printf 'Package: {name}\\nVersion: 1\\nArchitecture: all\\nMaintainer: x\\nDescription: x\\n{relations}' \\
                >DEBIAN/control
            for program in {" ".join(programs)}; do cp /bin/true usr/bin/$program; done
            {content}
            deb=/srv/debs/{name}_1_all.deb
            dpkg-deb --build . $deb
            (cat DEBIAN/control; echo Filename: ${{deb##*/}}; echo Size: $(stat -c %s $deb)
             echo SHA256: $(sha256sum <$deb | cut -c-64); echo) >>/srv/debs/Packages
        """)

    def install(self, *names: str) -> None:
        self.root.sh("dpkg --install " + " ".join(f"/srv/debs/{name}_1_all.deb" for name in names))

    def installed(self) -> set[str]:
        return set(self.root.sh("dpkg --get-selections | sed -n 's/\\s*\\binstall$//p'").split())

    def packages(self, names: str, *, before: str = "") -> Done:
        step = 'step() { shift; "$@" || exit 1; }'
        return self.root.run(f". {SOURCE}/host/system_packages.sh; {step}; {before}\npackages {names}")


@pytest.fixture
def debian(tmp_path: Path) -> Iterator[Debian]:
    with overlay_root(tmp_path) as root:
        yield Debian(root)


def test_the_containerd_of_docker_is_accepted(debian: Debian) -> None:
    relations = "Provides: containerd, runc\\nConflicts: containerd, runc\\nReplaces: containerd, runc\\n"
    debian.publish("containerd.io", "containerd", "runc", relations=relations)
    debian.publish("docker-ce", relations="Depends: containerd.io\\n")
    for name in ("containerd", "runc", "docker-registry"):
        debian.publish(name, name)
    debian.install("containerd.io", "docker-ce")
    done = debian.packages("containerd runc docker-registry")
    assert done.code == 0, done.err
    assert "installing Debian packages, with their daemons disabled: docker-registry\n" in done.err
    assert debian.installed() == {"containerd.io", "docker-ce", "docker-registry"}


def test_no_package_is_removed_to_install_another(debian: Debian) -> None:
    debian.publish("rival", relations="Conflicts: runc\\n")
    debian.publish("runc", "runc")
    debian.install("rival")
    done = debian.packages("runc")
    assert done.code == 1 and "only by removing others" in done.err
    assert debian.installed() == {"rival"}
    debian.root.sh("test ! -e /usr/sbin/policy-rc.d")


def test_new_daemons_neither_start_nor_stay_enabled_and_others_are_left_alone(debian: Debian) -> None:
    debian.publish("trial-old", content=DAEMON.replace("NAME", "trial-old"))
    debian.publish("trial-library", content=DAEMON.replace("NAME", "trial-library"))
    debian.publish("runc", "runc", relations="Depends: trial-library\\n", content=DAEMON.replace("NAME", "trial-new"))
    debian.install("trial-old")
    done = debian.packages("runc")
    assert done.code == 0, done.err
    assert "policy-rc.d: not found" not in done.out + done.err
    assert debian.root.sh("cd /etc/systemd/system/multi-user.target.wants; echo trial-*") == "trial-old.service\n"
    debian.root.sh("test ! -e /run/started; test ! -e /usr/sbin/policy-rc.d")


def test_the_dynamic_busybox_stays_and_the_static_one_is_unpacked_beside_it(debian: Debian) -> None:
    debian.publish("busybox", "busybox")
    debian.publish("busybox-static", "busybox", relations="Conflicts: busybox\\nReplaces: busybox\\n")
    debian.install("busybox")
    done = debian.packages("busybox-static")
    assert done.code == 0, done.err
    assert debian.installed() == {"busybox"}
    debian.root.sh("test -x /usr/local/lib/steersman/busybox")
    assert debian.packages("busybox-static").err == ""


def test_without_apt_the_missing_packages_are_named(debian: Debian) -> None:
    done = debian.packages("runc mount containerd", before="rm /usr/bin/apt-get")
    assert done.code == 1
    assert "lacks the programs of these Debian packages: runc containerd\n" in done.err
