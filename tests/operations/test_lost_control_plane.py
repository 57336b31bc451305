"""No command depends on the first control plane."""

import json
from types import SimpleNamespace

import pytest
from steersman import config

from tests.e2e.cluster import world
from tests.host.computers import STEER, computers, run_at_switch
from tests.host.ssh import serve_ssh
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """A lab of three control planes and a node, whose first control plane is off, and a spare machine."""
    folder = tmp_path_factory.mktemp("shop")
    with computers(folder, *(f"lost-{each}" for each in "abcde")) as machines:
        a, b, c, node, spare = machines
        serve_ssh(folder, *machines)
        file = folder / "shop.yaml"
        listed = "".join(f"- {{host: {each.address}, control-plane: true}}\n" for each in (a, b, c))
        file.write_text(f"name: shop\nsteer: {STEER}\nssh-config: ssh\nmachines:\n{listed}- {{host: {node.address}}}\n")

        def run(*words):
            return run_at_switch(a, str(STEER), *words, environment={"STEERCONFIG": str(folder / "config")})

        def steer(*words):
            done = run(*words)
            assert done.code == 0, done
            return done.out

        steer("lab", "up", str(file))
        join = a.steer("token", "create").split()[1:]
        a.cut_power()
        eventually_sync(lambda: "NotReady" in run("get", "node", a.name).out, 120)
        yield SimpleNamespace(a=a, b=b, node=node, spare=spare, file=file, run=run, steer=steer, join=join)


def test_a_copy_of_its_administrators_files_reaches_apiserver_and_scheduler(shop, tmp_path):
    files = shop.a.folder / "etc"
    copy = tmp_path / "config"
    copy.write_text((files / "user.config").read_text().replace("/etc/steersman", str(files)))
    pod = {"containers": [{"name": "c", "image": "localhost/none", "resources": {"requests": {"cpu": "999"}}}]}
    manifest = tmp_path / "pod.json"
    manifest.write_text(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "huge"}, "spec": pod}))
    shop.steer("--config", str(copy), "apply", "-f", str(manifest))
    explained = shop.run("--config", str(copy), "why", "pod/huge")
    assert shop.b.name in explained.out and not explained.err, explained


def test_addons_backups_and_the_store_use_another_control_plane(shop, tmp_path):
    enabled = shop.run("addons", "enable", "kube-api")
    assert enabled.code == 0 and f"{shop.a.name} is unreachable" in enabled.err, enabled
    shop.steer("addons", "disable", "kube-api", "--name", "shop")
    shop.steer("backup", str(tmp_path / "backup"))
    assert shop.b.steer("store", "member", "list").count("voter") == 3


def test_commands_for_all_machines_serve_the_others_and_name_the_lost_one(shop):
    renewed = shop.run("certificates", "renew", "pki/scheduler.pem")
    assert (renewed.code, renewed.out.count("renewed")) == (1, 2) and shop.a.address in renewed.err, renewed
    checked = shop.run("doctor")
    assert checked.code == 1 and f"✗ machine {shop.a.address}" in checked.out and "✓ DNS" in checked.out, checked


def test_a_node_that_joined_through_it_restarts(shop):
    shop.node.steer("restart")


def test_machines_join_with_its_command_and_through_the_lab(shop):
    shop.spare.steer(*shop.join)
    shop.spare.steer("reset", "--yes")
    shop.steer("delete", "node", shop.spare.name)
    shop.steer("lab", "add-node", str(shop.file), shop.spare.address)
    again = shop.run("lab", "up", str(shop.file))
    assert again.code == 1 and shop.a.address in again.err, again
    assert shop.a.address in config.load(shop.file.with_name("config")).server


def test_a_lab_of_namespaces_works_without_its_first_control_plane(tmp_path):
    with world(1) as made:
        made.up("--nodes", "1", "--control-planes", "3")
        made.steer("lab", "cut", made.name, "control")
        made.steer("backup", str(tmp_path / "backup"))
        made.steer("addons", "enable", "kube-api")
        assert "✓ DNS" in made.run("doctor").out
        # As steer why prints it, without the name of the lab.
        made.steer("node", "start", "control")
