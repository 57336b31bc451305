"""A patient lab, and starts that fail."""

from __future__ import annotations

import pytest

from tests.e2e.cluster import command_of, world

pytestmark = [pytest.mark.root, pytest.mark.e2e]


def test_a_patient_lab_has_long_leases_and_a_start_ends_when_the_node_agent_keeps_failing() -> None:
    with world(1) as made:
        made.up("--nodes", "1", "--patient", "--no-cloud")
        [node], name = made.lab.nodes, ("--name", made.name)
        durations = {
            lease["metadata"]["namespace"]: lease["spec"]["leaseDurationSeconds"]
            for lease in made.items("leases", "-A")
        }
        assert durations == {"kube-system": 35, "kube-node-lease": 200}
        for machine, service in ((node, "nodeagent"), (made.lab.control, "controllers")):
            assert "--node-heartbeat-interval=5" in command_of(made.process_of(machine, service))

        made.steer("node", "stop", node.name, *name)
        # A start replaces an identity whose certificate is damaged, so only the key is.
        identity = node.pki / "nodeagent.pem"
        identity.write_text(identity.read_text().replace("PRIVATE KEY", "NOTHING"))
        failed = made.run("node", "start", node.name, *name)
        assert failed.code == 1
        assert "a service of n1 failed again and again" in failed.err
        assert "n1/nodeagent: " in failed.err
