"""The files with which kubectl finds and trusts the server of one context: `kube-api/ID/` beside steer's configuration.

They hold nothing that `steer kubeconfig` cannot make again. Only their owner can read them.
"""

from __future__ import annotations

import json
import socket
import ssl
from dataclasses import dataclass
from pathlib import Path

HOST = "127.0.0.1"


@dataclass(frozen=True)
class Profile:
    """The directory of one context, and its settings.

    Attributes:
        directory: the directory.
        config: steer's configuration file.
        context: name of the context in it.
        port: port of the server on the loopback.
        token: the secret that admits a request.
    """

    directory: Path
    config: Path
    context: str
    port: int
    token: str

    @classmethod
    def read(cls, directory: Path) -> Profile | None:
        """Return the profile in a directory; None if it is missing or damaged."""
        try:
            data = json.loads((directory / "settings.json").read_bytes())
            return cls(directory, Path(data["config"]), str(data["context"]), int(data["port"]), str(data["token"]))
        except (OSError, ValueError, LookupError, TypeError):
            return None

    def settings(self) -> tuple[Path, str]:
        """Return the file of the settings, and its content."""
        data = {"config": str(self.config), "context": self.context, "port": self.port, "token": self.token}
        return self.directory / "settings.json", json.dumps(data)

    @property
    def authority(self) -> Path:
        """The certificate of the CA that signed the server's."""
        return self.directory / "ca.crt"

    @property
    def identity(self) -> Path:
        """The server's certificate with its key."""
        return self.directory / "server.pem"

    @property
    def log(self) -> Path:
        """The output of the server's last run."""
        return self.directory / "server.log"

    def is_served(self) -> bool:
        """Return whether this profile's server answers at the port. The connection restarts its idle time."""
        try:
            tls = ssl.create_default_context(cafile=self.authority)
            with socket.create_connection((HOST, self.port), 5) as plain, tls.wrap_socket(plain, server_hostname=HOST):
                return True
        except OSError:
            return False
