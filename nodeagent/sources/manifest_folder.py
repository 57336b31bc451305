"""Static pods from the manifests in a folder."""

from __future__ import annotations

import asyncio
import builtins
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import structlog
from steersman.clock import Clock
from steersman.core.v1.pod_pb2 import Pod

from nodeagent.sources.source import Handler

log = structlog.get_logger(__name__)

SUFFIXES = (".yaml", ".yml", ".json")
FILE_BYTES_MAX = 1024 * 1024
FILES_MAX = 500

Signature = tuple[int, int, int]


@dataclass(frozen=True)
class ReadFile:
    """A file as last read.

    Attributes:
        signature: inode, size and modification time.
        pods: its pods; those of the last valid version if it is invalid.
        problems: why it, or some of its pods, cannot be used.
    """

    signature: Signature
    pods: tuple[Pod, ...] = ()
    problems: tuple[str, ...] = ()


class ManifestFolder:
    """Follows a folder: each pod in a YAML or JSON file runs on this node. Hidden files are ignored.

    An invalid file is reported with the line, and does not affect others; the pods of its last valid version run on.
    """

    def __init__(
        self, folder: Path, node_name: str, clock: Clock, *, period_s: float, on_problem: Callable[[str], None]
    ) -> None:
        """Create a source.

        Args:
            folder: the folder; it may be created later.
            node_name: name of the node, which is added to the names of the pods.
            clock: the clock.
            period_s: interval between checks of the folder.
            on_problem: called once for each problem of a changed file.
        """
        self._folder = folder
        self._node_name = node_name
        self._clock = clock
        self._period_s = period_s
        self._on_problem = on_problem
        self._handlers: list[Handler] = []
        self._files: dict[Path, ReadFile] = {}
        self._pods: dict[tuple[str, str], Pod] = {}
        self._synced = asyncio.Event()
        self._unreadable = ""

    def on_change(self, handler: Handler) -> None:
        """Call `handler` with the old and the new version of each pod that is added, changed or removed."""
        self._handlers.append(handler)

    def list(self) -> list[Pod]:
        """Return the current pods."""
        return list(self._pods.values())

    async def synced(self) -> None:
        """Return when the folder has been read once."""
        await self._synced.wait()

    async def run(self) -> None:
        """Follow the folder until cancelled."""
        while True:
            try:
                files = await asyncio.to_thread(self._read)
                self._unreadable = ""
            except OSError as error:
                # Keep the pods: the folder may be on a file system that is not mounted yet.
                if self._unreadable != str(error):
                    self._unreadable = str(error)
                    self._on_problem(f"cannot read static pods: {error}")
            else:
                self._replace(files)
            self._synced.set()
            await self._clock.sleep(self._period_s)

    def _read(self) -> dict[Path, ReadFile]:
        """Return all files, and read those that have changed."""
        if not self._folder.exists() and not self._files:
            return {}
        found: dict[Path, ReadFile] = {}
        for path in sorted(self._folder.iterdir()):
            if path.suffix not in SUFFIXES or path.name.startswith(".") or not path.is_file():
                continue
            stat = path.stat()
            signature = (stat.st_ino, stat.st_size, stat.st_mtime_ns)
            before = self._files.get(path)
            if before is not None and before.signature == signature:
                found[path] = before
            elif len(found) >= FILES_MAX:
                found[path] = ReadFile(signature, (), (f"{path}: more than {FILES_MAX} files",))
            elif stat.st_size > FILE_BYTES_MAX:
                kept = before.pods if before is not None else ()
                found[path] = ReadFile(signature, kept, (f"{path}: larger than {FILE_BYTES_MAX} bytes",))
            else:
                found[path] = self._read_file(path, signature, before)
        return found

    def _read_file(self, path: Path, signature: Signature, before: ReadFile | None) -> ReadFile:
        # Only nodes with static pods need these modules.
        from steersman._yaml import text
        from steersman.manifests import files

        from nodeagent.sources import static_pod

        pods: list[Pod] = []
        problems: list[str] = []
        try:
            manifests = files.parse(text.read_file(path), str(path))
        except text.UnreadableText as error:
            manifests, problems = [], [f"{path}: {error}"]
        except (files.ManifestError, ValueError) as error:
            manifests, problems = [], str(error).splitlines()
        for manifest in manifests:
            if not isinstance(manifest.obj, Pod):
                kind = type(manifest.obj).__name__
                problems.append(f"{manifest.place}: kind {kind}: only pods can run without the apiserver")
                continue
            violations = static_pod.violations(static_pod.with_defaults(manifest.obj))
            problems += [f"{manifest.place_of(each.field)}: {each}" for each in violations]
            if not violations:
                pods.append(static_pod.static_pod(manifest.obj, self._node_name, str(path)))
        if problems and before is not None:
            valid = {_key(pod) for pod in pods}
            pods += [pod for pod in before.pods if _key(pod) not in valid]
        return ReadFile(signature, tuple(pods), tuple(problems))

    def _replace(self, files: dict[Path, ReadFile]) -> None:
        wanted: dict[tuple[str, str], Pod] = {}
        for path, file in files.items():
            is_new = self._files.get(path) is not file
            problems = builtins.list(file.problems)
            for pod in file.pods:
                if wanted.setdefault(_key(pod), pod) is not pod:
                    problems.append(f"{path}: pod {pod.metadata.name} is in another file, too")
            for problem in problems if is_new else ():
                self._on_problem(problem)
        self._files = files
        before, self._pods = self._pods, wanted
        for key in before.keys() | wanted.keys():
            old, new = before.get(key), wanted.get(key)
            if old is None or new is None or old.metadata.uid != new.metadata.uid:
                log.info("static pod changed", pod="/".join(key), removed=new is None)
                for handler in self._handlers:
                    handler(old, new)


def _key(pod: Pod) -> tuple[str, str]:
    return pod.metadata.namespace, pod.metadata.name
