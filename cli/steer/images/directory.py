"""The files of a directory that belong in its image, and waiting for them to change."""

from __future__ import annotations

import asyncio
import os
import stat
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path

from steer.errors import CommandError
from steer.images import ignore_rules
from steer.images.ignore_rules import IgnoreRules

IGNORE_FILE = ".dockerignore"
# Files that git, Python and editors write by themselves. They come first, so `!` can include them again.
IGNORED = (".git", ".venv", ".*_cache", "**/__pycache__", "**/*.egg-info", "**/.*.sw[a-p]", "**/*~", "**/.#*", "**/#*#")
# Polling works on every system and file system, and has no limit of watches. A large tree is polled less often.
POLL_S = 0.1
PAUSE_PER_SCAN = 4
SETTLE_S = 0.03

Snapshot = dict[str, tuple[int, ...]]
_enter = lru_cache(maxsize=16384)(IgnoreRules.enter)


def list_files(top: Path, ignore_file: Path | None = None) -> dict[str, Path]:
    """Return the files, links and directories that are not ignored, by their relative names. Links are not followed.

    Raises:
        CommandError: the ignore file is invalid.
        OSError: a directory cannot be read.
    """
    ignore_file = ignore_file or top / IGNORE_FILE
    try:
        lines = ignore_file.read_text(encoding="utf-8-sig").splitlines() if ignore_file.exists() else []
        return list_tree(top, ignore_rules.parse([*IGNORED, *lines]))
    except ValueError as error:
        raise CommandError(f"{ignore_file}: {error}") from error


def refuse_credentials(files: Mapping[str, Path]) -> None:
    """Raise CommandError for the files of a person. `steer users add` writes them into the current directory."""
    for name, path in files.items():
        if path.suffix == ".kubeconfig" and f"{name.removesuffix(path.suffix)}.config" in files:
            raise CommandError(
                f"{path} and {path.stem}.config have the token of a person, which anyone with the image could read; "
                f"move them, or list them in {IGNORE_FILE}"
            )


def list_tree(top: Path, rules: IgnoreRules) -> dict[str, Path]:
    """Return the same for any rules."""
    found = {}
    waiting = [("", rules)]
    while waiting:
        prefix, outer = waiting.pop()
        with os.scandir(top / prefix) as entries:
            for entry in entries:
                inner = _enter(outer, entry.name)
                if not inner.is_ignored:
                    found[prefix + entry.name] = Path(entry.path)
                if entry.is_dir(follow_symlinks=False) and not inner.is_pruned:
                    waiting.append((f"{prefix}{entry.name}/", inner))
    return found


def take_snapshot(top: Path, ignore_file: Path, others: Sequence[Path]) -> Snapshot:
    """Return a value that changes with the files of a directory, with its ignore file, and with some other files."""
    found: Snapshot = {}
    paths = [ignore_file, *others]
    try:
        paths += list_files(top, ignore_file).values()
    except (OSError, CommandError) as error:
        # The build reports it.
        found[str(error)] = ()
    for path in paths:
        with suppress(OSError):
            status = path.lstat()
            # Ignored files change the times of their directory.
            is_directory = stat.S_ISDIR(status.st_mode)
            found[str(path)] = () if is_directory else (status.st_size, status.st_mtime_ns, status.st_ctime_ns)
    return found


async def wait_for_change(top: Path, ignore_file: Path, others: Sequence[Path], built: Snapshot) -> Snapshot:
    """Return the first snapshot that differs from `built` and is seen twice: editors save a file in several steps."""
    previous = built
    while True:
        began = time.monotonic()
        current = await asyncio.to_thread(take_snapshot, top, ignore_file, others)
        if current == built:
            await asyncio.sleep(max(POLL_S, PAUSE_PER_SCAN * (time.monotonic() - began)))
        elif current == previous:
            return current
        else:
            await asyncio.sleep(SETTLE_S)
        previous = current
