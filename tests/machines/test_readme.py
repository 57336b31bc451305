"""The README's first command on a stock Debian machine, which has systemd-resolved, cgroup v2 and Docker."""

import pytest

from tests.machines import manual, mirror
from tests.machines.virtual_lab import virtual_lab

pytestmark = [pytest.mark.root, pytest.mark.long, pytest.mark.machines, pytest.mark.timeout(7200)]


def test_dev_up_starts_a_lab_that_outlives_the_login_and_keeps_docker():
    with virtual_lab() as lab:
        packages = mirror.download()
        lab.up(cluster=False, memory="3Gi")
        lab.lab("cut", "n1")
        with mirror.served(packages, lab.world.lab):
            manual.add_docker_and_ufw(lab, "control")
            manual.copy_source(lab, "control")
            # As the manual says of slow machines.
            flags = "--patient" if "emulated" in lab.lab("status", code=1) else ""
            said = lab.shell("control", f"cd {manual.SOURCE}; ./dev up --offline {flags}")
        assert "Hello from web-" in said
        lab.shell("control", "systemctl is-active docker")
        assert lab.shell("control", "systemctl is-enabled docker-registry", code=1).strip() == "disabled"

        # Ends all processes of root's logins, as KillUserProcesses does at a logout.
        lab.shell("control", "systemctl kill --signal=KILL user-0.slice", code=None)
        steer = f"{manual.SOURCE}/build/venv/bin/steer"
        lab.shell("control", f"{steer} status; {steer} wait deploy/web --for condition=Available --timeout 5m")
