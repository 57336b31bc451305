"""The flags of the scheduler, and their conversion to settings."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import TYPE_CHECKING

from steersman.controller import election_flags
from steersman.server import flags

if TYPE_CHECKING:
    from scheduler.bootstrap import SchedulerSettings

EXAMPLES = """\
  python -m scheduler --config scheduler.config
  grpcurl ... -d '{"pod": {"namespace": "default", "name": "web-0"}}' localhost:10259 \\
      steersman.scheduler.v1.Scheduler/Explain
"""


def parser() -> argparse.ArgumentParser:
    """Create the parser for the scheduler's flags."""
    result = flags.parser(
        "scheduler",
        "Selects a node for each pending pod, like kube-scheduler, and explains its decisions.",
        examples=EXAMPLES,
    )
    flags.add_apiserver_flags(result)
    flags.add_serving_flags(result, bind="127.0.0.1:10259", metrics="127.0.0.1:10251")
    result.add_argument("--socket", default="", metavar="PATH", help="also serve on this unix socket")
    group = result.add_argument_group("scheduling")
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
    election_flags.add(result)
    return result


def settings(arguments: argparse.Namespace) -> SchedulerSettings:
    """Return the settings from the parsed flags."""
    # Imported here to keep --help fast.
    from scheduler.bootstrap import SchedulerSettings
    from scheduler.model.pod import DEFAULT_SCHEDULER

    return SchedulerSettings(
        config=arguments.config,
        names=tuple(dict.fromkeys(arguments.scheduler_name or (DEFAULT_SCHEDULER,))),
        profiles=arguments.profiles,
        seed=arguments.seed,
        bind_address=arguments.bind_address,
        metrics_address=arguments.metrics_address,
        tls=flags.serving_tls(arguments),
        election=election_flags.election(arguments),
        socket=arguments.socket,
    )
