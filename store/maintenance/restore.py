"""Restore a backup as a new cluster."""

from __future__ import annotations

import hashlib
from pathlib import Path

from etcd.log_pb2 import Identity
from etcd.rpc_pb2 import Member

from store import membership as membership
from store.data_dir import DataDir
from store.membership import Members
from store.raft.log import snapshot
from store.raft.log.fsync import DataCorrupt
from store.raft.log.record import SECTOR_BYTES
from store.raft.log.snapshot import SnapshotFile

DIGEST_BYTES = hashlib.sha256().digest_size
# Added to the revision of the backup. Clients of the old cluster may have seen newer revisions than the backup's, but
# never this many.
BUMP = 1_000_000_000
# The log of a restored member begins behind placeholder entries.
FIRST_INDEX = 3
FIRST_TERM = 1


def verify_backup(path: Path) -> bytes:
    """Return the backup in `path` without the SHA-256 at its end.

    Raises:
        DataCorrupt: the SHA-256 is missing or does not match.
        UnsupportedFormat: a newer release has written it.
        OSError: the file cannot be read.
    """
    data = path.read_bytes()
    snapshot.check_format(data, path)
    if len(data) % SECTOR_BYTES != DIGEST_BYTES:
        raise DataCorrupt(path, len(data), "no SHA-256 at the end: the backup is incomplete")
    content, digest = data[:-DIGEST_BYTES], data[-DIGEST_BYTES:]
    if hashlib.sha256(content).digest() != digest:
        raise DataCorrupt(path, 0, "the SHA-256 at the end does not match the content")
    return content


def restore(
    file: Path,
    data_dir: Path,
    *,
    name: str,
    cluster: dict[str, tuple[str, ...]],
    token: str,
    bump: int = BUMP,
    revision_min: int = 0,
) -> Identity:
    """Initialize `data_dir` as member `name` of a new cluster with the data of the backup in `file`.

    Restore each member of the new cluster from the same file with the same `cluster` and `token`. The cluster gets a
    new ID, so that members of the old cluster are rejected. Its revision is `bump` above the backup's, and everything
    before is compacted, so that clients of the old cluster never see the revision go back.

    Args:
        file: backup with its SHA-256.
        data_dir: directory without a member in it.
        name: name of the member.
        cluster: peer URLs of all members by name.
        token: distinguishes clusters with equal URLs.
        bump: number of revisions to add.
        revision_min: lowest revision of the new cluster, if the old one was restored since the backup.

    Raises:
        DataCorrupt: the backup is corrupt.
        UnsupportedFormat: a newer release has written it.
        FileExistsError: there is a member in the directory.
        OSError: a file cannot be read or written.
    """
    content = verify_backup(file)
    _, state_machine = snapshot.parse(content, file)
    salt = token + hashlib.sha256(content).hexdigest()
    members: list[Member] = [Member(ID=membership.member_id(urls, salt), peerURLs=urls) for urls in cluster.values()]
    members.sort(key=lambda member: member.ID)
    identity = Identity(
        cluster_id=membership.cluster_id(members, salt),
        member_id=membership.member_id(cluster[name], salt),
        members=members,
        name=name,
        first_revision=1,
    )
    keyspace = state_machine.keyspace
    revision = max(keyspace.revision + bump, revision_min)
    keyspace.load(list(keyspace.live.values()), revision, revision)
    state_machine.members = Members(members)
    state_machine.alarms = set()
    state_machine.applied = FIRST_INDEX
    directory = DataDir(data_dir)
    try:
        if not directory.is_new:
            raise FileExistsError(f"{data_dir} already has a member in it")
        # Write the snapshot before the log, because the log makes the directory a member's.
        head = snapshot.make_head(state_machine, identity.cluster_id, FIRST_TERM, FIRST_TERM)
        SnapshotFile(directory.member_folder).write(snapshot.encode_snapshot(keyspace, head))
        directory.create(identity)
        # Rewrite the log to match the snapshot now and not at the first start.
        directory.recover().wal.close()
    finally:
        directory.close()
    return identity
