"""The node's resolvers, which change with its network: DHCP, Wi-Fi, a VPN."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path

from steersman.clock import Clock

PERIOD_S = 1.0


def resolvers_in(path: Path) -> list[str]:
    """Return the name servers in a resolv.conf; none if there is no such file."""
    try:
        lines = [line.split() for line in path.read_text(errors="replace").splitlines()]
    except OSError:
        return []
    return [words[1] for words in lines if len(words) > 1 and words[0] == "nameserver"]


async def follow(path: Path, own_address: str, use: Callable[[Sequence[str]], None], clock: Clock) -> None:
    """Pass the file's name servers to `use` again and again, until cancelled.

    A local cache such as systemd-resolved's 127.0.0.53 is fine here, because this server runs in the node's network.
    """
    while True:
        use([each for each in resolvers_in(path) if each != own_address])
        await clock.sleep(PERIOD_S)
