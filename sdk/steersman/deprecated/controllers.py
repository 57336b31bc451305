"""The runtime of controllers with the arguments of release 0.1.0."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import TypeVar

from google.protobuf.message import Message
from prometheus_client import CollectorRegistry
from typing_extensions import override

from steersman.client import Api
from steersman.clock import Clock
from steersman.controller import program
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.leader_election import LeaderElection, LeaderElector
from steersman.controller.manager import Concerned, Manager
from steersman.controller.reconciler import OfKey
from steersman.coordination.v1.lease_pb2 import Lease
from steersman.resource import ResourceClient

F = TypeVar("F", bound=OfKey)


@dataclass(frozen=True)
class Terms:
    """The durations of an election."""

    lease_s: float = 15.0
    renew_s: float = 10.0
    retry_s: float = 2.0

    def __post_init__(self) -> None:
        if not 0 < self.retry_s < self.renew_s < self.lease_s:
            raise ValueError(f"retry_s < renew_s < lease_s must hold: {self.retry_s}, {self.renew_s}, {self.lease_s}")


def _election(terms: Terms, namespace: str) -> LeaderElection:
    return LeaderElection(namespace, terms.lease_s, terms.renew_s, terms.retry_s)


class Election(LeaderElector):
    """A candidate whose namespace is apart from its durations."""

    def __init__(
        self,
        leases: ResourceClient[Lease],
        clock: Clock,
        *,
        name: str,
        namespace: str,
        identity: str,
        terms: Terms,
        on_change: Callable[[], None],
    ) -> None:
        election = _election(terms, namespace or leases.api.namespace)
        super().__init__(leases, clock, name=name, identity=identity, election=election, on_change=on_change)


class Runtime(Manager):
    """A manager whose reconcilers always get a key, and whose Lease is by default in the client's namespace."""

    def __init__(
        self,
        api: Api,
        name: str,
        *,
        clock: Clock | None = None,
        registry: CollectorRegistry | None = None,
        election: Terms | None = None,
        namespace: str = "",
    ) -> None:
        leader_election = _election(election, namespace or api.namespace) if election is not None else None
        super().__init__(api, name, clock=clock, registry=registry, leader_election=leader_election)

    @override
    def reconciler(  # type: ignore[override]
        self,
        kind: type[Message],
        *,
        owns: Sequence[type[Message]] = (),
        watches: Mapping[type[Message], Concerned] | None = None,
        when: Callable[[Message | None, Message | None], bool] | None = None,
        name: str = "",
        workers: int = 4,
        namespace: str = "",
        label_selector: str = "",
        field_selector: str = "",
    ) -> Callable[[F], F]:
        register = super().reconciler(
            kind,
            owns=owns,
            watches=watches,
            when=when,
            name=name,
            workers=workers,
            namespace=namespace,
            label_selector=label_selector,
            field_selector=field_selector,
        )

        def decorate(reconcile: F) -> F:
            # A manager goes by the annotation, and takes coroutine functions only.
            @register
            async def with_key(key: Key) -> Result | None:
                return await reconcile(key)

            return reconcile

        return decorate


Setup = Callable[[Runtime], None]


async def run_until(runtime: Runtime, stop: asyncio.Event, ready: Callable[[], Awaitable[None]] | None = None) -> None:
    """Run a runtime until `stop` is set."""
    await program.run_until(runtime, stop, ready)


def main(name: str, *setups: Setup, description: str = "") -> None:
    """Run controllers as a program, whose `--leader-elect` needs no namespace."""
    arguments = program._parser(name, description).parse_args()

    def create(api: Api) -> Runtime:
        election = Terms() if arguments.leader_elect else None
        return Runtime(api, name, election=election, namespace=arguments.leader_elect_namespace)

    program._run(name, arguments, create, setups)
