"""A node agent does not take its own stall for a failure of containers or the runtime."""

from __future__ import annotations

import asyncio
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from steersman.core.v1 import Container, ProbeHandler
from steersman.testing import run_virtual
from steersman.testing.virtual_time import VirtualClock

from nodeagent.config import AgentConfig
from nodeagent.errors import RuntimeFailedError
from nodeagent.node.runtime_monitor import RuntimeMonitor
from nodeagent.workers.probe_handlers import ProbeHandlers, ProbeTarget
from tests.support.stall import stall


@pytest.mark.parametrize(
    ("stall_s", "takes_s", "exit_code", "is_failure"),
    [(60, 0.5, 0, False), (60, 0, 137, False), (0, 0, 1, True), (0, 2, 0, True)],
)
def test_a_probe_during_a_stall_does_not_fail(stall_s: float, takes_s: float, exit_code: int, is_failure: bool) -> None:
    async def run_command(*_arguments: Any) -> Any:
        stall(stall_s)
        await asyncio.sleep(takes_s)
        return SimpleNamespace(exit_code=exit_code, output=b"")

    handlers = ProbeHandlers(SimpleNamespace(run_command=run_command))
    probe = handlers.probe(ProbeHandler(exec={"command": ["check"]}), ProbeTarget(Container(), "id", ""), 1.0)
    result = run_virtual(probe)
    assert (not result.ok and result.is_conclusive) == is_failure


def test_the_runtime_keeps_its_grace_period_through_a_stall(tmp_path: Path) -> None:
    async def main() -> None:
        answers = [("containerd", "2")]

        async def version() -> tuple[str, str]:
            if not answers:
                raise RuntimeFailedError("Version", "DEADLINE_EXCEEDED", "no response")
            return answers.pop()

        async def conditions() -> dict[str, Any]:
            return {"RuntimeReady": SimpleNamespace(ready=True)}

        config = AgentConfig(
            node_name="n1", root=tmp_path, node_ips=[], runtime_endpoint="", cni_conf_dir=tmp_path, cni_bin_dir=tmp_path
        )
        runtime = SimpleNamespace(version=version, conditions=conditions)
        monitor = RuntimeMonitor(runtime, config, VirtualClock(asyncio.get_running_loop()))
        problems = [(await monitor.observe([])).problem]
        stall(600)
        for _ in range(4):
            problems.append((await monitor.observe([])).problem)
            await asyncio.sleep(config.status_update_s)
        assert [bool(problem) for problem in problems] == [False, False, False, False, True]

    run_virtual(main())
