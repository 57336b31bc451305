"""The kinds of owners and of owned objects. Import this for type checking only, since it loads all their messages."""

from steersman.apps.v1.controller_revision_pb2 import ControllerRevision
from steersman.apps.v1.daemon_set_pb2 import DaemonSet
from steersman.apps.v1.deployment_pb2 import Deployment
from steersman.apps.v1.replica_set_pb2 import ReplicaSet
from steersman.apps.v1.stateful_set_pb2 import StatefulSet
from steersman.batch.v1.cron_job_pb2 import CronJob
from steersman.batch.v1.job_pb2 import Job
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.replication_controller_pb2 import ReplicationController

ReplicaOwner = ReplicaSet | ReplicationController
RevisionOwner = DaemonSet | StatefulSet
Scalable = ReplicaOwner | Deployment | StatefulSet
Workload = Scalable | DaemonSet | Job
Owner = Workload | CronJob
Owned = Pod | ReplicaSet | Job | ControllerRevision
