"""`python -m netproxy`: parses the flags and runs netproxy."""

from __future__ import annotations

from collections.abc import Sequence

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from netproxy import flags


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and run netproxy."""
    given = flags.parser().parse_args(arguments)
    logs.configure("netproxy", level=given.log_level, fmt=given.log_format)
    # Imported here so that --help responds immediately.
    with without_collector():
        from netproxy import bootstrap

    if given.cleanup:
        run(lambda _stop: bootstrap.clean_up(given.iptables_prefix))
        return
    settings = flags.settings_of(given)
    run(lambda stop: bootstrap.serve(settings, stop))


if __name__ == "__main__":
    main()
