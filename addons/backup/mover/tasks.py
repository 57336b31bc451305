"""The tasks of a mover.

A backup in the repository is one snapshot of restic with the objects, one for each claim, and an index that lists them.
All have the tag `uid=UID`. The index is written last, so an interrupted backup cannot be restored by mistake.
"""

from __future__ import annotations

import asyncio
import json
import os
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from typing import IO, TYPE_CHECKING, TypeVar

from steersman._base.formats import BACKUP_REPOSITORY, UnsupportedFormat

from addons.backup import plain_data, protocol
from addons.backup.model import Claim, ItemPhase, Method, MoverPaths, StepFailed
from addons.backup.mover import volumes
from addons.backup.mover.restic import Restic
from addons.backup.protocol import Index, MoverResult, Operation, Task

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.rules.recreation.manifest import Manifest

T = TypeVar("T")
Show = Callable[[str], None]

INDEX_TAG = "steersman-index"
INDEX_FILE = "index.json"
OBJECTS_TAG, OBJECTS_FILE = "steersman-objects", "objects.jsonl"
NAMES_SHOWN_MAX = 20


def perform(task: Task, paths: MoverPaths, show: Show = lambda _: None) -> MoverResult:
    """Perform a task, and `show` its progress. A failure is the `error` of the result, or the phase of a claim."""
    try:
        if task.version != protocol.VERSION:
            raise StepFailed(protocol.OTHER_RELEASE)
        result = _perform(task, paths, show)
    except (StepFailed, OSError, UnsupportedFormat) as error:
        result = MoverResult(error=str(error))
    return replace(result, version=protocol.VERSION)


def _perform(task: Task, paths: MoverPaths, show: Show) -> MoverResult:
    restic = Restic(task.repository, paths)
    repository_id = _open(restic, task, paths)
    match task.action:
        case Operation.SAVE_OBJECTS:
            # This removes only stale locks, which killed movers leave.
            restic.run("unlock")
            return replace(_save_objects(restic, task), repository_id=repository_id)
        case Operation.BACKUP:
            return MoverResult(claims=tuple(_back_up(restic, task, each, paths, show) for each in task.claims))
        case Operation.WRITE_INDEX:
            _write_index(restic, task)
        case Operation.READ_INDEX:
            return _read_index(restic, task)
        case Operation.RESTORE:
            return _restore(restic, task, paths, show)
        case Operation.RESTORE_OBJECTS:
            return _restore_objects(restic, task, show)
        case Operation.FORGET:
            _forget(restic, task.uid)
    return MoverResult()


def _mounted(claim: Claim, paths: MoverPaths) -> volumes.MountedClaim:
    return volumes.MountedClaim(*claim.key, paths.of(claim), claim.volume_mode == "Block", claim.method is Method.LIVE)


def _back_up(restic: Restic, task: Task, claim: Claim, paths: MoverPaths, show: Show) -> Claim:
    try:
        saved = volumes.back_up(restic, _tags(task), _mounted(claim, paths), show)
    except (StepFailed, OSError) as error:
        return claim.failed(str(error))
    return replace(
        claim,
        phase=ItemPhase.COMPLETED,
        snapshot=saved.snapshot,
        listing=saved.listing,
        bytes=saved.size_bytes,
        required_bytes=saved.required_bytes,
    )


def _restore(restic: Restic, task: Task, paths: MoverPaths, show: Show) -> MoverResult:
    claims = []
    full = []
    for claim in task.claims:
        saved = volumes.SavedData(claim.snapshot, claim.bytes or 0, claim.required_bytes, claim.listing)
        try:
            volumes.restore(restic, _mounted(claim, paths), saved, show)
            claims.append(replace(claim, phase=ItemPhase.STAGED))
        except volumes.VolumeFull as error:
            claims.append(claim.failed(f"it needs more than {claim.size}; pass --size {claim}=SIZE: {error}"))
            full.append(claim.name)
        except (StepFailed, OSError) as error:
            claims.append(claim.failed(str(error)))
    return MoverResult(claims=tuple(claims), full=tuple(full))


def _open(restic: Restic, task: Task, paths: MoverPaths) -> str:
    """Check the password and the identity of the repository; return its ID. The first backup creates it."""
    expected, place = task.repository_id, task.repository
    try:
        found = restic.repository_id()
    except StepFailed as error:
        if expected or task.action is not Operation.SAVE_OBJECTS or "Is there a repository at" not in str(error):
            raise
        if "directory" in place and volumes.has_files(paths.repository):
            raise StepFailed(
                f"{place['directory']} has files but is not a repository; use an empty directory"
            ) from None
        restic.run("init")
        return restic.repository_id()
    if expected and found != expected:
        raise StepFailed(
            f"found the repository {found[:10]} instead of {expected[:10]}; mount the right one on every node, "
            "or create the BackupRepository again to accept this one"
        )
    return found


def _tags(task: Task) -> list[str]:
    return [f"uid={task.uid}", f"backup={task.backup}"]


def _with_api(work: Callable[[Api], Awaitable[T]]) -> T:
    # Imported here, because most tasks need no client and it takes half a second.
    from steersman import errors
    from steersman.client import connect

    async def main() -> T:
        async with connect(on_warning=lambda _: None) as api:
            return await work(api)

    try:
        return asyncio.run(main())
    except errors.ApiError as error:
        raise StepFailed(f"the apiserver failed: {error.message}") from error


def _memory_file() -> IO[bytes]:
    """Return a temporary file that is not on the node's disk, since objects include Secrets."""
    return os.fdopen(os.memfd_create("backup"), "w+b")


def _store_and_read_back(restic: Restic, tags: Sequence[str], name: str, file: IO[bytes]) -> str:
    file.seek(0)
    snapshot = restic.store_file(tags, name, file, lambda *_: None).id
    file.seek(0)
    if restic.run("dump", "--no-lock", snapshot, f"/{name}") != file.read():
        raise StepFailed(f"{name} of the backup cannot be read back; run restic check --read-data")
    return snapshot


def _save_objects(restic: Restic, task: Task) -> MoverResult:
    from addons.backup.mover import objects

    with _memory_file() as file:
        saved, claims = _with_api(lambda api: objects.save(api, task.namespaces, file))
        # restic refuses empty input.
        file.write(b"\n")
        snapshot = _store_and_read_back(restic, [OBJECTS_TAG, *_tags(task)], OBJECTS_FILE, file)
    return MoverResult(objects=replace(saved, snapshot=snapshot), claims=claims)


def _write_index(restic: Restic, task: Task) -> None:
    index = Index(BACKUP_REPOSITORY.version, task.claims, task.objects, task.not_saved)
    with _memory_file() as file:
        file.write(json.dumps(plain_data.encode(index)).encode())
        _store_and_read_back(restic, [INDEX_TAG, *_tags(task)], INDEX_FILE, file)


def _read_index(restic: Restic, task: Task) -> MoverResult:
    """Describe the newest backup with a name. Its objects are read too, so that damage is found before any change."""
    from addons.backup.mover import contents

    indexes = restic.snapshots(INDEX_TAG)
    wanted = f"uid={task.uid}" if task.uid else f"backup={task.backup}"
    snapshot = next((each for each, tags in indexes if wanted in tags), None)
    if snapshot is None:
        names = [tag.removeprefix("backup=") for _, tags in indexes for tag in tags if tag.startswith("backup=")]
        known = f"its newest are {', '.join(names[:NAMES_SHOWN_MAX])}" if names else "it has no backups of Steersman"
        if task.backup in names:
            known = "it has another with that name, which is taken if you delete the Backup object"
        raise StepFailed(f"the repository has no backup {task.backup}; {known}")
    data = json.loads(restic.run("dump", "--no-lock", snapshot, f"/{INDEX_FILE}"))
    BACKUP_REPOSITORY.check(data["version"], f"the backup {task.backup}")
    index = plain_data.decode(Index, data)
    try:
        saved = _read_objects(restic, index.objects) if index.objects else []
    except StepFailed:
        # The index suffices to rescue the data of named claims.
        if not task.restore.claims:
            raise
        saved = []
    return contents.describe(index, saved, task.restore)


def _read_objects(restic: Restic, snapshot: str) -> list[Manifest]:
    return [
        json.loads(line) for line in restic.run("dump", "--no-lock", snapshot, f"/{OBJECTS_FILE}").splitlines() if line
    ]


def _restore_objects(restic: Restic, task: Task, show: Show) -> MoverResult:
    from addons.backup.mover import objects

    saved = _read_objects(restic, task.objects)
    return MoverResult(objects=_with_api(lambda api: objects.restore(api, saved, task, show)))


def _forget(restic: Restic, uid: str) -> None:
    restic.run("unlock")
    # The index goes first, so an interruption leaves no incomplete backup on offer.
    snapshots = restic.snapshots(f"uid={uid}")
    for is_index in (True, False):
        if batch := [each for each, tags in snapshots if (INDEX_TAG in tags) == is_index]:
            restic.run("forget", *batch)
    restic.run("prune")
