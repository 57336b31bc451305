"""Types for code that handles objects of several kinds. Import them under `TYPE_CHECKING`: messages load slowly."""

from __future__ import annotations

from typing import Protocol, TypeAlias

from steersman.apps.v1 import DaemonSet, Deployment, ReplicaSet, StatefulSet
from steersman.batch.v1 import Job
from steersman.core.v1 import ReplicationController
from steersman.meta.v1 import ObjectMeta


class Object(Protocol):
    """An object of any kind, including custom resources."""

    @property
    def metadata(self) -> ObjectMeta:
        """Name, labels, owners and the other fields that all kinds have."""


Replicated: TypeAlias = Deployment | ReplicaSet | StatefulSet | ReplicationController
"""A workload with `spec.replicas`."""
RolledOut: TypeAlias = Deployment | StatefulSet | DaemonSet
"""A workload with revisions."""
PodController: TypeAlias = Replicated | DaemonSet | Job
"""A workload with a selector and a pod template."""
