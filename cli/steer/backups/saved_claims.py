"""The backups that have the data of claims."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING

from steersman import errors, kinds
from steersman.custom_resources.discovery import preferred_kinds
from steersman.messages import codec

from steer.columns.cells import duration
from steer.generators.backups import GROUP

if TYPE_CHECKING:
    from steersman.client import Api


@dataclass(frozen=True)
class SavedClaims:
    """A backup that can be restored, and the claims of one namespace that it saved and that it failed to save."""

    backup: str
    repository: str
    started: datetime
    claims: frozenset[str]
    failed: frozenset[str] = frozenset()

    def age(self, now: datetime) -> str:
        """Return the age of its data at most."""
        return duration(max(0, int((now - self.started).total_seconds())))


async def read_backups(api: Api, namespace: str) -> list[SavedClaims]:
    """Return the backups of this cluster, the newest first; none without the addon. Raises Forbidden."""
    try:
        definition = await api.customresourcedefinitions.get(f"backups.{GROUP}")
    except errors.NotFound:
        return []
    found = []
    for kind in preferred_kinds(definition):
        kinds.add(kind)
        for backup in map(codec.encode, await api.resource(kind).list()):
            status = backup.get("status", {})
            if status.get("phase") not in ("Completed", "PartiallyFailed"):
                continue
            own = [each for each in status.get("claims", ()) if each["namespace"] == namespace]
            saved, failed = (
                frozenset(it["name"] for it in own if it["phase"] == end) for end in ("Completed", "Failed")
            )
            started = datetime.fromisoformat(backup["metadata"]["creationTimestamp"])
            found.append(SavedClaims(backup["metadata"]["name"], backup["spec"]["repository"], started, saved, failed))
    return sorted(found, key=lambda each: each.started, reverse=True)
