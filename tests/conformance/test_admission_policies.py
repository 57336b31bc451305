"""Policies in CEL: they reject objects, and change them."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from steersman import errors
from steersman.testing import ControlPlane

from tests.apiserver.objects import deployment
from tests.conformance.behaviour import behaviour
from tests.support.apiserver import mutating_policies as mutating
from tests.support.apiserver.policies import BINDING, REPLICAS, decoded


async def enforce(plane: ControlPlane, policy: Any) -> None:
    await plane.api.validatingadmissionpolicies.create(policy)
    await plane.api.validatingadmissionpolicybindings.create(decoded(BINDING))
    await asyncio.sleep(1)


@behaviour("should validate against a Deployment")
async def test_a_policy_denies_a_deployment(plane: ControlPlane) -> None:
    await enforce(plane, decoded(REPLICAS))
    await plane.api.deployments.create(deployment("few", replicas=2))
    with pytest.raises(errors.Forbidden, match=r"object\.spec\.replicas <= 5"):
        await plane.api.deployments.create(deployment("many", replicas=6))


@behaviour("allow expressions to refer variables")
async def test_expressions_use_variables(plane: ControlPlane) -> None:
    variables = [
        {"name": "replicas", "expression": "object.spec.replicas"},
        {"name": "oddReplicas", "expression": "variables.replicas % 2 == 1"},
    ]
    validations = [{"expression": "variables.replicas > 1"}, {"expression": "variables.oddReplicas"}]
    await enforce(plane, decoded(REPLICAS, variables=variables, validations=validations))
    await plane.api.deployments.create(deployment("three", replicas=3))
    for replicas, failed in ((1, "variables.replicas > 1"), (2, "variables.oddReplicas")):
        with pytest.raises(errors.Forbidden, match=failed):
            await plane.api.deployments.create(deployment("other", replicas=replicas))


async def change(plane: ControlPlane, text: str) -> None:
    mutations = [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": text}}]
    rules = {"resourceRules": mutating.ON_DEPLOYMENTS}
    policy = decoded(mutating.SIDECAR, matchConstraints=rules, matchConditions=[], mutations=mutations)
    await plane.api.mutatingadmissionpolicies.create(policy)
    await plane.api.mutatingadmissionpolicybindings.create(decoded(mutating.BINDING))
    await asyncio.sleep(1)


@behaviour("should mutate a Deployment (MAP)")
async def test_a_policy_changes_a_deployment(plane: ControlPlane) -> None:
    await change(plane, "Object{spec: Object.spec{replicas: object.spec.replicas + 2}}")
    assert (await plane.api.deployments.create(deployment(replicas=1))).spec.replicas == 3


@behaviour("mutate a Deployment with annotations")
async def test_a_policy_adds_annotations(plane: ControlPlane) -> None:
    await change(plane, "Object{metadata: Object.metadata{annotations: {'my-annotation': object.metadata.name}}}")
    assert dict((await plane.api.deployments.create(deployment())).metadata.annotations)["my-annotation"] == "d"
