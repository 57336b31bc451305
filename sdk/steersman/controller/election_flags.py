"""The flags of a program of which one replica works at a time."""

from __future__ import annotations

import argparse

from steersman.controller.leader_election import LeaderElection


def add(target: argparse.ArgumentParser) -> None:
    """Add the flags to a parser."""
    group = target.add_argument_group("leader election")
    group.add_argument(
        "--leader-elect",
        action=argparse.BooleanOptionalAction,
        default=False,
        help="work only while holding the service's Lease in kube-system; for several replicas",
    )
    group.add_argument(
        "--leader-elect-likely-alone",
        action="store_true",
        help="hold the Lease for minutes until another replica appears; for one replica at most",
    )
    for name, default, text in (
        (
            "lease-duration",
            LeaderElection.lease_duration_s,
            "time after which another replica may take over",
        ),
        (
            "renew-deadline",
            LeaderElection.renew_deadline_s,
            "time after which a leader without a renewal stops",
        ),
        ("retry-period", LeaderElection.retry_period_s, "time between attempts to acquire or renew the lease"),
    ):
        group.add_argument(f"--leader-elect-{name}", type=float, default=default, metavar="SECONDS", help=text)


def election(arguments: argparse.Namespace) -> LeaderElection | None:
    """Return the leader election, whose Lease is in kube-system; None without one.

    Raises:
        SystemExit: they contradict each other.
    """
    if not arguments.leader_elect:
        return None
    try:
        return LeaderElection(
            "kube-system",
            arguments.leader_elect_lease_duration,
            arguments.leader_elect_renew_deadline,
            arguments.leader_elect_retry_period,
            arguments.leader_elect_likely_alone,
        )
    except ValueError:
        text = "lease duration, renew deadline and retry period must each be longer than the next"
        raise SystemExit(f"error: --leader-elect: {text}") from None
