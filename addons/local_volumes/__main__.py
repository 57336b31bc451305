"""`python -m addons.local_volumes`: the CSI driver for volumes on the disk of a node."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from steersman._base.formats import UnsupportedFormat
from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from addons.local_volumes import flags


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and serve."""
    given = flags.parser().parse_args(arguments)
    logs.configure("local-volumes", level=given.log_level, fmt=given.log_format)
    if given.cleanup or given.list:
        from addons.local_volumes import inventory
        from addons.local_volumes.pool import PoolError, clean_up

        try:
            if given.list:
                sys.stdout.writelines(f"{line}\n" for line in inventory.describe(given.root_dir.resolve()))
            if given.cleanup:
                clean_up(given.root_dir.resolve())
        except (PoolError, UnsupportedFormat, OSError) as error:
            raise SystemExit(f"error: {error}") from None
        return
    # Imported here so that --help responds immediately.
    with without_collector():
        from addons.local_volumes import bootstrap

    settings = flags.settings_of(given)
    run(lambda stop: bootstrap.serve(settings, stop))


if __name__ == "__main__":
    main()
