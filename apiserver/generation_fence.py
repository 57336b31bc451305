"""Keeps an apiserver from serving once another control plane has replaced the store (`component_base.generations`).

Two of three former members still have a quorum. Their controllers would run a second copy of every workload.
"""

from __future__ import annotations

import asyncio
import os
import signal
from dataclasses import dataclass, field
from pathlib import Path

import structlog
from steersman import config

from component_base import generations

log = structlog.get_logger(__name__)

CHECK_S = 3.0
# A control plane that is off delays the start by this much.
START_TIMEOUT_S = 1.0
TIMEOUT_S = 2.0


@dataclass(frozen=True)
class GenerationFence:
    """Compares the generation of this apiserver with its peers'.

    Attributes:
        generation: its own generation.
        peer_config: a client configuration whose servers are the apiservers of the cluster.
        authority: certificate of the cluster's CA.
        own_server: its own address among the servers.
        main_pid: the process whose end stops all workers.
    """

    generation: int
    peer_config: Path
    authority: Path
    own_server: str
    main_pid: int = field(default_factory=os.getpid)

    def find_successor(self, timeout_s: float) -> str:
        """Return the address of an apiserver of a newer generation; empty if none has ever answered."""
        generation, server = generations.read_successor(self.peer_config.parent)
        if generation > self.generation:
            return server
        try:
            peers = set(config.load(self.peer_config).server.split(",")) - {self.own_server}
            answers = generations.probe(peers, self.authority, timeout_s) if peers else {}
            # A recovery that did not know of this generation may have much older data.
            heirs = [each for each in answers if self.generation in (0, *answers[each])]
            generation, server = max(((generations.latest(answers[each]), each) for each in heirs), default=(0, ""))
            if generation > self.generation:
                generations.write_successor(self.peer_config.parent, generation, server)
        except (OSError, config.ConfigError) as error:
            log.warning("cannot compare generations with the other apiservers", error=str(error))
        return server if generation > self.generation else ""

    def hold(self) -> None:
        """Return if the apiserver may serve. Otherwise wait for a signal and exit: a crash loop would burn a core."""
        if server := self.find_successor(START_TIMEOUT_S):
            signals = {signal.SIGTERM, signal.SIGINT}
            signal.pthread_sigmask(signal.SIG_BLOCK, signals)
            log.error("not serving: the cluster was recovered without this machine; run steer recover", by=server)
            signal.sigwait(signals)
            raise SystemExit(0)

    async def run(self) -> None:
        """End the apiserver when it has a successor. The service manager starts it again, up to `hold`."""
        while True:
            await asyncio.sleep(CHECK_S)
            if server := await asyncio.to_thread(self.find_successor, TIMEOUT_S):
                log.error("stopping: the cluster was recovered without this machine", by=server)
                os.kill(self.main_pid, signal.SIGTERM)
                return
