"""The versions of all stored formats, and the check that refuses newer ones. docs/formats.md describes each.

Raise a version with any change that an earlier release would misread, and keep reading the older versions.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path

from steersman._base import atomic_file

# Has the versions of the files in its directory that have no room for one.
VERSIONS_FILE = "formats.json"
# Releases up to this format version wrote files without one.
UNMARKED = 1


class UnsupportedFormat(Exception):
    """Stored data has a format version that this release cannot read.

    It is neither a ValueError nor an OSError: handlers of damaged files, which may replace them, must not catch it.

    Attributes:
        where: the file, or the object.
        reason: the cause and the remedy, for people.
    """

    def __init__(self, where: Path | str, reason: str) -> None:
        super().__init__(f"cannot use {where}: {reason}")
        self.where = where
        self.reason = reason


@dataclass(frozen=True)
class Format:
    """A stored format.

    Attributes:
        name: its name in messages and in `VERSIONS_FILE`; it never changes.
        version: the version that this release writes, and the newest that it reads.
    """

    name: str
    version: int

    def check(self, found: object, where: Path | str, *, unmarked: int = UNMARKED) -> int:
        """Return the version of stored data. Call it before anything else is read or changed.

        Args:
            found: the stored version, as a number or its digits; None if the data has none.
            where: the file or object, for the message.
            unmarked: the version of data that has none.

        Raises:
            UnsupportedFormat: the version is newer, or not a number.
        """
        if found is None:
            return unmarked
        text = str(found)
        if not (text.isascii() and text.isdigit() and len(text) < 10):
            raise UnsupportedFormat(
                where,
                f"the format version of the {self.name} is {text[:40]!r}, which is not a number. It was left "
                "unchanged: correct the version, or restore a backup",
            )
        if int(text) > self.version:
            raise UnsupportedFormat(
                where,
                f"a newer release of Steersman wrote the {self.name} in format version {text}, and this release reads "
                f"versions up to {self.version}. It was left unchanged: use the newer release",
            )
        return int(text)


BACKUP = Format("backup", 1)
BACKUP_REPOSITORY = Format("backup repository", 2)
CHART_RELEASE = Format("chart release", 1)
CHECKPOINTS = Format("checkpoints", 1)
CLIENT_CONFIGURATION = Format("client configuration", 1)
DEVICE_ALLOCATIONS = Format("device allocations", 1)
IMAGE_CACHE = Format("image cache", 1)
LAB_STATE = Format("lab state", 1)
LOCAL_VOLUMES = Format("local volumes", 1)
LOG_ARCHIVE = Format("log archive", 1)
LOG_EXPORT_POSITIONS = Format("log export positions", 1)
MACHINE_SETTINGS = Format("machine settings", 1)
STORE_EXPORT = Format("store export", 1)
STORE_LOG = Format("store log", 1)
STORE_SNAPSHOT = Format("store snapshot", 1)
VIRTUAL_LAB = Format("virtual lab", 1)
VOLUME_RECORDS = Format("volume records", 1)


def check_directory(directory: Path, *formats: Format) -> None:
    """Check the versions of formats in a directory, which need not exist.

    Raises:
        UnsupportedFormat: one of them is newer, or the versions are damaged.
        OSError: they cannot be read.
    """
    found = _read_versions(directory)
    for each in formats:
        each.check(found.get(each.name), directory / VERSIONS_FILE)


def mark_directory(directory: Path, *formats: Format) -> None:
    """Check an existing directory like `check_directory`, and record this release's versions. Call it before a write.

    Raises:
        UnsupportedFormat: one of the formats is newer, or the versions are damaged.
        OSError: they cannot be read, or a changed version cannot be written.
    """
    check_directory(directory, *formats)
    found = _read_versions(directory)
    # Other entries belong to formats that a later release has added.
    wanted = found | {each.name: each.version for each in formats}
    if wanted == found:
        return
    try:
        atomic_file.write(directory / VERSIONS_FILE, json.dumps(wanted, indent=2, sort_keys=True) + "\n")
    except OSError:
        # A node agent has to start on a full disk, to free it. It may if the directory is read right as it is.
        if any(found.get(each.name, UNMARKED) != each.version for each in formats):
            raise


def _read_versions(directory: Path) -> dict[str, object]:
    path = directory / VERSIONS_FILE
    try:
        found = json.loads(path.read_bytes())
    except FileNotFoundError:
        return {}
    except ValueError:
        found = None
    if not isinstance(found, dict):
        raise UnsupportedFormat(
            path,
            "it is damaged. Delete it if no newer release of Steersman has used this directory; it is written anew",
        )
    return found
