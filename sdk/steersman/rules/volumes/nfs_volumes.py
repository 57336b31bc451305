"""Volumes of the driver `nfs.steersman`: a directory for each, in the export of an NFS server."""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import IPv6Address

DRIVER = "nfs.steersman"
# Parameters of a class and attributes of a volume, named as in kubernetes-csi/csi-driver-nfs.
SERVER, SHARE, SUB_DIR = "server", "share", "subDir"
SHARE_LENGTH_MAX = 1024
_HOST_LENGTH_MAX = 253
_HOST_LABEL = re.compile(r"[A-Za-z0-9][-A-Za-z0-9_]{0,62}")
_DIRECTORY = re.compile(r"[A-Za-z0-9][-A-Za-z0-9._]{0,127}")


@dataclass(frozen=True)
class Export:
    """A directory that an NFS server exports. Invalid values raise ValueError.

    Attributes:
        server: host name or IP address, without brackets.
        share: absolute path on the server.
    """

    server: str
    share: str

    def __post_init__(self) -> None:
        if not _is_host(self.server):
            raise ValueError(f"server {self.server!r} is not a host name or IP address, such as 192.168.1.5")
        share = self.share
        # "#" separates the parts of a volume's ID.
        is_plain = share.isprintable() and "#" not in share and len(share) <= SHARE_LENGTH_MAX
        if not is_plain or not share.startswith("/") or ".." in share.split("/"):
            raise ValueError(f"share {share!r} is not an absolute path without '..' and '#', such as /srv/nfs")

    @classmethod
    def parse(cls, text: str) -> Export:
        """Return the export SERVER:/PATH, with an IPv6 address in brackets. Raises ValueError."""
        server, separator, path = text.partition(":/")
        if not separator or path.startswith("/"):
            raise ValueError(f"{text!r} is not an NFS export, such as 192.168.1.5:/srv/nfs")
        return cls(server.removeprefix("[").removesuffix("]"), f"/{path}")

    @classmethod
    def from_parameters(cls, parameters: Mapping[str, str]) -> Export:
        """Return the export in the parameters of a class, or the attributes of a volume. Raises ValueError."""
        for name in (SERVER, SHARE):
            if not parameters.get(name):
                raise ValueError(f"parameter {name} is missing")
        return cls(parameters[SERVER], parameters[SHARE])

    def __str__(self) -> str:
        return f"[{self.server}]:{self.share}" if ":" in self.server else f"{self.server}:{self.share}"

    def path_of(self, directory: str) -> str:
        """Return the path of a volume's directory on the server. Raises ValueError."""
        check_directory(directory)
        return f"{self.share.rstrip('/')}/{directory}"


def check_directory(name: str) -> None:
    """Check that a name is one entry of a directory, so that it cannot leave the export. Raises ValueError."""
    if not _DIRECTORY.fullmatch(name):
        raise ValueError(
            f"{name!r} is not a directory name: up to 128 letters, digits, dots, hyphens and underscores, "
            "beginning with a letter or digit"
        )


def _is_host(text: str) -> bool:
    with suppress(ValueError):
        return IPv6Address(text).scope_id is None
    return len(text) <= _HOST_LENGTH_MAX and all(map(_HOST_LABEL.fullmatch, text.removesuffix(".").split(".")))
