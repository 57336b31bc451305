"""`python -m controllers`."""

from __future__ import annotations

import asyncio
from functools import partial

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from controllers.flags import parser, settings


def main() -> None:
    """Parse the flags and run the control loops until SIGTERM."""
    arguments = parser().parse_args()
    logs.configure("controllers", level=arguments.log_level, fmt=arguments.log_format)

    async def start(stop: asyncio.Event) -> None:
        with without_collector():
            from controllers import scrape_targets
            from controllers.bootstrap import NAME, control
            from controllers.kube_state.page import PATH, KubeStatePage
            from controllers.process import serve

        checked = settings(arguments)
        try:
            await serve(
                NAME,
                arguments,
                partial(control, settings=checked),
                stop,
                lambda manager: {PATH: KubeStatePage(manager).render, **scrape_targets.pages(manager)},
            )
        finally:
            if checked.metrics_provider is not None:
                await checked.metrics_provider.close()

    run(start)


if __name__ == "__main__":
    main()
