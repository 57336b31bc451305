"""Renews the control plane's certificates on a machine that has the keys of their CAs."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path

import structlog
from steersman.clock import Clock
from steersman.controller.event_recorder import EventRecorder
from steersman.core.v1.namespace_pb2 import Namespace

from component_base.certificates import renewal

log = structlog.get_logger(__name__)

CHECK_S = 6 * 3600.0
RETRY_S = 60.0


class CertificateRenewer:
    """Checks a folder of certificates periodically. Servers and clients reload the files that it replaces."""

    def __init__(self, folder: Path, clock: Clock, recorder: EventRecorder) -> None:
        self._folder = folder
        self._clock = clock
        self._recorder = recorder

    async def run(self) -> None:
        """Renew until cancelled."""
        while True:
            now = self._clock.now()
            try:
                for file in renewal.renew_due(self._folder, now):
                    log.info("renewed certificate", file=str(file.path), user=file.user)
                pause_s = CHECK_S
            except OSError as error:
                log.error("certificate not renewed", folder=str(self._folder), error=str(error))
                pause_s = RETRY_S
            self._warn(now)
            await self._clock.sleep(pause_s)

    def _warn(self, now: datetime) -> None:
        """Record an event for each certificate that should have been renewed long ago."""
        for file in renewal.read(self._folder, renewal.read_authorities(self._folder)):
            if now >= file.expiry_time - renewal.WARNING_TIME:
                system = Namespace()
                system.metadata.name = "kube-system"
                message = f"{file.path} ends at {file.expiry_time:%Y-%m-%d %H:%M} UTC: steer certificates renew"
                self._recorder.event(system, "Warning", "CertificateExpiring", message)
                log.warning("certificate expires soon", file=str(file.path), expires=file.expiry_time.isoformat())
