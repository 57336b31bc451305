"""`steer operator` and the program that it writes, without nodes."""

import os
import subprocess
import sys
from contextlib import nullcontext

import pytest
import yaml
from steer.operators import scaffold
from steersman import errors, testing

from tests.docs.programs import REPOSITORY


@pytest.fixture
def project(cluster, tmp_path):
    cluster.steer("operator", "init", str(tmp_path), "--kind", "Battery")
    return tmp_path


def test_the_manual_shows_the_program_and_it_has_ten_lines():
    program = scaffold.render("Greeting", "example.com")["controller.py"]
    assert program in (REPOSITORY / "docs/operators.md").read_text()
    assert len([line for line in program.splitlines() if line]) == 10


def test_no_file_is_overwritten(cluster, tmp_path):
    (tmp_path / "crd.yaml").write_text("mine")
    assert cluster.run("operator", "init", str(tmp_path)).code == 1
    assert {each.name: each.read_text() for each in tmp_path.iterdir()} == {"crd.yaml": "mine"}


@pytest.mark.slow
def test_the_written_test_passes(project):
    done = subprocess.run([sys.executable, project / "test_controller.py"], capture_output=True, text=True)
    assert done.stdout.endswith("passed\n"), done.stderr


@pytest.mark.slow
def test_the_rules_follow_from_an_asynchronous_set_up_and_its_flags(cluster, namespace, tmp_path):
    (tmp_path / "controller.py").write_text(
        "import steersman\n"
        "async def setup(manager, *, secret_name='a'):\n"
        "    manager.allow('secret', 'get', namespace='kube-system', name=secret_name)\n"
        "    manager.informer(steersman.core.v1.Node)\n"
        "steersman.run_controller('reader', setup)\n"
    )
    words = ("operator", "deploy", str(tmp_path), "-n", namespace, "--image", "localhost/a:1")
    printed = cluster.steer(*words, "--print", "--", "--secret-name", "b")
    rules = {
        each["metadata"].get("namespace"): each["rules"] for each in yaml.safe_load_all(printed) if "rules" in each
    }
    assert rules[None] == [{"apiGroups": [""], "resources": ["nodes"], "verbs": ["get", "list", "watch"]}]
    assert rules["kube-system"] == [
        {"apiGroups": [""], "resources": ["secrets"], "resourceNames": ["b"], "verbs": ["get"]}
    ]
    assert {each["resources"][0] for each in rules[namespace]} == {"leases"}

    cluster.steer("create", "serviceaccount", "reader", "-n", namespace)
    done = cluster.run(*words)
    assert (done.code, done.out) == (1, "")
    assert "serviceaccount/reader exists, and does not belong to this operator" in done.err


@pytest.mark.slow
def test_a_program_without_its_definition_exits_and_names_it(cluster, project):
    command = [sys.executable, project / "controller.py"]
    done = subprocess.run(
        command, capture_output=True, text=True, env={**os.environ, "STEERCONFIG": str(cluster.config)}
    )
    assert done.returncode == 1
    assert "unknown kind 'batteries.example.com'; apply its CustomResourceDefinition" in done.stderr


@pytest.mark.slow
def test_sigterm_ends_a_set_up_that_waits(cluster):
    program = (
        "import asyncio, steersman\n"
        "async def setup(manager):\n"
        "    print('waiting', flush=True)\n"
        "    await asyncio.Event().wait()\n"
        "steersman.run_controller('waiter', setup)\n"
    )
    command = [sys.executable, "-c", program, "--config", cluster.config]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        first = process.stdout.readline()
        process.terminate()
    assert (first, process.returncode) == ("waiting\n", 0)


@pytest.mark.parametrize("is_declared", [True, False])
def test_an_operator_under_test_has_only_its_declared_permissions(is_declared):
    managers = []

    def setup(manager):
        managers.append(manager)
        manager.allow("secrets", "list" if is_declared else "get")

    async def scenario():
        async with testing.operator(setup):
            with nullcontext() if is_declared else pytest.raises(errors.Forbidden):
                await managers[-1].api.secrets.list()

    testing.run_virtual(scenario())
