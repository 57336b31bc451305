"""A lab on a computer as users have it: systemd, cgroup v2, systemd-resolved's link, and no module loaded."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.host.computers import STEER
from tests.support.uml.debian import DebianMachine

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1500)]

# The shell would survive the kill of its child.
POD = """
apiVersion: v1
kind: Pod
metadata: {name: worker}
spec:
  restartPolicy: Never
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, 'dd if=/dev/zero of=/dev/null bs=200M count=1; exec sleep 1000']
    resources: {limits: {memory: 32Mi}}
"""


def test_a_lab_outlives_its_login_and_an_oom_kill_takes_the_whole_container(tmp_path: Path) -> None:
    (tmp_path / "pods.yaml").write_text(POD)
    output = DebianMachine(tmp_path / "machine").run(
        f"""
        set -e
        mkdir -p /run/systemd/resolve
        echo nameserver 127.0.0.53 >/run/systemd/resolve/stub-resolv.conf
        ln -sfn ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
        # logind ends a session by stopping its scope.
        systemd-run --scope --unit login sh -c '{STEER} up --offline --nodes 1; sleep 1000 >/dev/null 2>&1 &'
        systemctl stop login.scope
        {STEER} apply -f {tmp_path}/pods.yaml
        {STEER} wait pod/worker --for 'jsonpath={{.status.phase}}=Failed' --timeout 300s
        echo "reason: $({STEER} get pod worker -o 'jsonpath={{.status.containerStatuses[0].state.terminated.reason}}')"
        timeout 300 sh -c 'until {STEER} top nodes | grep Mi; do :; done'
        {STEER} down
        echo "cgroups left: $(ls /sys/fs/cgroup | grep -c steersman)"
        """,
        1400,
    )
    assert "reason: OOMKilled" in output and "cgroups left: 0" in output, output
    assert re.search(r"^n1 +\d+m +\d+% +\d+Mi", output, re.MULTILINE), output
