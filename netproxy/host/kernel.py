"""Loads the kernel modules and sets the sysctls that the pod network needs, and restores them when they change."""

from __future__ import annotations

import shutil
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

import structlog

from netproxy.host import network, subprocesses
from netproxy.host.network import SYSCTL_ROOT
from netproxy.host.subprocesses import ProgramError
from netproxy.rules.kernel_settings import IPV6_FORWARDING, Sysctl

log = structlog.get_logger(__name__)

MODULES = Path("/sys/module")


async def load_module(name: str, *, root: Path = SYSCTL_ROOT) -> str:
    """Load a kernel module; return the reason if that fails, else an empty string."""
    program = "modprobe"
    if shutil.which(program) is not None:
        with suppress(ProgramError):
            await subprocesses.run([program, name])
            return ""
    # The kernel's own loader knows where the modules are if they are not in the usual place.
    with suppress(OSError):
        program = (root / "kernel/modprobe").read_text().strip() or program
    try:
        await subprocesses.run([program, name])
    except ProgramError as error:
        return error.stderr.strip() if error.code != subprocesses.NOT_INSTALLED else "modprobe is not installed"
    return ""


async def load_modules(names: Iterable[str]) -> None:
    """Load modules that are not loaded. A failure proves nothing: the module may be built in, or never be needed."""
    for name in names:
        if not (MODULES / name).exists() and (reason := await load_module(name)):
            log.debug("kernel module not loaded", module=name, reason=reason)


class KernelSettings:
    """The sysctls of a node."""

    def __init__(self, desired: Sequence[Sysctl], *, root: Path = SYSCTL_ROOT) -> None:
        self._desired = desired
        self._root = root

    async def ensure(self) -> list[str]:
        """Set the sysctls that differ; return the guarantees that are lost, each with its cause and remedy."""
        return [problem for each in self._desired if (problem := await self._ensure(each)) and each.consequence]

    async def _ensure(self, sysctl: Sysctl) -> str:
        path = self._root / sysctl.name.replace(".", "/")
        if sysctl.module and not path.exists():
            reason = await load_module(sysctl.module, root=self._root)
            if not path.exists():
                return (
                    f"{sysctl.consequence}: the kernel module {sysctl.module} is not loaded "
                    f"({reason or f'{sysctl.name} does not exist'}); install kmod and the modules of the running "
                    "kernel, or reboot after a kernel upgrade; "
                    f"for a container, run modprobe {sysctl.module} on its host"
                )
            log.info("kernel module loaded", module=sysctl.module)
        try:
            found = path.read_text().strip()
            if found != sysctl.value:
                if sysctl.name == IPV6_FORWARDING:
                    network.keep_announced_routes(root=self._root)
                path.write_text(sysctl.value)
                log.info("sysctl set", name=sysctl.name, value=sysctl.value, previous=found)
        except OSError as error:
            return (
                f"{sysctl.consequence}: cannot set {sysctl.name} ({error.strerror}); "
                f"run sysctl -w {sysctl.name}={sysctl.value}, or let netproxy write to {SYSCTL_ROOT}"
            )
        return ""
