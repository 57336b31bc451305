"""Keeps firewalld open for pod traffic, with a zone for the pods' bridge and a policy for traffic to it.

Only firewalld may change its nftables table, and it reads new zones and policies only from its permanent configuration.
"""

from __future__ import annotations

import asyncio
from pathlib import Path
from xml.sax.saxutils import quoteattr

import structlog
from steersman._base import atomic_file

from netproxy.host import nftables, subprocesses
from netproxy.host.subprocesses import ProgramError

log = structlog.get_logger(__name__)

CONFIGURATION = Path("/etc/firewalld")
ZONE = "steersman"
ZONE_FILE = CONFIGURATION / "zones" / f"{ZONE}.xml"
POLICY_FILE = CONFIGURATION / "policies" / "steersman-pods.xml"
NO_ZONE = 2
"""Exit code of firewall-cmd for an interface without a zone."""

_ZONE = """\
<?xml version="1.0" encoding="utf-8"?>
<zone target="ACCEPT">
  <description>Traffic from the pods of this node. Written by Steersman.</description>
  <interface name={bridge}/>
</zone>
"""
_POLICY = f"""\
<?xml version="1.0" encoding="utf-8"?>
<policy target="ACCEPT">
  <description>Traffic to the pods of this node. Written by Steersman.</description>
  <ingress-zone name="ANY"/>
  <egress-zone name="{ZONE}"/>
</policy>
"""


def _is_installed() -> bool:
    return CONFIGURATION.is_dir()


async def _is_filtering() -> bool:
    """Return whether firewalld has its table in this network namespace. Nodes of a lab see only the host's files."""
    try:
        return _is_installed() and "table inet firewalld\n" in await nftables.nft("list", "tables")
    except ProgramError:
        return False


async def _reload() -> None:
    await subprocesses.run(["firewall-cmd", "--reload"], timeout_s=300)


class Firewalld:
    """The zone of the pods' bridge."""

    def __init__(self, bridge: str) -> None:
        self._bridge = bridge
        self._files: list[Path] | None = None
        """The files that existed when the bridge last had a zone."""

    async def ensure(self) -> list[str]:
        """Create zone and policy if firewalld runs without them; return the failures that block pod traffic."""
        if (self._files is not None and self._files == _present_files()) or not await _is_filtering():
            return []
        try:
            # A bridge in another zone is the administrator's choice, and an interface cannot be in two.
            if self._files or not await self._has_zone():
                for path, text in ((ZONE_FILE, _ZONE.format(bridge=quoteattr(self._bridge))), (POLICY_FILE, _POLICY)):
                    await asyncio.to_thread(_write, path, text)
                await _reload()
                log.info("firewalld opened for pods", zone=ZONE, bridge=self._bridge)
        except (ProgramError, OSError) as error:
            return [
                f"firewalld drops pod traffic, and netproxy cannot add the zone {ZONE} ({error}); "
                "see firewall-cmd --check-config and systemctl status firewalld"
            ]
        self._files = _present_files()
        return []

    async def _has_zone(self) -> bool:
        try:
            await subprocesses.run(["firewall-cmd", f"--get-zone-of-interface={self._bridge}"])
        except ProgramError as error:
            if error.code == NO_ZONE:
                return False
            raise
        return True


def _present_files() -> list[Path]:
    return [path for path in (POLICY_FILE, ZONE_FILE) if path.exists()]


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(exist_ok=True)
    # An empty file would fail firewalld's next start.
    atomic_file.write(path, text)


async def remove() -> None:
    """Remove zone and policy. Idempotent.

    Raises:
        ProgramError: firewalld did not reload.
    """
    present = _present_files()
    for path in present:
        path.unlink()
    if present and await _is_filtering():
        await _reload()
