"""The audit log: policy, levels of detail, annotations and rotation."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml
from steer.undo import history_client
from steersman import auth_reviews, errors
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.authentication.v1 import TokenReview
from steersman.history.v1.history_pb2 import ListChangesRequest

from apiserver.audit import policy
from apiserver.audit.log import RotatedFile
from apiserver.audit.policy import AuditLevel
from apiserver.authn.user import User
from apiserver.authz.attributes import Attributes
from tests.apiserver.custom_resources.definitions import client_of, create, custom, definition, version
from tests.apiserver.objects import config_map, namespace, pod
from tests.support.apiserver.audit import RULES
from tests.support.apiserver.audit import audited as audited
from tests.support.apiserver.encryption import secret
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually


async def written(log: Path, wanted: Callable[[dict[str, Any]], bool]) -> dict[str, Any]:
    """Wait for the first matching event."""

    def find() -> dict[str, Any] | None:
        events: list[dict[str, Any]] = [json.loads(line) for line in log.read_text().splitlines()]
        return next((event for event in events if wanted(event)), None)

    found: dict[str, Any] = await eventually(find)
    return found


async def test_each_call_is_logged_at_its_level(audited: tuple[Served, Path]) -> None:
    served, log = audited
    api = served.as_user("admin", "system:masters")
    await api.configmaps.create(config_map(a="1"))
    event = await written(log, lambda e: e["objectRef"].get("resource") == "configmaps")
    assert (event["level"], event["verb"], event["stage"]) == ("RequestResponse", "create", "ResponseComplete")
    assert event["requestURI"] == "/steersman.core.v1.ConfigMaps/Create"
    assert event["user"]["username"] == "admin"
    assert event["requestObject"]["object"]["data"] == {"a": "1"}
    assert event["responseObject"]["metadata"]["uid"]
    assert event["responseStatus"]["code"] == "OK"
    assert event["annotations"]["authorization.k8s.io/decision"] == "allow"
    await api.secrets.create(secret())
    event = await written(log, lambda e: e["objectRef"].get("resource") == "secrets")
    assert (event["level"], "requestObject" in event) == ("Metadata", False)
    assert "swordfish" not in log.read_text()
    made = await api.pods.create(pod())
    made.status.message = "unseen"
    await api.pods.update_status(made)
    await api.configmaps.list(namespace="default")
    await written(log, lambda e: e["verb"] == "list")
    assert "unseen" not in log.read_text()


async def test_refusals_and_strangers_are_written_down_too(audited: tuple[Served, Path]) -> None:
    served, log = audited
    with pytest.raises(errors.Forbidden):
        await served.as_user("mallory", "people").nodes.list()
    event = await written(log, lambda e: e["user"].get("username") == "mallory")
    assert (event["level"], event["responseStatus"]["code"]) == ("Request", "PERMISSION_DENIED")
    assert event["annotations"]["authorization.k8s.io/decision"] == "forbid"
    with pytest.raises(errors.Unauthenticated):
        await served.without_certificate("forged").pods.list()
    event = await written(log, lambda e: e["responseStatus"]["code"] == "UNAUTHENTICATED")
    assert event["user"] == {"groups": ["system:unauthenticated"]}
    assert "forged" not in log.read_text()
    acting = served.as_user("admin", "system:masters")
    acting.metadata = (("impersonate-user", "ann"),)
    with pytest.raises(errors.Forbidden):
        await acting.nodes.list()
    event = await written(log, lambda e: "impersonatedUser" in e)
    assert (event["user"]["username"], event["impersonatedUser"]["username"]) == ("admin", "ann")


async def test_a_watch_is_logged_at_its_start_and_end(audited: tuple[Served, Path]) -> None:
    served, log = audited
    api = served.as_user("admin", "system:masters")
    watch = api.nodes.watch()
    await anext(watch)
    await written(log, lambda e: (e["verb"], e["stage"]) == ("watch", "ResponseStarted"))
    await watch.aclose()
    await written(log, lambda e: (e["verb"], e["stage"]) == ("watch", "ResponseComplete"))


async def test_annotations_of_pod_security_are_logged(audited: tuple[Served, Path]) -> None:
    served, log = audited
    api = served.as_user("admin", "system:masters")
    made = namespace("watched")
    made.metadata.labels["pod-security.kubernetes.io/audit"] = "baseline"
    await api.namespaces.create(made)
    cache = served.apiserver.registries["steersman.core.v1.Namespaces"].cache
    await eventually(lambda: len(cache) >= 5)
    wrong = pod(namespace="watched")
    wrong.spec.host_network = True
    await api.pods.create(wrong)
    name = "pod-security.kubernetes.io/audit-violations"
    event = await written(log, lambda e: name in e.get("annotations", {}))
    assert "hostNetwork" in event["annotations"][name]


def test_files_are_turned_over(tmp_path: Path) -> None:
    path = tmp_path / "audit.log"
    file = RotatedFile(path, bytes_max=100, kept=2)
    for number in range(20):
        file.write(f"{number:02}" + "x" * 28)
    file.close()
    assert sorted(each.name for each in tmp_path.iterdir()) == ["audit.log", "audit.log.1", "audit.log.2"]
    lines = [
        line[:2]
        for name in ("audit.log.2", "audit.log.1", "audit.log")
        for line in (tmp_path / name).read_text().splitlines()
    ]
    assert lines == [f"{number:02}" for number in range(20 - len(lines), 20)]
    assert all(each.stat().st_size <= 100 for each in tmp_path.iterdir())
    again = RotatedFile(path, bytes_max=100, kept=2)
    again.write("more")
    again.close()
    assert path.read_text().endswith("more\n")


def test_several_workers_write_one_log(tmp_path: Path) -> None:
    path = tmp_path / "audit.log"
    files = [RotatedFile(path, bytes_max=100, kept=20) for _ in range(3)]
    for number in range(60):
        files[number % 3].write(f"{number:02}" + "x" * 28)
    lines = [line[:2] for each in tmp_path.iterdir() for line in each.read_text().splitlines()]
    assert sorted(lines) == [f"{number:02}" for number in range(60)]
    assert all(each.stat().st_size <= 100 for each in tmp_path.iterdir())
    for file in files:
        file.close()


@pytest.mark.parametrize(
    ("user", "wanted", "level"),
    [
        (User("system:apiserver", ()), Attributes("get", "pods"), AuditLevel.NONE),
        (User("a", ()), Attributes("update", "pods", subresource="status", namespace="default"), AuditLevel.NONE),
        (User("a", ()), Attributes("get", "secrets", namespace="x"), AuditLevel.METADATA),
        (User("a", ()), Attributes("create", "pods", namespace="default"), AuditLevel.REQUEST_RESPONSE),
        (User("a", ("people",)), Attributes("create", "pods", namespace="x"), AuditLevel.REQUEST),
        (None, Attributes("create", "pods", namespace="x"), AuditLevel.METADATA),
    ],
)
def test_the_first_rule_that_matches_decides(tmp_path: Path, user: Any, wanted: Attributes, level: AuditLevel) -> None:
    path = tmp_path / "policy.yaml"
    path.write_text(yaml.safe_dump({"kind": "Policy", "rules": RULES}))
    assert policy.read_policy(path).rule_for(user, wanted).level is level


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("[]", "kind"),
        ("{kind: Policy}", "rules"),
        ("{kind: Policy, rules: [{level: Everything}]}", "level must be one of"),
        ("{kind: Policy, rules: [{level: None, colour: red}]}", "colour is not a known field"),
        ("{kind: Policy, rules: [{level: None, omitStages: [Never]}]}", "is not a stage"),
    ],
)
def test_an_invalid_policy_is_rejected(tmp_path: Path, text: str, why: str) -> None:
    path = tmp_path / "policy.yaml"
    path.write_text(text)
    with pytest.raises(policy.PolicyFileError, match=why):
        policy.read_policy(path)


async def test_tokens_are_never_written_down(audited: tuple[Served, Path]) -> None:
    served, log = audited
    api = served.as_user("admin", "system:masters")
    review = TokenReview()
    review.spec.token = "eyJ-something-that-opens-doors"
    review.metadata.namespace = "default"
    await auth_reviews.ask(api, review)
    event = await written(log, lambda e: e["objectRef"].get("resource") == "tokenreviews")
    assert event["level"] == "Metadata"
    assert "opens-doors" not in log.read_text()


async def test_objects_from_the_history_are_never_written_down(audited: tuple[Served, Path]) -> None:
    served, log = audited
    await history_client.list_changes(
        served.as_user("admin", "system:masters"), ListChangesRequest(namespace="default")
    )
    event = await written(log, lambda e: e["objectRef"].get("resource") == "changes")
    assert event["level"] == "Metadata"


@pytest.mark.parametrize("name", ["v1", "v2"])
async def test_a_call_for_a_custom_resource_is_logged_in_its_own_version(
    audited: tuple[Served, Path], name: str
) -> None:
    served, log = audited
    api = served.as_user("admin", "system:masters")
    spec = {"type": "object", "properties": {"color": {"type": "string"}}}
    wanted = definition(version("v1", spec=spec, storage=True), version("v2", spec=spec, storage=False))
    await create(api, wanted)
    client = client_of(api, await api.resource(CustomResourceDefinition).get(wanted.metadata.name), name)

    await client.create(custom(client, "a", spec={"color": "red"}))

    event = await written(
        log,
        lambda event: event.get("objectRef", {}).get("resource") == client.kind.plural and event["verb"] == "create",
    )
    assert event["requestURI"] == f"/{client.kind.service}/Create"
    assert event["responseObject"]["spec"] == {"color": "red"}
