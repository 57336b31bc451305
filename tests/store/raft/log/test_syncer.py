"""Syncs block the event loop only while the disk is quick."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterator

import pytest

from store.raft.log.syncer import QUICK_S, ThreadSyncer


class Disk:
    """A syncer whose clock advances by the duration of each sync."""

    def __init__(self) -> None:
        self._now_s = 0.0
        self.syncer = ThreadSyncer(asyncio.get_running_loop(), lambda: self._now_s)

    async def blocks_loop(self, duration_s: float) -> bool:
        """Run a sync; return whether it ran in the event loop."""
        threads: list[threading.Thread] = []

        def sync() -> None:
            self._now_s += duration_s
            threads.append(threading.current_thread())

        done: asyncio.Future[Exception | None] = asyncio.get_running_loop().create_future()
        self.syncer.run(sync, done.set_result)
        assert await done is None
        return threads == [threading.current_thread()]


@pytest.fixture
async def disk() -> AsyncIterator[Disk]:
    made = Disk()
    yield made
    made.syncer.close()


async def test_a_slow_disk_never_blocks_the_event_loop(disk: Disk) -> None:
    assert not any([await disk.blocks_loop(QUICK_S * 1.5) for _ in range(50)])


async def test_a_stall_moves_syncs_to_the_thread_until_the_disk_is_quick_again(disk: Disk) -> None:
    assert [await disk.blocks_loop(QUICK_S / 10) for _ in range(50)][-1]
    await disk.blocks_loop(0.5)
    assert not await disk.blocks_loop(QUICK_S / 10)
    assert [await disk.blocks_loop(QUICK_S / 10) for _ in range(50)][-1]
