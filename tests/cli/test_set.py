"""`steer set`, checked by the resulting objects."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.cli.cluster import Cluster


@pytest.fixture
def web(cluster: Cluster, namespace: str) -> str:
    cluster.steer("create", "deployment", "web", "--image", "shop/web:1", "--image", "shop/log:1", "-n", namespace)
    return namespace


def containers(cluster: Cluster, namespace: str) -> dict[str, Any]:
    spec = cluster.json("get", "deploy/web", "-n", namespace)["spec"]["template"]["spec"]
    return {each["name"]: each for each in spec["containers"]}


def test_an_image_by_its_container_and_of_all(cluster: Cluster, web: str) -> None:
    assert "image updated" in cluster.steer("set", "image", "deploy/web", "web=shop/web:2", "-n", web)
    assert [each["image"] for each in containers(cluster, web).values()] == ["shop/web:2", "shop/log:1"]
    cluster.steer("set", "image", "deploy", "web", "*=one", "-n", web)
    assert {each["image"] for each in containers(cluster, web).values()} == {"one"}
    assert "unchanged" in cluster.steer("set", "image", "deploy/web", "*=one", "-n", web)
    wrong = cluster.run("set", "image", "deploy/web", "wbe=x", "-n", web)
    assert wrong.code == 1 and "no container 'wbe'; available: web, log" in wrong.err


def test_variables_are_added_changed_removed_and_listed(cluster: Cluster, web: str) -> None:
    cluster.steer("set", "env", "deploy/web", "-c", "web", "LEVEL=info", "OLD=x", "-n", web)
    cluster.steer("set", "env", "deploy/web", "-c", "web", "LEVEL=debug", "OLD-", "-n", web)
    found = containers(cluster, web)
    assert found["web"]["env"] == [{"name": "LEVEL", "value": "debug"}] and "env" not in found["log"]
    kept = cluster.run("set", "env", "deploy/web", "-c", "web", "LEVEL=info", "--overwrite=false", "-n", web)
    assert kept.code == 1 and "use --overwrite to change it" in kept.err
    cluster.steer("create", "secret", "generic", "db", "--from-literal", "pass-word=x", "-n", web)
    cluster.steer("set", "env", "deploy/web", "--from", "secret/db", "--prefix", "DB_", "-n", web)
    listed = cluster.steer("set", "env", "deploy/web", "--list", "-n", web)
    assert "LEVEL=debug" in listed
    assert listed.count("# DB_PASS_WORD from secret db, key pass-word") == 2


def test_resources_and_account(cluster: Cluster, web: str) -> None:
    cluster.steer(
        "set", "resources", "deploy/web", "-c", "web", "--limits", "cpu=1,memory=1Gi", "--requests", "cpu=1", "-n", web
    )
    cluster.steer("set", "resources", "deploy/web", "--limits", "memory=0", "-n", web)
    assert containers(cluster, web)["web"]["resources"]["limits"] == {"cpu": "1"}
    wrong = cluster.run("set", "resources", "deploy/web", "--limits", "cpu=lots", "-n", web)
    assert wrong.code == 2 and "cpu=lots" in wrong.err
    cluster.steer("set", "serviceaccount", "deploy/web", "robot", "-n", web)
    spec = cluster.json("get", "deploy/web", "-n", web)["spec"]["template"]["spec"]
    assert spec["serviceAccountName"] == "robot"
    wrong = cluster.run("set", "image", "svc", "kubernetes", "a=b")
    assert wrong.code == 2 and "have no pod template" in wrong.err
