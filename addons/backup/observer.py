"""The informers from which plans get the state of the cluster.

The pods of users are not cached, since an idle addon would follow every pod of the cluster. They are listed for the
steps that need them, and watched only during a restore in place.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TypeVar

from steersman.controller.informer import Informer
from steersman.controller.manager import Manager
from steersman.core.v1 import ConfigMap, Event, Namespace, Node, PersistentVolume, PersistentVolumeClaim, Pod
from steersman.rules.nodes.failover import is_lost
from steersman.snapshot.v1.volume_snapshot_class_pb2 import VolumeSnapshotClass
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot
from steersman.storage.v1 import StorageClass

from addons.backup.custom_objects import CustomClients
from addons.backup.model import NAMESPACE, OWNER_LABEL, Run
from addons.backup.mover_logs import MoverLogs
from addons.backup.plan.values import Managed, MoverSettings, Needs, Observed

T = TypeVar("T", Node, Namespace, PersistentVolume, StorageClass, VolumeSnapshotContent)
_BY_RUN = "uid of the run"
_BY_SUBJECT = "uid of the object"


class Observer:
    """Observes the cluster for all runs.

    Attributes:
        handlers: called after each change that a run may wait for, with the object if it is a temporary one.
    """

    def __init__(self, manager: Manager, clients: CustomClients, settings: MoverSettings) -> None:
        self.handlers: list[Callable[[Managed | None], None]] = []
        self._api = manager.api
        self._clock = manager.clock
        self._clients = clients
        self._settings = settings
        self._nodes = manager.informer(Node)
        self._namespaces = manager.informer(Namespace)
        self._claims = manager.informer(PersistentVolumeClaim)
        self._volumes = manager.informer(PersistentVolume)
        self._contents = manager.informer(VolumeSnapshotContent)
        self._storage_classes = manager.informer(StorageClass)
        self._snapshot_classes = manager.informer(VolumeSnapshotClass)
        pods = manager.informer(Pod, namespace=NAMESPACE, label_selector=OWNER_LABEL)
        records = manager.informer(ConfigMap, namespace=NAMESPACE, label_selector=OWNER_LABEL)
        snapshots = manager.informer(VolumeSnapshot, label_selector=OWNER_LABEL)
        self._temporary = (pods, records, self._claims, self._volumes, snapshots, self._contents)
        for informer in self._temporary:
            informer.add_index(_BY_RUN, _run_of)
            informer.on_change(self._changed)
        self._warnings = (
            manager.informer(Event, namespace=NAMESPACE, field_selector="type=Warning,involvedObject.kind=Pod"),
            manager.informer(Event, field_selector="type=Warning,involvedObject.kind=PersistentVolumeClaim"),
        )
        for events in self._warnings:
            events.add_index(_BY_SUBJECT, lambda event: [event.involved_object.uid])
            events.on_change(lambda _old, _new: self.notify())
        self._nodes.on_change(lambda old, new: self.notify() if is_lost(old) != is_lost(new) else None)
        self._logs = MoverLogs(self._api, self._clock, pods, self.notify)
        manager.always(self._logs.run)

    def _changed(self, old: Managed | None, new: Managed | None) -> None:
        changed = new or old
        self.notify(changed if changed is not None and _run_of(changed) else None)

    def notify(self, temporary: Managed | None = None) -> None:
        """Call the handlers."""
        for handler in self.handlers:
            handler(temporary)

    def watch_pods(self, namespace: str) -> asyncio.Task[None]:
        """Report the changes of the pods in a namespace, until the task is cancelled."""
        informer = Informer(self._api.pods, namespace=namespace, clock=self._clock)
        informer.on_change(lambda _old, _new: self.notify())
        return asyncio.create_task(informer.run())

    def temporary_objects(self, run: Run) -> list[Managed]:
        """Return the temporary objects of a run."""
        return [each for informer in self._temporary for each in informer.shared.by_index(_BY_RUN, run.metadata.uid)]

    async def observe(self, run: Run, needs: Needs) -> Observed:
        """Return the input of a run's plan. Raises ApiError."""
        name = run.spec.repository
        repository = await self._clients.repositories.find(name) if name else None
        backups = await self._clients.backups.list() if needs.other_runs else []
        restores = await self._clients.restores.list() if needs.other_runs else []
        quotas = await self._api.resourcequotas.list(namespace=needs.pods_of) if needs.pods_of else []
        temporary = self.temporary_objects(run)
        uids = [each.metadata.uid for each in temporary]
        events = [
            it for informer in self._warnings for uid in uids for it in informer.shared.by_index(_BY_SUBJECT, uid)
        ]
        events.sort(key=lambda each: each.last_timestamp.seconds)
        return Observed(
            now=self._clock.now(),
            settings=self._settings,
            repository=repository,
            temporary=temporary,
            outputs=dict(self._logs.outputs),
            warnings={each.involved_object.uid: each.message for each in events},
            nodes=_by_name(self._nodes),
            namespaces=_by_name(self._namespaces),
            claims={(each.metadata.namespace, each.metadata.name): each for each in self._claims.shared.list()},
            volumes=_by_name(self._volumes),
            contents=_by_name(self._contents),
            storage_classes=_by_name(self._storage_classes),
            snapshot_classes=self._snapshot_classes.shared.list(),
            backups=[each for each in backups if each.spec.repository == name],
            restores=restores,
            quotas=quotas,
            # Last, so that no pod that mounted an observed claim is missing.
            pods=await self._api.pods.list(namespace=needs.pods_of) if needs.pods_of else (),
        )


def _run_of(obj: Managed) -> list[str]:
    return [obj.metadata.labels[OWNER_LABEL]] if OWNER_LABEL in obj.metadata.labels else []


def _by_name(informer: Informer[T]) -> dict[str, T]:
    return {each.metadata.name: each for each in informer.shared.list()}
