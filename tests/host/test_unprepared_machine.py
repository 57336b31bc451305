"""An application on a machine whose kernel has loaded no module, with systemd and cgroup v2.

`./dev test-machines` does the same on two stock machines, with their installation.
"""

from pathlib import Path

import pytest

from tests.host.computers import STEER
from tests.support import application
from tests.support.uml.debian import DebianMachine

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

PRELUDE = f"""
set -e
PATH={Path(STEER).parent}:$PATH
visit() {{ sh {application.DIRECTORY}/visit.sh "$1" apples vm1; }}
"""


@pytest.mark.parametrize("mode", ["auto", "ipvs"])
def test_an_application_runs_and_has_its_data_after_a_reboot_beside_a_firewall(tmp_path, mode):
    machine = DebianMachine(tmp_path / "machine")
    application.write_database_image(tmp_path / "database.tar")
    first = machine.run(
        f"""{PRELUDE}
        if grep -E 'br_netfilter|bridge|ip_vs|vxlan|veth|dummy' /proc/modules; then exit 1; fi
        steer init --proxy-mode {mode}
        {application.IMPORT} {tmp_path}/database.tar
        steer apply -f {application.DIRECTORY}/application.yaml
        visit write
        """,
        800,
        orderly=True,
    )
    assert "every visitor sees apples" in first
    second = machine.run(
        f"""{PRELUDE}
        # As ufw does, and for FORWARD Docker too.
        iptables -P FORWARD DROP
        iptables -A INPUT -i lo -j ACCEPT
        iptables -A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT
        iptables -P INPUT DROP
        visit read
        [ {mode} != ipvs ] || ipvsadm --list --numeric | grep :2379
        steer doctor

        echo 'install br_netfilter /bin/false' >/etc/modprobe.d/fault.conf
        rmmod br_netfilter
        steer wait node/vm1 --for condition=Ready=False --timeout 5m
        steer doctor || echo "doctor failed"
        """,
        800,
    )
    clean, _, faulty = second.partition("condition met")
    assert "every visitor sees apples" in clean
    for check in ("Service on one node", "DNS", "NetworkPolicy", "claim"):
        assert f"✓ {check}" in clean
    assert "vm1 not ready" in faulty and "br_netfilter" in faulty and "doctor failed" in faulty
