"""Fencing on a virtual machine with systemd, whose node agent ends while no apiserver answers."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.host.computers import STEER
from tests.support.uml.debian import DebianMachine

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

SCRIPT = f"""
set -e
PATH={STEER.parent}:$PATH
agent=steersman-nodeagent
steer init
steer apply -f - <<END
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: db}}
spec:
  serviceName: db
  selector: {{matchLabels: {{app: db}}}}
  template:
    metadata: {{labels: {{app: db}}, annotations: {{steersman.io/failover: fenced}}}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{{name: main, image: "steersman.local/busybox:1", command: [sleep, "900001"]}}]
END
steer run other --image steersman.local/busybox:1 -- sleep 900002

runs() {{ pgrep -fx "sleep $1" >/dev/null; }}
# trial NAME SECONDS COMMAND...: cuts the agent off, runs a command, and waits for the fenced pod to end.
trial() {{
    name=$1 limit=$2
    shift 2
    steer wait node/vm1 --for condition=Ready --timeout 5m
    until runs 900001 && runs 900002 && pgrep -f 'fence/watchdog[.]py' >/dev/null; do sleep 0.5; done
    pod=$(pgrep -fx "sleep 900001")
    iptables -I OUTPUT -p tcp --dport 6443 -j DROP
    read -r began _ </proc/uptime
    "$@"
    while read -r now _ </proc/uptime && [ -e /proc/$pod ] && [ $((${{now%.*}} - ${{began%.*}})) -lt $limit ]; do
        sleep 0.2
    done
    runs 900001 && fenced=runs || fenced=ended
    runs 900002 && other=runs || other=ended
    echo "$name: fenced pod $fenced, other pod $other, from $began s to $now s"
    iptables -D OUTPUT -p tcp --dport 6443 -j DROP
}}
crash() {{ systemctl kill --kill-whom=main --signal=KILL $agent; }}
# override SETTING: changes the unit until the next boot.
override() {{
    mkdir -p /run/systemd/system/$agent.service.d
    printf '[Service]\\n%s\\n' "$1" >>/run/systemd/system/$agent.service.d/test.conf
    systemctl daemon-reload
}}

trial killed 120 crash
trial restarted 120 systemctl restart --no-block $agent
# No new agent starts another watchdog.
override Restart=no
trial dead 120 crash
systemctl start $agent
override KillMode=control-group
trial "dead, with systemd's default KillMode" 30 crash
"""


def test_a_fenced_pod_ends_when_its_agent_dies_or_restarts_without_an_apiserver(tmp_path: Path) -> None:
    output = DebianMachine(tmp_path / "machine").run(SCRIPT, 1500)
    print(output)
    assert dict(re.findall(r"^(.+): fenced pod (\w+), other pod runs", output, re.MULTILINE)) == {
        "killed": "ended",
        "restarted": "ended",
        "dead": "ended",
        "dead, with systemd's default KillMode": "runs",
    }
