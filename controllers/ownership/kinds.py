"""The kinds of owners and of owned objects. Import this for type checking only, since it loads all their messages."""

from steersman.apps.v1 import ControllerRevision, DaemonSet, Deployment, ReplicaSet, StatefulSet
from steersman.batch.v1 import CronJob, Job
from steersman.core.v1 import Pod, ReplicationController

ReplicaOwner = ReplicaSet | ReplicationController
RevisionOwner = DaemonSet | StatefulSet
Scalable = ReplicaOwner | Deployment | StatefulSet
Workload = Scalable | DaemonSet | Job
Owner = Workload | CronJob
Owned = Pod | ReplicaSet | Job | ControllerRevision
