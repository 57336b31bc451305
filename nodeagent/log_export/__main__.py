"""The process that exports the logs of a node. The node agent starts it, and it ends with the agent."""

from __future__ import annotations

import asyncio

from steersman.server import logs

from nodeagent.log_archive.priority import lower_priority
from nodeagent.log_export import bootstrap, flags


def main() -> None:
    """Parse the arguments, which the node agent has checked, and run."""
    given = flags.parser().parse_args()
    logs.configure("log-export")
    lower_priority()
    asyncio.run(bootstrap.run(given.root, given.node, given.url))


if __name__ == "__main__":
    main()
