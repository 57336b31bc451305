"""Searches the logs of a node, as a process of its own:

    python -m nodeagent.log_archive.search LOGS ARCHIVE < PodSearchLogsRequest > responses

So a search cannot delay the agent and its pods, has limited memory, and ends when it is killed. The length of each
response precedes it, as 4 bytes with the highest first.
"""

from __future__ import annotations

import os
import resource
import sys
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import BinaryIO

import zstandard
from steersman.core.v1.pod_log_search_pb2 import PodLogLine, PodSearchLogsRequest, PodSearchLogsResponse
from steersman.rules import selectors

from nodeagent.cri.logs import parse, time_ns
from nodeagent.log_archive.log_files import LogFile, LogFiles
from nodeagent.log_archive.matcher import Matcher
from nodeagent.log_archive.newest_lines import NewestLines
from nodeagent.log_archive.priority import lower_priority

LENGTH_BYTES = 4
LINES_MAX = 10_000
FOUND_BYTES_MAX = 16 * 1024 * 1024
RESPONSE_BYTES = 32 * 1024
# Blocks of a file in memory.
BLOCKS_AT_ONCE = 16
# Address space. A search needs a tenth of it.
MEMORY_BYTES_MAX = 1024**3
# The kernel's clock for files lags behind that of the lines.
CLOCK_LAG_NS = 10**9


class Search:
    """One search."""

    def __init__(self, request: PodSearchLogsRequest, logs: LogFiles) -> None:
        """Prepare a search.

        Raises:
            ValueError: the pattern or the selector is invalid.
        """
        self._request = request
        self._logs = logs
        self._matcher = Matcher(request.pattern)
        self._selector = selectors.parse(request.label_selector)
        self._since_ns = request.since_time.ToNanoseconds() if request.HasField("since_time") else 0
        self._until_ns = request.until_time.ToNanoseconds() if request.HasField("until_time") else 2**63
        self._current = frozenset(request.current_pod_uids)
        self._matched = 0
        self._found = NewestLines(min(request.limit or LINES_MAX, LINES_MAX), FOUND_BYTES_MAX)

    def responses(self) -> Iterator[PodSearchLogsResponse]:
        """Search, and yield the newest lines first."""
        unreadable = self._read_all()
        response, size = PodSearchLogsResponse(), 0
        for line in self._found.newest_first():
            response.lines.append(line)
            size += len(line.text)
            if size >= RESPONSE_BYTES or len(response.lines) >= RESPONSE_BYTES // 100:
                yield response
                response, size = PodSearchLogsResponse(), 0
        response.has_older = self._found.has_older
        if unreadable:
            response.unanswered.add(reason=f"{len(unreadable)} logs cannot be read, the first because: {unreadable[0]}")
        yield response

    def _read_all(self) -> list[str]:
        """Search all selected files, the newest first; return why some could not be read."""
        files = [file for folder in self._logs.folders() if self._selects(folder) for file in self._files(folder)]
        unreadable = []
        for file in sorted(files, key=lambda each: each.written_ns, reverse=True):
            if file.written_ns + CLOCK_LAG_NS < self._found.oldest_ns:
                # The rest is older than all lines of a full result.
                self._found.has_older = True
                break
            try:
                self._read(file)
            except (OSError, zstandard.ZstdError) as error:
                unreadable.append(str(error))
        return unreadable

    def _selects(self, folder: str) -> bool:
        namespace, name, uid = folder.split("_")
        if self._request.namespace not in ("", namespace) or self._request.name not in ("", name):
            return False
        created_s = self._logs.created_s(folder)
        if created_s is not None and created_s < self._request.pods_since_time.seconds and uid not in self._current:
            return False
        return not self._selector.requirements or self._selector.matches(self._logs.labels(folder))

    def _files(self, folder: str) -> list[LogFile]:
        files = self._logs.files(folder, self._request.container)
        return [each for each in files if each.written_ns + CLOCK_LAG_NS >= self._since_ns]

    def _read(self, file: LogFile) -> None:
        agent = os.getppid()
        blocks = self._logs.blocks(file)
        # Each time the newest block first: the others are skipped when the result is full of newer lines.
        while part := list(islice(blocks, BLOCKS_AT_ONCE)):
            for block in reversed(part):
                if os.getppid() != agent:
                    raise SystemExit("the agent has ended")
                self._search_block(file, block)

    def _search_block(self, file: LogFile, block: bytes) -> None:
        first_ns = _time_of(block[: block.find(b"\n")])
        last_ns = _time_of(block[block.rfind(b"\n", 0, -1) + 1 : -1])
        if first_ns is not None and first_ns > self._until_ns:
            return
        if last_ns is not None and not self._is_wanted(last_ns):
            return
        lines = list(self._matcher.lines(block))
        self._matched += len(lines)
        for number, line in enumerate(reversed(lines)):
            written_ns = _time_of(line)
            if written_ns is None or written_ns > self._until_ns:
                continue
            if not self._is_wanted(written_ns):
                return
            self._add(file, written_ns, self._matched - number, line)

    def _is_wanted(self, written_ns: int) -> bool:
        """Return whether a line is new enough for the request and for the result so far."""
        if written_ns < self._since_ns:
            return False
        if written_ns < self._found.oldest_ns:
            self._found.has_older = True
            return False
        return True

    def _add(self, file: LogFile, written_ns: int, number: int, raw: bytes) -> None:
        entry = parse(raw)
        assert entry is not None
        namespace, pod = file.pod
        line = PodLogLine(namespace=namespace, pod=pod, container=file.container, stderr=entry.stderr, text=entry.text)
        line.time.FromNanoseconds(written_ns)
        self._found.add(written_ns, number, line)


def _time_of(line: bytes) -> int | None:
    """Return the time of a line in nanoseconds since 1970; None if it has none."""
    try:
        return time_ns(line.partition(b" ")[0])
    except ValueError:
        return None


def main(logs: LogFiles, source: BinaryIO, target: BinaryIO) -> None:
    """Read a request, search, and write the responses."""
    lower_priority()
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES_MAX, MEMORY_BYTES_MAX))
    request = PodSearchLogsRequest.FromString(source.read())
    for response in Search(request, logs).responses():
        data = response.SerializeToString()
        target.write(len(data).to_bytes(LENGTH_BYTES, "big") + data)
    target.flush()


if __name__ == "__main__":
    main(LogFiles(Path(sys.argv[1]), Path(sys.argv[2])), sys.stdin.buffer, sys.stdout.buffer)
