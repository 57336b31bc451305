"""The tasks of a mover.

A backup in the repository is one snapshot of restic with the objects, one for each claim, and an index that lists them.
All have the tag `uid=UID`. The index is written last, so an interrupted backup cannot be restored by mistake.
"""

from __future__ import annotations

import asyncio
import json
import os
from collections.abc import Awaitable, Callable, Sequence
from typing import IO, TYPE_CHECKING, TypeVar

from addons.backup.model import LIVE, Claim, Index, MoverPaths, MoverResult, Objects, StepFailed, Task
from addons.backup.mover import volumes
from addons.backup.mover.restic import Restic

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.rules.recreation import Manifest

T = TypeVar("T")
Show = Callable[[str], None]

INDEX_TAG, INDEX_FILE, INDEX_VERSION = "steersman-index", "index.json", 1
OBJECTS_TAG, OBJECTS_FILE = "steersman-objects", "objects.jsonl"
NAMES_SHOWN_MAX = 20


def perform(task: Task, paths: MoverPaths, show: Show = lambda _: None) -> MoverResult:
    """Perform a task, and `show` its progress. A failure is the `error` of the result."""
    try:
        restic = Restic(task["repository"], paths)
        repository_id = _open(restic, task, paths)
        match task["action"]:
            case "save-objects":
                # This removes only stale locks, which killed movers leave.
                restic.run("unlock")
                return {"repositoryId": repository_id, "objects": _save_objects(restic, task)}
            case "backup":
                return {"claims": [_back_up(restic, task, each, paths, show) for each in task["claims"]]}
            case "write-index":
                _write_index(restic, task)
            case "read-index":
                return _read_index(restic, task)
            case "restore":
                for claim in task["claims"]:
                    saved = volumes.SavedData(claim["snapshot"], claim.get("bytes", 0))
                    volumes.restore(restic, _mounted(claim, paths), saved, show)
            case "restore-objects":
                return {"objects": _restore_objects(restic, task, show)}
            case "forget":
                _forget(restic, task["uid"])
        return {}
    except (StepFailed, OSError) as error:
        return {"error": str(error)}


def _open(restic: Restic, task: Task, paths: MoverPaths) -> str:
    """Check the password and the identity of the repository; return its ID. The first backup creates it."""
    expected, place = task.get("repositoryId", ""), task["repository"]
    try:
        found = restic.repository_id()
    except StepFailed as error:
        if expected or task["action"] != "save-objects" or "Is there a repository at" not in str(error):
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


def _mounted(claim: Claim, paths: MoverPaths) -> volumes.MountedClaim:
    is_block = claim.get("volumeMode") == "Block"
    is_live = claim.get("method") == LIVE
    return volumes.MountedClaim(claim["namespace"], claim["name"], paths.of(claim), is_block, is_live)


def _back_up(restic: Restic, task: Task, claim: Claim, paths: MoverPaths, show: Show) -> Claim:
    saved = volumes.back_up(restic, _tags(task), _mounted(claim, paths), show)
    return {**claim, "snapshot": saved.snapshot, "bytes": saved.size_bytes}


def _tags(task: Task) -> list[str]:
    return [f"uid={task['uid']}", f"backup={task['backup']}"]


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


def _save_objects(restic: Restic, task: Task) -> Objects:
    from addons.backup.mover import objects

    with _memory_file() as file:
        count = _with_api(lambda api: objects.save(api, task.get("namespaces", ()), file))
        # restic refuses empty input.
        file.write(b"\n")
        return {
            "saved": count,
            "snapshot": _store_and_read_back(restic, [OBJECTS_TAG, *_tags(task)], OBJECTS_FILE, file),
        }


def _write_index(restic: Restic, task: Task) -> None:
    index: Index = {"version": INDEX_VERSION, "claims": task["claims"], "objects": task.get("objects", "")}
    with _memory_file() as file:
        file.write(json.dumps(index).encode())
        _store_and_read_back(restic, [INDEX_TAG, *_tags(task)], INDEX_FILE, file)


def _read_index(restic: Restic, task: Task) -> MoverResult:
    """Describe the newest backup with a name. Its objects are read too, so that damage is found before any change."""
    backup, indexes = task["restore"]["backup"], restic.snapshots(INDEX_TAG)
    snapshot = next((each for each, tags in indexes if f"backup={backup}" in tags), None)
    if snapshot is None:
        names = [tag.removeprefix("backup=") for _, tags in indexes for tag in tags if tag.startswith("backup=")]
        known = f"its newest are {', '.join(names[:NAMES_SHOWN_MAX])}" if names else "it has no backups of Steersman"
        raise StepFailed(f"the repository has no backup {backup}; {known}")
    index: Index = json.loads(restic.run("dump", "--no-lock", snapshot, f"/{INDEX_FILE}"))
    if index["version"] != INDEX_VERSION:
        raise StepFailed(f"the backup {backup} has the format {index['version']}; upgrade Steersman to restore it")
    if not index.get("objects") or task["restore"].get("claims"):
        return {"claims": index["claims"]}
    saved = _read_objects(restic, index["objects"])
    classes = [each for each in saved if (each["apiVersion"], each["kind"]) == ("storage.k8s.io/v1", "StorageClass")]
    return {
        "claims": index["claims"],
        "objects": {"snapshot": index["objects"]},
        "namespaces": sorted({each["metadata"].get("namespace", "") for each in saved} - {""}),
        "storageClasses": [each["metadata"]["name"] for each in classes],
    }


def _read_objects(restic: Restic, snapshot: str) -> list[Manifest]:
    return [
        json.loads(line) for line in restic.run("dump", "--no-lock", snapshot, f"/{OBJECTS_FILE}").splitlines() if line
    ]


def _restore_objects(restic: Restic, task: Task, show: Show) -> Objects:
    from steersman.rules.recreation import group_kind

    from addons.backup.mover import objects, selection

    chosen = selection.to_restore(_read_objects(restic, task["objects"]), task["restore"])
    if "kind" in task:
        chosen = [each for each in chosen if group_kind(each) == task["kind"]]
    return _with_api(lambda api: objects.ObjectRestorer(api, task["restore"], task["objects"], show).restore(chosen))


def _forget(restic: Restic, uid: str) -> None:
    restic.run("unlock")
    # The index goes first, so an interruption leaves no incomplete backup on offer.
    snapshots = restic.snapshots(f"uid={uid}")
    for is_index in (True, False):
        if batch := [each for each, tags in snapshots if (INDEX_TAG in tags) == is_index]:
            restic.run("forget", *batch)
    restic.run("prune")
