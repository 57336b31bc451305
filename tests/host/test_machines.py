"""`steer init`, `join`, `restart` and `reset` on computers of their own."""

from __future__ import annotations

import json
import re
import sys
from datetime import UTC, datetime
from pathlib import Path

import pytest
import steersman
from steer.helm.helm import PROGRAM as HELM
from steersman.server.pki import Authority

from host.membership.join_token import JoinToken, point
from tests.host.computers import Computer, computers, copy_current_build, earlier_build, run_at_switch
from tests.support.eventually import eventually_sync
from tests.support.installations import ready_nodes, tokens

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.timeout(900)]

ROOT = Path(__file__).resolve().parent.parent.parent
EXAMPLE = ROOT / "examples" / "web.yaml"
CHART = Path(__file__).with_name("chart")
PLAIN_HELM = ROOT / "tests" / "cli" / "helm" / "plain_helm.sh"
NGINX_MODULES = "/usr/lib/nginx/modules"


def running_pods(computer: Computer) -> set[str]:
    """Return the running pods of the system."""
    rows = [line.split() for line in computer.steer("get", "pods", "-n", "kube-system").splitlines()[1:]]
    return {name for name, _, status, *_ in rows if status == "Running"}


def answers(computer: Computer, address: str) -> bool:
    return computer.run("curl", "--silent", "--fail", "--max-time", "2", f"http://{address}/").code == 0


def from_outside(computer: Computer, host: str, address: str = "") -> str:
    """Return what the ingress of a control plane, or at an address, answers to a request for a host, over TLS."""
    place = ("--resolve", f"{host}:443:{address or computer.address}", f"https://{host}/")
    # No authority has signed the certificate.
    return run_at_switch(
        computer, "curl", "--insecure", "--silent", "--fail", "--max-time", "2", *place, environment={}
    ).out


def answers_by_name(computer: Computer, address: str = "") -> bool:
    return "Hello from web-" in from_outside(computer, "web.example.com", address)


def reaches_rest_api(computer: Computer, control: Computer) -> bool:
    """Return whether a client with a pod's token gets an answer from the Service `kubernetes`."""
    address = control.steer("get", "service", "kubernetes", "-o", "jsonpath={.spec.clusterIP}").strip()
    credentials = ("--oauth2-bearer", control.steer("create", "token", "default").strip())
    curl = ("curl", "--silent", "--max-time", "2", "--cacert", "/etc/steersman/pki/ca.crt", *credentials)
    return "gitVersion" in computer.run(*curl, f"https://{address}/version").out


def measured_nodes(computer: Computer) -> set[str]:
    """Return the nodes whose metrics the database of a control plane collects."""
    done = computer.run("curl", "--silent", "http://127.0.0.1:8428/api/v1/targets?state=active")
    targets = json.loads(done.out)["data"]["activeTargets"] if done.out else []
    return {each["labels"].get("node") for each in targets if each["health"] == "up"} - {None}


def test_three_commands_make_a_cluster_that_survives_the_loss_of_any_computer(tmp_path: Path) -> None:
    with computers(tmp_path, "a", "b", "c", "d") as (a, b, c, d):
        credentials = "configs: {registry.example: {auth: {username: robot, password: s3cret}}}"
        a.run("sh", "-c", f"mkdir -p /etc/steersman && echo '{credentials}' >/etc/steersman/registries.yaml")
        control, node = tokens(a.steer("init", "--load-balancers", "198.18.2.128/27"))
        # Joined before the other control planes, it learns of them from the cluster.
        d.steer("join", a.address, node)
        assert "2 control planes" in b.steer("join", a.address, control)
        # Its store has no vote yet.
        b.steer("restart")
        c.steer("join", a.address, control)
        assert ready_nodes(b) == {"a", "b", "c", "d"}
        assert all("s3cret" in each.run("cat", "/etc/steersman/registries.yaml").out for each in (b, d))
        b.steer("apply", "-f", str(EXAMPLE))
        b.steer("wait", "deploy/web", "--for", "condition=Available", "--timeout", "60s")
        service = b.steer("get", "service", "web", "-o", "jsonpath={.spec.clusterIP}").strip()
        eventually_sync(lambda: all(answers(each, service) for each in (a, b, c, d)), 30)
        b.steer("patch", "service", "web", "--patch", '{"spec": {"type": "LoadBalancer"}}')
        balancer = "198.18.2.129"
        outside = ("curl", "--silent", "--fail", "--max-time", "2", f"http://{balancer}/")
        eventually_sync(lambda: run_at_switch(a, *outside, environment={}).code == 0, 60)

        assert c.run("mount", "-t", "tmpfs", "tmpfs", NGINX_MODULES).code == 0
        enabled = a.run(a.steer_path, "addons", "enable", "ingress")
        assert enabled.code == 0 and "c: missing requirements: packages of the addon ingress" in enabled.err, enabled
        assert c.run("umount", NGINX_MODULES).code == 0
        b.steer("create", "ingress", "web", "--rule", "web.example.com/*=web:80")
        eventually_sync(lambda: all(answers_by_name(each) for each in (a, b, c)), 60)
        eventually_sync(lambda: re.search(r"ingress +enabled", c.steer("addons", "list")), 30)
        c.steer("addons", "enable", "dashboard", "metrics", "kube-api")
        eventually_sync(lambda: reaches_rest_api(d, b), 30)
        eventually_sync(lambda: "<title>" in from_outside(a, "dashboard.steersman.internal"), 30)
        eventually_sync(lambda: measured_nodes(b) == {"a", "b", "c", "d"}, 60)

        config = "/etc/steersman/pki/nodeagent.config"
        eventually_sync(lambda: all(each.address in d.run("cat", config).out for each in (a, b, c)), 30)

        a.cut_power()
        b.steer("scale", "deploy/web", "--replicas", "4", timeout_s=60)
        eventually_sync(lambda: ready_nodes(c) == {"b", "c", "d"}, 90)
        b.steer("wait", "deploy/web", "--for", "jsonpath={.status.readyReplicas}=4", "--timeout", "120s")
        eventually_sync(lambda: answers(d, service), 30)
        eventually_sync(lambda: reaches_rest_api(d, b), 60)
        eventually_sync(lambda: run_at_switch(b, *outside, environment={}).code == 0, 60)
        # The ingress has a load balancer, which moves to another control plane.
        entry = b.steer("get", "ingress", "web", "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}").strip()
        assert entry == "198.18.2.130"
        eventually_sync(lambda: answers_by_name(b, entry), 60)

        assert b.steer("store", "member", "list").count("voter") == 3

        a.switch_on()
        a.steer("start")
        eventually_sync(lambda: ready_nodes(a) == {"a", "b", "c", "d"}, 60)
        assert a.steer("get", "nodes").count("control-plane") == 3
        # As an earlier version could have written it.
        probe = "{.spec.template.spec.containers[0].readinessProbe.periodSeconds}"
        change = {"name": "ingress", "readinessProbe": {"periodSeconds": 3}}
        patch = json.dumps({"spec": {"template": {"spec": {"containers": [change]}}}})
        a.steer("patch", "daemonset", "ingress", "-n", "kube-system", "--patch", patch)
        a.steer("restart")
        assert a.steer("get", "daemonset", "ingress", "-n", "kube-system", "-o", f"jsonpath={probe}").strip() == "2"
        assert "RUNNING" in a.steer("status")

        assert c.run("mountpoint", "/var/log/pods").code == 0
        c.steer("reset", "--yes")
        assert "/var/log/" not in c.run("cat", "/proc/mounts").out
        assert ready_nodes(a) == {"a", "b", "d"}
        eventually_sync(lambda: measured_nodes(b) == {"a", "b", "d"}, 60)
        assert (
            not c.run("ls", "-A", "/etc/steersman", "/var/lib/steersman")
            .out.replace("/etc/steersman:", "")
            .replace("/var/lib/steersman:", "")
            .strip()
        )
        # It can join again at once, if it has what the addons need.
        [again] = tokens(a.steer("token", "create", "--control-plane"))
        assert c.run("mount", "-t", "tmpfs", "tmpfs", NGINX_MODULES).code == 0
        assert "apt install nginx-light" in refusal(c, "join", b.address, again)
        assert c.run("umount", NGINX_MODULES).code == 0
        c.steer("join", b.address, again)
        assert ready_nodes(a) == {"a", "b", "c", "d"}
        # The first machine leaves too, although it was there before all others.
        a.steer("reset", "--yes")
        assert ready_nodes(b) == {"b", "c", "d"}


def workloads(computer):
    """Return the containers of each pod with their restarts, and the revisions of all workloads."""
    items = json.loads(computer.steer("get", "pods,replicasets,controllerrevisions", "-o", "json"))["items"]
    containers = {
        each["metadata"]["uid"]: [
            (status.get("containerID"), status.get("restartCount", 0), [*status["state"]])
            for status in each["status"].get("containerStatuses", ())
        ]
        for each in items
        if each["kind"] == "Pod"
    }
    return containers, {(each["metadata"]["name"], each.get("revision")) for each in items if each["kind"] != "Pod"}


def test_an_upgrade_restarts_no_pod_and_clients_do_not_notice_it(tmp_path: Path, monkeypatch) -> None:
    # The chart has no template expressions.
    monkeypatch.setenv(HELM, str(PLAIN_HELM))
    with computers(tmp_path, "a", "b", "c") as (a, b, c):
        build = earlier_build(tmp_path / "earlier")
        for each in (a, b, c):
            each.install(build)
        control, _ = tokens(a.steer("init"))
        b.steer("join", a.address, control)
        c.steer("join", a.address, control)
        assert c.steer("store", "member", "list").count("voter") == 3
        c.steer("apply", "-f", str(EXAMPLE))
        c.steer("install", "shop", str(CHART))
        # Three of the Deployment, three of the DaemonSet, and one each of the StatefulSet and the Job.
        eventually_sync(lambda: c.steer("get", "pods").count("1/1") == 8, 90)
        c.steer("exec", "db-0", "--", "sh", "-c", "echo kept >/data/file")
        containers, revisions = workloads(c)
        service = c.steer("get", "service", "web", "-o", "jsonpath={.spec.clusterIP}").strip()
        eventually_sync(lambda: answers(c, service), 30)
        # Clients of the earlier version.
        programs = build / "tests" / "e2e"
        writer = c.start(sys.executable, str(programs / "writer.py"), "/etc/steersman/user.config", "steersman")
        reader = c.start(sys.executable, str(programs / "traffic.py"), f"http://{service}/cgi-bin/index.cgi", "0.02")
        for program in (writer, reader):
            assert program.stdout is not None and program.stdout.readline() == "started\n"
        current = copy_current_build(tmp_path / "current")
        for replicas, each in enumerate((a, b, c), 4):
            each.install(current)
            each.steer("restart")
            # Both versions work together.
            c.steer("scale", "deploy/web", "--replicas", str(replicas))
            c.steer("rollout", "status", "deploy/web", "--timeout", "60s")
        written, read = (json.loads(program.communicate("", timeout=60)[0]) for program in (writer, reader))
        assert written["count"] > 100 and not written["failures"] and not written["lost"], written
        assert read["sent"] > 100 and not read["failed"], read

        reported = c.steer("get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.kubeletVersion}")
        assert reported.split() == [f"steersman-{steersman.__version__}"] * 3
        c.steer("upgrade", "shop", str(CHART))
        c.steer("label", "deploy/web", "statefulset/db", "daemonset/agent", "job/import", "pvc/data-db-0", "new=yes")
        assert c.steer("exec", "db-0", "--", "cat", "/data/file") == "kept\n"
        containers_now, revisions_now = workloads(c)
        # They say why a pod was deleted, if the test fails.
        print(c.steer("events", "-A"))
        assert ({uid: containers_now.get(uid) for uid in containers}, revisions_now) == (containers, revisions)
        assert len(containers_now) == len(containers) + 3


def test_a_cluster_is_restored_from_its_backup_on_another_computer(tmp_path: Path) -> None:
    with computers(tmp_path, "a", "b") as (a, b):
        a.run("sh", "-c", "mkdir -p /etc/steersman && echo 'mirrors: {}' >/etc/steersman/registries.yaml")
        a.steer("init", "--cluster-name", "shop", "--run-mode", "static-pods")
        services = ("store", "apiserver", "scheduler", "controllers")
        eventually_sync(lambda: running_pods(a) == {f"steersman-{name}-a" for name in services}, 20)
        a.steer("restart")
        assert "WAITING" not in a.steer("status")
        a.steer("create", "secret", "generic", "kept", "--from-literal", "word=abc")
        file = str(tmp_path / "monday.backup")
        a.steer("backup", file)
        a.cut_power()
        assert "is not a backup" in refusal(b, "init", "--from-backup", "/etc/hostname")
        b.steer("init", "--from-backup", file)
        assert b.steer("get", "secret", "kept", "-o", "jsonpath={.data.word}").strip() == "YWJj"
        assert "'shop'" in b.steer("status") and ready_nodes(b) >= {"b"}
        assert b.run("cat", "/etc/steersman/registries.yaml").out == "mirrors: {}\n"
        # Its keys are the old ones, so what they have signed is valid.
        [token] = tokens(b.steer("token", "create"))
        assert token
        b.steer("reset", "--yes")
        assert not b.run("ls", "/etc/steersman/manifests").out


def test_three_control_planes_run_on_etcd_and_take_changed_settings_when_they_restart(tmp_path: Path) -> None:
    with computers(tmp_path, "a", "b", "c") as (a, b, c):
        assert "needs a fixed IPv6 address" in refusal(a, "init", "--dual-stack")
        assert "with a port and no path" in refusal(a, "init", "--log-export-url", "collector")
        control, _ = tokens(a.steer("init", "--store", "etcd"))
        b.steer("join", a.address, control)
        c.steer("join", a.address, control)
        assert c.steer("store", "member", "list").count("voter") == 3
        assert " bytes" in b.steer("backup", "/var/lib/steersman/monday.backup")

        assert "keeps its settings" in a.run(a.steer_path, "init", "--store", "steersman").err
        assert "steer restart on each machine" in a.steer("init", "--node-grace-period", "77")
        # This one has not seen the change, and must not take it back.
        b.steer("init")
        c.steer("restart")
        assert "--node-monitor-grace-period=77 " in c.run("ps", "-eww", "-o", "args").out

        a.cut_power()
        eventually_sync(lambda: b.run(b.steer_path, "label", "--overwrite", "node", "b", "written=yes").code == 0, 60)


def refusal(computer: Computer, *words: str) -> str:
    """Run `steer`, which has to fail without a traceback and without a change; return its error."""
    done = computer.run(computer.steer_path, *words)
    assert done.code in (1, 2) and "error: " in done.err and "internal" not in done.err, done
    assert computer.run("sh", "-c", "ls -A /etc/steersman /var/lib/steersman").out.split() == [
        "/etc/steersman:",
        "/var/lib/steersman:",
    ]
    return done.err


@pytest.mark.long
def test_a_self_hosted_control_plane_starts_again_after_a_power_cut(tmp_path: Path) -> None:
    with computers(tmp_path, "a") as (a,):
        a.steer("init", "--run-mode", "self-hosted")
        a.steer("create", "configmap", "kept")
        assert not a.run("ls", "/etc/steersman/manifests").out, "the cluster runs its control plane"
        a.cut_power()
        a.switch_on()
        a.steer("start")
        a.steer("get", "configmap", "kept")
        kinds = a.steer("get", "daemonsets,deployments", "-n", "kube-system", "-o", "name").split()
        assert len(kinds) == 4, kinds
        eventually_sync(lambda: len(running_pods(a)) == 4, 60)
        a.steer("restart")


def test_a_computer_that_cannot_join_is_refused_before_anything_is_changed(tmp_path: Path) -> None:
    with computers(tmp_path, "a", "b") as (a, b):
        _, token = tokens(a.steer("init"))
        identifier, secret, authority = token.split(".")
        other = Authority.create("other", now=datetime.now(UTC))
        for wrong, reason in (
            ("abc", "does not begin with"),
            (f"{identifier}.{secret}", "ends after the bootstrap token"),
            (token[:-5], "not complete"),
            (f"zzzzzz.{secret}.{authority}", "the bootstrap token is not valid"),
            (
                str(JoinToken(f"{identifier}.{secret}", point(other.certificate))),
                "the token is for a different cluster",
            ),
        ):
            assert reason in refusal(b, "join", a.address, wrong)
        assert "a node named 'a' already exists" in refusal(b, "join", a.address, token, "--name", "a")
        assert "does not have" in refusal(b, "join", a.address, token, "--address", "10.9.9.9")
        assert "not a valid node name" in refusal(b, "join", a.address, token, "--name", "b_b")
        assert "overlap" in refusal(b, "init", "--pod-network", "10.96.0.0/12")
        assert "there is no addon 'ingres'" in refusal(b, "init", "--addons", "ingres")
        a.steer("token", "delete", identifier)
        assert "the bootstrap token is not valid" in refusal(b, "join", a.address, token)
        listen = f"import socket, sys; server = socket.create_server(('{b.address}', 10250)); sys.stdin.read()"
        with b.start("python3", "-c", listen) as server:
            eventually_sync(lambda: ":10250" in b.run("ss", "-ltn").out, 10)
            assert "port 10250 for the node agent: it is in use" in refusal(b, "init")
            server.communicate()
        [token] = tokens(a.steer("token", "create"))
        b.steer("join", a.address, token)
        assert "pki/nodeagent.pem" in b.steer("certificates", "list")
        assert "is not on this machine" in b.run(b.steer_path, "certificates", "renew").err
        a.steer("init", "--log-level", "warning")
        b.steer("restart")
        assert "--log-level=warning" in b.run("ps", "-eww", "-o", "args").out
        assert "a member of the cluster 'steersman' already" in b.run(b.steer_path, "join", a.address, token).err
