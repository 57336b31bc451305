"""The program restic with one repository."""

from __future__ import annotations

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

# restic looks for the parent of an incremental backup by host name and path.
HOST = "steersman"
MESSAGE_CHARACTERS_MAX = 500
PROGRESS_S = 1.0
# restic's exit code for a snapshot that lacks some files.
_INCOMPLETE = 3

File = IO[bytes] | int


@dataclass(frozen=True)
class Stored:
    """A new snapshot."""

    id: str
    size_bytes: int


class _Errors:
    """The end of restic's standard error, which may have a line for each file."""

    def __init__(self) -> None:
        self.tail = ""
        self.has_unreadable_file = False

    def read(self, stream: IO[bytes]) -> None:
        for line in (each.decode(errors="replace") for each in stream):
            if line.startswith('{"message_type":"error"'):
                # restic 0.14 prints the cause as an empty or numeric value, so look at the file.
                item = json.loads(line).get("item", "")
                if not os.path.lexists(item):
                    continue
                self.has_unreadable_file, line = True, f"cannot read {item!r};"
            # A stack trace follows some errors.
            if not line.startswith(("\t", "github.com/", "golang.org/", "runtime.", "main.")):
                self.tail = " ".join((self.tail, *line.split()))[-MESSAGE_CHARACTERS_MAX:].strip()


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
        else:
            self._command.append(f"--repo={paths.repository}")

    def _secret(self, key: str) -> Path:
        file = self._paths.secret / key
        if not file.is_file() or not file.read_bytes().strip():
            raise StepFailed(f"the Secret {self._secret_name} is missing or lacks the key {key}")
        return file

    @contextmanager
    def _start(
        self, words: Sequence[str], stdin: File, stdout: File, directory: Path | None = None
    ) -> Iterator[subprocess.Popen[bytes]]:
        """Run a command, and check its exit code after the block."""
        errors = _Errors()
        with subprocess.Popen(
            [*self._command, *words],
            stdin=stdin,
            stdout=stdout,
            stderr=subprocess.PIPE,
            cwd=directory,
            env=self._environment,
        ) as process:
            reader = threading.Thread(target=errors.read, args=(process.stderr,))
            reader.start()
            try:
                yield process
            except BaseException:
                process.kill()
                raise
            finally:
                process.wait()
                reader.join()
        # Files of a live volume may be deleted while restic runs.
        if process.returncode == 0 or (process.returncode == _INCOMPLETE and not errors.has_unreadable_file):
            return
        if "wrong password" in errors.tail:
            raise StepFailed(f"wrong password for the repository; check the Secret {self._secret_name}")
        raise StepFailed(f"restic {words[0]} failed: {errors.tail or f'exit code {process.returncode}'}")

    def run(self, *words: str) -> bytes:
        """Run a command; return its output."""
        with self._start(words, subprocess.DEVNULL, subprocess.PIPE) as process:
            assert process.stdout is not None
            return process.stdout.read()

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

    def store_directory(self, tags: Sequence[str], directory: Path, report: Callable[[int, int], None]) -> Stored:
        """Make a snapshot of a directory, and report the bytes that are done and all bytes."""
        return self._store(tags, ["--", directory.name], subprocess.DEVNULL, report, directory.parent)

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
    ) -> Stored:
        words = ["backup", "--json", f"--host={HOST}", *(f"--tag={tag}" for tag in tags), *source]
        summary = {}
        with self._start(words, stdin, subprocess.PIPE, directory) as process:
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
        # restic 0.14 prints eight digits, which a later snapshot may share. Listing names needs no decryption.
        [found] = (
            each
            for each in self.run("list", "snapshots", "--no-lock").decode().split()
            if each.startswith(summary["snapshot_id"])
        )
        return Stored(found, summary["total_bytes_processed"])

    def snapshots(self, tag: str) -> list[tuple[str, list[str]]]:
        """Return the ID and the tags of each snapshot with a tag, the newest first."""
        found = json.loads(self.run("snapshots", "--json", "--no-lock", f"--tag={tag}")) or []
        found.sort(key=lambda each: datetime.fromisoformat(each["time"]), reverse=True)
        return [(each["id"], each["tags"]) for each in found]
