"""A PostgreSQL with a claim goes through all accidents of docs/recovery.md, with the commands of that page."""

from __future__ import annotations

import time

import pytest

from tests.faults.cluster.database import DATABASE
from tests.host.computers import PREFIX, SWITCH, computers
from tests.support import replaced_python
from tests.support.accidents import apply, failure, follow_page, reboot, reissue_identities, shell, status
from tests.support.eventually import eventually_sync
from tests.support.installations import ready_nodes, tokens

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

IMAGE = "steersman.local/busybox:1"
CTR = "ctr --address /var/lib/steersman/machine/containerd.sock --namespace k8s.io"


class Database:
    """Adds a row and an object after each accident, and finds all earlier ones. Its client is on another machine."""

    def __init__(self, control, node):
        # No registry has this image, so the database starts only while the node keeps its images.
        shell(node, f"{CTR} images tag {IMAGE} steersman.local/database:1")
        place = f"nodeSelector: {{kubernetes.io/hostname: {node.name}}}\n      containers:"
        image = "steersman.local/database:1\n        imagePullPolicy: Never"
        apply(control, DATABASE.replace(IMAGE, image).replace("containers:", place))
        self._address = control.steer("get", "service", "db", "-o", "jsonpath={.spec.clusterIP}").strip()
        self._accidents = []
        self._ask(control, "create table if not exists rows (accident text primary key)")

    def _ask(self, client, statement):
        connection = f"host={self._address} user=app dbname=postgres connect_timeout=2"
        command = ("psql", connection, "--no-psqlrc", "--tuples-only", "-c", statement)
        return eventually_sync(lambda: (done := client.run(*command)).code == 0 and done.out, 200)

    def add_row(self, client, accident):
        self._ask(client, f"insert into rows values ('{accident}') on conflict do nothing")

    def rows(self, client):
        return set(self._ask(client, "select accident from rows").split())

    def check(self, control, accident):
        self._accidents.append(accident)
        self.add_row(control, accident)
        control.steer("create", "configmap", accident)
        control.steer("get", "configmaps", *self._accidents)
        assert self.rows(control) >= set(self._accidents)


def voters(control):
    rows = [line.split() for line in control.steer("store", "member", "list").splitlines()[1:]]
    return {name: url for _, name, url, role in rows if role == "voter"}


def assert_whole(a, b, c, d):
    assert voters(b) == {each.name: f"https://{each.address}:2380" for each in (a, b, c)}
    eventually_sync(lambda: ready_nodes(c) == {each.name for each in (a, b, c, d)}, 60)


def one_control_plane_is_gone(database, a, b, c, d):
    a.cut_power()
    eventually_sync(lambda: not status(b), 60)
    assert "is not lost" in failure(b, "recover", "--new-cluster", "--yes")
    database.check(b, "gone")


def all_addresses_change(database, a, b, c, d):
    """The first machine that is repaired has missed the last writes, and two machines exchange their addresses."""
    reboot(a, b, c, d, addresses=(f"{PREFIX}.11", c.address, b.address, f"{PREFIX}.14"))
    assert "steer recover --server" in status(d) and "steer recover" in failure(a, "start")
    follow_page("All addresses have changed", [a, b, c, d], is_first_alone=True)
    assert_whole(a, b, c, d)
    database.check(a, "moved")
    a.steer("exec", "db-0", "--", "true")


def one_address_changes(database, a, b, c, d):
    c.address = f"{PREFIX}.13"
    shell(c, f"ip address flush eth0; ip address add {c.address}/24 dev eth0; ip route add default via {SWITCH}")
    assert "steer recover" in failure(c, "doctor", "--machine-only")
    follow_page("One address has changed", [a, b, c, d])
    assert_whole(a, b, c, d)
    database.check(c, "renumbered")


def the_majority_is_lost(database, a, b, c, d):
    reboot(b, c)
    eventually_sync(lambda: "steer recover --new-cluster" in status(a), 60)
    assert "no quorum" in failure(a, "backup", "/run/stale.backup")
    follow_page("The majority is lost", [a, b, c, d])
    database.check(a, "majority")


def the_former_majority_returns(database, a, b, c, d):
    """At first, the two reach the node but not their successor."""
    eventually_sync(lambda: "server-name: generation-" in shell(d, "cat /etc/steersman/pki/nodeagent.config"), 60)
    for each in (b, c, d):
        shell(each, f"ip route add unreachable {a.address}")
    with b.start(b.steer_path, "start") as starting:
        c.steer("start")
    assert starting.returncode == 0 and "majority" not in b.steer("get", "configmaps")
    assert "no apiserver serves this machine" in status(d)
    for each in (b, c, d):
        shell(each, f"ip route delete unreachable {a.address}")
    eventually_sync(lambda: not any(":6443" in shell(each, "ss -ltn") for each in (b, c)), 60)
    assert "Join it again: steer recover" in status(b)
    follow_page("A former control plane returns", [a, b, c, d])
    assert_whole(a, b, c, d)
    database.check(b, "returned")


def a_backup_is_restored(database, a, b, c, d):
    a.steer("backup", "/run/monday.backup")
    database.add_row(a, "after-backup")
    container = f"{{name: main, image: '{IMAGE}', command: [sleep, '7777']}}"
    spec = f"{{nodeName: {d.name}, terminationGracePeriodSeconds: 0, containers: [{container}]}}"
    apply(a, f"{{apiVersion: v1, kind: Pod, metadata: {{name: later}}, spec: {spec}}}")
    eventually_sync(lambda: "sleep 7777" in shell(d, "ps -eo args"), 60)
    a.steer("delete", "configmap", "moved")
    follow_page("Restore a backup", [a, b, c, d], backup="/run/monday.backup")
    assert_whole(a, b, c, d)
    eventually_sync(lambda: "sleep 7777" not in shell(d, "ps -eo args"), 60)
    database.check(c, "restored")
    assert "after-backup" in database.rows(a)


def two_years_pass(database, a, b, c, d):
    reboot(a, b, c, d)
    reissue_identities(a, [a, b, c, d], days_ago=730)
    assert "expired" in status(a) and "steer join" in failure(d, "start")
    follow_page("Certificates have expired", [a, b, c, d], is_first_alone=True)
    assert_whole(a, b, c, d)
    database.check(a, "expired")


def python_is_replaced(database, a, b, c, d):
    replaced_python.upgrade_distribution(d)
    assert "install.sh" in d.run(replaced_python.STEER, "status").err
    replaced_python.repair(d)
    database.check(b, "python")


def test_a_database_keeps_every_row_through_all_accidents(tmp_path):
    with computers(tmp_path, "row-a", "row-b", "row-c", "row-d") as machines:
        a, b, c, d = machines
        control, node = tokens(a.steer("init"))
        for each, token in ((b, control), (c, control), (d, node)):
            each.steer("join", a.address, token)
        database = Database(a, d)
        for accident in (
            one_control_plane_is_gone,
            all_addresses_change,
            one_address_changes,
            the_majority_is_lost,
            the_former_majority_returns,
            a_backup_is_restored,
            two_years_pass,
            python_is_replaced,
        ):
            began_s = time.monotonic()
            accident(database, *machines)
            print(f"{accident.__name__}: {time.monotonic() - began_s:.0f} s")
        assert [status(each) for each in machines] == [""] * 4
        assert "needs no repair" in b.steer("recover")
