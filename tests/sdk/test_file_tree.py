"""Removal of directory trees."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from steersman._base import file_tree

REMOVE = """
import sys
from pathlib import Path
from steersman._base import file_tree
try:
    file_tree.remove(Path(sys.argv[1]))
except OSError as error:
    sys.exit(str(error))
"""


@pytest.fixture(autouse=True)
def users_file(tmp_path: Path):
    """Make a tree beside a user's file, which every test must leave."""
    (tmp_path / "disk/tree/volume").mkdir(parents=True)
    (tmp_path / "disk/tree/own").touch()
    (tmp_path / "link").symlink_to("disk")
    (tmp_path / "photos").mkdir()
    (tmp_path / "photos/only-copy").write_text("precious")
    yield
    assert (tmp_path / "photos/only-copy").read_text() == "precious"


def remove_after(folder: Path, script: str, *, without: str = "", then: str = ":") -> str:
    """Run commands and the removal in a mount namespace, without some capabilities; return the errors."""
    limit = f"setpriv --bounding-set={without} --inh-caps={without}" if without else ""
    script = f'{script}; {limit} "$0" -c "$1" link/tree; {then}'
    command = ["unshare", "--mount", "sh", "-ec", script, sys.executable, REMOVE]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True).stderr


def test_links_are_deleted_and_not_followed(tmp_path: Path) -> None:
    for link in ("disk/tree/inner", "disk/outer"):
        (tmp_path / link).symlink_to(tmp_path / "photos")
    for name in ("tree", "outer", "missing", "missing/too"):
        file_tree.remove(tmp_path / "link" / name)
    assert not list((tmp_path / "disk").iterdir())


def test_a_deep_and_wide_tree_is_deleted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(file_tree, "PENDING_MAX", 20)
    monkeypatch.chdir(tmp_path / "disk/tree")
    for number in range(70):
        Path(str(number), "inner").mkdir(parents=True)
    for _ in range(3000):
        Path("deep").mkdir()
        os.chdir("deep")
    os.chdir(tmp_path)
    file_tree.remove(Path("disk/tree"))
    assert not Path("disk/tree").exists()


@pytest.mark.root
@pytest.mark.parametrize(
    "script",
    [
        "mount --bind photos disk/tree/volume",
        "mount --bind photos disk/tree",
        "mount --bind photos/only-copy disk/tree/own",
        "mount --bind photos disk/tree/volume; mount -t tmpfs tmpfs disk/tree",
        r"""odd=disk/tree/$(printf 'a b\n\r\377\\c'); mkdir "$odd"; mount --bind photos "$odd" """,
    ],
    ids=["same disk", "top", "file", "covered", "odd name"],
)
def test_mounts_behind_a_link_are_unmounted(tmp_path: Path, script: str) -> None:
    assert remove_after(tmp_path, script) == ""
    assert not (tmp_path / "disk/tree").exists()


@pytest.mark.root
def test_the_originals_of_shared_mounts_stay_mounted(tmp_path: Path) -> None:
    script = (
        "mkdir -p home/usb; mount --bind --make-shared home home; mount --bind photos home/usb; "
        "mount --rbind home disk/tree/volume"
    )
    assert remove_after(tmp_path, script, then="cat home/usb/only-copy") == ""


@pytest.mark.root
def test_a_mount_that_stays_is_named_and_nothing_is_deleted(tmp_path: Path) -> None:
    said = remove_after(tmp_path, "mount --bind photos disk/tree/volume", without="-sys_admin")
    assert f"{tmp_path}/disk/tree/volume is still mounted" in said
    assert (tmp_path / "disk/tree/own").exists()


@pytest.mark.root
def test_a_mount_that_the_table_does_not_show_is_not_entered(tmp_path: Path) -> None:
    said = remove_after(tmp_path, "mount --bind photos disk/tree/volume; mount -t tmpfs tmpfs /proc")
    assert "busy: 'link/tree/volume'" in said


@pytest.mark.root
def test_a_file_that_stays_is_named_and_the_others_are_deleted(tmp_path: Path) -> None:
    script = "touch disk/tree/volume/foreign; chown 1 disk/tree/volume; chmod 500 disk/tree"
    assert "'link/tree/volume/foreign'" in remove_after(tmp_path, script, without="-dac_override")
    assert not (tmp_path / "disk/tree/own").exists()


def test_no_component_runs_rm_which_the_linter_cannot_see() -> None:
    root = Path(__file__).parents[2]
    folders = [root / "sdk", root / "cli", *(each.parent for each in root.glob("*/__init__.py"))]
    files = [file for folder in folders if folder.name != "tests" for file in folder.rglob("*.py")]
    removal = re.compile(r'"rm",\s*"-|\brm -\w*[rR]|[" ]-delete\b')
    found = {str(file.relative_to(root)) for file in files if removal.search(file.read_text())}
    # Scripts for the disks of new virtual machines, before Steersman is installed there.
    assert found == {"lab/qemu/software.py", "lab/uml/root.py"}
