"""install.sh, in a copy of this machine's root. `./dev test-machines` runs it on stock machines."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.packaging.overlay_root import REPOSITORY, SOURCE, overlay_root

PACKAGES = "/opt/steersman/lib/python3*/site-packages/steersman_server"


def pins(lock: str) -> set[str]:
    """Return the versions, with names normalized: pip lists ruamel-yaml as ruamel.yaml."""
    found = re.findall(r"^([a-z][\w.-]*)==(\S+)", lock.lower(), re.MULTILINE)
    return {f"{re.sub('[_.]', '-', name)}=={version}" for name, version in found}


@pytest.mark.parametrize("lock", ["packaging/install.lock", "packaging/server/requirements.lock"])
def test_machines_get_the_versions_that_are_tested(lock: str) -> None:
    assert pins((REPOSITORY / lock).read_text()) <= pins((REPOSITORY / "requirements.lock").read_text())


@pytest.mark.root
def test_it_replaces_an_installation_only_with_one_that_works(tmp_path: Path) -> None:
    with overlay_root(tmp_path) as root:
        root.sh("""
            rm -rf /opt/steersman*; mkdir -p /opt/steersman/bin; touch /opt/steersman/bin/steer
            ln -sf /opt/steersman/bin/steer /usr/local/bin/
        """)
        root.sh(f"{SOURCE}/install.sh")
        assert "Client Version" in root.sh("/usr/local/bin/steer version --client")
        installed = pins(root.sh("/opt/steersman/bin/pip list --format=freeze"))
        assert pins((REPOSITORY / "packaging/install.lock").read_text()) <= installed
        root.sh(f"ls {PACKAGES}/apiserver/__pycache__/bootstrap.*.pyc")

        root.sh(f"mkdir /tmp/new; tar -C {SOURCE} --exclude=./build --exclude='./.*' -c . | tar -C /tmp/new -x")
        # An upgrade with the same lock file downloads nothing.
        upgrade = "PIP_NO_INDEX=1 /tmp/new/install.sh"
        root.sh("echo 'import absent' >>/tmp/new/host/commands/init.py")
        failed = root.run(upgrade)
        assert failed.code == 1 and "/opt/steersman is unchanged" in failed.err
        root.sh("/usr/local/bin/steer init --help; test ! -e /opt/steersman.next")

        root.sh(f"cp {SOURCE}/host/commands/init.py /tmp/new/host/commands/; touch /tmp/new/host/added.py")
        assert "run steer restart" in root.run(upgrade).err
        root.sh(f"/usr/local/bin/steer init --help; ls {PACKAGES}/host/added.py")
