"""Domain errors. `rpc/errors.py` maps them to gRPC statuses."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from steersman.errors import FieldViolation


class ApiserverError(Exception):
    """Base class of all domain errors."""


class ObjectNotFound(ApiserverError):
    """The object does not exist."""

    def __init__(self, resource: str, name: str, namespace: str = "") -> None:
        where = f" in namespace {namespace!r}" if namespace else ""
        super().__init__(f"{resource} {name!r} not found{where}")
        self.resource, self.name, self.namespace = resource, name, namespace


class ObjectExists(ApiserverError):
    """An object of this name exists already."""

    def __init__(self, resource: str, name: str, namespace: str = "") -> None:
        where = f" in namespace {namespace!r}" if namespace else ""
        super().__init__(f"{resource} {name!r} already exists{where}")
        self.resource, self.name, self.namespace = resource, name, namespace


class Conflict(ApiserverError):
    """The object is not in the state that the write was made for."""

    def __init__(self, resource: str, name: str, why: str) -> None:
        super().__init__(f"{resource} {name!r}: {why}")
        self.resource, self.name, self.why = resource, name, why


class FieldManagerConflict(ApiserverError):
    """Other managers own applied fields with other values; `owners` maps each manager to its fields."""

    def __init__(self, resource: str, name: str, owners: dict[str, list[str]]) -> None:
        listed = "; ".join(f"{', '.join(fields)} applied by {manager!r}" for manager, fields in owners.items())
        super().__init__(f"{resource} {name!r}: conflict over {listed}")
        self.resource, self.name, self.owners = resource, name, owners


class InvalidObject(ApiserverError):
    """The object violates the rules of its kind."""

    def __init__(self, resource: str, name: str, violations: Sequence[FieldViolation]) -> None:
        super().__init__(f"{resource} {name!r} is invalid: " + "; ".join(map(str, violations)))
        self.resource, self.name, self.violations = resource, name, tuple(violations)


class BadRequest(ApiserverError):
    """A field of the request is invalid."""

    def __init__(self, field: str, why: str) -> None:
        super().__init__(f"{field}: {why}")
        self.field, self.why = field, why


class RevisionCompacted(ApiserverError):
    """The requested revision is no longer available; `oldest` is."""

    def __init__(self, revision: int, oldest: int) -> None:
        super().__init__(f"revision {revision} is compacted: the oldest that can be resumed from is {oldest}")
        self.revision, self.oldest = revision, oldest


class RevisionTooLarge(ApiserverError):
    """The store has not reached the requested revision."""

    def __init__(self, revision: int, current: int) -> None:
        super().__init__(f"revision {revision} is still to come: the store is at {current}; read without a revision")
        self.revision = revision
        self.current = current


class SlowWatcher(ApiserverError):
    """A watch was closed because more than `limit` events were queued."""

    def __init__(self, limit: int) -> None:
        super().__init__(f"the client reads too slowly: more than {limit} events were queued")
        self.limit = limit


class Unauthenticated(ApiserverError):
    """The caller is not authenticated."""

    def __init__(self, why: str) -> None:
        super().__init__(why)


class Forbidden(ApiserverError):
    """The caller is not authorized."""

    def __init__(self, user: str, verb: str, resource: str, why: str) -> None:
        super().__init__(f"{user!r} may not {verb} {resource}: {why}")
        self.user, self.verb, self.resource, self.why = user, verb, resource, why


class NoPermission(Forbidden):
    """No rule allows the request itself."""

    def __init__(self, user: str, verb: str, resource: str, why: str, *, namespace: str, name: str) -> None:
        super().__init__(user, verb, resource, why)
        self.namespace = namespace
        self.name = name


class AdmissionDenied(ApiserverError):
    """An admission plugin rejected the write, independently of the user.

    `rule` names the plugin or policy, and `reason` is the one that a policy gives to programs, such as "Invalid".
    """

    def __init__(self, rule: str, resource: str, name: str, why: str, reason: str = "") -> None:
        super().__init__(f"{resource} {name!r} is forbidden by {rule}: {why}")
        self.rule, self.resource, self.name, self.why, self.reason = rule, resource, name, why, reason


class WebhookStatus(NamedTuple):
    """The status with which a webhook rejects a request. `code` is of HTTP, and `details` is JSON."""

    code: int = 0
    reason: str = ""
    details: str = ""


class WebhookDenied(AdmissionDenied):
    """An admission webhook rejected the write."""

    def __init__(self, rule: str, resource: str, name: str, why: str, webhook_name: str, status: WebhookStatus) -> None:
        super().__init__(rule, resource, name, why, status.reason)
        self.webhook_name = webhook_name
        self.status = status


class WebhookUnavailable(ApiserverError):
    """A webhook on which the request depends does not answer, or not as it must."""

    def __init__(self, webhook: str, resource: str, name: str, why: str, webhook_name: str, url: str) -> None:
        super().__init__(f"{resource} {name!r} depends on {webhook}, which fails: {why}")
        self.webhook, self.resource, self.name, self.why = webhook, resource, name, why
        self.webhook_name = webhook_name
        self.url = url


class ConversionFailed(ApiserverError):
    """An object cannot be converted to another version of its kind."""

    def __init__(self, resource: str, version: str, wanted: str, why: str) -> None:
        super().__init__(f"{resource} of version {version} cannot be converted to {wanted}: {why}")
        self.resource, self.version, self.wanted, self.why = resource, version, wanted, why


class ConversionRefused(ConversionFailed):
    """An object is not converted, though the webhook answers. Others may be."""


class QuotaExceeded(ApiserverError):
    """A quota would be exceeded; `facts` maps each resource to (requested, used, limit)."""

    def __init__(self, resource: str, name: str, quota: str, facts: dict[str, tuple[str, str, str]]) -> None:
        listed = "; ".join(
            f"{name}: {added} more, {used} of {hard} used" for name, (added, used, hard) in facts.items()
        )
        super().__init__(f"{resource} {name!r} exceeds quota {quota!r}: {listed}")
        self.resource, self.name, self.quota, self.facts = resource, name, quota, facts


class Overloaded(ApiserverError):
    """Flow control rejected the request; retry after `retry_s` seconds."""

    def __init__(self, level: str, retry_s: float) -> None:
        super().__init__(f"too many requests of priority level {level!r} are waiting: retry in {retry_s:g} s")
        self.level, self.retry_s = level, retry_s


class TooManyStreams(ApiserverError):
    """The user has reached the limit of open streams from one address."""

    def __init__(self, user: str, limit: int) -> None:
        super().__init__(
            f"{user!r} has {limit} open streams from this address: close some, or share one watch per kind"
        )
        self.user, self.limit = user, limit


class FailedPrecondition(ApiserverError):
    """The state of the object or of the cluster does not allow the request."""


class DecisionFinal(FailedPrecondition):
    """The approval or denial of a request for a certificate cannot be changed."""

    resource = "certificatesigningrequests.certificates.k8s.io"

    def __init__(self, name: str, why: str) -> None:
        super().__init__(why)
        self.name = name


class NamespaceProtected(FailedPrecondition):
    """The cluster needs the namespace."""

    def __init__(self, namespace: str) -> None:
        super().__init__(f"namespace {namespace!r} is protected and cannot be deleted")
        self.namespace = namespace


class NamespaceTerminating(ApiserverError):
    """Objects cannot be created in a namespace that is being deleted."""

    def __init__(self, namespace: str, resource: str, name: str) -> None:
        super().__init__(f"namespace {namespace!r} is being deleted: no new objects can be created in it")
        self.resource = resource
        self.name = name
        self.namespace = namespace


class NodeFull(ApiserverError):
    """A pod does not fit on a node: too little of `resource` is free."""

    def __init__(self, pod: str, node: str, resource: str, requested: str, free: str) -> None:
        super().__init__(
            f"pod {pod!r} does not fit on node {node!r}: it requests {requested} {resource}, {free} is free"
        )
        self.pod, self.node, self.resource, self.requested, self.free = pod, node, resource, requested, free


class DisruptionRefused(ApiserverError):
    """A PodDisruptionBudget allows no eviction now; retry after `retry_s` seconds, 0: unknown."""

    def __init__(self, pod: str, budget: str, why: str, retry_s: float) -> None:
        super().__init__(f"pod {pod!r} cannot be evicted: PodDisruptionBudget {budget!r} allows none now: {why}")
        self.pod, self.budget, self.why, self.retry_s = pod, budget, why, retry_s


class RangeExhausted(ApiserverError):
    """No cluster IP or node port is free."""

    def __init__(self, what: str) -> None:
        super().__init__(f"no free {what} is left")
        self.what = what


class StorageUnavailable(ApiserverError):
    """The store is unavailable. A write may have been applied."""


class DecryptionFailed(ApiserverError):
    """The value of `key` in the store cannot be decrypted."""

    def __init__(self, key: str, why: str) -> None:
        super().__init__(f"the value of {key} cannot be decrypted: {why}")
        self.key, self.why = key, why


class StorageFull(ApiserverError):
    """The store has reached its size limit, or its disk is full."""


class NodeUnreachable(ApiserverError):
    """The pod's node does not respond."""

    def __init__(self, node: str, why: str) -> None:
        super().__init__(f"node {node!r} cannot be reached: {why}")
        self.node, self.why = node, why


class ProxyFailed(ApiserverError):
    """The pod, Service or aggregated API of a forwarded request does not respond."""


class MetricsUnavailable(ApiserverError):
    """The database of metrics does not respond."""


class UpstreamError(ApiserverError):
    """An error of a node agent, passed on unchanged; `code` is the number of its gRPC status."""

    def __init__(self, code: int, details: str) -> None:
        super().__init__(details)
        self.code = code
