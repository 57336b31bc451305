"""The order of merged lists. The expected orders are the answers of kube-apiserver 1.34."""

import pytest

from tests.support.apiserver.manifests import env, variables, web

# The stored list, the written one, the result of a strategic merge patch, and the result of a server-side apply.
ORDERS = [
    ("A", "BA", "BA", "BA"),
    ("AB", "BA", "BA", "BA"),
    ("AX", "AB", "ABX", "AXB"),
    ("XA", "BA", "BXA", "XBA"),
    ("X", "AB", "ABX", "XAB"),
    ("AXB", "BA", "XBA", "XBA"),
    ("XAYBZ", "BCA", "XYBCAZ", "XYBZCA"),
    ("AXBYC", "CAB", "XYCAB", "XYCAB"),
    ("AXB", "ACB", "ACXB", "AXCB"),
]


@pytest.mark.parametrize(("stored", "written", "patched", "applied"), ORDERS)
async def test_merged_lists_have_the_order_of_kubernetes(api, stored, written, patched, applied):
    await api.deployments.apply(web(env(*stored)), field_manager="first")
    change = web(env(*written))
    assert variables(await api.deployments.patch("web", change, dry_run=True)) == patched
    assert variables(await api.deployments.apply(change, field_manager="a", declarative=True, dry_run=True)) == patched
    assert variables(await api.deployments.apply(change, field_manager="a", dry_run=True)) == applied
