"""QMP, the protocol with which a running QEMU is controlled."""

from __future__ import annotations

import json
import socket
from pathlib import Path

from host.machine import Machine
from host.subprocesses import CommandFailed

TIMEOUT_S = 30.0


def socket_of(machine: Machine) -> Path:
    """Return where the QEMU of a machine answers."""
    return machine.home / "qmp.sock"


def execute(machine: Machine, command: str) -> dict[str, object]:
    """Run a command without arguments, and return its result. Raises CommandFailed."""
    result: dict[str, object] = {}
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(TIMEOUT_S)
            connection.connect(str(socket_of(machine)))
            with connection.makefile() as lines:
                for each in ("qmp_capabilities", command):
                    connection.sendall(json.dumps({"execute": each}).encode())
                    # Skip the greeting and events.
                    replies = (reply for reply in map(json.loads, lines) if "return" in reply or "error" in reply)
                    reply = next(replies, None)
                    if reply is None:
                        raise ConnectionResetError("the connection was closed")
                    if "error" in reply:
                        raise CommandFailed([machine.name, command], reply["error"]["desc"])
                    result = reply["return"]
    except OSError as error:
        raise CommandFailed([machine.name, command], f"QEMU does not answer: {error}") from error
    return result


def is_paused(machine: Machine) -> bool:
    """Return whether a machine that is on has been paused. Raises CommandFailed."""
    return execute(machine, "query-status")["status"] == "paused"
