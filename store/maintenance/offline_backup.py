"""A backup of a member that does not run, from its data directory."""

from __future__ import annotations

import hashlib
from pathlib import Path

from etcd.log_pb2 import Batch, MembershipChange
from steersman._base import atomic_file

from store.data_dir import DataDir, Recovery
from store.raft.log import snapshot
from store.raft.log.wal import WriteAheadLog
from store.raft.pysyncobj_node import MEMBERSHIP, REGULAR


def save(data_dir: Path, path: Path) -> int:
    """Save the state at the end of a member's log to `path`; return its revision.

    Entries after the commit index count too: the leader may have acknowledged them before it was lost.

    Raises:
        DataDirInUse: the member runs.
        DataCorrupt: a file is corrupt.
        UnsupportedFormat: a newer release has written a file.
        OSError: the directory has no member, or a file cannot be read or written.
    """
    if not WriteAheadLog.exists(data_dir / "member" / "wal"):
        raise FileNotFoundError(f"{data_dir} has no member of a store in it")
    directory = DataDir(data_dir)
    try:
        recovery = directory.recover()
        recovery.wal.close()
    finally:
        directory.close()
    _apply_log(recovery)
    state_machine = recovery.state_machine
    _, _, term = recovery.journal.entries[-1]
    head = snapshot.make_head(state_machine, recovery.identity.cluster_id, term, term)
    digest = hashlib.sha256()
    with atomic_file.writing(path, mode=atomic_file.PRIVATE) as file:
        for chunk in snapshot.encode_snapshot(state_machine.keyspace, head):
            digest.update(chunk)
            file.write(chunk)
        file.write(digest.digest())
    return state_machine.keyspace.revision


def _apply_log(recovery: Recovery) -> None:
    state_machine = recovery.state_machine
    for command, index, term in recovery.journal.entries:
        if index <= state_machine.applied:
            continue
        if command[0] == REGULAR:
            state_machine.apply(index, term, Batch.FromString(command[1:]).proposals)
        elif command[0] == MEMBERSHIP:
            state_machine.apply_membership(index, MembershipChange.FromString(command[1:]))
        else:
            state_machine.skip(index)
