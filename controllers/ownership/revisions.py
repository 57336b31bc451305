"""Revisions: the versions of a DaemonSet's or StatefulSet's pod template, stored as ControllerRevisions.

revisions 1: web:1, 2: web:2        template web:3  ->  create revision 3
revisions 1: web:1, 2: web:2        template web:1  ->  renumber revision 1 to 3, as after a rollback
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING

from steersman.apps.v1.controller_revision_pb2 import ControllerRevision
from steersman.core.v1.pod_pb2 import PodTemplateSpec
from steersman.rules.defaults.pod import pod_spec
from steersman.rules.workloads.revision_data import data_of, template_in
from steersman.rules.workloads.templates import is_stored_form

from controllers.ownership.template import hash_of, named_by_hash

if TYPE_CHECKING:
    from controllers.ownership.kinds import RevisionOwner

# The label of pods with their revision, and that of revisions with their hash.
REVISION_LABEL, HASH_LABEL = "controller-revision-hash", "controller.kubernetes.io/hash"
LABEL_CHARACTERS_MAX = 63


def template_of(revision: ControllerRevision) -> PodTemplateSpec:
    """Return the template of a revision, with current defaults.

    Raises:
        ValueError: the revision was written by another program, and contains no template.
    """
    decoded = template_in(revision.data.raw)
    if decoded is None:
        raise ValueError(f"controllerrevision/{revision.metadata.name} contains no pod template")
    pod_spec(decoded.spec)
    return decoded


def find(revisions: Sequence[ControllerRevision], template: PodTemplateSpec) -> ControllerRevision | None:
    """Return the newest revision of a template."""
    data = data_of(template)
    for revision in reversed(revisions):
        if revision.data.raw == data:
            return revision
    # Compare with current defaults, so that new defaults in a later version of this program start no rollout.
    for revision in reversed(revisions):
        try:
            if is_stored_form(template_of(revision), template):
                return revision
        except ValueError:
            continue
    return None


def oldest_first(revisions: Iterable[ControllerRevision]) -> list[ControllerRevision]:
    """Sort revisions by number."""
    return sorted(
        revisions, key=lambda each: (each.revision, each.metadata.creation_timestamp.seconds, each.metadata.name)
    )


def new_revision(owner: RevisionOwner, number: int) -> ControllerRevision:
    """Return a revision of the owner's template."""
    template = owner.spec.template
    name_hash = hash_of(template, owner.status.collision_count)
    revision = ControllerRevision(revision=number)
    revision.metadata.name = named_by_hash(owner.metadata.name, name_hash)
    revision.metadata.labels.update(template.metadata.labels)
    revision.metadata.labels.pop(REVISION_LABEL, None)
    revision.metadata.labels[REVISION_LABEL if owner.DESCRIPTOR.name == "DaemonSet" else HASH_LABEL] = name_hash
    revision.metadata.annotations.update(owner.metadata.annotations)
    revision.data.raw = data_of(template)
    return revision


def hash_label_of(revision: ControllerRevision) -> str:
    """Return the hash of a revision, which is the revision label of a DaemonSet's pods.

    The revisions of other programs may lack a label, and their names end with the hash as well.
    """
    labels = revision.metadata.labels
    return labels.get(REVISION_LABEL) or labels.get(HASH_LABEL) or revision.metadata.name.rpartition("-")[2]


def label_of(revision: ControllerRevision) -> str:
    """Return the revision label of a StatefulSet's pods: the revision's name, or its hash if the name is too long."""
    name = revision.metadata.name
    return name if len(name) <= LABEL_CHARACTERS_MAX else hash_label_of(revision)


def surplus(
    revisions: Sequence[ControllerRevision], in_use: Collection[str], limit: int
) -> Sequence[ControllerRevision]:
    """Return the oldest revisions above the history limit; those with a name or hash in use do not count."""
    unused = [each for each in revisions if each.metadata.name not in in_use and hash_label_of(each) not in in_use]
    return unused[: max(0, len(unused) - limit)]
