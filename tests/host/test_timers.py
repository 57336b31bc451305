"""The timers of a cluster, as its services read them from their flags."""

import pytest
from steersman.coordination.v1 import Lease
from steersman.rules.nodes.heartbeats import INTERVAL, MISSING_MAX
from steersman.testing import control_plane as running_control_plane

from controllers import flags
from host.membership import shared_settings
from host.plan import control_plane
from host.plan.cluster_settings import ClusterSettings
from host.settings import MachineSettings, SettingsError
from store.config import StoreConfig


@pytest.mark.parametrize(
    ("values", "silent_s", "crashed_s"),
    [
        ({}, 9.5, 40),
        ({"patient": True}, 75, 200),
        ({"node_grace_s": 120}, 120, 120),
        ({"node_grace_s": 40}, 40, 40),
        ({"node_grace_s": 120, "patient": True}, 120, 120),
    ],
)
def test_a_node_has_the_grace_period_of_the_manual(values, silent_s, crashed_s):
    machine = MachineSettings("a", "127.0.0.1", ClusterSettings(**values), members={"a": "127.0.0.1"})
    given = flags.parser().parse_args(control_plane.controllers(machine.control_plane).command[3:])
    assert MISSING_MAX * given.node_heartbeat_interval + given.node_lost_grace_period == silent_s
    assert given.node_monitor_grace_period == crashed_s


def test_a_lease_is_renewed_several_times_within_a_short_grace_period():
    assert "--node-lease-renew-interval=2s" in ClusterSettings(node_grace_s=8).timers.flags("nodeagent")


def test_a_patient_leader_of_the_store_is_heard_in_time_by_members_that_are_not():
    patient = dict(flag.split("=") for flag in ClusterSettings(patient=True).timers.flags("store"))
    assert 3 * int(patient["--heartbeat-interval"]) <= StoreConfig.election_s * 1000


async def test_patience_does_not_change_while_a_node_runs_an_earlier_release():
    async with running_control_plane() as plane:
        await shared_settings.publish(plane.api, ClusterSettings())
        lease = await plane.api.leases.create(Lease(metadata={"name": "old", "namespace": "kube-node-lease"}))
        with pytest.raises(SettingsError, match="earlier release: old; upgrade"):
            await shared_settings.change(plane.api, {"patient": True})
        lease.metadata.annotations[INTERVAL] = "1"
        await plane.api.leases.update(lease)
        await shared_settings.change(plane.api, {"patient": True})
        assert (await shared_settings.with_changes(plane.api, ClusterSettings())).patient
