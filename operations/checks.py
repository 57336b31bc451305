"""The checks of `steer doctor` that all kinds of clusters share."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from steersman.client import connect
from steersman.config import Context

from host.doctor import cluster_checks, machine_checks
from host.doctor.cluster_checks import Report
from host.doctor.finding import Finding
from host.doctor.machine_checks import Needs


def check_requirements(needs: Needs) -> Iterator[Finding]:
    """Check that this machine has the programs and kernel features for its part in a cluster."""
    for finding in machine_checks.findings(needs):
        yield replace(finding, failures=[f"this machine lacks {each}" for each in finding.failures])


async def check_context(context: Context, nodes: Sequence[str], report: Report) -> None:
    """Check the cluster of a context, and the data path on some nodes."""
    async with connect(context) as api:
        api.wait_for_server = False
        await cluster_checks.check_cluster(api, context, nodes, report)
