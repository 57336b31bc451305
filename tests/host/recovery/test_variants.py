"""Recoveries that are interrupted, of damaged files, and of clusters with other settings."""

from __future__ import annotations

import itertools
import re
import sys

import pytest

from tests.host.computers import PREFIX, computers
from tests.support.accidents import apply, failure, in_pod_with_claim, reboot, reissue_identities, shell, status
from tests.support.eventually import eventually_sync
from tests.support.installations import ready_nodes, tokens

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

STORE = "/var/lib/steersman/machine/store"
LOGS = "/var/lib/steersman/machine/logs/store.log /var/lib/steersman/machine/nodeagent/logs/*/store/*.log"
BACKUP = "/var/lib/steersman/monday.backup"
DAMAGE = f"for file in {STORE}/member/wal/*.wal; do dd if=/dev/urandom of=$file bs=4k count=2 conv=notrunc; done"
# Runs steer, and kills it before its nth rename of a file that a recovery depends on.
KILLED = """
import os, sys
from steer.main import main
left = int(sys.argv.pop(1))
def count(event, arguments):
    global left
    if event == "os.rename" and str(arguments[1]).endswith(("/steersman/machine.json", "/member", "/apiserver.pem")):
        if not (left := left - 1):
            os._exit(77)
sys.addaudithook(count)
main()
"""


def is_killed(computer, step, *words):
    done = computer.run(sys.executable, "-c", KILLED, str(step), *words, timeout_s=400)
    assert done.code in (0, 77), done
    return done.code == 77


def objects(computer):
    names = computer.steer("get", "configmaps", "-o", "jsonpath={.items[*].metadata.name}").split()
    return set(names) - {"kube-root-ca.crt"}


def revision(computer):
    return int(computer.steer("create", "configmap", "probe", "-o", "jsonpath={.metadata.resourceVersion}"))


def test_a_restore_and_a_join_survive_a_power_cut_at_each_step(tmp_path):
    with computers(tmp_path, "cut-a", "cut-b") as (a, b):
        b.steer("join", a.address, tokens(a.steer("init"))[0])
        a.steer("create", "configmap", "monday")
        a.steer("backup", BACKUP)
        restore = ("recover", "--from-backup", BACKUP, "--yes")
        revisions = []
        for step in itertools.count(2):
            revisions.append(revision(a))
            if not is_killed(a, step, *restore):
                break
            reboot(a)
            assert f"repeat it: steer recover --from-backup {BACKUP}" in failure(a, "start")
            printed = a.steer(*restore)
            if is_killed(b, step, "recover"):
                reboot(b)
                b.steer("recover")
            assert objects(a) == objects(b) == {"monday"} and not status(b)
        assert step > 6 and revisions == sorted(set(revisions))
        # The copy is the state before the command that was interrupted, not before its repetition.
        a.steer(*printed.split("former objects: steer ")[1].splitlines()[0].split(), "--yes")
        assert objects(a) == {"monday", "probe"}


def test_damaged_stores_and_keys_are_replaced(tmp_path):
    with computers(tmp_path, "bad-a", "bad-b", "bad-c") as (a, b, c):
        control, _ = tokens(a.steer("init"))
        b.steer("join", a.address, control)
        c.steer("join", a.address, control)
        a.steer("create", "secret", "generic", "kept", "--from-literal", "word=abc")
        a.steer("backup", BACKUP)
        for machine, damage in ((a, f"rm -r {STORE}"), (b, DAMAGE)):
            reboot(machine)
            shell(machine, damage)
            assert "steer recover" in failure(machine, "start")
            machine.steer("recover")
            assert machine.steer("store", "member", "list").count("voter") == 3
        rows = [line.split() for line in a.steer("store", "member", "list").splitlines()]
        a.steer("store", "member", "remove", next(row[0] for row in rows if row[1] == c.name))
        assert "was removed" in status(c)
        c.steer("recover")
        assert c.steer("store", "member", "list").count("voter") == 3

        shell(a, f"head -c 5000 {BACKUP} >/run/cut.backup")
        assert "damaged" in failure(a, "recover", "--from-backup", "/run/cut.backup", "--yes")
        assert not status(a)
        reboot(a, b, c)
        shell(a, f"{DAMAGE}; rm -r /etc/steersman/pki")
        assert "--from-backup" in failure(a, "start")
        assert "--from-backup" in failure(a, "recover", "--new-cluster", "--yes")
        a.steer("recover", "--from-backup", BACKUP, "--yes")
        assert a.steer("get", "secret", "kept", "-o", "jsonpath={.data.word}").strip() == "YWJj"


@pytest.mark.parametrize("flag", ["--store=etcd", "--run-mode=static-pods", "--run-mode=self-hosted"])
def test_a_learner_survives_moves_and_is_restored(tmp_path, flag):
    with computers(tmp_path, "var-a", "var-b") as (a, b):
        b.steer("join", a.address, tokens(a.steer("init", flag, "--addons", "kube-api", timeout_s=400))[0])
        a.steer("create", "configmap", "monday")
        a.steer("backup", str(tmp_path / "monday.backup"))
        reboot(a)
        eventually_sync(lambda: "--new-cluster" in status(b), 60)
        b.steer("recover", "--new-cluster", "--yes")
        before = revision(b)
        b.steer("recover", "--from-backup", str(tmp_path / "monday.backup"), "--yes")
        assert objects(b) == {"monday"} and revision(b) > before
        reboot(b, addresses=(f"{PREFIX}.12",))
        reissue_identities(b, [b], days_ago=-30)
        b.steer("recover")
        a.steer("recover", "--server", b.address)
        assert ready_nodes(a) == {a.name, b.name} and objects(a) == {"monday", "probe"}
        eventually_sync(lambda: b.run("curl", "--insecure", f"https://{b.address}:6445/").code == 0, 90)
        shell(b, f"mv {STORE} {STORE}.lost; kill -9 $(ss -Hltnp sport :2379 | grep -o 'pid=[0-9]*' | cut -c5-)")
        eventually_sync(lambda: "see steer status" in shell(b, f"cat {LOGS} || true"), 90, 1)
        assert "--from-backup" in status(b)


def test_a_backup_that_is_older_than_volumes_and_nodes_is_restored_here_and_elsewhere(tmp_path):
    with computers(tmp_path, "old-a", "old-b", "old-c") as (a, b, c):
        _, token = tokens(a.steer("init", "--load-balancers", f"{PREFIX}.128/27"))
        in_pod_with_claim(a, a, "deleted", "echo precious >/data/word")
        a.steer("backup", BACKUP)
        a.steer("delete", "pod/deleted", "pvc/deleted")
        eventually_sync(lambda: not a.steer("get", "pv", "-o", "name"), 60, 1)
        # It takes the pod addresses that the next node gets after the restore.
        apply(a, "{apiVersion: v1, kind: Node, metadata: {name: retired}}")
        b.steer("join", a.address, token)
        in_pod_with_claim(a, b, "later", "echo recent >/data/word")

        a.steer("recover", "--from-backup", BACKUP, "--yes")
        assert in_pod_with_claim(a, a, "deleted", "cat /data/word") == "precious\n"
        eventually_sync(lambda: b.name in ready_nodes(a), 90, 1)
        a.steer("annotate", "node", b.name, "steersman.io/adopt-volumes=true", "--overwrite")
        [orphan] = eventually_sync(lambda: re.findall(r"orphan-\w+", a.steer("get", "pv")), 90, 1)
        a.steer("patch", "pv", orphan, "--type", "merge", "-p", '{"spec": {"claimRef": {"uid": null}}}')
        assert in_pod_with_claim(a, b, "later", "cat /data/word") == "recent\n"
        address = a.steer("get", "pod", "later", "-o", "jsonpath={.status.podIP}").strip()
        assert address.startswith(a.steer("get", "node", b.name, "-o", "jsonpath={.spec.podCIDR}").split("0/")[0])

        apply(
            a, "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, ports: [{port: 80}]}}"
        )
        eventually_sync(lambda: f"{PREFIX}.129" in a.steer("get", "service", "web"), 90, 1)
        a.steer("backup", str(tmp_path / "last.backup"))
        a.cut_power()
        c.steer("init", "--from-backup", str(tmp_path / "last.backup"))
        assert a.address not in shell(c, "cat /etc/steersman/pki/*.config /etc/steersman/user.config")
        c.steer("recover", "--new-cluster", "--yes")
        b.steer("recover", "--server", c.address)
        assert in_pod_with_claim(c, b, "later", "cat /data/word") == "recent\n"
        c.steer("init", "--load-balancers", f"{PREFIX}.192/27")
        c.steer("restart")
        eventually_sync(lambda: f"{PREFIX}.193" in c.steer("get", "service", "web"), 90, 1)
