"""Wiring of the log exporter, which runs until the node agent ends."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

from nodeagent.log_archive.log_files import LogFiles
from nodeagent.log_export.collector import Collector
from nodeagent.log_export.exporter import Exporter
from nodeagent.paths import NodePaths

PERIOD_S = 1.0


async def run(root: Path, node: str, url: str) -> None:
    """Export the logs of a node agent with a root directory until the agent ends."""
    agent, folders = os.getppid(), NodePaths(root)
    files = LogFiles(folders.all_logs, folders.log_archive)
    exporter = Exporter(files, root / "log-export.json", node, Collector(url).send)
    exporting = asyncio.create_task(_export(exporter))
    while os.getppid() == agent and not exporting.done():
        await asyncio.wait({exporting}, timeout=PERIOD_S)
    if exporting.done():
        exporting.result()


async def _export(exporter: Exporter) -> None:
    while True:
        if not await exporter.export_new():
            await asyncio.sleep(PERIOD_S)
