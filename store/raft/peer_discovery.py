"""Finds members whose addresses have changed while no quorum could record that.

Each URL is asked which member answers there, and where it reaches the others. Only the connections change: the
membership in the log, and with it every rule of Raft, stays as it is.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

import grpc

from store.raft.peers import PeerNetwork, identify

INTERVAL_S = 1.0


async def run(network: PeerNetwork, cluster: int, seeds: Sequence[str]) -> None:
    """Look for the members without a connection, until cancelled."""
    heard: set[str] = set()
    while True:
        if network.unconnected():
            known = {url for urls in network.urls().values() for url in urls}
            answers = await asyncio.gather(*(_ask(network, cluster, url) for url in {*seeds, *known, *heard}))
            heard = {url for urls in answers for url in urls}
        await asyncio.sleep(INTERVAL_S)


async def _ask(network: PeerNetwork, cluster: int, url: str) -> list[str]:
    """Connect to the member at a URL if it is missing; return the URLs at which it reaches the others."""
    try:
        reply = await identify(url, network.tls)
    except grpc.aio.AioRpcError:
        return []
    if reply.genesis.cluster_id != cluster:
        return []
    if reply.genesis.member_id in network.unconnected():
        network.set_urls(reply.genesis.member_id, (url,))
    return list(reply.peer_urls)
