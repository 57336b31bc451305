"""`steer reset` on machines whose data is on another disk."""

from pathlib import Path

import pytest

from tests.host.computers import computers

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
