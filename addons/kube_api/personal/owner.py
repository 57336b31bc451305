"""The only caller of a server on the loopback: its owner, whose own connection to the apiserver it uses."""

from __future__ import annotations

import os
import secrets
import socket
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import cast

from steersman import errors
from steersman._base.transport import Channel
from steersman.client import Api

from addons.kube_api.callers import Caller, Session, impersonation

_LOCAL_NAMES = ("127.0.0.1", "localhost")


class Owner:
    """Admits requests with a secret token, or else those that no web page can have caused."""

    def __init__(self, api: Api, token: str = "") -> None:
        self._api = api
        self._session = Session(cast(Channel, api.channel))
        self._credentials = f"Bearer {token}".encode() if token else b""

    async def identify(self, headers: Mapping[str, str]) -> Caller:
        """Return the owner. Raises as `Callers.identify`."""
        if self._credentials:
            if not secrets.compare_digest(headers.get("Authorization", "").encode(errors="replace"), self._credentials):
                raise errors.Unauthenticated("this server takes only the token of its kubeconfig; run steer kubeconfig")
        elif not _is_local(headers):
            raise errors.Forbidden("steer proxy takes no requests that a web page has sent, or for other host names")
        return Caller(self._session, (*self._api.metadata, *impersonation(headers)))


def _is_local(headers: Mapping[str, str]) -> bool:
    # A page of any site can send requests to the loopback, also under a host name of its own.
    is_from_page = "Origin" in headers or headers.get("Sec-Fetch-Site", "none") != "none"
    return headers.get("Host", "").partition(":")[0] in _LOCAL_NAMES and not is_from_page


def is_of_same_user(connection: socket.socket) -> bool:
    """Return whether the other end of a connection on 127.0.0.1 belongs to this process's user. Raises OSError."""
    ends = (connection.getpeername(), connection.getsockname())
    wanted = [f"{int.from_bytes(socket.inet_aton(host), sys.byteorder):08X}:{port:04X}" for host, port in ends]
    # A client with an IPv6 socket, as in Java, is in the second table, with the IPv4 address at the end of its own.
    # A reader can miss a row while other sockets are closed, so it looks again.
    for table in filter(Path.exists, (Path("/proc/net/tcp"), Path("/proc/net/tcp6")) * 3):
        with table.open() as lines:
            for columns in map(str.split, lines):
                # A socket that was closed already has no inode, and is shown as root's.
                if all(map(str.endswith, columns[1:3], wanted)) and columns[9] != "0":
                    return int(columns[7]) == os.geteuid()
    return False
