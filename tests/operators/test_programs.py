"""Other people's programs in the pods of a lab. Each does its job in three stages, and is not deployed anew between."""

import base64
import json
import os
import signal
from contextlib import ExitStack
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from urllib.parse import quote

import pytest
from steersman.server.pki import Authority

from lab import network
from tests.e2e.cluster import EXAMPLE, command_of, cut_power, world
from tests.support.eventually import eventually_sync
from tests.support.lab_kubectl import kubectl_of
from tests.support.postgres import Writer, check_rows

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(3600)]

MANIFESTS = Path(__file__).with_name("manifests")
STAGES = ("healthy", "addon-restarted", "control-plane-lost")
BUSYBOX = "steersman.local/busybox:1"
WITHIN_S = 180


def soon(predicate):
    return eventually_sync(predicate, WITHIN_S, poll_s=1)


def apply(kubectl, *objects):
    kubectl("apply", "-f-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}).encode())


def field(kubectl, name, path):
    return kubectl("get", name, "--ignore-not-found", f"-ojsonpath={{{path}}}").decode()


def fetch(kubectl, service, path):
    """Return the body for a GET request to a Service from a node; empty if it fails."""
    url = f"http://{field(kubectl, f'service/{service}', '.spec.clusterIP')}{path}"
    return kubectl.lab.inside(kubectl.lab.lab.nodes[0], "curl", "-sf", "--noproxy", "*", "--max-time", "5", url).out


def deploy(kubectl):
    authority = Authority.create("webhooks", now=datetime.now(UTC))
    certificate, key = authority.issue("greetings", hosts=["greetings.default.svc"], now=datetime.now(UTC))
    content = {"tls.crt": certificate.decode(), "tls.key": key.decode()}
    apply(kubectl, {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "greetings"}, "stringData": content})
    for manifest in (EXAMPLE, *sorted(MANIFESTS.iterdir())):
        kubectl("apply", "-f-", stdin=manifest.read_bytes().replace(b"AUTHORITY", base64.b64encode(authority.pem())))


def wait_for_rollout(kubectl, name):
    kubectl.lab.steer("rollout", "status", name, "--timeout", f"{WITHIN_S}s")


@pytest.fixture(scope="module")
def kubectl(archives):
    with world() as lab:
        lab.up("--control-planes", "3", "--addons", "kube-api")
        for name in archives.keys() - {"conformance", "echo-basic"}:
            assert lab.run("image", "load", "--name", lab.name, str(archives[name]), timeout_s=900).code == 0
        with kubectl_of(lab) as run:
            deploy(run)
            yield run


def addons_of(lab):
    processes = (pid for control in lab.recorded_lab().controls for pid in network.processes(control.namespace))
    return {pid for pid in processes if "addons.kube_api" in command_of(pid)}


@pytest.fixture(scope="module", params=STAGES)
def stage(request, kubectl):
    lab = kubectl.lab
    with ExitStack() as healing:
        if request.param == "addon-restarted":
            killed = addons_of(lab)
            assert len(killed) == 3
            for pid in killed:
                os.kill(pid, signal.SIGKILL)
            soon(lambda: len(addons_of(lab) - killed) == 3)
        elif request.param == "control-plane-lost":
            cut_power(lab, lab.lab.control)
            healing.callback(lab.restore_power, lab.lab.control)
            soon(lambda: lab.run("get", "nodes").code == 0)
        yield request.param


def test_kopf_handles_changes_and_deletions(kubectl, stage):
    for text in ("one", "three"):
        note = {"apiVersion": "kopf.steersman.test/v1", "kind": "Note", "metadata": {"name": stage}}
        apply(kubectl, {**note, "spec": {"text": text}})
        soon(lambda text=text: field(kubectl, f"note/{stage}", ".status.length") == str(len(text)))
    kubectl("delete", "note", stage)
    assert f"deleted {stage}".encode() in kubectl("logs", "deploy/kopf")


def test_controller_runtime_admits_and_reconciles_under_a_new_leader(kubectl, stage):
    def greeting(name, text):
        kind = {"apiVersion": "go.steersman.test/v1", "kind": "Greeting"}
        return json.dumps({**kind, "metadata": {"name": name}, "spec": {"text": text}}).encode()

    def reconciler_of(name):
        wait_for_rollout(kubectl, "deploy/greetings")
        kubectl("create", "-f-", stdin=greeting(name, "hello"))
        soon(lambda: field(kubectl, f"configmap/{name}", ".data.text") == "hello")
        assert field(kubectl, f"greeting/{name}", ".metadata.labels.admitted") == "yes"
        return soon(lambda: field(kubectl, f"greeting/{name}", ".status.by"))

    leader = reconciler_of(f"{stage}-1")
    assert b"a greeting needs a text" in kubectl("create", "-f-", stdin=greeting("empty", ""), code=1)
    kubectl("delete", "pod", leader)
    assert reconciler_of(f"{stage}-2") != leader
    kubectl("delete", "greeting", f"{stage}-1")
    soon(lambda: not field(kubectl, f"configmap/{stage}-1", ".metadata.name"))


def test_prometheus_discovers_a_new_pod(kubectl, stage):
    script = "mkdir /w; echo 'answer 42' >/w/metrics; exec httpd -f -h /w"
    kubectl("run", stage, f"--image={BUSYBOX}", "--port=80", "--labels=scraped=yes", "--", "sh", "-c", script)
    query = quote(f'answer{{pod="{stage}"}}')
    soon(lambda: '"42"' in fetch(kubectl, "prometheus", f"/api/v1/query?query={query}"))


def test_traefik_serves_a_new_ingress(kubectl, stage):
    kubectl("delete", "ingress", "--all")
    soon(lambda: not fetch(kubectl, "traefik", "/"))
    kubectl("create", "ingress", stage, "--class=traefik", "--rule=/*=web:80")
    soon(lambda: "Hello from web-" in fetch(kubectl, "traefik", "/"))
    address = partial(field, kubectl, f"ingress/{stage}", ".status.loadBalancer.ingress[0].hostname")
    assert soon(address) == "edge.test"


def test_reloader_restarts_a_workload_whose_configuration_changes(kubectl, stage):
    name = f"reloaded-{stage}"
    wait_for_rollout(kubectl, "deploy/reloader")
    kubectl("create", "configmap", name, "--from-literal=a=1")
    kubectl("create", "deployment", name, f"--image={BUSYBOX}", "--replicas=0")
    kubectl("annotate", "deployment", name, f"configmap.reloader.stakater.com/reload={name}")
    before = field(kubectl, f"deploy/{name}", ".spec.template")
    kubectl("patch", "configmap", name, '-p={"data":{"a":"2"}}')
    soon(lambda: field(kubectl, f"deploy/{name}", ".spec.template") != before)


def test_a_csi_driver_with_sidecars_makes_mounts_and_deletes_a_volume(kubectl, stage):
    name = f"volume-{stage}"
    soon(lambda: "directories" in field(kubectl, "csinode/n1", ".spec.drivers"))
    wanted = {"storageClassName": "directories", "accessModes": ["ReadWriteOnce"]}
    wanted["resources"] = {"requests": {"storage": "1Mi"}}
    apply(kubectl, {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": wanted})
    for script in ("echo kept >/v/file", "grep kept /v/file"):
        container = {"name": "main", "image": BUSYBOX, "command": ["sh", "-c", script]}
        container["volumeMounts"] = [{"name": "v", "mountPath": "/v"}]
        spec = {"nodeName": "n1", "restartPolicy": "Never", "containers": [container]}
        spec["volumes"] = [{"name": "v", "persistentVolumeClaim": {"claimName": name}}]
        apply(kubectl, {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})
        soon(lambda: field(kubectl, f"pod/{name}", ".status.phase") == "Succeeded")
        kubectl("delete", "pod", name)
    volume = field(kubectl, f"pvc/{name}", ".spec.volumeName")
    kubectl("delete", "pvc", name)
    soon(lambda: not field(kubectl, f"pv/{volume}", ".metadata.name"))
    calls = [line for line in kubectl("logs", "ds/csi", "-c", "driver").decode().splitlines() if volume in line]
    assert calls and all("by sidecar" in line for line in calls)


def test_a_new_rabbitmq_joins_its_peers(kubectl, stage):
    members = 2 + STAGES.index(stage)
    kubectl("scale", "statefulset/rabbitmq", f"--replicas={members}")
    wait_for_rollout(kubectl, "statefulset/rabbitmq")
    status = kubectl("exec", "rabbitmq-0", "--", "rabbitmqctl", "cluster_status", "--formatter=json")
    assert len(json.loads(status)["running_nodes"]) == members


def test_patroni_loses_no_committed_row_with_the_node_of_its_primary(kubectl, stage):
    lab = kubectl.lab
    wait_for_rollout(kubectl, "statefulset/db")
    primary = field(kubectl, "endpoints/db", ".metadata.annotations.leader")
    victim = field(kubectl, f"pod/{primary}", ".spec.nodeName")
    nodes = {node.name: node for node in lab.lab.nodes}
    client = next(node for name, node in nodes.items() if name != victim)
    writer = Writer(lab, partial(lab.inside, client))
    soon(lambda: writer.ask("drop table if exists rows") is not None)
    try:
        check_rows(writer, [(f"power cut of {victim}", partial(cut_power, lab, nodes[victim]))], WITHIN_S)
        assert field(kubectl, "endpoints/db", ".metadata.annotations.leader") not in (primary, "")
    finally:
        lab.restore_power(nodes[victim])
    soon(lambda: writer.ask("select count(*) from pg_stat_replication") == "2\n")
