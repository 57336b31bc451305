"""Which backups of a schedule expire."""

from __future__ import annotations

from collections.abc import Sequence

from addons.backup.model import FINISHED, RESTORABLE, Backup, ItemPhase


def expired(backups: Sequence[Backup], keep: int | None) -> list[Backup]:
    """Return the backups that retention deletes, given all with the oldest first.

    The newest `keep` of each final phase stay, so failures never displace a completed backup.
    """
    if keep is None:
        return []
    needed = _last_copies([each for each in backups if each.status.phase in RESTORABLE])
    old = (each for phase in FINISHED for each in [it for it in backups if it.status.phase is phase][:-keep])
    return [each for each in old if each.metadata.name not in needed]


def _last_copies(backups: Sequence[Backup]) -> set[str]:
    """Return the backups with the last data of a claim that the newest backup could not save."""
    holders: dict[tuple[str, str], str] = {}
    needed: set[str] = set()
    for backup in backups:
        needed = set()
        for claim in backup.status.claims:
            if claim.phase is ItemPhase.COMPLETED:
                holders[claim.key] = backup.metadata.name
            elif claim.key in holders:
                needed.add(holders[claim.key])
    return needed
