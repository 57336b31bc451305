"""What the apiserver knows about a driver's volume: the driver, its secrets, tokens, and whether it is attached."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping

from steersman import auth_reviews
from steersman._base.retry import Backoff
from steersman.client import Api
from steersman.clock import Clock, from_timestamp
from steersman.core.v1.persistent_volume_source_pb2 import SecretReference
from steersman.core.v1.pod_pb2 import Pod
from steersman.errors import NotFound
from steersman.rules.conditions import is_terminating
from steersman.rules.volumes.csi_volumes import attachment_name, unique_name
from steersman.storage.v1.csi_driver_pb2 import CSIDriver

from nodeagent.errors import VolumeError
from nodeagent.pod.config.errors import MissingObjectError
from nodeagent.volumes.persistent.records import VolumeRecord
from nodeagent.volumes.persistent.source import PersistentSource

TOKENS = "csi.storage.k8s.io/serviceAccount.tokens"


class DriverObjects:
    """Reads objects for the calls of drivers. Methods raise `ApiError` if the apiserver refuses or is away.

    Attributes:
        is_reported: returns whether the node's status has a volume as being in use.
    """

    def __init__(self, api: Api, node_name: str, clock: Clock, timeout_s: float) -> None:
        """Create a reader; `timeout_s` limits the time until a volume is attached."""
        self._api = api
        self._node = node_name
        self._clock = clock
        self._timeout_s = timeout_s
        self.is_reported: Callable[[str], bool] = lambda _name: True

    async def driver(self, source: PersistentSource, name: str) -> CSIDriver:
        """Return the CSIDriver object; without one, its defaults hold.

        Raises:
            VolumeError: the driver has no volumes of this sort.
        """
        try:
            found = await self._api.csidrivers.get(name)
        except NotFound:
            found = CSIDriver()
        if not source.name and "Ephemeral" not in found.spec.volume_lifecycle_modes:
            raise VolumeError(source.volume, f"CSI driver {name} has no volumes without a claim")
        return found

    async def secret(self, reference: SecretReference) -> dict[str, str]:
        """Return the content of a Secret for a driver; nothing without a reference.

        Raises:
            MissingObjectError: it does not exist.
        """
        if not reference.name:
            return {}
        try:
            found = await self._api.secrets.get(reference.name, namespace=reference.namespace)
        except NotFound:
            raise MissingObjectError("secret", reference.namespace, reference.name) from None
        return {key: value.decode(errors="replace") for key, value in found.data.items()}

    async def tokens(self, pod: Pod, driver: CSIDriver) -> dict[str, str]:
        """Return fresh tokens of the pod's service account as the driver wants them; nothing if it wants none."""
        made = {}
        for wanted in driver.spec.token_requests:
            answer = await auth_reviews.create_token(
                self._api,
                pod.spec.service_account_name,
                namespace=pod.metadata.namespace,
                audiences=[wanted.audience] if wanted.audience else [],
                expiration_s=wanted.expiration_seconds if wanted.HasField("expiration_seconds") else None,
                pod=pod,
            )
            expires = from_timestamp(answer.status.expiration_timestamp)
            made[wanted.audience] = {
                "token": answer.status.token,
                "expirationTimestamp": expires.strftime("%Y-%m-%dT%H:%M:%SZ"),
            }
        return {TOKENS: json.dumps(made)} if made else {}

    async def attachment(self, source: PersistentSource, record: VolumeRecord) -> Mapping[str, str]:
        """Wait until a volume is attached to this node; return what its driver said about that.

        Raises:
            VolumeError: it was not attached in time.
        """
        if not record.is_attached:
            return {}
        name = attachment_name(record.driver, record.handle, self._node)
        deadline = self._clock.monotonic() + self._timeout_s
        backoff = Backoff(base_s=0.05, limit_s=1.0)
        while True:
            problem = "the apiserver does not know yet that this node uses it"
            # Before that, the controller may detach it although this pod is about to use it.
            if self.is_reported(unique_name(record.driver, record.handle)):
                problem = "the controller has not attached it yet"
                try:
                    found = await self._api.volumeattachments.get(name)
                    # The volume of an earlier pod may be about to be detached.
                    if found.status.attached and not is_terminating(found):
                        return dict(found.status.attachment_metadata)
                    problem = found.status.attach_error.message or problem
                except NotFound:
                    pass
            if self._clock.monotonic() >= deadline:
                raise VolumeError(source.volume, f"it is not attached to this node: {problem}")
            await self._clock.sleep(backoff.next_s())
