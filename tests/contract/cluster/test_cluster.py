"""Settings and commands have their effect with every driver. `./dev test -m long` adds uml, qemu and Compose.

One file, because each file gets clusters of its own.
"""

import json
import re
import tarfile
from collections import Counter

import pytest

from tests.e2e.cluster import EXAMPLE, is_ready
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.timeout(3600)]

DUAL = """
apiVersion: v1
kind: Service
metadata: {name: dual}
spec:
  type: LoadBalancer
  ipFamilyPolicy: RequireDualStack
  selector: {app: web}
  ports: [{name: http, port: 80, targetPort: 8080}]
"""
ISOLATED = """
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: web}
spec:
  podSelector: {matchLabels: {app: web}}
  ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]
"""


def families(addresses):
    return ["IPv6" if ":" in each else "IPv4" for each in addresses]


def test_pods_and_services_have_addresses_of_both_families(cluster):
    cluster.apply(EXAMPLE.read_text())
    cluster.apply(DUAL)
    cluster.steer("rollout", "status", "deploy/web", "--timeout", "300s")
    pods = [pod for pod in cluster.json("pods", "-l", "app=web")["items"] if is_ready(pod)]
    for pod in pods:
        assert families(each["ip"] for each in pod["status"]["podIPs"]) == ["IPv4", "IPv6"]
    nodes = {pod["spec"]["nodeName"] for pod in pods}
    assert len(nodes) == 2
    client = pods[0]["metadata"]["name"]
    cluster_ips = cluster.json("service", "dual")["spec"]["clusterIPs"]
    assert families(cluster_ips) == ["IPv4", "IPv6"]

    def answers(address):
        host = f"[{address}]" if ":" in address else address
        command = f"for i in $(seq 20); do timeout 5 wget -q -O - http://{host}/cgi-bin/index.cgi; done"
        return Counter(re.findall(r"on (\S+)", cluster.run("exec", client, "--", "sh", "-c", command).out))

    for address in cluster_ips:
        eventually_sync(lambda address=address: answers(address).keys() == nodes, 120)
    looked_up = cluster.run("exec", client, "--", "nslookup", "dual.default.svc.cluster.local").out
    assert set(cluster_ips) <= set(re.findall(r"^Address: (\S+)$", looked_up, re.M))

    def balanced():
        status = cluster.json("service", "dual").get("status", {})
        return [each["ip"] for each in status.get("loadBalancer", {}).get("ingress", [])]

    outside = eventually_sync(balanced, 120)
    assert families(outside) == ["IPv4", "IPv6"]

    def is_greeted():
        url = f"http://[{outside[1]}]/cgi-bin/index.cgi"
        return "Hello" in cluster.on_control_plane("timeout", "2", "busybox", "wget", "-qO-", url)

    eventually_sync(is_greeted, 60)
    cluster.apply(ISOLATED)
    eventually_sync(lambda: not is_greeted(), 60)
    for address in cluster_ips:
        assert sum(answers(address).values()) == 20, "pods with the label are admitted in both families"


def test_a_directory_becomes_an_image_on_every_node(cluster):
    # Compose runs steer in a container, whose working directory is a copy of the repository.
    directory = str(EXAMPLE.parent) if cluster.name else "examples"
    done = cluster.run("build", directory, "--base", "steersman.local/busybox:1", "--", "cat", EXAMPLE.name)
    assert done.code == 0, done.err
    image = re.search(r"loaded (\S+) into \S+, \S+", done.out + done.err)[1]
    cluster.steer("run", "built", "--image", image, "--restart=Never")
    eventually_sync(lambda: "kind: Deployment" in cluster.run("logs", "built").out, 300, poll_s=0.5)


def test_the_logs_of_containers_reach_the_collector(cluster):
    image = re.search(r"image: (\S+)", EXAMPLE.read_text())[1]
    cluster.steer("run", "talker", "--image", image, "--restart=Never", "--command", "--", "echo", "exported")
    eventually_sync(lambda: cluster.logs.exists() and "exported\n" in cluster.logs.read_text(), 120)


def test_etcd_is_the_store_and_the_controllers_have_the_grace_period(cluster):
    processes = cluster.processes()
    assert re.search(r"^\S*etcd --name=", processes, re.M) and " -m store " not in processes
    assert "--node-monitor-grace-period=77 " in processes


def test_certificates_are_listed_and_renewed_while_the_cluster_serves(cluster):
    listed = cluster.manage("certificates", "list").out
    assert re.search(r"^(pki/)?apiserver.pem +kube-apiserver ", listed, re.M), listed
    renewed = cluster.manage("certificates", "renew")
    assert "apiserver.pem renewed" in renewed.out and "ca.crt" not in renewed.out, renewed
    cluster.steer("create", "configmap", "after-renewal")


# By command: a pattern of its output.
COMMANDS = {
    "status": r"apiserver +RUNNING",
    "backup {file}": r"backup: \d+ bytes",
    "addons list": r"ingress +disabled",
    "addons disable ingress": "addon ingress disabled",
    "certificates renew pki/scheduler.pem": "pki/scheduler.pem renewed",
    "doctor --machine-only": r"[✓!] (services|machine \S+): ",
}


# Without a name, the short variant runs one command that reads and one that destroys.
TABLE = [
    pytest.param(command, naming, marks=[pytest.mark.long] * (naming == "absent" and "addons" not in command))
    for command in COMMANDS
    for naming in ("right", "unknown", "absent")
]


@pytest.mark.parametrize(("command", "naming"), TABLE)
def test_a_command_acts_on_the_cluster_that_is_meant_or_refuses(cluster, command, naming, tmp_path):
    if not cluster.name:
        pytest.skip("a container of Compose has one cluster, and no --name")
    flags = {"right": ["--name", cluster.name], "unknown": ["--name", "trial"], "absent": []}[naming]
    for kind, run in cluster.operators.items():
        file = tmp_path / f"{kind}.backup"
        done = run(*command.format(file=file).split(), *flags)
        if naming == "unknown":
            assert (done.code, done.out, file.exists()) == (1, "", False), (kind, done)
            assert "'trial' does not exist" in done.err and cluster.name in done.err
        elif naming == "absent" and "disable" in command and kind == "lab":
            assert done.code == 2 and f"--name {cluster.name}" in done.err, done
        else:
            assert done.code == 0 and re.search(COMMANDS[command], done.out), (kind, done)
            if "{file}" in command:
                with tarfile.open(file) as archive:
                    saved = json.load(archive.extractfile(archive.next()))
                assert saved.get("cluster", saved)["name"] == cluster.name and file.stat().st_mode & 0o077 == 0
