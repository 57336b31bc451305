"""Follows the logs of movers, which have their progress and their results."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from contextlib import aclosing, suppress
from dataclasses import replace

from steersman import errors
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.informer import Informer, key_of
from steersman.core.v1 import Pod

from addons.backup import plain_data
from addons.backup.plan.values import MoverOutput
from addons.backup.protocol import PROGRESS_PREFIX, RESULT_PREFIX, MoverResult

# The runtime splits the line of a result at 16 KiB.
RESULT_LINES_MAX = 600
LINE_CHARACTERS_MAX = 500
RETRY_S = 1.0
# The attempts to read the log of a pod that has succeeded. Its node agent may be restarting.
ATTEMPTS_MAX = 120


class MoverLogs:
    """The output of each mover, by the UID of its pod."""

    def __init__(self, api: Api, clock: Clock, pods: Informer[Pod], on_output: Callable[[Pod], None]) -> None:
        self.outputs: dict[str, MoverOutput] = {}
        self._api = api
        self._clock = clock
        self._pods = pods
        self._on_output = on_output
        self._tasks: dict[str, asyncio.Task[None]] = {}
        pods.on_change(self._changed)

    async def run(self) -> None:
        """Stop following when cancelled."""
        try:
            await asyncio.Future()
        finally:
            for task in self._tasks.values():
                task.cancel()

    def _changed(self, old: Pod | None, new: Pod | None) -> None:
        if (
            old is not None
            and old.metadata.uid in self._tasks
            and (new is None or new.metadata.uid != old.metadata.uid)
        ):
            self._tasks.pop(old.metadata.uid).cancel()
            self.outputs.pop(old.metadata.uid, None)
        if new is None or new.metadata.uid in self._tasks or new.spec.containers[0].name != "mover":
            return
        if new.status.phase in ("Running", "Succeeded", "Failed"):
            self._tasks[new.metadata.uid] = asyncio.create_task(self._follow(new))

    async def _follow(self, pod: Pod) -> None:
        uid = pod.metadata.uid
        self.outputs[uid] = MoverOutput()
        attempts = 0
        while True:
            # Only a read that began after the end of the pod has all of its log.
            phase = (self._pods.shared.get(key_of(pod)) or pod).status.phase
            try:
                if await self._read(pod):
                    return
                is_complete = phase != "Running"
            except errors.ApiError as error:
                attempts += phase != "Running"
                is_complete = phase == "Failed" or attempts > ATTEMPTS_MAX
                self.outputs[uid] = replace(self.outputs[uid], last_line=f"(its log is unavailable: {error.message})")
            if is_complete:
                self._publish(pod, replace(self.outputs[uid], is_complete=True))
                return
            await self._clock.sleep(RETRY_S)

    async def _read(self, pod: Pod) -> bool:
        """Read a log until its result or its end; return whether it has a result."""
        uid = pod.metadata.uid
        parts: list[str] = []
        async with aclosing(self._api.pods.logs(pod, follow=True, tail_lines=RESULT_LINES_MAX)) as lines:
            async for line in lines:
                if parts or line.startswith(RESULT_PREFIX):
                    parts.append(line)
                    if line.endswith("}") and (result := _parse("".join(parts))) is not None:
                        self._publish(pod, MoverOutput(result=result))
                        return True
                elif line.startswith(PROGRESS_PREFIX):
                    self._publish(pod, MoverOutput(progress=line.removeprefix(PROGRESS_PREFIX).strip()))
                else:
                    self.outputs[uid] = replace(self.outputs[uid], last_line=line[:LINE_CHARACTERS_MAX])
        return False

    def _publish(self, pod: Pod, output: MoverOutput) -> None:
        self.outputs[pod.metadata.uid] = output
        self._on_output(pod)


def _parse(line: str) -> MoverResult | None:
    with suppress(ValueError):
        return plain_data.decode(MoverResult, json.loads(line.removeprefix(RESULT_PREFIX)))
    return None
