"""Errors of the store. `store.rpc.errors` maps them to gRPC codes and etcd's messages."""

from __future__ import annotations


class StoreError(Exception):
    """Base class. Members send the names of its subclasses to each other: a renamed class breaks a rolling upgrade."""


class EmptyKey(StoreError):
    """The request has no key."""


class KeyNotFound(StoreError):
    """A put with `ignore_value` or `ignore_lease` found no key, or a transaction has an empty operation."""


class ValueProvided(StoreError):
    """A put with `ignore_value` has a value."""


class LeaseProvided(StoreError):
    """A put with `ignore_lease` has a lease."""


class TooManyOperations(StoreError):
    """A transaction has more operations than allowed."""


class DuplicateKey(StoreError):
    """A transaction changes the same key twice."""


class InvalidSortOption(StoreError):
    """Unknown sort order or sort target."""


class Compacted(StoreError):
    """The requested revision has been compacted; `compact_revision` is the oldest one that can be read."""

    def __init__(self, compact_revision: int) -> None:
        super().__init__(compact_revision)
        self.compact_revision = compact_revision


class FutureRevision(StoreError):
    """The requested revision is newer than the current one."""


class NoSpace(StoreError):
    """The space quota is exhausted."""


class DiskFull(StoreError):
    """Full disks leave no quorum that can write. Nothing was changed."""


class MemberDiskFull(StoreError):
    """The disk of this member is full, and other members can serve the request. Nothing was changed."""


class LeaseNotFound(StoreError):
    """The lease does not exist."""


class LeaseExists(StoreError):
    """The lease ID is in use."""


class LeaseTTLTooLarge(StoreError):
    """The TTL exceeds the maximum."""


class RequestTooLarge(StoreError):
    """A change exceeds the maximum request size."""


class TooManyRequests(StoreError):
    """The queue of proposals is full."""


class MemberExists(StoreError):
    """The member ID is in use, or was in use by a removed member."""


class PeerURLExists(StoreError):
    """Another member has this peer URL."""


class BadMemberURLs(StoreError):
    """The peer URLs of a member are invalid."""


class MemberNotFound(StoreError):
    """The member does not exist."""


class MemberNotLearner(StoreError):
    """The member to promote is no learner."""


class LearnerNotReady(StoreError):
    """The log of the learner is too far behind the leader's."""


class TooManyLearners(StoreError):
    """The cluster has the maximum number of learners."""


class NotEnoughStartedMembers(StoreError):
    """The started members would be no quorum after the change."""


class NotSupportedForLearner(StoreError):
    """A learner serves serializable reads only."""


class NoLeader(StoreError):
    """The cluster has no leader. Nothing was changed."""


class NotLeader(StoreError):
    """Only the leader can do this."""


class LeaderChanged(StoreError):
    """Leadership changed during the request. The change may have been applied."""


class BadTransferee(StoreError):
    """The member cannot become leader."""


class RequestTimeout(StoreError):
    """No quorum responded in time. The change may have been applied."""


class Stopped(StoreError):
    """The member is shutting down."""


class Corrupt(StoreError):
    """The data of a member differs from the others'."""


class OtherCluster(StoreError):
    """The caller is a member of another cluster."""


class UnknownRequest(StoreError):
    """A log entry holds a request that this version does not know."""
