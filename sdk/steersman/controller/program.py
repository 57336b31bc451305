"""Controllers as a program of their own."""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Awaitable, Callable, Iterable
from typing import TypeVar

from steersman.client import Api, connect
from steersman.config import ConfigError
from steersman.controller.leader_election import LeaderElection
from steersman.controller.manager import Manager

M = TypeVar("M", bound=Manager)


async def run_until(manager: Manager, stop: asyncio.Event, ready: Callable[[], Awaitable[None]] | None = None) -> None:
    """Run a manager until `stop` is set.

    Args:
        manager: not started yet.
        stop: set to stop.
        ready: called when every informer is complete.

    Raises:
        RuntimeError: an endless loop has ended. The process should exit, so that its supervisor restarts it.
    """

    async def work() -> None:
        await manager.start()
        if ready is not None:
            await ready()
        await manager.ended()

    working, stopping = asyncio.create_task(work()), asyncio.create_task(stop.wait())
    try:
        await asyncio.wait({working, stopping}, return_when=asyncio.FIRST_COMPLETED)
        if not stop.is_set():
            await working
    finally:
        for task in (working, stopping):
            task.cancel()
        await asyncio.gather(working, stopping, return_exceptions=True)
        await manager.stop()


def run_controller(name: str, *setups: Callable[[Manager], None], description: str = "") -> None:
    """Run controllers as a program: flags, connection, logging, leader election and graceful shutdown.

    Args:
        name: the component.
        setups: functions that add reconcilers to the manager.
        description: description for `--help`.
    """
    parser = _parser(name, description)
    arguments = parser.parse_args()
    if arguments.leader_elect and not arguments.leader_elect_namespace:
        # Without it, a replica in a pod and one outside the cluster use Leases in different namespaces, and both lead.
        parser.error("--leader-elect needs --leader-elect-namespace NAMESPACE, the same for every replica")
    election = LeaderElection(arguments.leader_elect_namespace) if arguments.leader_elect else None
    _run(name, arguments, lambda api: Manager(api, name, leader_election=election), setups)


def _parser(name: str, description: str) -> argparse.ArgumentParser:
    from steersman.server import flags

    parser = flags.parser(
        name,
        description or f"Runs {name}.",
        examples=f"  {name} --leader-elect --leader-elect-namespace default",
    )
    parser.prog = name
    flags.add_apiserver_flags(parser)
    parser.add_argument("--context", metavar="NAME", help="cluster of the configuration (default: its current one)")
    parser.add_argument(
        "--leader-elect", action="store_true", help="work only while no other such process does, and take over from it"
    )
    parser.add_argument(
        "--leader-elect-namespace",
        default="",
        metavar="NAMESPACE",
        help="where the Lease of --leader-elect is; every replica must name the same",
    )
    return parser


def _run(
    name: str, arguments: argparse.Namespace, create: Callable[[Api], M], setups: Iterable[Callable[[M], None]]
) -> None:
    from steersman.server import logs
    from steersman.server.run import StartError, run

    logs.configure(name, level=arguments.log_level, fmt=arguments.log_format)

    async def start(stop: asyncio.Event) -> None:
        try:
            api = connect(arguments.config, context=arguments.context)
        except ConfigError as error:
            raise StartError(str(error)) from error
        async with api:
            manager = create(api)
            for setup in setups:
                setup(manager)
            await run_until(manager, stop)

    run(start)
