"""Errors for mistyped commands."""

from __future__ import annotations

from tests.support.cli.cluster import Cluster


def test_an_unknown_kind(cluster: Cluster) -> None:
    done = cluster.run("get", "unicorns")
    assert (done.code, done.out) == (2, "")
    assert "unknown kind 'unicorns'" in done.err
