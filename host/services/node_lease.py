"""Renews the Lease of this machine's node while its services restart.

A node agent reports its stop, so that its silence is not taken for a failure. That report is lost if the apiserver
takes more than two seconds or the agent has to be killed, and the pods of a healthy machine would then be evicted
before a slow restart has ended. A renewed Lease shows that the machine is alive, whichever version its agent has.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from steersman import errors
from steersman.client import connect
from steersman.config import Context
from steersman.coordination.v1 import Lease
from steersman.rules.nodes.heartbeats import NODE_LEASES

RENEW_S = 1.0
ANSWER_S = 5.0


@contextmanager
def renewed(context: Context, node: str) -> Iterator[None]:
    """Renew the Lease in a thread while the block runs. Failed renewals are retried."""
    stop = threading.Event()
    thread = threading.Thread(target=lambda: asyncio.run(_run(context, node, stop)), name="node lease", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


async def _run(context: Context, node: str, stop: threading.Event) -> None:
    async with connect(context) as api:
        while not stop.is_set():
            with suppress(errors.ApiError, TimeoutError):
                async with asyncio.timeout(ANSWER_S):
                    await api.leases.modify(node, _renew, namespace=NODE_LEASES)
            await asyncio.to_thread(stop.wait, RENEW_S)


def _renew(lease: Lease) -> None:
    lease.spec.renew_time.GetCurrentTime()
