"""The choice between KVM and emulation.

That /dev/kvm opens proves nothing: in a virtual machine, QEMU may accept it and run its firmware, and then fail in the
guest's kernel. So machines try KVM, and a failure is remembered until this computer restarts.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

DEVICE = Path("/dev/kvm")
_BOOT_ID = Path("/proc/sys/kernel/random/boot_id")
_RECORD = ".kvm-failure"
# QEMU's own messages. Guests mention KVM too, but not at the start of a line.
_FAILURE = re.compile(
    r"^(?:KVM internal error|KVM: entry failed|error: kvm run failed|qemu-system\S*: .* (?:kvm|KVM)).*", re.MULTILINE
)


def obstacle(store: Path) -> str:
    """Return why machines cannot use KVM; empty if they can try it."""
    if not DEVICE.exists():
        return f"this computer has no {DEVICE}; enable virtualisation in its firmware or hypervisor"
    if not os.access(DEVICE, os.R_OK | os.W_OK):
        return f"no permission for {DEVICE}; add your user to the group kvm, and log in again"
    try:
        boot_id, _, failure = (store / _RECORD).read_text().partition("\n")
    except FileNotFoundError:
        return ""
    return f"KVM failed on this computer ({failure})" if boot_id == _BOOT_ID.read_text().strip() else ""


def failure_in(output: str) -> str:
    """Return the line of QEMU's output that says that KVM has failed; empty if there is none."""
    return next((line.strip() for line in _FAILURE.findall(output) if "warning:" not in line), "")


def remember(store: Path, failure: str) -> None:
    """Record that KVM has failed."""
    (store / _RECORD).write_text(f"{_BOOT_ID.read_text().strip()}\n{failure}")
