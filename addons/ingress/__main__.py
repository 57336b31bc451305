"""`python -m addons.ingress`: an ingress controller with nginx."""

from __future__ import annotations

import resource
from collections.abc import Sequence

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from addons.ingress import flags


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and serve."""
    given = flags.parser().parse_args(arguments)
    logs.configure("ingress", level=given.log_level, fmt=given.log_format)
    # Imported here so that --help responds immediately.
    with without_collector():
        from addons.ingress import bootstrap

    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    settings = flags.settings_of(given, files_max=files)
    run(lambda stop: bootstrap.serve(settings, stop))


if __name__ == "__main__":
    main()
