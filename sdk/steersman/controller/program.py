"""Controllers as a program of their own."""

from __future__ import annotations

import argparse
import asyncio
import json
from collections.abc import Awaitable, Callable, Iterable
from contextlib import AsyncExitStack
from pathlib import Path
from typing import TypeVar

from steersman.client import Api, connect
from steersman.config import ConfigError
from steersman.controller.leader_election import LeaderElection
from steersman.controller.manager import Manager
from steersman.controller.setups import Setup, add_flags, run_setups
from steersman.errors import ApiError
from steersman.kinds import UnknownKindError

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

    try:
        await _unless_stopped(work(), stop)
    finally:
        await manager.stop()


async def _unless_stopped(work: Awaitable[None], stop: asyncio.Event) -> None:
    """Await some work, and cancel it when `stop` is set."""
    working = asyncio.ensure_future(work)
    stopping = asyncio.create_task(stop.wait())
    try:
        await asyncio.wait({working, stopping}, return_when=asyncio.FIRST_COMPLETED)
        if not stop.is_set():
            await working
    finally:
        for task in (working, stopping):
            task.cancel()
        await asyncio.gather(working, stopping, return_exceptions=True)


def run_controller(name: str, *setups: Setup[Manager], description: str = "") -> None:
    """Run controllers as a program: flags, connection, logging, leader election and graceful shutdown.

    Args:
        name: the component.
        setups: functions or coroutine functions that add reconcilers to the manager. A keyword-only parameter with a
            string, number or boolean as its default becomes a flag.
        description: description for `--help`.
    """
    parser = _parser(name, description)
    add_flags(parser, setups)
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
    parser.add_argument(
        "--ready-address",
        type=flags.split_host_port,
        metavar="HOST:PORT",
        help="accept TCP connections here once the informers have synced, for a readiness probe",
    )
    parser.add_argument(
        "--write-permissions",
        type=Path,
        metavar="FILE",
        help="run the set-up, write the name and the permissions of this program as JSON, and exit",
    )
    return parser


def _run(name: str, arguments: argparse.Namespace, create: Callable[[Api], M], setups: Iterable[Setup[M]]) -> None:
    from steersman.server import logs
    from steersman.server.run import StartError, run

    logs.configure(name, level=arguments.log_level, fmt=arguments.log_format)

    async def start(stop: asyncio.Event) -> None:
        try:
            api = connect(arguments.config, context=arguments.context)
        except ConfigError as error:
            raise StartError(str(error)) from error
        async with api, AsyncExitStack() as stack:

            async def report_ready() -> None:
                if arguments.ready_address:
                    host, port = arguments.ready_address
                    try:
                        # None is all addresses of both IP families.
                        server = await asyncio.start_server(
                            lambda _reader, writer: writer.close(), None if host == "0.0.0.0" else host, port
                        )
                    except OSError as error:
                        raise StartError(f"--ready-address: {error.strerror}") from error
                    stack.callback(server.close)

            manager = create(api)
            try:
                await _unless_stopped(run_setups(manager, setups, arguments), stop)
            except UnknownKindError as error:
                remedy = "apply its CustomResourceDefinition, and get it with await manager.kind(NAME)"
                raise StartError(f"the set-up of {name} needs the unknown kind {error.name!r}; {remedy}") from error
            except ApiError as error:
                raise StartError(f"the set-up of {name} failed: {error.message}") from error
            if stop.is_set():
                return
            if arguments.write_permissions:
                permissions = [each._asdict() for each in sorted(manager.permissions)]
                arguments.write_permissions.write_text(json.dumps({"name": name, "permissions": permissions}))
                return
            await run_until(manager, stop, report_ready)

    run(start)
