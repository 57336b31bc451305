"""The kubelet and our node agent get the pods of pods.yaml, and must ask the same of the runtime.

The intended differences are under `requests` in ../differences.toml; their `scenario` is the name of the pod. The
kubelet runs without cgroups here, so the cgroups of pods, resizes and evictions are not compared.
"""

from __future__ import annotations

import json
import subprocess
import sys
import tomllib
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.parity.findings import Finding, compare_data
from tests.parity.pods.node import ISOLATED, PODS

pytestmark = [pytest.mark.root, pytest.mark.timeout(600)]

NAMES = [pod["metadata"]["name"] for pod in PODS]
SIDES = ("kubernetes", "steersman")
ENTRIES = tomllib.loads((Path(__file__).parent.parent / "differences.toml").read_text())["difference"]
INTENDED = [Finding(**pattern) for entry in ENTRIES for pattern in entry.get("requests", [])]
# These depend on the machine's kernel.
OPTIONAL = ("hugepage", "swap")


@pytest.fixture(scope="module")
def requests(tmp_path_factory):
    """Return the requests of the kubelet and of our agent, by pod."""
    folder = tmp_path_factory.mktemp("pods")
    with ExitStack() as stack:
        processes = []
        for side in SIDES:
            log = stack.enter_context((folder / f"{side}.log").open("w"))
            command = [*ISOLATED, sys.executable, "-m", "tests.parity.pods.node", side, str(folder / side)]
            processes.append(stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log)))
            stack.callback(processes[-1].kill)
        for side, process in zip(SIDES, processes, strict=True):
            assert process.wait() == 0, (folder / f"{side}.log").read_text()[-5000:]
    return [json.loads((folder / side).read_text()) for side in SIDES]


def findings_of(name, requests):
    return list(compare_data(name, "", *(each[name] for each in requests)))


@pytest.mark.parametrize("name", NAMES)
def test_the_runtime_gets_the_same_requests(name, requests):
    assert [each[name].get("missing") for each in requests] == [None, None]
    found = [each for each in findings_of(name, requests) if not any(pattern.covers(each) for pattern in INTENDED)]
    assert not found, "\n".join(map(str, found))


def test_every_intended_difference_still_shows(requests):
    seen = [finding for name in NAMES for finding in findings_of(name, requests)]
    stale = [pattern for pattern in INTENDED if not any(map(pattern.covers, seen))]
    assert not [pattern for pattern in stale if not any(word in str(pattern) for word in OPTIONAL)]
