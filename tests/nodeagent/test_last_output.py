"""The end of a container's output reaches its log and the readers that follow it."""

from __future__ import annotations

import asyncio
import os
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import pytest
from steersman.core.v1 import PodLogsRequest, PodLogsResponse

from nodeagent.container_files import ContainerFileThreads
from nodeagent.cri import logs
from nodeagent.cri.last_output import ENTRY_BYTES_MAX, drops_last_output, log_entries
from nodeagent.log_archive.log_files import LogFiles
from nodeagent.log_archive.stored_log import compress
from nodeagent.rpc.streams import SERVICE
from tests.nodeagent.cluster import Cluster
from tests.support.nodeagent.manifests import manifest

NOW = datetime(2026, 1, 2, 3, 4, 5, 6, tzinfo=UTC)
LINES = 40_000
PRINTED = b"".join(b"%d\n" % number for number in range(1, LINES + 1))
BURST = f"until [ -e /tmp/go ]; do sleep 0.05; done; seq {LINES}"


@pytest.mark.parametrize(
    ("version", "drops"),
    [("1.6.20~ds1", True), ("v1.6.22", False), ("1.7.2", True), ("1.7.24~ds1", False), ("v2.1.0", False), ("", False)],
)
def test_only_some_versions_of_containerd_need_help(version: str, drops: bool) -> None:
    assert drops_last_output("containerd", version) is drops
    assert not drops_last_output("cri-o", version)


def test_recovered_output_is_written_as_containerd_writes_it() -> None:
    long = b"x" * ENTRY_BYTES_MAX
    entries = [logs.parse(line[:-1]) for line in log_entries(b"a\r\n\n" + long + b"y\nend", "stderr", NOW)]
    assert [(each.text, each.full) for each in entries] == [
        (b"a", True),
        (b"", True),
        (long, False),
        (b"y", True),
        (b"end", False),
    ]
    assert {(logs.moment(each.time), each.stderr) for each in entries} == {(NOW, True)}


def open_fifos(cluster: Cluster) -> list[str]:
    targets = [os.path.realpath(each) for each in Path("/proc/self/fd").iterdir()]
    return [each for each in targets if each.startswith(str(cluster.machine.base)) and "-std" in each]


@pytest.mark.root
@pytest.mark.parametrize(
    ("policy", "redirection", "restarts_agent"), [("Never", "", False), ("Always", ">&2", False), ("Never", "", True)]
)
async def test_a_burst_before_the_exit_is_followed_to_its_end(
    cluster: Cluster, policy: str, redirection: str, restarts_agent: bool
) -> None:
    await cluster.apply(manifest("burst", f"echo 0 {redirection}; {BURST} {redirection}", f"restartPolicy: {policy}"))
    await cluster.ready("burst")
    if restarts_agent:
        await cluster.stop()
        await cluster.start()
        await cluster.until(lambda: (worker := cluster.agent.pods.find("default", "burst")) and worker.runtime.alive)
    async with cluster.streams() as channel:
        call = channel.unary_stream(f"/{SERVICE}/Logs", PodLogsRequest.SerializeToString, PodLogsResponse.FromString)(
            PodLogsRequest(namespace="default", name="burst", follow=True), timeout=60
        )
        responses = aiter(call)
        assert (await anext(responses)).data == b"0\n"
        container_id = (await cluster.status_of("burst")).container_id.removeprefix("containerd://")
        # From outside: the container may end before a command in it does.
        Path(f"/proc/{cluster.pid_of(container_id)}/root/tmp/go").touch()
        followed = b"".join([each.data async for each in responses])
    assert (len(followed), followed == PRINTED) == (len(PRINTED), True)
    await cluster.api.pods.delete("burst", grace_period_s=1)
    await cluster.gone("burst")
    assert open_fifos(cluster) == []


def entry(text: str, tag: str = "F") -> bytes:
    return f"2026-11-20T05:00:00.123456789Z stdout {tag} {text}\n".encode()


@pytest.mark.parametrize("is_removed", [False, True])
async def test_a_reader_that_pauses_gets_the_files_that_were_rotated_meanwhile(
    tmp_path: Path, is_removed: bool
) -> None:
    current, archive = (tmp_path / root / "default_web_uid" / "main" for root in ("logs", "archive"))
    for folder in (current, archive):
        folder.mkdir(parents=True)

    def write(path: Path, content: bytes, second: int) -> Path:
        path.write_bytes(content)
        os.utime(path, (second, second))
        return path

    compress(write(archive / "0.log.1", entry("before the reader came"), 9))
    path = write(current / "0.log", entry("one"), 2)
    later = partial(LogFiles(tmp_path / "logs", tmp_path / "archive").following, path)
    reader = logs.read(path, logs.LogQuery(follow=True), lambda: False, ContainerFileThreads(), later)
    assert await anext(reader) == b"one\n"

    compress(path.rename(archive / "0.log.2"))
    compress(write(archive / "0.log.3", entry("two") + entry("th", "P"), 3))
    write((archive if is_removed else current) / "0.log.4", entry("ree"), 4)
    write((archive if is_removed else current) / "0.log", entry("four"), 5)
    write(current / "1.log", entry("the next run"), 6)
    assert b"".join([each async for each in reader]) == b"two\nthree\nfour\n"


async def test_lines_that_the_runtime_writes_to_a_file_after_its_rotation_are_followed(tmp_path: Path) -> None:
    path = tmp_path / "0.log"
    with path.open("wb", buffering=0) as old:
        old.write(entry("one"))
        reader = logs.read(path, logs.LogQuery(follow=True), lambda: False, ContainerFileThreads())
        assert await anext(reader) == b"one\n"
        path.rename(tmp_path / "0.log.1")
        path.write_bytes(entry("three"))
        coming = asyncio.ensure_future(anext(reader))
        assert not (await asyncio.wait({coming}, timeout=logs.CLOSE_S / 40))[0]
        old.write(entry("two"))
    assert await coming + b"".join([each async for each in reader]) == b"two\nthree\n"
