"""Certificate rotation through the API, as in the kubelet.

At two thirds of its lifetime, the certificate in a file is renewed by a CertificateSigningRequest with the same names
and a new key. The controllers approve and sign requests for names that the requester has already.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from datetime import datetime
from importlib import import_module
from pathlib import Path

from steersman import errors
from steersman._base.log import get_logger
from steersman._base.retry import Backoff
from steersman.client import Api
from steersman.clock import Clock

KUBELET_CLIENT = "kubernetes.io/kube-apiserver-client-kubelet"
KUBELET_SERVING = "kubernetes.io/kubelet-serving"
API_CLIENT = "kubernetes.io/kube-apiserver-client"

# The first check can wait until the service has started.
START_S = 60.0
# Check at least this often, because another program may replace the file.
CHECK_S = 6 * 3600.0
RETRY_MIN_S, RETRY_MAX_S = 10.0, 3600.0

log = get_logger(__name__)


@asynccontextmanager
async def renewing(*managers: CertificateManager) -> AsyncIterator[None]:
    """Run certificate managers during a block."""
    tasks = [asyncio.create_task(manager.run(), name="certificate manager") for manager in managers]
    try:
        yield
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


def identity_file(certificate: Path | bytes | None, key: Path | bytes | None) -> Path | None:
    """Return the file with certificate and key, which a manager can renew. None if they are not in one file."""
    return certificate if isinstance(certificate, Path) and certificate == key else None


class CertificateManager:
    """Renews the certificate in one file before it expires."""

    def __init__(
        self, api: Api, clock: Clock, path: Path, signer: str, warn: Callable[[str], None] = lambda _message: None
    ) -> None:
        """Create a manager; `run()` starts it.

        Args:
            api: client whose user may request the certificate.
            clock: the clock.
            path: file with certificate and key, as written by `pki.write_identity`.
            signer: signer name, such as `KUBELET_CLIENT`.
            warn: called with a message when the certificate expires soon and renewal fails.
        """
        self._api = api
        self._clock = clock
        self._path = path
        self._signer = signer
        self._warn = warn

    async def run(self) -> None:
        """Renew the certificate whenever it is due, until cancelled."""
        await self._clock.sleep(START_S)
        # In a thread, because cryptography takes long to import.
        await asyncio.to_thread(import_module, "component_base.certificates.certificate_requests")
        from component_base.certificates import certificate_requests

        backoff = Backoff(base_s=RETRY_MIN_S, limit_s=RETRY_MAX_S)
        while True:
            try:
                due = certificate_requests.renewal_time_of(self._path)
                left_s = (due - self._clock.now()).total_seconds()
                if left_s > 0:
                    await self._clock.sleep(min(left_s, CHECK_S))
                    continue
                end = await certificate_requests.renew(self._api, self._path, self._signer)
                log.info("renewed certificate", file=str(self._path), expires=_text(end))
                backoff.reset()
            except (errors.ApiError, certificate_requests.RequestRefusedError, OSError, ValueError) as error:
                log.warning("cannot renew certificate", file=str(self._path), error=str(error) or type(error).__name__)
                with suppress(OSError, ValueError):
                    soon = certificate_requests.ends_soon(self._path, self._clock.now())
                    if soon is not None:
                        self._warn(f"{self._path} ends at {_text(soon)} and could not be renewed")
                await self._clock.sleep(backoff.next_s())


def _text(moment: datetime) -> str:
    return f"{moment:%Y-%m-%d %H:%M} UTC"
