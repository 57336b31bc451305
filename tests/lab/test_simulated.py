"""Commands and workloads on one running cluster of `steer up --simulated`."""

import json
import os
import re
import signal
import socket
import ssl
import subprocess
from contextlib import closing
from http.client import HTTPSConnection

import pytest
import yaml
from steersman import config

from lab.simulated import ports, processes, state
from tests.docs import programs
from tests.e2e.cluster import EXAMPLE, REPOSITORY, STEER, is_ready
from tests.support.clients import GRPCURL
from tests.support.eventually import eventually_sync
from tests.support.simulated_cluster import simulated_world
from tests.support.steer_command import run_steer

FIRST_SCREEN = (REPOSITORY / "README.md").read_text().partition("\n## ")[0]
GATED = """
apiVersion: v1
kind: Pod
metadata: {name: gated}
spec:
  readinessGates: [{conditionType: example.com/open}]
  initContainers: [{name: first, image: any}, {name: sidecar, image: any, restartPolicy: Always}]
  containers: [{name: main, image: any}]
  volumes:
  - name: data
    ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}
"""


@pytest.fixture(scope="module")
def world():
    with simulated_world() as made:
        assert "No container runs" in made.up("--simulated", "--demo", "--node-grace-period=4").out
        yield made


def run(world, line):
    return run_steer(world.config, *line.split(), environment=world.environment)


def shell(world, line):
    environment = {**world.environment, "PATH": f"{world.folder}:{STEER.parent}:{os.defpath}"}
    return subprocess.check_output(["sh", "-ec", line], env=environment, text=True)


def test_the_commands_and_the_program_of_the_readme_run(world, tmp_path):
    lines = re.findall(r"^steer (?!dashboard).*", FIRST_SCREEN, re.M)
    assert lines
    for line in lines:
        assert "web" in shell(world, line)
    [program] = programs.programs_of("README.md", FIRST_SCREEN)
    assert re.fullmatch(r"(web-\S+ n\d Running\n){3}", programs.run(program, world.config, tmp_path))


@pytest.mark.long
@pytest.mark.needs("go")
def test_the_grpcurl_call_of_the_readme_lists_the_pods(world):
    subprocess.run(["go", "install", GRPCURL], env={**os.environ, "GOBIN": str(world.folder)}, check=True)
    [line] = re.findall(r"^eval .*grpcurl.*", FIRST_SCREEN, re.M)
    assert len(json.loads(shell(world, line))["items"]) == 3


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("get nodes", 0),
        ("status", 0),
        ("doctor", 0),
        ("logs deploy/web", 1),
        ("exec deploy/web -- true", 1),
        ("top nodes", 0),
        ("node shell n1", 1),
        ("addons enable ingress", 1),
        ("image load /proc/version", 1),
        ("build --base any", 1),
    ],
)
def test_commands_say_that_no_container_runs(world, line, code):
    done = run(world, line)
    assert done.code == code and re.search("no.container", done.out + done.err), done


def test_up_without_the_flag_and_flags_for_real_nodes_are_refused(world):
    assert "is simulated" in run(world, "up --offline").err
    done = run(world, "up --simulated --fresh --yes --dual-stack")
    assert done.code == 2 and "--dual-stack needs real nodes" in done.err
    assert world.pods()


def test_only_the_user_can_read_the_files(world):
    assert [path.stat().st_mode & 0o077 for path in (world.lab.home, world.config)] == [0, 0]


def test_up_restores_a_deleted_context_and_restarts_nothing(world):
    before = processes.find(world.lab)
    world.config.unlink()
    assert "already running" in run(world, "up --simulated").err
    assert world.pods() and processes.find(world.lab) == before


def test_a_context_of_another_cluster_is_not_replaced(tmp_path):
    with simulated_world() as other:
        foreign = config.Context("lab", f"unix:{tmp_path}/socket", token="the only copy")
        config.save(other.config, foreign)
        assert "is for another cluster" in run(other, "up --simulated").err
        assert config.load(other.config) == foreign


def test_pods_get_volumes_follow_readiness_gates_and_jobs_complete(world):
    world.steer("create", "job", "once", "--image=any")
    world.steer("apply", "-f", "-", stdin=GATED)
    eventually_sync(lambda: re.search("2/2 +Running", world.steer("get", "pod", "gated")))
    assert not is_ready(world.json("pod", "gated"))
    opened = {"status": {"conditions": [{"type": "example.com/open", "status": "True"}]}}
    world.steer("patch", "pod", "gated", "--subresource=status", "-p", json.dumps(opened))
    eventually_sync(lambda: is_ready(world.json("pod", "gated")))
    world.steer("delete", "pod", "gated")
    eventually_sync(lambda: not world.items("pv"))
    world.steer("wait", "job/once", "--for=condition=Complete", "--timeout=2m")
    world.steer("delete", "job", "once")


def test_undo_brings_a_deleted_deployment_back(world):
    world.steer("delete", "deploy/web")
    eventually_sync(lambda: not world.items("pods"))
    world.steer("undo", "deploy/web", "--yes")
    eventually_sync(lambda: len(world.pods()) == 3)


@pytest.mark.slow
def test_another_user_of_the_machine_reaches_the_addon_kube_api(world):
    assert run(world, "addons enable kube-api").code == 0
    assert world.run("users", "add", "ann", "--role=view", "-n", "default").code == 0
    written = yaml.safe_load((world.folder / "ann.kubeconfig").read_text())
    address = ports.address(state.read(world.lab), ports.KUBE_API_PORT)
    assert written["clusters"][0]["cluster"]["server"] == f"https://{address}"
    with closing(
        HTTPSConnection(address, context=ssl.create_default_context(cafile=world.lab.pki / "ca.crt"))
    ) as https:
        headers = {"Authorization": f"Bearer {written['users'][0]['user']['token']}"}
        https.request("GET", "/apis/apps/v1/namespaces/default/deployments/web", headers=headers)
        assert https.getresponse().status == 200
    assert run(world, "addons disable kube-api").code == 0
    assert "addons.kube_api" not in processes.find(world.lab).values()


@pytest.mark.slow
def test_the_pods_of_a_stopped_node_are_replaced_or_ready_again_when_it_returns(world):
    node = world.pods()[0]["spec"]["nodeName"]
    world.steer("run", "single", "--image=any", "--overrides", json.dumps({"spec": {"nodeName": node}}))
    eventually_sync(lambda: world.pods("run=single"))
    assert run(world, f"node stop {node}").code == 0
    status = run(world, "status")
    assert status.code == 1 and f"Stopped: {node}" in status.out
    eventually_sync(lambda: sum(pod["spec"]["nodeName"] != node for pod in world.pods()) == 3, 30, poll_s=0.2)
    eventually_sync(lambda: not world.pods("run=single"))
    assert run(world, f"node start {node}").code == 0
    eventually_sync(lambda: world.pods("run=single"))
    world.steer("delete", "pod", "single")


@pytest.mark.slow
def test_a_killed_cluster_whose_port_is_taken_returns_with_its_objects_and_gives_no_address_twice(world):
    uid = world.json("deploy/web")["metadata"]["uid"]
    port = int(config.load(world.config).server.rpartition(":")[2])
    pids = {module: pid for pid, module in processes.find(world.lab).items()}
    # The other services stay as orphans.
    for module in ("host.services.supervisord", "store", "apiserver"):
        os.kill(pids[module], signal.SIGKILL)
    eventually_sync(lambda: processes.has_ended(pids["apiserver"]))
    with socket.create_server(("127.0.0.1", port)):
        assert "has moved" in world.up("--simulated").err
    assert processes.find(world.lab).keys().isdisjoint(pids.values())
    assert world.json("deploy/web")["metadata"]["uid"] == uid
    world.steer("scale", "deploy/web", "--replicas=9")
    eventually_sync(lambda: len({pod["status"]["podIP"] for pod in world.pods()}) == 9)
    world.steer("scale", "deploy/web", "--replicas=3")


@pytest.mark.long
def test_a_restored_backup_runs_beside_the_original_until_down(world):
    world.steer("backup", "saved")
    world.steer("restore", "saved", "--name=copy")
    assert config.load(world.config).name == "copy"
    world.steer("delete", "-f", str(EXAMPLE))
    world.steer("down", "--name=copy")
    assert world.pods() and [each.name for each in world.lab.base.iterdir()] == ["lab"]


@pytest.mark.long
def test_a_start_that_fails_names_the_service_and_leaves_no_process():
    with simulated_world() as made:
        made.up("--simulated")
        made.steer("lab", "stop", "lab")
        (made.lab.pki / "sa.key").write_text("damaged")
        done = made.run("up", "--simulated")
        assert done.code == 1 and "apiserver: " in done.err and "sa.key" in done.err
        assert not processes.find(made.lab)


@pytest.mark.long
def test_down_ends_a_cluster_whose_directory_was_removed():
    with simulated_world() as made:
        made.up("--simulated")
        made.lab.home.rename(made.folder / "removed")
        made.steer("down")
        assert not processes.find(made.lab) and not made.config.exists()
