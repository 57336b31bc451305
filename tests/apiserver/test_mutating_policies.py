"""MutatingAdmissionPolicies, written and enforced through the API."""

from __future__ import annotations

from typing import Any

import pytest
from steersman import errors
from steersman.client import Api

from tests.apiserver.objects import deployment, pod
from tests.support.apiserver.mutating_policies import BINDING, ON_DEPLOYMENTS, SIDECAR
from tests.support.apiserver.policies import decoded
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually

PACKAGE = "steersman.admissionregistration.v1"


def patch(*operations: str) -> dict[str, Any]:
    return {"patchType": "JSONPatch", "jsonPatch": {"expression": f"[{', '.join(operations)}]"}}


async def enforce(served: Served, api: Api, *policies: Any) -> None:
    """Create policies with a binding each, and wait until they are in effect."""
    for policy in policies:
        await api.mutatingadmissionpolicies.create(policy)
        binding = decoded(BINDING, policyName=policy.metadata.name)
        binding.metadata.name = policy.metadata.name
        await api.mutatingadmissionpolicybindings.create(binding)
    for plural in ("MutatingAdmissionPolicies", "MutatingAdmissionPolicyBindings"):
        cache = served.apiserver.registries[f"{PACKAGE}.{plural}"].cache
        await eventually(lambda cache=cache: len(cache) == len(policies))


async def test_an_added_container_gets_defaults_and_the_token(served: Served, api: Api) -> None:
    await enforce(served, api, decoded(SIDECAR))
    made = await api.pods.create(pod())
    [sidecar] = made.spec.init_containers
    assert (sidecar.name, sidecar.image, list(sidecar.args)) == ("mesh-proxy", "mesh/proxy:v1", ["proxy", "sidecar"])
    assert sidecar.restart_policy == "Always"
    assert sidecar.termination_message_path == "/dev/termination-log"
    assert [mount.mount_path for mount in sidecar.volume_mounts] == ["/var/run/secrets/kubernetes.io/serviceaccount"]
    assert len(made.spec.volumes) == 1
    own = pod("own")
    own.spec.init_containers.add(name="mesh-proxy", image="other:1")
    assert (await api.pods.create(own)).spec.init_containers[0].image == "other:1"


async def test_operations_change_any_field(served: Served, api: Api) -> None:
    labels = patch(
        "JSONPatch{op: 'add', path: '/metadata/labels', value: {'a': string(object.spec.replicas)}}",
        "JSONPatch{op: 'add', path: '/metadata/labels/' + jsonpatch.escapeKey('example.org/b'), value: 'c'}",
    )
    replicas = patch("JSONPatch{op: 'replace', path: '/spec/replicas', value: size(object.metadata.labels) + 1}")
    await enforce(
        served,
        api,
        decoded(
            SIDECAR,
            matchConstraints={"resourceRules": ON_DEPLOYMENTS},
            matchConditions=[],
            mutations=[labels, replicas],
        ),
    )
    made = await api.deployments.create(deployment(replicas=7))
    assert dict(made.metadata.labels) == {"a": "7", "example.org/b": "c"}
    assert made.spec.replicas == 3


async def test_a_policy_can_see_later_changes(served: Served, api: Api) -> None:
    def named(name: str, text: str, reinvocation: str) -> Any:
        mutations = [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": text}}]
        rules = {"resourceRules": ON_DEPLOYMENTS}
        policy = decoded(
            SIDECAR, matchConstraints=rules, matchConditions=[], mutations=mutations, reinvocationPolicy=reinvocation
        )
        policy.metadata.name = name
        return policy

    count = "Object{metadata: Object.metadata{annotations: {'%s': string(object.spec.replicas)}}}"
    await enforce(
        served,
        api,
        named("a", count % "first", "IfNeeded"),
        named("b", count % "once", "Never"),
        named("c", "Object{spec: Object.spec{replicas: 5}}", "Never"),
    )
    made = await api.deployments.create(deployment(replicas=2))
    assert dict(made.metadata.annotations) == {"first": "5", "once": "2"}


async def test_names_and_status_cannot_be_changed(served: Served, api: Api) -> None:
    changes = patch(
        "JSONPatch{op: 'replace', path: '/metadata/uid', value: 'u'}",
        "JSONPatch{op: 'add', path: '/status', value: {'replicas': 3}}",
        "JSONPatch{op: 'add', path: '/spec/paused', value: true}",
    )
    policy = decoded(
        SIDECAR, matchConstraints={"resourceRules": ON_DEPLOYMENTS}, matchConditions=[], mutations=[changes]
    )
    await enforce(served, api, policy)
    made = await api.deployments.create(deployment())
    assert made.spec.paused
    assert made.metadata.uid != "u"
    assert made.status.replicas == 0
    renamed = await api.mutatingadmissionpolicies.get("sidecar")
    renamed.spec.mutations[0].json_patch.expression = "[JSONPatch{op: 'replace', path: '/metadata/name', value: 'x'}]"
    await api.mutatingadmissionpolicies.update(renamed)

    async def reason() -> str:
        try:
            await api.deployments.create(deployment("d2"), dry_run=True)
        except errors.Forbidden as error:
            return error.message
        return ""

    assert "it returned another object: default/x" in await eventually(reason)


async def test_lists_that_belong_together_cannot_be_applied(served: Served, api: Api) -> None:
    spec = "Object.spec.template.spec{nodeSelector: {'a': 'b'}}"
    text = f"Object{{spec: Object.spec{{template: Object.spec.template{{spec: {spec}}}}}}}"
    mutations = [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": text}}]
    policy = decoded(
        SIDECAR, matchConstraints={"resourceRules": ON_DEPLOYMENTS}, matchConditions=[], mutations=mutations
    )
    await enforce(served, api, policy)
    made = await api.deployments.create(deployment())
    assert dict(made.spec.template.spec.node_selector) == {"a": "b"}
    other = deployment("other")
    other.spec.template.spec.node_selector["disk"] = "ssd"
    with pytest.raises(errors.Forbidden, match=r"spec\.template\.spec\.nodeSelector can only be replaced as a whole"):
        await api.deployments.create(other)


async def test_errors_of_types_are_refused_with_their_position(api: Api) -> None:
    wrong = [
        {
            "patchType": "ApplyConfiguration",
            "applyConfiguration": {"expression": "Object{spec: Object.spec{replicaz: 3}}"},
        },
        {"patchType": "JSONPatch", "jsonPatch": {"expression": "JSONPatch{op: 'remove'}"}},
    ]
    rules = {"resourceRules": ON_DEPLOYMENTS}
    with pytest.raises(errors.Invalid) as caught:
        await api.mutatingadmissionpolicies.create(
            decoded(SIDECAR, matchConstraints=rules, matchConditions=[], mutations=wrong)
        )
    first, second = caught.value.violations
    assert first.field == "spec.mutations[0].applyConfiguration.expression"
    assert "line 1, column 34: undefined field 'replicaz'" in first.description
    assert "the result must be list" in second.description
