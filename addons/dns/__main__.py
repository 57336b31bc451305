"""`python -m addons.dns`: the cluster DNS of a node."""

from __future__ import annotations

from collections.abc import Sequence

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from addons.dns import flags


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and serve."""
    given = flags.parser().parse_args(arguments)
    logs.configure("dns", level=given.log_level, fmt=given.log_format)
    # Imported here so that --help responds immediately.
    with without_collector():
        from addons.dns import bootstrap

    settings = flags.settings_of(given)
    run(lambda stop: bootstrap.serve(settings, stop))


if __name__ == "__main__":
    main()
