"""`python -m store`: run one member of the store."""

from __future__ import annotations

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from store import flags
from store.config import StoreConfigError


def main() -> None:
    """Run a member until it is told to stop."""
    arguments = flags.parser().parse_args()
    logs.configure("store", level=arguments.log_level, fmt=arguments.log_format)
    try:
        config = flags.config_from_flags(arguments)
    except StoreConfigError as error:
        raise SystemExit(f"error: {error}") from error
    with without_collector():
        from store import bootstrap

    run(lambda stop: bootstrap.run(config, stop))


if __name__ == "__main__":
    main()
