"""The set-ups of controllers."""

import asyncio

from steersman.controller.setups import run_setups


async def test_a_task_that_a_plain_set_up_returns_is_not_awaited():
    task = asyncio.create_task(asyncio.sleep(0))
    await run_setups(None, [lambda _manager: task])
    assert not task.done()
    await task
