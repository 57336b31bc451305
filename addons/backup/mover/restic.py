"""The program restic with one repository."""

from __future__ import annotations

import fcntl
import json
import os
import shlex
import shutil
import subprocess
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import IO

from addons.backup.model import NAMESPACE, MoverPaths, RepositorySpec, StepFailed
from addons.backup.mover.restic_errors import ErrorOutput

# restic looks for the parent of an incremental backup by host name and path.
HOST = "steersman"
PROGRESS_S = 1.0
# restic's exit code for a snapshot that lacks some files.
_INCOMPLETE = 3
_ID_DIGITS = 64
_PIPE_BYTES = 1 << 20

File = IO[bytes] | int


@dataclass(frozen=True)
class Stored:
    """A new snapshot."""

    id: str
    size_bytes: int
    files: int = 0


class ResticFailed(StepFailed):
    """restic ended with an error. `is_out_of_space` is about the disk that the command writes to."""

    def __init__(self, message: str, *, is_out_of_space: bool = False) -> None:
        super().__init__(message)
        self.is_out_of_space = is_out_of_space


class SnapshotIncomplete(StepFailed):
    """restic could not read a file, or the record of it in the parent snapshot."""


class RepositoryLocked(ResticFailed):
    """Another restic has locked the repository, or was killed while it had."""


class Restic:
    """All methods raise StepFailed."""

    def __init__(self, spec: RepositorySpec, paths: MoverPaths) -> None:
        program = shutil.which("restic")
        if program is None:
            raise StepFailed("restic is not installed on the node; on Debian: apt install restic")
        self._secret_name, self._paths = f"{NAMESPACE}/{spec['secretName']}", paths
        self._environment = {"PATH": os.environ.get("PATH", os.defpath), "RESTIC_PROGRESS_FPS": str(1 / PROGRESS_S)}
        # Without a cache, every read proves that the repository has the data.
        self._command = [program, "--no-cache", f"--password-file={self._secret('password')}"]
        self._is_directory = not spec.get("sftp") and not spec.get("s3")
        if sftp := spec.get("sftp"):
            ssh = ["ssh", "-F", "none", "-i", str(self._secret("ssh-privatekey")), "-p", str(sftp.get("port", 22))]
            options = ["BatchMode=yes", "StrictHostKeyChecking=yes", "ServerAliveInterval=60", "ConnectTimeout=60"]
            ssh += [f"-o{each}" for each in (*options, f"UserKnownHostsFile={self._secret('known_hosts')}")]
            ssh += ["-l", sftp["user"], "-s", "--", sftp["host"], "sftp"]
            self._command += [f"--repo=sftp:server:{sftp['path']}", f"--option=sftp.command={shlex.join(ssh)}"]
        elif s3 := spec.get("s3"):
            self._command.append(f"--repo=s3:{s3['url']}")
            self._environment["AWS_ACCESS_KEY_ID"] = self._secret("access-key-id").read_text().strip()
            self._environment["AWS_SECRET_ACCESS_KEY"] = self._secret("secret-access-key").read_text().strip()
            if (proxy := paths.secret / "proxy-url").is_file():
                self._environment |= dict.fromkeys(("HTTP_PROXY", "HTTPS_PROXY"), proxy.read_text().strip())
        else:
            self._command.append(f"--repo={paths.repository}")

    def _secret(self, key: str) -> Path:
        file = self._paths.secret / key
        if not file.is_file() or not file.read_bytes().strip():
            raise StepFailed(f"the Secret {self._secret_name} is missing or lacks the key {key}")
        return file

    @contextmanager
    def _start(
        self, words: Sequence[str], stdin: File, stdout: File, volume: Path | None = None, *, is_live: bool = False
    ) -> Iterator[subprocess.Popen[bytes]]:
        """Run a command, and check its exit code after the block."""
        errors = ErrorOutput(volume, is_live=is_live)
        cut_off = ""
        with subprocess.Popen(
            [*self._command, *words],
            stdin=stdin,
            stdout=stdout,
            stderr=subprocess.PIPE,
            cwd=volume.parent if volume else None,
            env=self._environment,
        ) as process:
            reader = threading.Thread(target=errors.read, args=(process.stderr,))
            reader.start()
            try:
                yield process
            except EOFError as error:
                cut_off = f" {error}"
            except BaseException:
                process.kill()
                raise
            finally:
                process.wait()
                reader.join()
        if errors.unreadable:
            raise SnapshotIncomplete(errors.describe_unreadable())
        code = process.returncode
        if cut_off or not (code == 0 or (code == _INCOMPLETE and errors.has_vanished_file)):
            raise self._failure(words[0], cut_off, code, errors)

    def _failure(self, command: str, place: str, code: int, errors: ErrorOutput) -> StepFailed:
        if "wrong password" in errors.tail:
            return StepFailed(f"wrong password for the repository; check the Secret {self._secret_name}")
        failed = f"restic {command} failed{place}"
        if code < 0:
            return StepFailed(f"{failed}: killed by signal {-code}; check the memory of the node, and try again")
        message = f"{failed}: {errors.tail or f'exit code {code}'}"
        if "already locked" in errors.tail:
            return RepositoryLocked(f"{message}; try again later: the lock of a killed restic expires in 30 minutes")
        if errors.is_out_of_space and command != "restore":
            message += "; free space on the disk of the repository, or of the node"
        return ResticFailed(message, is_out_of_space=errors.is_out_of_space)

    @contextmanager
    def stream(self, *words: str) -> Iterator[IO[bytes]]:
        """Run a command, and provide its output. The block raises EOFError, with a place, if that ends early."""
        with self._start(words, subprocess.DEVNULL, subprocess.PIPE) as process:
            assert process.stdout is not None
            # restic can load the next blob while the caller works.
            with suppress(OSError):
                fcntl.fcntl(process.stdout, fcntl.F_SETPIPE_SZ, _PIPE_BYTES)
            yield process.stdout
            while process.stdout.read(_PIPE_BYTES):
                pass

    def run(self, *words: str) -> bytes:
        """Run a command; return its output."""
        with self.stream(*words) as output:
            return output.read()

    def write_out(self, words: Sequence[str], report: Callable[[int], None], output: File = subprocess.DEVNULL) -> None:
        """Run `dump` or `restore`, and report the bytes written. restic 0.14 prints no progress for them."""
        with self._start(words, subprocess.DEVNULL, output) as process:
            while process.poll() is None:
                with suppress(OSError):
                    counters = Path(f"/proc/{process.pid}/io").read_text().split()
                    report(int(counters[counters.index("wchar:") + 1]))
                with suppress(subprocess.TimeoutExpired):
                    process.wait(PROGRESS_S)

    def repository_id(self) -> str:
        """Return the ID of the repository."""
        return str(json.loads(self.run("cat", "config", "--no-lock"))["id"])

    def store_directory(
        self,
        tags: Sequence[str],
        directory: Path,
        report: Callable[[int, int], None],
        *,
        siblings: Sequence[str] = (),
        is_live: bool = False,
        reads_all: bool = False,
    ) -> Stored:
        """Make a snapshot of a directory and of files beside it, and report the bytes that are done and all bytes.

        Files may vanish from a live directory. Without `reads_all`, restic trusts the size and the times of a file.
        """
        source = [*(["--force"] if reads_all else []), "--", *siblings, directory.name]
        return self._store(tags, source, subprocess.DEVNULL, report, directory, is_live=is_live)

    def store_file(self, tags: Sequence[str], name: str, file: IO[bytes], report: Callable[[int, int], None]) -> Stored:
        """Make a snapshot with the content of an open file or device."""
        return self._store(tags, ["--stdin", f"--stdin-filename={name}"], file, report)

    def _store(
        self,
        tags: Sequence[str],
        source: Sequence[str],
        stdin: File,
        report: Callable[[int, int], None],
        directory: Path | None = None,
        *,
        is_live: bool = False,
    ) -> Stored:
        words = ["backup", "--json", f"--host={HOST}", *(f"--tag={tag}" for tag in tags), *source]
        summary = {}
        with self._start(words, stdin, subprocess.PIPE, directory, is_live=is_live) as process:
            assert process.stdout is not None
            for line in process.stdout:
                with suppress(ValueError):
                    message = json.loads(line)
                    if message["message_type"] == "summary":
                        summary = message
                    elif message["message_type"] == "status":
                        report(message.get("bytes_done", 0), message.get("total_bytes", 0))
        if "snapshot_id" not in summary:
            raise StepFailed("restic backup printed no summary; Steersman needs restic 0.14 or later")
        snapshot = self._whole_id(summary["snapshot_id"])
        return Stored(snapshot, summary["total_bytes_processed"], summary["total_files_processed"])

    def _whole_id(self, start: str) -> str:
        """Complete the ID of a snapshot. restic 0.14 prints eight digits, which a later snapshot may share."""
        if len(start) == _ID_DIGITS:
            return start
        if self._is_directory:
            names = [each.name for each in (self._paths.repository / "snapshots").iterdir()]
        else:
            names = self.run("list", "snapshots", "--no-lock").decode().split()
        found = [each for each in names if each.startswith(start) and len(each) == _ID_DIGITS]
        if len(found) != 1:
            raise StepFailed(f"the repository has {len(found)} snapshots with the new ID {start}; run the backup again")
        return found[0]

    def snapshots(self, tag: str) -> list[tuple[str, list[str]]]:
        """Return the ID and the tags of each snapshot with a tag, the newest first."""
        found = json.loads(self.run("snapshots", "--json", "--no-lock", f"--tag={tag}")) or []
        found.sort(key=lambda each: datetime.fromisoformat(each["time"]), reverse=True)
        return [(each["id"], each["tags"]) for each in found]
