"""Malicious files of containers that the node agent reads."""

from __future__ import annotations

import os
import threading
from pathlib import Path

import cri
import pytest

from nodeagent.container_files import ContainerFileThreads, open_regular, read_tail
from nodeagent.cri.termination import TerminationMessages
from nodeagent.paths import NodePaths
from nodeagent.pod.config import cri_labels
from nodeagent.volumes.manager import VolumeManager
from tests.nodeagent.cluster import Cluster
from tests.support.nodeagent.fixtures import cluster, inside, node

__all__ = ["cluster", "inside", "node"]

FIFO = """
apiVersion: v1
kind: Pod
metadata: {name: fifo}
spec:
  restartPolicy: Never
  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
  initContainers:
  - name: prepare
    image: steersman.local/busybox:1
    command: [mkfifo, /work/message]
    volumeMounts: [{name: work, mountPath: /work}]
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: ["true"]
    terminationMessagePath: /message
    volumeMounts: [{name: work, mountPath: /message, subPath: message}]
  volumes:
  - {name: work, emptyDir: {}}
"""

NESTED = """
apiVersion: v1
kind: Pod
metadata: {name: nested}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, 'cd /work; i=0; while [ $i -lt 1500 ]; do mkdir d && cd -P d || exit 1; i=$((i+1)); done']
    volumeMounts: [{name: work, mountPath: /work}]
  volumes:
  - {name: work, emptyDir: {}}
"""


@pytest.mark.root
async def test_a_fifo_as_termination_message_does_not_keep_the_node_from_reporting_ends(cluster: Cluster) -> None:
    await cluster.apply(FIFO)
    await cluster.phase("fifo", "Succeeded")


@pytest.mark.root
async def test_folders_nested_deeper_than_python_recurses_do_not_stay_on_the_node(cluster: Cluster) -> None:
    await cluster.apply(NESTED)
    pod = await cluster.phase("nested", "Succeeded", 30)
    await cluster.api.pods.delete("nested")
    await cluster.gone("nested")
    assert not (cluster.config.root / "pods" / pod.metadata.uid).exists()


async def test_blocked_termination_messages_do_not_block_other_threads(tmp_path: Path) -> None:
    path = tmp_path / "message"
    os.mkfifo(path)
    status = cri.ContainerStatus(
        annotations={cri_labels.TERMINATION_MESSAGE_PATH: "/m"},
        mounts=[cri.Mount(container_path="/m", host_path=str(path))],
    )
    messages = TerminationMessages(ContainerFileThreads())
    for _ in range(50):
        assert await messages.read(status) == ""


async def test_a_file_system_that_does_not_answer_ends_in_a_timeout() -> None:
    released = threading.Event()
    files = ContainerFileThreads(threads_max=1, timeout_s=0.01)
    try:
        for _ in range(3):
            with pytest.raises(TimeoutError):
                await files.run(released.wait)
    finally:
        released.set()
        files.close()


def test_a_symbolic_link_in_the_place_of_a_file_is_not_followed(tmp_path: Path) -> None:
    (tmp_path / "secret").write_text("of the node")
    (tmp_path / "0.log").symlink_to("secret")
    with pytest.raises(OSError, match="symbolic links"):
        open_regular(tmp_path / "0.log")
    with pytest.raises(OSError, match="regular"):
        open_regular(tmp_path)


def test_of_a_message_without_end_only_the_end_is_read(tmp_path: Path) -> None:
    with (tmp_path / "message").open("wb") as file:
        file.truncate(1 << 40)
        file.seek(0, os.SEEK_END)
        file.write(b"last words")
    assert read_tail(tmp_path / "message", 10) == b"last words"


def test_anything_written_to_the_hosts_file_is_replaced(tmp_path: Path) -> None:
    volumes, path = VolumeManager(NodePaths(tmp_path)), NodePaths(tmp_path).hosts("u")
    volumes.write_hosts("u", "127.0.0.1 localhost\n")
    for written in (b"\xff\xfe no text", b"127.0.0.1 localhost\n" * 2):
        path.write_bytes(written)
        volumes.write_hosts("u", "127.0.0.1 localhost\n")
        assert path.read_text() == "127.0.0.1 localhost\n"
