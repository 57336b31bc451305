"""Flags that many commands share. tests/parity compares their results with kubectl's."""

from __future__ import annotations

import asyncio
import json

import pytest

from tests.apiserver.objects import config_map, pod

MISSPELT = """\
{apiVersion: v1, kind: Namespace, metadata: {name: shop, lables: {}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop}}
"""
BINDING = "{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: a}, roleRef: %s}"


async def test_all_commands_write_with_one_manager_unless_another_is_named(api, steer):
    await steer.ok("create", "deployment", "web", "--image", "a")
    await steer.ok("set", "image", "deploy/web", "*=b")
    await steer.ok("scale", "deploy/web", "--replicas", "2")
    await steer.ok("label", "deploy/web", "a=b", "--field-manager", "mine")
    managers = {entry.manager for entry in (await api.deployments.get("web")).metadata.managed_fields}
    assert managers == {"steer", "mine"}


async def test_without_validation_unknown_fields_are_dropped_and_the_order_stays(steer):
    done = await steer("create", "-f", "-", "--validate=warn", stdin=MISSPELT)
    assert (done.code, done.out) == (0, "namespace/shop created\nconfigmap/a created\n")
    assert "warning: standard input:1: metadata.lables" in done.err


async def test_a_template_may_precede_the_subcommand(steer):
    assert await steer.ok("create", "--template", "{{.data.a}}", "configmap", "a", "--from-literal", "a=b") == "b"


@pytest.mark.parametrize("fmt", ["jsonpath={.data.b}", "go-template={{.data.b}}"])
async def test_missing_keys_can_be_errors(api, steer, fmt):
    await api.configmaps.create(config_map("a", a="1"))
    await steer.ok("get", "cm", "a", "-o", fmt)
    done = await steer("get", "cm", "a", "-o", fmt, "--allow-missing-template-keys=false")
    assert done.code == 1 and "b is not found" in done.err


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ("create configmap a -o wide", "prints no tables"),
        ("create configmap a -o go-template={{", "-o go-template"),
        ("create configmap a -o yaml --template a", "--template cannot be combined with -o yaml"),
        ("create -f a -k b", "-k cannot be combined with -f"),
        ("label --local cm a b=c", "--local requires -f"),
        ("set selector service/a b", "not a selector"),
        ("set subject rolebinding/a", "specify --user"),
        ("create secret docker-registry a --docker-username jo", "specify either"),
    ],
)
async def test_invalid_flags_change_nothing(api, steer, words, error):
    done = await steer(*words.split())
    assert done.code == 2 and error in done.err
    assert not await api.configmaps.list(namespace="default")


async def test_local_changes_need_no_configuration(steer):
    steer.file.unlink()
    manifest = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a}]}}"
    changed = await steer.json("set", "image", "--local", "-f", "-", "a=b", stdin=manifest)
    assert changed["spec"] == {"containers": [{"name": "a", "image": "b"}]}


async def test_a_refused_binding_leaves_the_old_one(api, steer):
    await steer.ok("auth", "reconcile", "-f", "-", stdin=BINDING % "{kind: Role, name: old}")
    assert (await steer("auth", "reconcile", "-f", "-", stdin=BINDING % "{kind: Robot, name: new}")).code == 1
    assert (await api.rolebindings.get("a")).role_ref.name == "old"


async def test_a_pull_secret_is_read_from_a_file(api, steer):
    path = steer.write("config.json", json.dumps({"auths": {}}))
    await steer.ok("create", "secret", "docker-registry", "pull", "--from-file", f".dockerconfigjson={path}")
    secret = await api.secrets.get("pull")
    assert (secret.type, dict(secret.data)) == (
        "kubernetes.io/dockerconfigjson",
        {".dockerconfigjson": b'{"auths": {}}'},
    )


async def test_a_command_waits_for_the_first_pod_of_a_workload(api, steer):
    await steer.ok("create", "deployment", "web", "--image", "a")
    words = ("exec", "deploy/web", "-c", "missing", "--pod-running-timeout")
    assert "has no pods" in (await steer(*words, "10ms", "--", "true")).err
    waiting = asyncio.create_task(steer(*words, "1m", "--", "true"))
    late = await api.pods.create(pod("late", app="web"))
    late.status.phase = "Running"
    await api.pods.update_status(late)
    assert "pod/late has no container 'missing'" in (await waiting).err
