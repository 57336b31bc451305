"""`steer restart` on a machine whose services stop and start slowly."""

import sys

import pytest

from tests.host.computers import STEER, computers
from tests.support.installations import ready_nodes, tokens

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.timeout(900)]

# The agent hangs, so it is killed without reporting its stop, and the next one starts after the node would be lost.
SLOW_RESTART = """
import os, signal, time
from steer.main import main
from host.services.supervisor import Supervisor

restart = Supervisor.restart

def slowly(self, name):
    if name == "nodeagent":
        os.kill(next(each.pid for each in self.states() if each.name == name), signal.SIGSTOP)
        time.sleep(15)
    restart(self, name)

Supervisor.restart = slowly
main(["restart"])
"""


def test_a_node_whose_agent_cannot_report_its_stop_does_not_count_as_lost(tmp_path):
    heartbeat = 'jsonpath={.status.conditions[?(@.type=="Ready")].lastHeartbeatTime}'
    with computers(tmp_path, "a", "b") as (a, b):
        _, token = tokens(a.steer("init"))
        b.steer("join", a.address, token)
        status = '{.status.conditions[?(@.type=="Ready")].status}{"\\n"}'
        watch = a.start(
            str(STEER), "--config=/etc/steersman/user.config", "get", "node", "b", "--watch", "-o", f"jsonpath={status}"
        )
        assert watch.stdout.readline() == "True\n"
        before = a.steer("get", "node", "b", "-o", heartbeat)
        done = b.run(sys.executable, "-c", SLOW_RESTART)
        assert done.code == 0, done.err
        assert a.steer("get", "node", "b", "-o", heartbeat) > before, "the new agent has reported"
        assert ready_nodes(a) == {"a", "b"}
        a.cut_power()
        assert "Unknown" not in watch.communicate(timeout=60)[0]
