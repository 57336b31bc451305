"""Stalls of a process on virtual time."""

from __future__ import annotations

import asyncio

from steersman.testing.virtual_time import VirtualLoop


def stall(seconds: float) -> None:
    """Let time pass in which the event loop runs nothing, as during SIGSTOP."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, VirtualLoop)
    loop.pass_time(seconds)
