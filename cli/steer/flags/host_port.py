"""The value of `--server`."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import ip_address
from urllib.parse import urlsplit

from steer.errors import USAGE, CommandError


@dataclass(frozen=True)
class HostPort:
    """A TCP address."""

    host: str
    port: int

    @classmethod
    def parse(cls, text: str, default_port: int) -> HostPort:
        """Parse HOST or HOST:PORT. Raises CommandError."""
        invalid = CommandError(f"invalid server {text!r}; expected HOST or HOST:PORT, with IPv6 in brackets", USAGE)
        try:
            url = urlsplit("//" + text.removeprefix("https://").removesuffix("/"))
            if not url.hostname or url.path or url.username:
                raise invalid
            return cls(url.hostname.encode("idna").decode(), url.port or default_port)
        except ValueError:
            raise invalid from None

    @property
    def is_loopback(self) -> bool:
        """True if other machines cannot reach it."""
        try:
            return ip_address(self.host).is_loopback
        except ValueError:
            return self.host == "localhost"

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"
