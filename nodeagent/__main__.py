"""`python -m nodeagent`."""

from __future__ import annotations

import asyncio

from steersman.server import flags, logs
from steersman.server.imports import without_collector
from steersman.server.run import StartError, run

from nodeagent.flags import agent_config, parser


def main() -> None:
    """Parse the flags and run the agent."""
    arguments = parser().parse_args()
    logs.configure("nodeagent", level=arguments.log_level, fmt=arguments.log_format)

    async def serve(stop: asyncio.Event) -> None:
        with without_collector():
            from nodeagent.bootstrap import Serving, run_agent

        tls = flags.serving_tls(arguments)
        if tls is None and not arguments.insecure:
            raise StartError(
                "--tls-cert-file, --tls-private-key-file and --client-ca-file are needed (or --insecure on loopback)"
            )
        serving = Serving(arguments.bind_address, arguments.metrics_address, tls)
        await run_agent(agent_config(arguments), arguments.config, serving, stop)

    run(serve)


if __name__ == "__main__":
    main()
