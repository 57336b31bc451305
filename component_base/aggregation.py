"""The contract between the apiserver and the servers to which it forwards HTTP requests."""

from __future__ import annotations

import json
from collections.abc import Iterable
from functools import lru_cache

PROXIES = "steersman.proxy.v1.Proxies"
AVAILABLE = "Available"
AUTHENTICATION_CONFIG_MAP = "extension-apiserver-authentication"
# The common name in the apiserver's certificate. Only its holder may name a user in the headers below.
FRONT_PROXY = "kube-apiserver"
USER_HEADER = "X-Remote-User"
UID_HEADER = "X-Remote-Uid"
GROUP_HEADER = "X-Remote-Group"
EXTRA_PREFIX = "X-Remote-Extra-"

_OF_ONE_CONNECTION = frozenset(
    ("connection", "expect", "host", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade")
)
# Browsers send their token as a protocol of a WebSocket.
_CREDENTIALS = ("authorization", "proxy-authorization", "impersonate-", "x-remote-", "sec-websocket-protocol")


def forwarded(headers: Iterable[tuple[str, str]]) -> list[tuple[str, str]]:
    """Return the headers that a proxy passes on: all but credentials, identities and the headers of one connection."""
    return [
        (name, value)
        for name, value in headers
        if name.lower() not in _OF_ONE_CONNECTION and not name.lower().replace("_", "-").startswith(_CREDENTIALS)
    ]


@lru_cache(maxsize=1)
def authentication(authority: str) -> dict[str, str]:
    """Return the data of the ConfigMap from which servers learn how to authenticate their callers."""
    lists = {
        "allowed-names": FRONT_PROXY,
        "username-headers": USER_HEADER,
        "uid-headers": UID_HEADER,
        "group-headers": GROUP_HEADER,
        "extra-headers-prefix": EXTRA_PREFIX,
    }
    return {
        "client-ca-file": authority,
        "requestheader-client-ca-file": authority,
        **{f"requestheader-{name}": json.dumps([value]) for name, value in lists.items()},
    }
