"""`python -m addons.kube_api`: Kubernetes' REST API for the pods of a cluster."""

from __future__ import annotations

from collections.abc import Sequence

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from addons.kube_api import flags


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and serve."""
    given = flags.parser().parse_args(arguments)
    logs.configure("kube-api", level=given.log_level, fmt=given.log_format)
    # Imported here so that --help responds immediately.
    with without_collector():
        import uvloop

        from addons.kube_api import bootstrap

    settings = flags.settings_of(given)
    # asyncio's own loop keeps a buffer of 256 KiB for each TLS connection, and each watch has a connection.
    run(lambda stop: bootstrap.serve(settings, stop), loop_factory=uvloop.new_event_loop)


if __name__ == "__main__":
    main()
