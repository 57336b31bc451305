"""Types for code that handles objects of several kinds. Import them under `TYPE_CHECKING`: messages load slowly."""

from __future__ import annotations

from typing import TypeAlias

from steersman.apps.v1 import DaemonSet, Deployment, ReplicaSet, StatefulSet
from steersman.batch.v1 import Job
from steersman.core.v1 import ReplicationController

Replicated: TypeAlias = Deployment | ReplicaSet | StatefulSet | ReplicationController
"""A workload with `spec.replicas`."""
RolledOut: TypeAlias = Deployment | StatefulSet | DaemonSet
"""A workload with revisions."""
PodController: TypeAlias = Replicated | DaemonSet | Job
"""A workload with a selector and a pod template."""
