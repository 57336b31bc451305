"""The documented programs and the examples of every release run against today's code."""

import os
import subprocess
import sys
from contextlib import contextmanager

import pytest
import steersman
from steersman import kinds, testing, until
from steersman.core.v1 import Pod
from steersman.custom_resources import proto
from steersman.manifests import files

from tests.docs.programs import run
from tests.support.control_plane import plane_in_thread
from tests.support.released_programs import released_files, released_programs
from tools.releases import releases

EXAMPLES = {release.name: released_files(release, "examples") for release in releases()}


@pytest.fixture(scope="module")
def configuration():
    with plane_in_thread(nodes=["n1", "n2"]) as path:
        yield path


@pytest.mark.parametrize("program", [p for p in released_programs() if p.needs != "cluster"], ids=str)
def test_a_documented_program_prints_the_documented_output(program, configuration, tmp_path):
    printed = run(program, configuration, tmp_path)
    if program.output is not None:
        assert printed == program.output


def apply(api, path):
    return [api.resource(type(each.obj)).apply(each.obj, field_manager="test") for each in files.read([str(path)])]


@contextmanager
def running(path, configuration, *flags):
    """Run an example as its reader does; it has to end in order on SIGTERM."""
    environment = {**os.environ, "STEERCONFIG": str(configuration)}
    process = subprocess.Popen([sys.executable, path, *flags], env=environment, stderr=subprocess.PIPE, text=True)
    try:
        yield
    finally:
        process.terminate()
        errors = process.communicate(timeout=60)[1]
        assert process.returncode == 0, errors


def website(api, configuration, path):
    # Later releases need a namespace for the election.
    is_elected = "steersman.runtime" in path.read_text()
    with running(path, configuration, *["--leader-elect"] * is_elected):
        [site] = apply(api, path.with_name("site.yaml"))
        status = until.field("metadata.annotations.example.org/status", "2 of 2 ready")
        api.configmaps.wait(site, status, timeout_s=60)
        assert api.services.get("hello").spec.ports[0].port == 80
        if is_elected:
            assert api.leases.get("website-controller").spec.holder_identity
        api.configmaps.delete(site)
        api.services.wait("hello", until.deleted(), timeout_s=60)
        api.deployments.wait("hello", until.deleted(), timeout_s=60)


def scheduler(api, configuration, path):
    for node, price in (("n1", "9"), ("n2", "1")):
        api.nodes.patch(node, {"metadata": {"labels": {"example.org/price": price}}})
    spec = {"scheduler_name": "cheapest", "containers": [{"name": "main", "image": "web:1"}]}
    with running(path, configuration):
        pod = api.pods.create(Pod(metadata={"generate_name": "cheap-"}, spec=spec))
        assert api.pods.wait(pod, until.ready(), timeout_s=60).spec.node_name == "n2"
    api.pods.delete(pod)


def backups(api, configuration, path):
    [definition] = apply(api, path.with_name("backup.proto"))
    api.customresourcedefinitions.wait(definition, until.condition("Established"), timeout_s=60)
    kind = proto.kind(path.with_name("backup.proto"))
    try:
        with running(path, configuration):
            spec = {"claim": "data", "schedule": "0 3 * * *", "image": "copy:1"}
            backup = api.resource(kind).create(kind.message(metadata={"generate_name": "nightly-"}, spec=spec))
            job = api.cronjobs.wait(f"backup-{backup.metadata.name}", until.exists(), timeout_s=60)
            assert job.spec.schedule == "0 3 * * *"
    finally:
        kinds.remove(kind)


SCENARIOS = {
    "examples/website/controller.py": website,
    "examples/scheduler/cheapest.py": scheduler,
    "examples/backups/controller.py": backups,
}


@pytest.mark.parametrize(
    ("release", "name"), [(release, name) for release in EXAMPLES for name in EXAMPLES[release] if name.endswith(".py")]
)
def test_an_example_does_its_work(release, name, configuration, tmp_path):
    for each, text in EXAMPLES[release].items():
        (tmp_path / each).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / each).write_text(text)
    with steersman.sync.connect(configuration) as api:
        SCENARIOS[name](api, configuration, tmp_path / name)


@pytest.mark.parametrize(
    ("release", "name"),
    [(release, name) for release in EXAMPLES for name in EXAMPLES[release] if name.endswith(".yaml")],
)
def test_the_manifests_of_an_example_are_accepted(release, name):
    manifests = files.parse(EXAMPLES[release][name], name)

    async def main():
        async with testing.control_plane("apiserver") as plane:
            return [await plane.api.resource(type(each.obj)).create(each.obj) for each in manifests]

    created = testing.run_virtual(main())
    assert created
    assert all(each.metadata.uid for each in created)
