"""`python -m addons.backup`: the controllers of backups, restores and schedules."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from addons.backup import flags


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and serve."""
    given = flags.parser().parse_args(arguments)
    logs.configure("backup", level=given.log_level, fmt=given.log_format)
    # Imported here so that --help responds immediately.
    with without_collector():
        from addons.backup import bootstrap
        from addons.backup.plan.values import MoverSettings

    settings = MoverSettings(given.image, sys.executable, given.host_directory)
    run(lambda stop: bootstrap.serve(given.config, settings, stop, elects_leader=given.leader_elect))


if __name__ == "__main__":
    main()
