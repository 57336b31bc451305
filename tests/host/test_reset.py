"""`steer reset` and the data that has to stay."""

from pathlib import Path

import pytest

from tests.host.computers import computers
from tests.support.accidents import in_pod_with_claim, reboot, status
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root]
SUBPATH = "/var/lib/steersman/machine/nodeagent/pods/1/volume-subpaths/home"


@pytest.mark.parametrize(("link", "code"), [("steersman", 0), ("steersman/machine", 1)])
def test_mounted_files_stay_and_data_that_stays_is_named(tmp_path: Path, link: str, code: int) -> None:
    with computers(tmp_path, "reset") as (machine,):
        disk = machine.folder / "disk"
        photos = machine.folder / "photos"
        script = f"""
            mount -t tmpfs tmpfs /var/lib; mkdir -p {disk} {photos} $(dirname /var/lib/{link})
            ln -s {disk} /var/lib/{link}; touch {photos}/only-copy {disk}/foreign
            mkdir -p {SUBPATH}; mount --bind {photos} {SUBPATH}"""
        assert machine.run("sh", "-ec", script).code == 0
        done = machine.run(machine.steer_path, "reset", "--yes")
        assert (photos / "only-copy").exists() and (disk / "foreign").exists()
        assert (done.code, f"stays in {disk}" in done.err) == (code, bool(code)), done
        assert "volume-subpaths" not in machine.run("cat", "/proc/self/mountinfo").out
        assert "not part of a cluster" in machine.steer("reset")


@pytest.mark.e2e
@pytest.mark.timeout(900)
def test_a_recovery_keeps_containers_and_a_reset_keeps_volumes_on_request(tmp_path):
    with computers(tmp_path, "keep") as (machine,):
        machine.steer("init")
        in_pod_with_claim(machine, machine, "data", "echo precious >/data/word")
        in_pod_with_claim(machine, machine, "data", "touch /tmp/same-container")
        machine.steer("recover", "--new-cluster", "--yes")
        assert in_pod_with_claim(machine, machine, "data", "ls /tmp") == "same-container\n"
        assert not status(machine)
        assert "20Mi, of the claim default/data" in machine.steer("reset", "--keep-volumes", "--yes")
        reboot(machine)
        declined = machine.run("sh", "-c", f"echo n | {machine.steer_path} reset")
        assert declined.code and "DELETED" in declined.out and "default/data" in declined.out
        machine.steer("init")
        orphan = eventually_sync(lambda: machine.steer("get", "pv", "-o", "name").strip(), 200, 0.5)
        machine.steer("patch", orphan, "--type", "merge", "-p", '{"spec": {"claimRef": {"uid": null}}}')
        assert in_pod_with_claim(machine, machine, "data", "cat /data/word") == "precious\n"
