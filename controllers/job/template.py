"""Pods of a job."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

from steersman.core.v1.pod_pb2 import Pod

from controllers.job.failure_policy import reaction_to
from controllers.job.pods import INDEX, INDEX_FAILURES, INDEX_IGNORED_FAILURES, index_failures
from controllers.ownership.template import PREFIX_CHARACTERS_MAX, pod_from

if TYPE_CHECKING:
    from steersman.batch.v1 import Job

INDEX_VARIABLE = "JOB_COMPLETION_INDEX"


def job_pod(job: Job, index: int | None = None, replaced: Pod | None = None) -> Pod:
    """Return a new pod.

    Args:
        job: the job.
        index: completion index; None for jobs without indexes.
        replaced: failed pod of the same index, if any.
    """
    name = job.metadata.name
    if index is None:
        return pod_from(job.spec.template, name)
    suffix = f"-{index}"
    pod = pod_from(job.spec.template, name[: PREFIX_CHARACTERS_MAX - len(suffix)] + suffix)
    pod.spec.hostname = name + suffix
    pod.metadata.labels[INDEX] = pod.metadata.annotations[INDEX] = str(index)
    for container in chain(pod.spec.init_containers, pod.spec.containers):
        if all(variable.name != INDEX_VARIABLE for variable in container.env):
            variable = container.env.add(name=INDEX_VARIABLE)
            variable.value_from.field_ref.field_path = f"metadata.labels['{INDEX}']"
    if job.spec.HasField("backoff_limit_per_index"):
        counted, ignored = index_failures(replaced) if replaced is not None else (0, 0)
        if replaced is not None and reaction_to(job, replaced).action == "Ignore":
            ignored += 1
        elif replaced is not None:
            counted += 1
        pod.metadata.annotations[INDEX_FAILURES] = str(counted)
        if ignored:
            pod.metadata.annotations[INDEX_IGNORED_FAILURES] = str(ignored)
    return pod
