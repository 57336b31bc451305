"""Sends the lines of all logs of a node, each at least once."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable, Mapping
from itertools import groupby
from pathlib import Path

import structlog
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from steersman._base import atomic_file

from nodeagent.log_archive.log_files import LogFile, LogFiles
from nodeagent.log_export.log_tail import LogTail, Position
from nodeagent.log_export.records import request_of

log = structlog.get_logger(__name__)


class Exporter:
    """Reads the logs in turns, so that one that grows fast does not delay the others."""

    def __init__(
        self, logs: LogFiles, state: Path, node: str, send: Callable[[ExportLogsServiceRequest], Awaitable[None]]
    ) -> None:
        """Continue where the state file says.

        Args:
            logs: the logs.
            state: file with the positions in them.
            node: name of the node.
            send: sends a request, and returns when it was accepted.
        """
        self._logs = logs
        self._state = state
        self._node = node
        self._send = send
        self._tails: dict[str, LogTail] = {}
        self._known = _positions(state)

    async def export_new(self) -> bool:
        """Send a part of the new lines of each log; return whether there were any."""
        has_sent = False
        present = {}
        for folder in sorted(self._logs.folders()):
            for (container, attempt), files in groupby(
                self._logs.files(folder), key=lambda file: (file.container, file.name.partition(".")[0])
            ):
                name = f"{folder}/{container}/{attempt}"
                tail = self._tails.get(name) or LogTail(self._logs, self._known.get(name, Position()))
                present[name] = tail
                has_sent |= await self._export(tail, list(files))
        has_changed = has_sent or present.keys() != self._tails.keys()
        self._tails = present
        if has_changed:
            self._save()
        return has_sent

    async def _export(self, tail: LogTail, files: list[LogFile]) -> bool:
        entries = tail.read(files)
        if entries:
            await self._send(request_of(entries, files[-1], self._logs.labels(files[-1].folder), self._node))
        return bool(entries)

    def _save(self) -> None:
        positions = {name: tail.resume_at for name, tail in self._tails.items()}
        try:
            # Not synced: it changes with every batch, and without it lines are only sent twice.
            atomic_file.write(self._state, json.dumps(positions), sync=False)
        except OSError as error:
            # Only a restart needs it, and sends lines again then.
            log.warning("cannot record which log lines were exported", error=str(error))


def _positions(state: Path) -> Mapping[str, Position]:
    """Return the positions in a state file; none if it is missing or damaged, so that all lines are sent again."""
    try:
        return {
            name: Position(int(first_ns), int(at)) for name, (first_ns, at) in json.loads(state.read_text()).items()
        }
    except (OSError, ValueError, TypeError, AttributeError):
        return {}
