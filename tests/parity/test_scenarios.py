"""Each scenario ends the same on Kubernetes with kubectl and on Steersman with steer."""

from __future__ import annotations

from contextlib import ExitStack

import pytest
from steersman import kinds

from tests.parity import clusters, findings, random_scenarios, scenario
from tests.parity.player import playing

SCENARIOS = [*random_scenarios.chosen(), *scenario.written()]
# A test may wait for all the scenarios before it.
pytestmark = pytest.mark.timeout(1800)


@pytest.fixture(scope="module")
def results(request, tmp_path_factory):
    """Start the selected scenarios; yield their futures by name."""
    selected = [
        item.callspec.params["played"]
        for item in request.session.items
        if "played" in item.fixturenames and item.module is request.module
    ]
    directory = tmp_path_factory.mktemp("scenarios")
    with ExitStack() as stack:
        both = [
            stack.enter_context(run(tmp_path_factory.mktemp(run.__name__)))
            for run in (clusters.kubernetes, clusters.steersman)
        ]
        yield stack.enter_context(playing(selected, both, directory))


@pytest.fixture
def all_results(results):
    if len(results) < len(SCENARIOS):
        pytest.skip("needs all scenarios")
    return [future.result() for future in results.values()]


@pytest.mark.parametrize("played", SCENARIOS, ids=lambda each: each.name)
def test_scenario(played, results):
    if unintended := results[played.name].result().unintended():
        pytest.fail("\n".join([str(played), "", *unintended]), pytrace=False)


def test_every_intended_difference_still_shows(all_results):
    seen = [finding for result in all_results for finding in result.findings]
    assert not [pattern for pattern in findings.intended() if not any(map(pattern.covers, seen))]


def test_objects_of_every_kind_are_compared(all_results):
    # Kubernetes 1.34 does not serve these in the version that we do.
    newer = {"MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding", "ClusterTrustBundle", "PodCertificateRequest"}
    # Kubernetes leaves these to a controller from another project.
    snapshots = {"VolumeSnapshot", "VolumeSnapshotClass", "VolumeSnapshotContent"}
    compared = {kind for result in all_results for kind in result.kinds}
    assert {kind.kind for kind in kinds.built_in()} - compared == newer | snapshots
