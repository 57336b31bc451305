"""`python -m controllers.cloud`."""

from __future__ import annotations

import asyncio
from functools import partial

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import run

from controllers.cloud import flags


def main() -> None:
    """Parse the flags and run the controllers until SIGTERM."""
    arguments = flags.parser().parse_args()
    logs.configure("cloud-controllers", level=arguments.log_level, fmt=arguments.log_format)

    async def start(stop: asyncio.Event) -> None:
        with without_collector():
            from controllers.cloud.bootstrap import NAME, control
            from controllers.cloud.node import MonitorPeriods
            from controllers.cloud.provider_client import ProviderClient
            from controllers.process import serve
            from controllers.provider_channel import connect

        channel = connect(arguments, arguments.cloud_provider, arguments.cloud_provider_server_name)
        periods = MonitorPeriods(arguments.node_monitor_period, arguments.node_status_update_frequency)
        try:
            await serve(NAME, arguments, partial(control, provider=ProviderClient(channel), periods=periods), stop)
        finally:
            await channel.close()

    run(start)


if __name__ == "__main__":
    main()
