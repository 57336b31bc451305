"""The directories in which log collectors find the logs of containers."""

from types import SimpleNamespace

import pytest
from steersman._base import file_tree, mount_table

from component_base import log_mounts, mounts
from nodeagent.cri.log_links import LogLinks
from nodeagent.cri.runtime import PodIdentity
from nodeagent.paths import NodePaths

pytestmark = pytest.mark.root


@pytest.fixture
def paths(tmp_path):
    (tmp_path / "machine/nodeagent").mkdir(parents=True)
    yield NodePaths(tmp_path / "machine/nodeagent")
    mount_table.unmount_below(tmp_path)


@pytest.mark.parametrize("name", ["web", "w" * 200], ids=["short", "long"])
def test_the_log_of_a_container_of_an_earlier_release_is_linked_while_it_exists(paths, tmp_path, name):
    log = paths.log("shop", name, "u", "main", 3)
    log.parent.mkdir(parents=True)
    log.write_text("line")
    runtime = SimpleNamespace(containers=[SimpleNamespace(name="main", attempt=3, id="a" * 64)])
    pods = [(PodIdentity(uid="u", namespace="shop", name=name), runtime)]
    links = LogLinks(paths, tmp_path / "log")
    for _ in range(2):
        links.mount()
        links.reconcile(pods)
    assert len(mount_table.below(tmp_path)) == 2
    [link] = tmp_path.glob(f"log/containers/{name}_shop_main-a*.log")
    assert (link.readlink(), link.read_text()) == (tmp_path / f"log/pods/shop_{name}_u/main/3.log", "line")
    with pytest.raises(OSError, match="Read-only"):
        link.write_text("")
    log.unlink()
    links.reconcile(pods)
    assert not link.is_symlink()


@pytest.mark.parametrize("fate", [lambda _: None, file_tree.remove, lambda path: path.rename(f"{path}.old")])
def test_files_and_mounts_of_other_programs_stay(paths, tmp_path, fate):
    pods = tmp_path / "log/pods"
    pods.mkdir(parents=True)
    mounts.mount_tmpfs(pods)
    (pods / "of-k3s").touch()
    log_mounts.mount(paths.root, pods.parent)
    fate(paths.root.parent)
    for _ in range(2):
        log_mounts.unmount(paths.root, pods.parent)
    assert sorted(pods.parent.rglob("*")) == [pods, pods / "of-k3s"]
