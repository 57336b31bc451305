"""`python -m scheduler`: parses the flags and runs the scheduler."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path

from steersman.controller import election_flags
from steersman.server import flags, logs
from steersman.server.imports import without_collector
from steersman.server.run import run

EXAMPLES = """\
  python -m scheduler --config scheduler.config
  grpcurl ... -d '{"pod": {"namespace": "default", "name": "web-0"}}' localhost:10259 \\
      steersman.scheduler.v1.Scheduler/Explain
"""


def make_parser() -> argparse.ArgumentParser:
    """Create the parser for the scheduler's flags."""
    parser = flags.parser(
        "scheduler",
        "Selects a node for each pending pod, like kube-scheduler, and explains its decisions.",
        examples=EXAMPLES,
    )
    flags.add_apiserver_flags(parser)
    flags.add_serving_flags(parser, bind="127.0.0.1:10259", metrics="127.0.0.1:10251")
    parser.add_argument("--socket", default="", metavar="PATH", help="also serve on this unix socket")
    group = parser.add_argument_group("scheduling")
    group.add_argument(
        "--scheduler-name",
        action="append",
        metavar="NAME",
        help="schedule the pods with this spec.schedulerName; repeatable (default: default-scheduler)",
    )
    group.add_argument(
        "--profiles",
        type=Path,
        metavar="FILE",
        help="KubeSchedulerConfiguration file with profiles (plugins, weights, arguments) and extenders; replaces "
        "--scheduler-name",
    )
    group.add_argument(
        "--seed",
        type=int,
        metavar="NUMBER",
        help="seed for the random choice among equally good nodes; the same seed and events give the same decisions",
    )
    election_flags.add(parser)
    return parser


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and run the scheduler."""
    given = make_parser().parse_args(arguments)
    logs.configure("scheduler", level=given.log_level, fmt=given.log_format)
    # Imported here so that --help responds immediately.
    with without_collector():
        from scheduler import bootstrap
        from scheduler.model.pod import DEFAULT_SCHEDULER

    settings = bootstrap.SchedulerSettings(
        config=given.config,
        names=tuple(dict.fromkeys(given.scheduler_name or (DEFAULT_SCHEDULER,))),
        profiles=given.profiles,
        seed=given.seed,
        bind_address=given.bind_address,
        metrics_address=given.metrics_address,
        tls=flags.serving_tls(given),
        election=election_flags.election(given),
        socket=given.socket,
    )
    run(lambda stop: bootstrap.serve(settings, stop))


if __name__ == "__main__":
    main()
