"""Alarms in the status of a member, as text for operators."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

# Follows "memberID:N " in the errors of a status, beside etcd's NOSPACE alarm, which does not name its cause.
DISK_FULL = "disk is full"
_ALARM = re.compile(r"memberID:(\d+)\s+alarm:(\w+)")


def describe_alarms(errors: Sequence[str], names: Mapping[int, str]) -> list[str]:
    """Return a line with cause and remedy for each alarm in the errors of a status. `names` are by member ID."""
    lines = []
    for match in filter(None, map(_ALARM.match, errors)):
        member, alarm = int(match[1]), match[2]
        name = names.get(member) or f"{member:x}"
        if alarm != "NOSPACE":
            lines.append(f"{alarm}: raised by the member {name}")
        elif f"memberID:{member} {DISK_FULL}" in errors:
            lines.append(
                f"{alarm}: the disk of the member {name} is full. Writes need a majority of members with space. "
                "Free some on the disk of its data directory; the member then continues by itself"
            )
        else:
            lines.append(
                f"{alarm}: the member {name} has reached its quota, and only reads and deletions work. "
                "Delete objects, or raise --quota-backend-bytes"
            )
    return lines
