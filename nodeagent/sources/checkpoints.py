"""Pods that this node starts again without the apiserver, because the apiserver may be one of them.

They are critical pods in kube-system with the annotation `steersman.io/checkpoint: "true"`.
"""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import structlog
from google.protobuf.message import DecodeError
from steersman._base import atomic_file
from steersman.core.v1.pod_pb2 import Pod

from nodeagent.pod import phase
from nodeagent.pod.local_storage import CRITICAL_PRIORITY

log = structlog.get_logger(__name__)

ANNOTATION, NAMESPACE = "steersman.io/checkpoint", "kube-system"


def is_wanted(pod: Pod) -> bool:
    """Return whether a pod starts again without the apiserver."""
    return (
        pod.metadata.namespace == NAMESPACE
        and pod.metadata.annotations.get(ANNOTATION) == "true"
        and pod.spec.priority >= CRITICAL_PRIORITY
        and not pod.metadata.HasField("deletion_timestamp")
        and pod.status.phase not in phase.TERMINAL
    )


class Checkpoints:
    """Copies of pods in files, one for each."""

    def __init__(self, folder: Path) -> None:
        """Keep the files in a folder."""
        self._folder = folder
        # One thread keeps the syncs off the event loop, and the changes in order. The process waits for it at its end.
        self._writer = ThreadPoolExecutor(1, "checkpoints")

    def read(self) -> list[Pod]:
        """Return the pods as last seen. Damaged files are ignored."""
        found = []
        for file in sorted(self._folder.glob("*.pod")) if self._folder.is_dir() else []:
            try:
                pod = Pod.FromString(file.read_bytes())
                if not pod.metadata.uid:
                    # An empty file is a valid message.
                    raise DecodeError("it has no UID")
                found.append(pod)
            except (OSError, DecodeError) as error:
                log.error("cannot read checkpoint of pod", file=str(file), error=str(error))
        return found

    def note(self, old: Pod | None, new: Pod | None) -> None:
        """Keep the files in step with a change of a pod in the apiserver. They follow in the background."""
        if old is not None and (new is None or old.metadata.uid != new.metadata.uid):
            self.forget(old.metadata.uid)
        if new is None:
            return
        if not is_wanted(new):
            if old is not None and is_wanted(old):
                self.forget(new.metadata.uid)
            return
        if old is not None and is_wanted(old) and (old.metadata.uid, old.spec) == (new.metadata.uid, new.spec):
            # The status may be old: the runtime knows better.
            return
        self._writer.submit(self._write, self._file(new.metadata.uid), new.SerializeToString())

    def forget(self, uid: str) -> None:
        """Remove the file of a pod in the background. Idempotent."""
        self._writer.submit(self._remove, self._file(uid))

    async def flush(self) -> None:
        """Return when all changes so far are durable, or their failure is logged."""
        await asyncio.wrap_future(self._writer.submit(lambda: None))

    def _write(self, file: Path, content: bytes) -> None:
        try:
            atomic_file.make_directory(self._folder, 0o700)
            atomic_file.write(file, content)
        except OSError as error:
            log.error("cannot write checkpoint of pod", file=str(file), error=str(error))

    def _remove(self, file: Path) -> None:
        try:
            atomic_file.remove(file)
        except OSError as error:
            log.error("cannot remove checkpoint of pod", file=str(file), error=str(error))

    def _file(self, uid: str) -> Path:
        return self._folder / f"{uid}.pod"
