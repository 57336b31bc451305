"""`python -m addons.image_cache`: the pull-through cache of a cluster."""

from __future__ import annotations

from collections.abc import Sequence

from steersman.server import logs
from steersman.server.run import run

from addons.image_cache import flags


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and serve."""
    given = flags.parser().parse_args(arguments)
    logs.configure("image-cache", level=given.log_level, fmt=given.log_format)
    # Imported here so that --help responds immediately.
    from addons.image_cache import bootstrap

    run(lambda stop: bootstrap.serve(given, stop))


if __name__ == "__main__":
    main()
