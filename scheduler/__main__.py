"""`python -m scheduler`: parses the flags and runs the scheduler."""

from __future__ import annotations

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from scheduler import flags


def main() -> None:
    """Parse the flags and run the scheduler."""
    arguments = flags.parser().parse_args()
    logs.configure("scheduler", level=arguments.log_level, fmt=arguments.log_format)
    # Imported here so that --help responds immediately.
    with without_collector():
        from scheduler import bootstrap

    settings = flags.settings(arguments)
    run(lambda stop: bootstrap.serve(settings, stop))


if __name__ == "__main__":
    main()
