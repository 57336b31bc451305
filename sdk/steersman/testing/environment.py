"""The environment of a control plane in this process: identities, address and clock."""

from __future__ import annotations

import random
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from datetime import UTC, datetime
from importlib import metadata
from pathlib import Path
from typing import cast

from steersman import config
from steersman.clock import Clock
from steersman.config import Context
from steersman.server.pki import Authority, write_identity
from steersman.server.tls import TLSFiles
from steersman.testing import services

GROUP = "steersman.testing"
SERVER_NAME = "apiserver"
Service = Callable[["Environment"], AbstractAsyncContextManager[None]]


class MissingServiceError(LookupError):
    """A service that a control plane needs is not installed.

    Attributes:
        service: its name.
    """

    def __init__(self, service: str) -> None:
        super().__init__(
            f"the service {service!r} is not installed: the package steersman-server has it (group {GROUP!r})"
        )
        self.service = service


@dataclass(frozen=True)
class Environment:
    """Files, clock and CA that the services of a control plane share.

    Attributes:
        folder: folder of sockets and certificates.
        clock: the clock.
        source: source of randomness.
        authority: the CA of all certificates.
    """

    folder: Path
    clock: Clock
    source: random.Random
    authority: Authority

    @classmethod
    def create(cls, folder: Path, clock: Clock, source: random.Random) -> Environment:
        """Create an environment in an empty directory, with a new CA."""
        # Use the machine's time, because OpenSSL checks certificates against it.
        authority = Authority.create("testing", now=datetime.now(UTC))
        (folder / "ca.crt").write_bytes(authority.pem())
        return cls(folder, clock, source, authority)

    @property
    def address(self) -> str:
        """The address of the apiserver."""
        return f"unix:{self.folder / 'apiserver.sock'}"

    def identity(self, name: str, user: str, *groups: str, host: str = SERVER_NAME) -> TLSFiles:
        """Return the certificate files of a user, which are valid for a server of this host name too."""
        identity = write_identity(
            self.folder, name, self.authority, user, groups=groups, hosts=[host], now=datetime.now(UTC)
        )
        return TLSFiles.of(identity, self.folder / "ca.crt")

    def context(self, user: str, *groups: str) -> Context:
        """Return the client configuration of a user."""
        certificate, key = self.authority.issue(user, groups=groups, now=datetime.now(UTC))
        return Context("testing", self.address, SERVER_NAME, self.authority.pem(), certificate, key)

    def configuration(self, name: str, user: str, *groups: str) -> Path:
        """Return a client configuration file for a user."""
        path = self.folder / f"{name}.config"
        config.save(path, self.context(user, *groups))
        return path


def service(name: str) -> Service:
    """Return the function that runs an installed service in this process, as an asynchronous context manager.

    Raises:
        MissingServiceError: the service is not installed.
    """
    for entry in metadata.entry_points(group=GROUP, name=name):
        return cast(Service, services.load(entry))
    raise MissingServiceError(name)
