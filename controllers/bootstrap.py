"""Wires the control loops together, with one informer per kind."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from pathlib import Path

from steersman import kinds
from steersman.apps.v1.replica_set_pb2 import ReplicaSet
from steersman.controller.manager import Manager
from steersman.core.v1.replication_controller_pb2 import ReplicationController
from steersman.rules.volumes.nfs_volumes import Export

from component_base.node_channels import NodeChannel
from controllers import event_ttl
from controllers.aggregation.controller import APIServiceController
from controllers.certificates.controller import CertificateController, CertificateSigner
from controllers.certificates.renewer import CertificateRenewer
from controllers.cluster_role_aggregation import ClusterRoleController
from controllers.cron_job.controller import CronJobController
from controllers.csi.client import CSIClient
from controllers.custom_resource_definition.cleanup import CustomResourceCleanup
from controllers.custom_resource_definition.informers import CustomInformers, KindFollower
from controllers.daemon_set.controller import DaemonSetController
from controllers.deployment.controller import DeploymentController
from controllers.disruption.controller import DisruptionController
from controllers.endpoint_slice.controller import EndpointSliceController
from controllers.endpoint_slice_mirroring.controller import EndpointSliceMirroringController
from controllers.endpoints.controller import EndpointsController
from controllers.ephemeral_volume import EphemeralVolumeController
from controllers.garbage_collector.controller import GarbageCollector
from controllers.horizontal_pod_autoscaler.aggregated_metrics import AggregatedMetrics
from controllers.horizontal_pod_autoscaler.controller import HorizontalPodAutoscalerController
from controllers.horizontal_pod_autoscaler.plan import AutoscalerSettings
from controllers.horizontal_pod_autoscaler.provider_client import TYPES as PROVIDED
from controllers.horizontal_pod_autoscaler.provider_client import MetricsProviderClient
from controllers.horizontal_pod_autoscaler.queried_metrics import QueriedMetrics
from controllers.job.controller import JobController
from controllers.job.orphans import JobOrphans
from controllers.namespace.controller import NamespaceController
from controllers.nfs_class import NFSClassController
from controllers.node import controller as node
from controllers.node.controller import NodeController
from controllers.persistent_volume.controller import PersistentVolumeController
from controllers.persistent_volume.deleted_data import PurgeController, RecoveryController
from controllers.persistent_volume.local_class import LocalClassController
from controllers.persistent_volume.missing_data import MissingDataController
from controllers.persistent_volume.orphaned_data import OrphanController
from controllers.persistent_volume.provisioner import VolumeProvisioner
from controllers.persistent_volume.temporary_data import TemporaryDataController
from controllers.pod_certificates.controller import PodCertificateController
from controllers.pod_gc import controller as podgc
from controllers.pod_gc.controller import PodGarbageCollector
from controllers.replica_set.controller import ReplicaSetController
from controllers.resource_quota import ResourceQuotaController
from controllers.root_ca_publisher import RootCAPublisher
from controllers.service_account import ServiceAccountController
from controllers.stateful_set.controller import StatefulSetController
from controllers.storage_capacity import StorageCapacityController
from controllers.token_cleaner import TokenCleaner
from controllers.token_secret import TokenSecretController
from controllers.ttl_after_finished import TTLAfterFinishedController
from controllers.volume_attachment.attacher import VolumeAttacher
from controllers.volume_attachment.controller import AttachmentController
from controllers.volume_attributes import VolumeAttributesController
from controllers.volume_expansion.controller import ExpansionController
from controllers.volume_move.controller import VolumeMoveController
from controllers.volume_protection import StorageProtection
from controllers.volume_snapshot.controller import SnapshotController
from controllers.volume_snapshot.snapshotter import Snapshotter


@dataclass(frozen=True)
class ControllerSettings:
    """Settings of the controllers, from flags.

    Attributes:
        node: settings of the node controller.
        pod_gc: settings of the pod garbage collector.
        autoscaler: settings of the horizontal pod autoscaler.
        metrics_provider: source of the metrics that nodes do not measure; None: there are none.
        node_channel: opens channels to node agents, for volumes of CSI drivers; None: nothing calls these drivers.
        event_ttl_s: retention of events in seconds.
        root_ca: PEM file with the CA of the apiserver's certificate, for pods; None: it is not published.
        signer: signs certificates for nodes; None: signing is disabled.
        certificates: directory with the certificates and CAs of this machine to renew; None: renewal is disabled.
        disabled: names of disabled control loops in `CONTROLLERS`.
        nfs: export for the storage class `nfs`; None: the class is not created.
    """

    node: node.NodeSettings
    pod_gc: podgc.PodGCSettings = field(default_factory=podgc.PodGCSettings)
    autoscaler: AutoscalerSettings = field(default_factory=AutoscalerSettings)
    metrics_provider: MetricsProviderClient | None = None
    node_channel: NodeChannel | None = None
    event_ttl_s: float = 3600.0
    root_ca: Path | None = None
    signer: CertificateSigner | None = None
    certificates: Path | None = None
    disabled: frozenset[str] = frozenset()
    nfs: Export | None = None


NAME = "kube-controller-manager"
# Kinds without relevant owner references, which change often.
_NOT_COLLECTED = frozenset({"Event"})


Setup = Callable[[Manager, ControllerSettings], object]
# By name for the flag --controllers, without Kubernetes' suffix "-controller".
CONTROLLERS: dict[str, Setup] = {
    "deployment": lambda manager, _: DeploymentController(manager),
    "replicaset": lambda manager, _: ReplicaSetController(manager, ReplicaSet),
    "replicationcontroller": lambda manager, _: ReplicaSetController(manager, ReplicationController),
    "daemonset": lambda manager, _: DaemonSetController(manager),
    "statefulset": lambda manager, _: StatefulSetController(manager),
    "horizontal-pod-autoscaler": lambda manager, settings: HorizontalPodAutoscalerController(
        manager,
        settings.autoscaler,
        dict.fromkeys(
            PROVIDED,
            settings.metrics_provider or AggregatedMetrics(manager, QueriedMetrics(manager.api, manager.clock)),
        ),
    ),
    "job": lambda manager, _: (JobController(manager), JobOrphans(manager)),
    "cronjob": lambda manager, _: CronJobController(manager),
    "ttl-after-finished": lambda manager, _: TTLAfterFinishedController(manager),
    "disruption": lambda manager, _: DisruptionController(manager),
    "endpointslice": lambda manager, _: EndpointSliceController(manager),
    "endpointslice-mirroring": lambda manager, _: EndpointSliceMirroringController(manager),
    "endpoints": lambda manager, _: EndpointsController(manager),
    "node-lifecycle": lambda manager, settings: NodeController(manager, settings.node),
    "pod-garbage-collector": lambda manager, settings: PodGarbageCollector(manager, settings.pod_gc),
    "garbage-collector": lambda manager, _: GarbageCollector(
        manager, [kind for kind in kinds.built_in() if kind.kind not in _NOT_COLLECTED]
    ),
    "namespace": lambda manager, _: NamespaceController(manager),
    "serviceaccount": lambda manager, _: ServiceAccountController(manager),
    "serviceaccount-token": lambda manager, settings: TokenSecretController(manager, settings.root_ca),
    "resourcequota": lambda manager, _: ResourceQuotaController(
        manager, [kind for kind in kinds.built_in() if kind.kind != "Event"]
    ),
    "customresourcedefinition": lambda manager, _: CustomResourceCleanup(manager),
    "apiservice": lambda manager, _: APIServiceController(manager),
    "clusterrole-aggregation": lambda manager, _: ClusterRoleController(manager),
    "token-cleaner": lambda manager, _: TokenCleaner(manager),
    "persistentvolume-binder": lambda manager, _: PersistentVolumeController(manager),
    "persistentvolume-provisioner": lambda manager, settings: (
        settings.node_channel and VolumeProvisioner(manager, CSIClient(manager, settings.node_channel))
    ),
    "persistentvolume-attach-detach": lambda manager, settings: (
        AttachmentController(manager),
        settings.node_channel and VolumeAttacher(manager, CSIClient(manager, settings.node_channel)),
    ),
    "persistentvolume-expander": lambda manager, settings: (
        settings.node_channel and ExpansionController(manager, CSIClient(manager, settings.node_channel))
    ),
    "volume-attributes": lambda manager, settings: (
        settings.node_channel and VolumeAttributesController(manager, CSIClient(manager, settings.node_channel))
    ),
    "storage-capacity": lambda manager, settings: (
        settings.node_channel and StorageCapacityController(manager, CSIClient(manager, settings.node_channel))
    ),
    "missing-volume-data": lambda manager, settings: (
        settings.node_channel and MissingDataController(manager, CSIClient(manager, settings.node_channel)),
        settings.node_channel and OrphanController(manager, CSIClient(manager, settings.node_channel)),
    ),
    "temporary-volume-data": lambda manager, settings: (
        settings.node_channel and TemporaryDataController(manager, CSIClient(manager, settings.node_channel))
    ),
    "deleted-volume-data": lambda manager, settings: (
        settings.node_channel and RecoveryController(manager, CSIClient(manager, settings.node_channel)),
        settings.node_channel and PurgeController(manager, CSIClient(manager, settings.node_channel)),
    ),
    "volume-move": lambda manager, settings: (
        settings.node_channel and VolumeMoveController(manager, CSIClient(manager, settings.node_channel))
    ),
    "ephemeral-volume": lambda manager, _: EphemeralVolumeController(manager),
    "volumesnapshot": lambda manager, settings: (
        SnapshotController(manager),
        settings.node_channel and Snapshotter(manager, CSIClient(manager, settings.node_channel)),
    ),
    "local-storage-class": lambda manager, _: LocalClassController(manager),
    "nfs-storage-class": lambda manager, settings: settings.nfs and NFSClassController(manager, settings.nfs),
    "volume-protection": lambda manager, _: StorageProtection(manager),
    "root-ca-certificate-publisher": lambda manager, settings: (
        settings.root_ca and RootCAPublisher(manager, settings.root_ca)
    ),
    "certificatesigningrequest-signing": lambda manager, settings: (
        settings.signer and CertificateController(manager, settings.signer)
    ),
    "podcertificaterequest-signing": lambda manager, _: PodCertificateController(manager),
    "event-ttl": lambda manager, settings: manager.background(
        partial(event_ttl.run, manager.api, manager.clock, timedelta(seconds=settings.event_ttl_s))
    ),
}


def control(manager: Manager, settings: ControllerSettings) -> None:
    """Set up the enabled control loops."""
    enabled = [setup(manager, settings) for name, setup in CONTROLLERS.items() if name not in settings.disabled]
    CustomInformers(manager, [each for each in enabled if isinstance(each, KindFollower)])
    if settings.certificates is not None:
        # Runs on every control plane machine, not only on the leader.
        manager.always(CertificateRenewer(settings.certificates, manager.clock, manager.recorder).run)
