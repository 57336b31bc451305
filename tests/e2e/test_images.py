"""Images reach every node: pushed from the computer, or fetched from another registry once."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator

import pytest

from host.services import supervisor
from host.services.supervisor import Update
from lab import registry
from tests.e2e.cluster import world
from tests.e2e.computer import MIRROR, MIRROR_PORT, Computer, computer, image
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]


@pytest.fixture
def here() -> Iterator[Computer]:
    with world() as made, computer(made) as ready:
        yield ready


def run_on_every_node(here: Computer, name: str, reference: str) -> None:
    """Run a pod of an image on each node, all at once."""
    labels = {"app": name}
    container = {"name": "main", "image": reference, "command": ["sleep", "inf"]}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container], "terminationGracePeriodSeconds": 0}}
    manifest = here.folder / f"{name}.json"
    spec = {"selector": {"matchLabels": labels}, "template": template}
    manifest.write_text(
        json.dumps({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": name}, "spec": spec})
    )
    applied = here.steer("apply", "-f", str(manifest))
    assert applied.code == 0, applied.err
    ready = here.steer("rollout", "status", f"ds/{name}", "--timeout", "60s")
    assert ready.code == 0, here.steer("why", f"ds/{name}").out
    assert len(here.world.pods(f"app={name}")) == here.world.nodes


def wait_for_cache(here: Computer) -> None:
    """Wait until the cache listens. Nodes go to the registries themselves until then."""
    lab = here.world.lab
    connect = f"import socket; socket.create_connection(('{lab.control.address}', {registry.CACHE_PORT}), 3)"
    node = f"--net=/run/netns/{lab.nodes[0].namespace}"
    eventually_sync(lambda: here.run("nsenter", node, sys.executable, "-c", connect).code == 0, 60)


def test_an_image_is_fetched_once_for_all_nodes(here: Computer) -> None:
    here.serve_images("library/web", "library/other")
    done = here.steer("up", "--name", here.world.name)
    assert done.code == 0, done.err
    wait_for_cache(here)
    run_on_every_node(here, "web", "web")
    counts = here.downloads()
    assert {path.split("/")[2] for path in counts} == {"blobs", "manifests"}
    assert set(counts.values()) == {1}, counts

    # The nodes do not depend on the cache.
    supervisor.restart(Update(here.world.lab.control, (), (), (registry.CACHE,)))
    run_on_every_node(here, "other", "other")
    assert max(here.downloads().values()) == here.world.nodes


def test_a_pushed_image_runs_on_every_node(here: Computer) -> None:
    up = ("up", "--name", here.world.name, "--offline")
    done = here.steer(*up, "--registry-port", "5000")
    assert done.code == 0, done.err
    archive = here.folder / "app.tar"
    archive.write_bytes(image("registry.example/team/app:1"))
    pushed = here.steer("image", "push", str(archive), "--name", here.world.name)
    assert pushed.out == "localhost:5000/team/app:1\n", pushed.err
    run_on_every_node(here, "app", "localhost:5000/team/app:1")


@pytest.mark.long
@pytest.mark.parametrize("port", ["0", "5000"], ids=["without a cache", "through the cache"])
def test_images_come_from_a_mirror_with_credentials(here: Computer, port: str) -> None:
    here.serve_images("library/web")
    here.serve_mirror()
    before = here.downloads()
    mirror = f"{MIRROR}:{MIRROR_PORT}"
    config = here.folder / "registries.yaml"
    config.write_text(f"mirrors: {{docker.io: {{endpoint: ['https://{mirror}']}}}}")
    up = ("up", "--name", here.world.name, "--registry-port", port)
    assert here.steer(*up, "--registries", str(config)).code == 0
    # A running cluster takes new credentials and CAs.
    config.write_text(
        json.dumps(
            {
                "mirrors": {"docker.io": {"endpoint": [f"https://{mirror}"]}},
                "configs": {
                    mirror: {
                        "auth": {"username": "robot", "password": "secret"},
                        "tls": {"ca_file": str(here.folder / "mirror.crt")},
                    }
                },
            }
        )
    )
    # This attempt writes them, and fails before it restarts a service.
    failed = here.steer(*up, "--registries", str(config), "--listen", "192.0.2.99:6443")
    assert "is not an address of this computer" in failed.err
    changed = here.steer(*up, "--registries", str(config), "--listen", "off")
    assert changed.code == 0, changed.err
    if port != "0":
        wait_for_cache(here)
    run_on_every_node(here, "web", "web")
    assert here.downloads() == before
    fetches = here.downloads("mirror")
    assert max(fetches.values()) == (1 if port != "0" else here.world.nodes), fetches
