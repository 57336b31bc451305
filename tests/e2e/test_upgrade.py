"""`steer up` on the labs of releases, whose checkout has been updated while they run."""

import subprocess
import sys

import pytest
import steersman

from tests.e2e.cluster import EXAMPLE, is_ready, world
from tests.host.computers import copy_current_build, earlier_build
from tests.support.eventually import eventually_sync
from tools.releases import releases

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(600)]

FIRST, *LATER = releases()
POD = """
apiVersion: v1
kind: Pod
metadata: {name: keeper, labels: {app: keeper}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: keeper
      image: steersman.local/busybox:1
      command: [sleep, inf]
      volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, %s}]
"""
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---"""


def start_release(made, release, *flags):
    """Start a lab of a release with the example, a Secret and a file in a volume; then update its checkout."""
    code = earlier_build(made.folder / "code", release.commit)
    # The first release finds its command by an entry point, and its labs are always offline.
    program = "from lab.commands import up; up()" if release == FIRST else "from steer.main import main; main()"
    words = flags if release == FIRST else ("up", "--offline", *flags)
    subprocess.run(
        [sys.executable, "-c", program, *words, f"--name={made.name}", "--nodes=1"],
        env=made.environment | {"PYTHONPATH": f"{code}:{code / 'sdk'}:{code / 'cli'}"},
        cwd=made.folder,
        check=True,
        timeout=180,
    )
    made.steer("apply", "-f", str(EXAMPLE))
    made.steer("create", "secret", "generic", "kept", "--from-literal", "word=abc")
    keeper = POD % "emptyDir: {}" if release == FIRST else CLAIM + POD % "persistentVolumeClaim: {claimName: data}"
    made.steer("apply", "-f", "-", stdin=keeper)
    eventually_sync(lambda: len(made.pods("app")) == 4, 90)
    made.steer("exec", "keeper", "--", "sh", "-c", "echo kept >/data/file")
    copy_current_build(code)


def containers(made):
    """Return the container of each ready pod."""
    pods = filter(is_ready, made.items("pods"))
    return {pod["metadata"]["uid"]: pod["status"]["containerStatuses"][0]["containerID"] for pod in pods}


def assert_whole_and_current(made, pods):
    eventually_sync(lambda: made.run("exec", "keeper", "--", "cat", "/data/file").out == "kept\n", 90)
    eventually_sync(lambda: containers(made).keys() == pods.keys(), 90)
    assert len(made.items("replicasets")) == 1
    assert made.json("secret", "kept")["data"] == {"word": "YWJj"}
    assert made.json("node", "n1")["status"]["nodeInfo"]["kubeletVersion"] == f"steersman-{steersman.__version__}"
    assert made.steer("version").count(steersman.__version__) == 2
    request = ("curl", "--silent", "--fail", "--max-time", "2", made.service_url())
    eventually_sync(lambda: made.inside(made.lab.nodes[0], *request).code == 0, 60)
    eventually_sync(lambda: made.run("status", "--name", made.name).code == 0, 30)
    assert "already running" in made.up().out


@pytest.mark.parametrize("release", LATER, ids=lambda release: release.name)
@pytest.mark.parametrize("control_planes", [1, 3])
def test_a_running_lab_is_upgraded_and_its_containers_run_on(release, control_planes):
    with world(1) as made:
        start_release(made, release, f"--control-planes={control_planes}")
        before = containers(made)
        assert steersman.__version__ in made.up().err
        assert_whole_and_current(made, before)
        assert containers(made) == before


@pytest.mark.parametrize("release", LATER, ids=lambda release: release.name)
def test_a_stopped_lab_starts_with_its_objects_and_volumes(release):
    with world(1) as made:
        start_release(made, release)
        before = containers(made)
        made.steer("lab", "stop", made.name)
        made.up()
        assert_whole_and_current(made, before)


@pytest.mark.parametrize("store", ["steersman", "etcd"])
def test_a_running_lab_of_the_first_release_is_left_alone_and_starts_after_a_stop(store):
    with world(1) as made:
        start_release(made, FIRST, f"--store={store}")
        before, state = containers(made), made.lab.state.read_bytes()
        for words in (("up", "--offline", "--name"), ("lab", "up", "--offline")):
            refused = made.run(*words, made.name)
            assert refused.code == 1 and f"steer lab stop {made.name} && steer up --name {made.name}" in refused.err
        assert (containers(made), made.lab.state.read_bytes()) == (before, state)
        assert made.steer("exec", "keeper", "--", "cat", "/data/file") == "kept\n"

        made.steer("lab", "stop", made.name)
        made.up()
        assert_whole_and_current(made, before)
        address = [{"addresses": [str(made.lab.control.address)], "conditions": {"ready": True}}]
        eventually_sync(lambda: made.json("endpointslice", "kubernetes")["endpoints"] == address, 90)
