"""Members of real etcd, which refuses changes for some seconds after a member has connected."""

import random
import subprocess
from contextlib import ExitStack
from datetime import UTC, datetime

import pytest

from host import certificates
from host.membership.store_members import StoreMembers
from host.plan import control_plane, identities
from host.plan.cluster_settings import ClusterSettings

pytestmark = pytest.mark.slow


def test_control_planes_join_and_leave_without_a_pause(tmp_path):
    # The ports are fixed, so the members get addresses of their own.
    network = f"127.{random.randrange(64, 255)}.{random.randrange(256)}"
    a, b, c = addresses = [f"{network}.{number}" for number in (1, 2, 3)]
    settings, pki = ClusterSettings(etcd=True), tmp_path / "pki"
    certificates.ensure_all({pki: identities.of_control_plane(settings, addresses)}, "test", a, datetime.now(UTC))
    members, started = StoreMembers([a], pki), {}

    with ExitStack() as stack:
        log = stack.enter_context((tmp_path / "log").open("wb"))

        def start(address):
            started[address] = address
            machine = control_plane.ControlPlane(settings, address, tmp_path / address, pki, pki, started, address != a)
            process = stack.enter_context(subprocess.Popen(control_plane.store(machine).command, stderr=log))
            stack.callback(process.kill)

        start(a)
        members.wait()
        for address in (b, c):
            members.add(address, has_one_learner=True)
            start(address)
            members.wait_for(address)
            members.promote()
        assert {each.address for each in members.all() if each.is_voter} == {a, b, c}
        members.remove(b)
        assert {each.address for each in members.all()} == {a, c}
