"""Deployments under random changes and failures."""

from __future__ import annotations

from tests.support.controllers.deployment_model import DeploymentModel
from tests.support.workload_model import run_models


def test_a_deployment_settles_whatever_happens(seeds: range) -> None:
    run_models(DeploymentModel, seeds)
