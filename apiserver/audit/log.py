"""Writes audit events as lines of JSON to a rotated file."""

from __future__ import annotations

import fcntl
import io
import json
import os
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any, Protocol

from google.protobuf.json_format import MessageToDict
from google.protobuf.message import Message
from typing_extensions import override

from apiserver.audit.policy import NAMES, AuditLevel, AuditPolicy, AuditRule
from apiserver.authn.user import User
from apiserver.authz.attributes import Attributes

API_VERSION = "audit.k8s.io/v1"
# These bodies contain credentials. Never log them, whatever the policy says.
CREDENTIALS = frozenset(
    {("authentication.k8s.io", "tokenreviews"), ("", "serviceaccounts/token"), ("history.steersman.io", "changes")}
)


class Sink(Protocol):
    """Receives the lines of the log."""

    def write(self, line: str) -> None:
        """Write a line."""
        ...


class RotatedFile(Sink):
    """A file that is renamed to `.1`, and `.1` to `.2` and so on, when it reaches a size.

    Several processes can write it. Each locks it for a line.
    """

    def __init__(self, path: Path, *, bytes_max: int, kept: int) -> None:
        """Open the file to append to it.

        Args:
            path: the file.
            bytes_max: maximum size, unless a single line is larger.
            kept: number of rotated files to keep.

        Raises:
            OSError: the file cannot be written.
        """
        self._path = path
        self._bytes_max = bytes_max
        self._kept = kept
        path.parent.mkdir(parents=True, exist_ok=True)
        self._file = self._open()

    def _open(self) -> io.FileIO:
        file = io.FileIO(self._path, "a")
        self._path.chmod(0o600)
        return file

    def _lock(self) -> int:
        """Lock the file, and return its size. Open the new one if another process has rotated it."""
        while True:
            if self._file.closed:
                self._file = self._open()
            fcntl.flock(self._file, fcntl.LOCK_EX)
            found = os.fstat(self._file.fileno())
            with suppress(FileNotFoundError):
                if os.path.samestat(found, self._path.stat()):
                    return found.st_size
            self._file.close()

    @override
    def write(self, line: str) -> None:
        """Write a line completely or not at all.

        Raises:
            OSError: the line cannot be written, usually because the disk is full.
        """
        data = line.encode() + b"\n"
        size = self._lock()
        if size and size + len(data) > self._bytes_max:
            self._rotate()
            size = self._lock()
        try:
            written = self._file.write(data) or 0
            if written < len(data):
                # The disk is full. Writing the rest raises the error.
                self._file.write(data[written:])
        except OSError:
            self._file.truncate(size)
            raise
        finally:
            fcntl.flock(self._file, fcntl.LOCK_UN)

    def _rotate(self) -> None:
        """Rename the locked file and the older ones."""
        # Closing it also unlocks it, so that other processes see that it has another name.
        with self._file:
            for number in range(self._kept, 0, -1):
                older = self._numbered(number)
                newer = self._numbered(number - 1) if number > 1 else self._path
                if newer.exists():
                    newer.replace(older)
            if not self._kept:
                self._path.unlink(missing_ok=True)

    def _numbered(self, number: int) -> Path:
        return self._path.with_name(f"{self._path.name}.{number}")

    def close(self) -> None:
        """Close the file."""
        self._file.close()


@dataclass
class AuditedCall:
    """A request as the audit log sees it."""

    rule: AuditRule
    uri: str
    attributes: Attributes
    received: datetime
    caller: User | None
    effective_user: User | None
    peer: str
    user_agent: str
    request: object = None
    annotations: dict[str, str] = field(default_factory=dict)


class AuditLog:
    """Writes audit events as the policy requires."""

    def __init__(self, policy: AuditPolicy, sink: Sink, new_id: Callable[[], str], now: Callable[[], datetime]) -> None:
        self.policy = policy
        self._sink = sink
        self._new_id = new_id
        self._now = now

    def write(self, call: AuditedCall, stage: str, code: str, message: str, response: object = None) -> None:
        """Write one stage of a request.

        Args:
            call: the request.
            stage: the stage, such as "ResponseComplete".
            code: name of the gRPC status.
            message: message of the gRPC status.
            response: the response message; None: there is none, or the policy does not require it.
        """
        rule, attributes = call.rule, call.attributes
        if rule.level is AuditLevel.NONE or stage in rule.omit_stages:
            return
        event: dict[str, Any] = {
            "kind": "Event",
            "apiVersion": API_VERSION,
            "level": NAMES[rule.level],
            "auditID": self._new_id(),
            "stage": stage,
            "requestURI": call.uri,
            "verb": attributes.verb,
            "user": _user(call.caller),
            "sourceIPs": [call.peer],
            "userAgent": call.user_agent,
            "objectRef": _reference(attributes),
            "responseStatus": {"code": code, "message": message},
            "requestReceivedTimestamp": _stamp(call.received),
            "stageTimestamp": _stamp(self._now()),
        }
        if call.effective_user is not None and call.effective_user != call.caller:
            event["impersonatedUser"] = _user(call.effective_user)
        if call.annotations:
            event["annotations"] = dict(call.annotations)
        level = rule.level
        if (attributes.group, attributes.full_resource) in CREDENTIALS:
            level = min(level, AuditLevel.METADATA)
        event["level"] = NAMES[level]
        if level >= AuditLevel.REQUEST and isinstance(call.request, Message):
            event["requestObject"] = _shown(call.request, rule)
        if level >= AuditLevel.REQUEST_RESPONSE and isinstance(response, Message):
            event["responseObject"] = _shown(response, rule)
        self._sink.write(json.dumps(event, separators=(",", ":"), ensure_ascii=False, default=str))


def _user(user: User | None) -> dict[str, Any]:
    if user is None:
        return {"groups": ["system:unauthenticated"]}
    shown: dict[str, Any] = {"username": user.name, "groups": list(user.groups)}
    if user.uid:
        shown["uid"] = user.uid
    if user.extra:
        shown["extra"] = {name: list(values) for name, values in user.extra}
    return shown


def _reference(attributes: Attributes) -> dict[str, str]:
    given = {
        "resource": attributes.resource,
        "namespace": attributes.namespace,
        "name": attributes.name,
        "apiGroup": attributes.group,
        "subresource": attributes.subresource,
    }
    return {name: value for name, value in given.items() if value}


def _stamp(moment: datetime) -> str:
    return moment.isoformat(timespec="microseconds").replace("+00:00", "Z")


def _shown(message: Message, rule: AuditRule) -> Mapping[str, Any]:
    shown: dict[str, Any] = MessageToDict(message)
    if rule.omit_managed_fields:
        for holder in (shown, shown.get("object", {}), *shown.get("items", ())):
            if isinstance(holder, dict):
                holder.get("metadata", {}).pop("managedFields", None)
    return shown
