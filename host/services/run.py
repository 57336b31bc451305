"""Runs a service of this machine's control plane as its settings say.

    python -m host.services.run apiserver
    python -m host.services.run ingress dashboard,ingress    # an addon, and all that are enabled

The pods of a self-hosted control plane and of addons have this command on every machine. If another pod of the service
still runs here, it waits until that has ended: they use the same ports and files.
"""

from __future__ import annotations

import fcntl
import os
import sys

from steersman._base.formats import UnsupportedFormat

from host import settings
from host.services import http_proxy
from host.services.program import Program
from host.settings import SOCKETS, MachineSettings


def program_of(chosen: MachineSettings, name: str) -> Program:
    """Return a service of a control plane. Raises SystemExit if it has none of this name."""
    found = next((program for program in chosen.control_programs if program.name == name), None)
    if found is None:
        raise SystemExit(f"error: this machine has no service {name!r}")
    return found


def main() -> None:
    """Replace this process by the service."""
    if len(sys.argv) not in (2, 3):
        raise SystemExit("usage: python -m host.services.run SERVICE [ADDON,...]")
    try:
        chosen = settings.read()
    except (settings.SettingsError, UnsupportedFormat) as error:
        raise SystemExit(f"error: {error}") from None
    if chosen is None:
        raise SystemExit("error: this machine is not part of a cluster")
    name = sys.argv[1]
    SOCKETS.mkdir(mode=0o700, exist_ok=True)
    # The service inherits the lock, and its end releases it.
    lock = os.open(SOCKETS / f"{name}.lock", os.O_RDWR | os.O_CREAT, 0o600)
    fcntl.flock(lock, fcntl.LOCK_EX)
    os.set_inheritable(lock, True)
    if len(sys.argv) == 2:
        program = program_of(chosen, name)
    else:
        # The control plane starts without the imports of the client.
        from host.addons import cluster

        program = cluster.program_of(chosen, name, sys.argv[2].split(","))
    if name == "ingress":
        # It calls ACME servers.
        try:
            os.environ.update(http_proxy.variables(http_proxy.read(), chosen.internal_hosts))
        except http_proxy.ProxyError as error:
            raise SystemExit(f"error: {error}") from None
    words = program.nice_words(chosen.cluster.log_level)
    os.execvp(words[0], words)


if __name__ == "__main__":
    main()
