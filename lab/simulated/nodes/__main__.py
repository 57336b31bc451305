"""`python -m lab.simulated.nodes`."""

from __future__ import annotations

from functools import partial
from pathlib import Path

from steersman.server import flags, logs
from steersman.server.imports import without_collector
from steersman.server.run import run

EXAMPLES = "  python -m lab.simulated.nodes --lab ~/.steer/lab/lab\n"


def main() -> None:
    """Parse the flags and run until SIGTERM."""
    parser = flags.parser("lab.simulated.nodes", "Plays the nodes of steer up --simulated.", examples=EXAMPLES)
    parser.add_argument("--lab", type=Path, required=True, metavar="DIR", help="directory of the cluster")
    arguments = parser.parse_args()
    logs.configure("nodes", level=arguments.log_level, fmt=arguments.log_format)

    with without_collector():
        from lab.layout import Lab
        from lab.simulated.nodes.bootstrap import serve

    run(partial(serve, Lab(arguments.lab.name, base=arguments.lab.parent)))


if __name__ == "__main__":
    main()
