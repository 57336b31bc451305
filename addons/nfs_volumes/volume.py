"""The volume that a request asks for, and its ID."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass

import csi
from steersman.errors import Invalid
from steersman.rules.volumes.nfs_volumes import SERVER, SHARE, SUB_DIR, Export, check_directory

MOUNT_PERMISSIONS = "mountPermissions"
# Pods that are not root can write. fsGroup does not apply to NFS.
DEFAULT_MODE = "0777"
_PARAMETERS = (SERVER, SHARE, MOUNT_PERMISSIONS)
_MODE = re.compile(r"0?[0-7]{1,4}")
_REMEDY = "create the storage class again with valid parameters"


@dataclass(frozen=True)
class Volume:
    """A directory in an export.

    Attributes:
        export: the export.
        directory: name of the directory. An invalid one raises ValueError.
        options: mount options of the class.
    """

    export: Export
    directory: str
    options: tuple[str, ...]

    def __post_init__(self) -> None:
        check_directory(self.directory)

    @property
    def id(self) -> str:
        """The ID. It has the mount options too, because DeleteVolume gets nothing but the ID."""
        return "#".join((self.export.server, self.export.share, self.directory, ",".join(self.options)))

    @property
    def attributes(self) -> dict[str, str]:
        """The attributes from which node agents mount the volume."""
        return {SERVER: self.export.server, SHARE: self.export.share, SUB_DIR: self.directory}


def from_id(identifier: str) -> Volume | None:
    """Return the volume with an ID; None if this driver cannot have made it."""
    try:
        server, share, directory, options = identifier.split("#", 3)
        return Volume(Export(server, share), directory, _split(options))
    except ValueError:
        return None


def from_request(request: csi.CreateVolumeRequest) -> Volume:
    """Return the volume to create. Raises `Invalid`."""
    if not request.volume_capabilities:
        raise Invalid("volume_capabilities are missing")
    if any(each.HasField("block") for each in request.volume_capabilities):
        raise Invalid("an NFS volume cannot be a block device: use volumeMode Filesystem, or the class local")
    if request.HasField("volume_content_source"):
        raise Invalid("an NFS volume cannot begin as a clone or from a snapshot: create the claim without dataSource")
    for name in sorted(request.parameters):
        if name not in _PARAMETERS:
            raise Invalid(f"parameter {name!r} is not one of {', '.join(_PARAMETERS)}: {_REMEDY}")
    try:
        export = Export.from_parameters(request.parameters)
    except ValueError as error:
        raise Invalid(f"{error}: {_REMEDY}") from None
    try:
        return Volume(export, request.name, _split(",".join(request.volume_capabilities[0].mount.mount_flags)))
    except ValueError as error:
        raise Invalid(str(error)) from None


def mode_of(parameters: Mapping[str, str]) -> int:
    """Return the mode of a new directory; 0: it is not changed. Raises `Invalid`."""
    text = parameters.get(MOUNT_PERMISSIONS, DEFAULT_MODE)
    if not _MODE.fullmatch(text):
        raise Invalid(f"{MOUNT_PERMISSIONS} {text!r} is not an octal mode, such as 0770: {_REMEDY}")
    return int(text, 8)


def _split(options: str) -> tuple[str, ...]:
    return tuple(filter(None, options.split(",")))
