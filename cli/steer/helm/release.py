"""A revision of a release, as a value and as a Secret."""

from __future__ import annotations

import json
import re
import zlib
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from steersman._base import formats
from steersman.clock import from_timestamp
from steersman.core.v1.secret_pb2 import Secret
from steersman.rules import chart_releases

from steer.columns.cells import duration
from steer.errors import USAGE, CommandError

SECRET_TYPE = "steersman.io/release"
NAME = chart_releases.NAME_LABEL
REVISION = "steersman.io/release-revision"
STATUS = "steersman.io/release-status"
# States of a revision. A change that was interrupted may leave `pending`.
PENDING, DEPLOYED, SUPERSEDED, FAILED, UNINSTALLING = "pending", "deployed", "superseded", "failed", "uninstalling"
VERSION_KEY = "formatVersion"
MANIFEST_BYTES_MAX = 64 * 1024 * 1024
# The limit of a Secret, less room for the description of a failure.
STORED_BYTES_MAX = 1024 * 1024 - 1024
_GZIP = 16 + zlib.MAX_WBITS
_NAME = re.compile(r"[a-z0-9]([-a-z0-9]{0,51}[a-z0-9])?")


@dataclass(frozen=True)
class Release:
    """One revision of a release.

    Attributes:
        name: name of the release.
        namespace: its namespace.
        revision: number of the revision, from 1.
        status: one of the states above.
        chart: name and version of the chart, "web-1.2.0".
        app_version: version of the chart's program; may be empty.
        manifest: the objects as the chart rendered them.
        values: the values that the user gave, as JSON.
        notes: the chart's message to the user.
        description: what was done, or why it failed.
        created: the time of the change; None until it is stored.
    """

    name: str
    namespace: str
    revision: int
    status: str
    chart: str
    manifest: str
    app_version: str = ""
    values: str = "{}"
    notes: str = ""
    description: str = ""
    created: datetime | None = None

    def __str__(self) -> str:
        return f"release {self.name}"


def check_name(name: str) -> str:
    """Return the name of a release.

    Raises:
        CommandError: it is not allowed.
    """
    if _NAME.fullmatch(name) is None:
        raise CommandError(
            f"{name!r} is not a name of a release: up to 53 lowercase letters, digits and '-', as in web-2", USAGE
        )
    return name


def to_secret(release: Release) -> Secret:
    """Return the Secret that stores a revision.

    The manifest is compressed as by gzip, because definitions of custom resources exceed the size of a Secret.
    """
    compressor = zlib.compressobj(9, wbits=_GZIP)
    manifest = compressor.compress(release.manifest.encode()) + compressor.flush()
    facts = {
        VERSION_KEY: str(formats.CHART_RELEASE.version),
        "chart": release.chart,
        "appVersion": release.app_version,
        "description": release.description,
        "notes": release.notes,
        "values": release.values,
    }
    return Secret(
        metadata={
            "name": f"{chart_releases.secret_prefix(release.name)}{release.revision}",
            "namespace": release.namespace,
            "labels": {NAME: release.name, REVISION: str(release.revision), STATUS: release.status},
        },
        type=SECRET_TYPE,
        data={"manifest.gz": manifest, **{key: value.encode() for key, value in facts.items() if value}},
    )


def check_size(release: Release) -> None:
    """Raise CommandError if a revision does not fit into its Secret."""
    size = sum(map(len, to_secret(release).data.values()))
    if size > STORED_BYTES_MAX:
        raise CommandError(
            f"the chart {release.chart} is too large: its compressed objects, values and notes take {size:,} bytes, "
            f"and a release holds {STORED_BYTES_MAX:,} (1 MiB); split the chart, or apply its large objects with "
            "steer apply; nothing was changed"
        )


def from_secret(secret: Secret) -> Release:
    """Return the revision that a Secret stores.

    Raises:
        CommandError: the Secret was changed and is not readable.
        UnsupportedFormat: a newer release of Steersman has written it.
    """
    labels, data = secret.metadata.labels, secret.data
    version = data[VERSION_KEY].decode(errors="replace") if VERSION_KEY in data else None
    formats.CHART_RELEASE.check(version, f"secret/{secret.metadata.name} in namespace {secret.metadata.namespace}")
    try:
        decompressor = zlib.decompressobj(_GZIP)
        manifest = decompressor.decompress(data["manifest.gz"], MANIFEST_BYTES_MAX)
        if not decompressor.eof:
            raise ValueError("the manifest is truncated or too large")
        values = data["values"].decode() if "values" in data else "{}"
        json.loads(values)
        facts = {key: data[key].decode() if key in data else "" for key in ("chart", "appVersion", "notes")}
        return Release(
            name=labels[NAME],
            namespace=secret.metadata.namespace,
            revision=int(labels[REVISION]),
            status=labels[STATUS],
            chart=facts["chart"],
            manifest=manifest.decode(),
            app_version=facts["appVersion"],
            values=values,
            notes=facts["notes"],
            description=data["description"].decode() if "description" in data else "",
            created=from_timestamp(secret.metadata.creation_timestamp),
        )
    except (KeyError, ValueError, zlib.error) as error:
        raise CommandError(
            f"secret/{secret.metadata.name} does not hold a readable revision of a release ({error}); "
            "restore it, or delete it to forget the revision"
        ) from error


def current(history: Iterable[Release]) -> Release | None:
    """Return the deployed revision; None if there is none."""
    return next((each for each in reversed(list(history)) if each.status == DEPLOYED), None)


def find(history: list[Release], revision: int) -> Release:
    """Return a revision to roll back to; 0 is the last successful one before the newest.

    Raises:
        CommandError: there is no such revision.
    """
    newest = history[-1]
    if revision:
        chosen = next((each for each in history if each.revision == revision), None)
        if chosen is None:
            known = ", ".join(str(each.revision) for each in history)
            raise CommandError(f"{newest} has no revision {revision}; available: {known}")
        return chosen
    successful = [each for each in history[:-1] if each.status in (DEPLOYED, SUPERSEDED)]
    if not successful:
        raise CommandError(f"{newest} has no earlier successful revision")
    return successful[-1]


def columns_of(release: Release, now: datetime) -> list[str]:
    """Return revision, status, chart, version of its program, and age, for tables."""
    age = duration(max(0, int((now - release.created).total_seconds()))) if release.created else "<unknown>"
    return [str(release.revision), release.status, release.chart, release.app_version, age]


def to_data(release: Release) -> dict[str, Any]:
    """Return a revision without its manifest, for JSON and YAML."""
    return {
        "name": release.name,
        "namespace": release.namespace,
        "revision": release.revision,
        "status": release.status,
        "chart": release.chart,
        "appVersion": release.app_version,
        "description": release.description,
        "created": release.created.isoformat() if release.created else None,
        "values": json.loads(release.values),
    }
