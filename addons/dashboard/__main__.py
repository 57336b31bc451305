"""`python -m addons.dashboard`: the dashboard for many users, who log in with tokens."""

from __future__ import annotations

import resource
from collections.abc import Sequence

from steersman.server import logs
from steersman.server.run import run

from addons.dashboard import flags

# They bound the connections, and with them the memory that clients without a session can take.
FILES_MAX = 4096


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and serve."""
    given = flags.parser().parse_args(arguments)
    logs.configure("dashboard", level=given.log_level, fmt=given.log_format)
    # Imported here so that --help responds immediately.
    from addons.dashboard import bootstrap

    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(files, FILES_MAX) if files > 0 else FILES_MAX, files))
    run(lambda stop: bootstrap.serve(given, stop))


if __name__ == "__main__":
    main()
