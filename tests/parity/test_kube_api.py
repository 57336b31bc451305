"""The addon kube-api answers requests and kubectl as kube-apiserver does.

By default it plays the requests and a part of the scenarios; PARITY_KUBECTL=all plays all scenarios.
"""

from __future__ import annotations

import json
import os
from contextlib import closing

import pytest
import yaml

from tests.parity import clusters, findings, scenario
from tests.parity.masks import Masks
from tests.parity.player import playing
from tests.support.eventually import eventually_sync

USUAL = (
    "apply: a strategic patch orders, replaces and deletes",
    "apply: appliers conflict",
    "apply: status is applied and patched",
    "apply: unknown fields are refused unless validation is off",
    "apply: custom resources keep their values",
    "commands: create makes workloads",
    "commands: delete and wait",
    "commands: certificates are approved and denied",
    "commands: debug copies a pod, and adds a container",
    "objects: nodes are cordoned, tainted and drained",
)
WRITTEN = {each.name: each for each in scenario.written()}
SCENARIOS = [WRITTEN[name] for name in (WRITTEN if os.environ.get("PARITY_KUBECTL") == "all" else USUAL)]
SEQUENCES = yaml.safe_load((scenario.HERE / "requests.yaml").read_text())
pytestmark = pytest.mark.timeout(1800)


@pytest.fixture(scope="module")
def both(tmp_path_factory):
    with (
        clusters.kubernetes(tmp_path_factory.mktemp("kubernetes")) as theirs,
        clusters.steersman(tmp_path_factory.mktemp("steersman"), clusters.ThroughAddon) as ours,
    ):
        yield [theirs, ours]


def send(cluster, namespace, step, versions):
    """Send a step of requests.yaml; return the status code, the media type, the warnings and the body."""
    text = json.dumps(step)
    if "object" in step:
        text = json.dumps({**step, "body": scenario.manifest(step["object"])})
    for name, value in {**versions, "NS": namespace}.items():
        text = text.replace(f"${name}", value)
    step = json.loads(text)
    method, path = step["request"].replace("~", f"namespaces/{namespace}").split()
    connection, headers = cluster.connect()
    headers |= {"Content-Type": step.get("type", "application/json"), "User-Agent": "test/1", **step.get("headers", {})}
    body = step.get("body")
    with closing(connection):
        connection.request(method, path, body if isinstance(body, str | None) else json.dumps(body), headers)
        response = connection.getresponse()
        data = response.read()
    media_type = response.headers.get("Content-Type", "").partition(";")[0]
    documents = [json.loads(line) for line in data.splitlines()] if "watch" in path and response.status == 200 else None
    documents = yaml.safe_load(data) if documents is None and data else documents
    if "says" in step and response.status == step.get("until", response.status):
        assert step["says"] in documents.get("message", ""), f"{cluster.name}: {step}: {documents}"
    if "saves" in step:
        versions[step["saves"]] = documents["metadata"]["resourceVersion"]
        versions[f"NEXT{step['saves']}"] = documents["metadata"].get("continue", "")
    warnings = len(response.headers.get_all("Warning", []))
    return {"code": response.status, "type": media_type, "warnings": warnings, "body": comparable(documents)}


def comparable(value, key=""):
    """Return a body without what only people read, and without nulls, which clients take for absent fields."""
    if isinstance(value, list):
        return [comparable(each, key) for each in value]
    if not isinstance(value, dict):
        return bool(value) if key == "continue" else value
    dropped = {"managedFields", *(["message"] if value.get("kind") == "Status" or key == "causes" else [])}
    dropped |= {"details"} if value.get("details") == {} else set()
    return {name: comparable(inner, name) for name, inner in value.items() if inner is not None and name not in dropped}


def pick(value, path):
    for name in path.split("."):
        value = [pick(each, name) for each in value] if isinstance(value, list) else (value or {}).get(name)
    return value


@pytest.mark.parametrize("name", SEQUENCES)
def test_requests(both, name):
    namespace, found = f"rest{list(SEQUENCES).index(name):02}", []
    masks, versions = Masks(namespace, keeps_nodes=False, applies=False), [{}, {}]
    for cluster in both:
        cluster.create(scenario.manifest(f"namespace {{name: {namespace}}}"))
    for step in [{"request": "GET /api/v1/~/serviceaccounts/default", "until": 200}, *SEQUENCES[name]]:
        answers = []
        for side in zip(both, (namespace,) * 2, (step,) * 2, versions, strict=True):
            if "until" in step:
                eventually_sync(lambda side=side, step=step: send(*side)["code"] == step["until"], 60)
            answer = send(*side)
            if "only" in step:
                answer["body"] = {path: pick(answer["body"], path) for path in step["only"]}
            answers.append(masks.data(answer))
        assert answers[0]["code"] == step.get("code", answers[0]["code"]), f"Kubernetes: {step}: {answers[0]}"
        found += findings.compare_data(name, f"{step['request']}:", *answers)
    if unintended := [str(each) for each in found if not findings.is_intended_of_rest(each)]:
        pytest.fail("\n".join(unintended), pytrace=False)


@pytest.fixture(scope="module")
def results(both, request, tmp_path_factory):
    selected = [
        item.callspec.params["with_kubectl"] for item in request.session.items if "with_kubectl" in item.fixturenames
    ]
    with playing(selected, both, tmp_path_factory.mktemp("scenarios"), findings.is_intended_of_rest) as futures:
        yield futures


@pytest.mark.parametrize("with_kubectl", SCENARIOS, ids=lambda each: each.name)
def test_scenario(with_kubectl, results):
    if unintended := results[with_kubectl.name].result().unintended():
        pytest.fail("\n".join([str(with_kubectl), "", *unintended]), pytrace=False)
