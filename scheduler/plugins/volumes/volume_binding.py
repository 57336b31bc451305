"""VolumeBinding: a pod needs a node where its volumes are accessible or can be provided.

Bound claims restrict the pod to the nodes that their volumes' node affinity allows. For claims that wait for their
first consumer, the plugin finds on each node the smallest matching volume, or checks that one can be provisioned. The
selected volumes are reserved when the pod is assumed, and written before it is bound.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray
from steersman.rules.selectors import IN
from steersman.rules.volumes.persistent_volumes import StorageClass, Volume, VolumeClaim
from typing_extensions import override

from scheduler.columns.cluster import Cluster
from scheduler.columns.rows import Rows
from scheduler.model.pod import Template
from scheduler.model.reasons import Codes, Reason, Reasons
from scheduler.model.volumes import VolumePlan
from scheduler.plugins.node_affinity import any_term, satisfied
from scheduler.plugins.plugin import CLUSTER, NODE_CHANGED, STORAGE_CHANGED, Plugin, mark, size

Mask = NDArray[np.bool_]
Numbers = NDArray[np.int32]

BIND_TIMEOUT_S = 600
NONE = -1
_LAST = np.iinfo(np.int32).max

UNBOUND_IMMEDIATE = "pod has unbound immediate PersistentVolumeClaims"


@dataclass
class VolumeNeeds:
    """A pod's claims by state.

    Attributes:
        refusal: (code, text) of a reason that excludes all nodes, or None.
        bound: volumes bound to the pod's claims.
        missing: whether a claim is bound to a volume that does not exist.
        provisioning: (claim, node) of claims whose volume is being provisioned for a node.
        unbound: claims that need a volume.
    """

    refusal: tuple[str, str] | None = None
    bound: list[Volume] = field(default_factory=list)
    missing: bool = False
    provisioning: list[tuple[VolumeClaim, str]] = field(default_factory=list)
    unbound: list[VolumeClaim] = field(default_factory=list)


class VolumeBinding(Plugin):
    """Refuses nodes where a volume of the pod is not accessible or cannot be provided."""

    name = "VolumeBinding"
    reads = CLUSTER
    filters = True
    requeue_on = frozenset({NODE_CHANGED, STORAGE_CHANGED})

    def __init__(self, reasons: Reasons, *, timeout_s: int = BIND_TIMEOUT_S) -> None:
        """Create the plugin.

        Args:
            reasons: assigns numbers to reasons.
            timeout_s: maximum time between the selection of a node and the binding of the volumes, seconds.
        """
        super().__init__(reasons)
        self.timeout_s = timeout_s

        def number(code: str, text: str) -> int:
            return reasons.number(Reason(self.name, code, text, resolvable=False))

        self._affinity_reason = number("VOLUME_NODE_AFFINITY", "node(s) didn't match PersistentVolume's node affinity")
        self._no_volume_reason = number("NO_VOLUME", "node(s) didn't find available persistent volumes to bind")
        self._both_reason = number(
            "VOLUME_NODE_AFFINITY_AND_NO_VOLUME",
            "node(s) didn't match PersistentVolume's node affinity and "
            "node(s) didn't find available persistent volumes to bind",
        )
        self._missing_reason = number(
            "VOLUME_MISSING", "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"
        )

        self._space_reason = number("NO_STORAGE_LEFT", "node(s) did not have enough free storage")

    @override
    def filter(self, pod: Template, cluster: Cluster, rows: Rows) -> Codes | None:
        if pod.volumes is None or not pod.volumes.claims:
            return None
        needs = volume_needs(pod, cluster)
        if needs.refusal is not None:
            code, text = needs.refusal
            number = self.reasons.number(Reason(self.name, code, text, resolvable=False))
            return np.full(size(rows), number, np.int32)
        if needs.missing:
            return np.full(size(rows), self._missing_reason, np.int32)
        accessible = np.ones(size(rows), np.bool_)
        for volume in needs.bound:
            if volume.terms is not None:
                accessible &= any_term(volume.terms, cluster, rows)
        provided = satisfiable(needs, cluster, rows)
        codes = np.array(((self._both_reason, self._affinity_reason), (self._no_volume_reason, 0)), np.int32)
        refused: Codes = codes[accessible.astype(np.intp), provided.astype(np.intp)]
        refused[(refused == 0) & ~has_space(needs, cluster, rows)] = self._space_reason
        return refused

    @override
    def reserve(self, pod: Template, cluster: Cluster, row: int) -> VolumePlan | None:
        if pod.volumes is None or not pod.volumes.claims:
            return None
        needs = volume_needs(pod, cluster)
        here = np.array([row], np.intp)
        matched = match_volumes(needs.unbound, cluster, here)
        bindings, provisions = [], [claim for claim, _ in needs.provisioning]
        for claim, volumes, numbers in matched:
            number = int(numbers[0])
            if number == NONE:
                provisions.append(claim)
            else:
                bindings.append((claim, volumes[number]))
        if not bindings and not provisions:
            return None
        return VolumePlan(cluster.node_name(row), tuple(bindings), tuple(provisions))


def volume_needs(pod: Template, cluster: Cluster) -> VolumeNeeds:
    """Sort a pod's claims by state."""
    storage = cluster.storage
    needs = VolumeNeeds()
    assert pod.volumes is not None
    immediate = False
    for use in pod.volumes.claims:
        key = pod.namespace, use.name
        claim = storage.claims.get(key)
        if claim is None:
            text = f'persistentvolumeclaim "{use.name}" not found'
            if use.owner:
                text = f'waiting for ephemeral volume controller to create the persistentvolumeclaim "{use.name}"'
            return VolumeNeeds(("CLAIM_NOT_FOUND", text))
        if use.owner and claim.owner != use.owner:
            return VolumeNeeds(("CLAIM_NOT_OWNED", f'persistentvolumeclaim "{use.name}" was not created for the pod'))
        if claim.lost:
            return VolumeNeeds(
                (
                    "CLAIM_LOST",
                    f'persistentvolumeclaim "{use.name}" bound to non-existent persistentvolume "{claim.volume}"',
                )
            )
        if claim.deleting:
            return VolumeNeeds(("CLAIM_DELETED", f'persistentvolumeclaim "{use.name}" is being deleted'))
        if claim.bound:
            volume = storage.volumes.get(claim.volume)
            if volume is None:
                needs.missing = True
            else:
                needs.bound.append(volume)
            continue
        if claim.volume or claim.undo_of or not claim.class_name:
            immediate = True
            continue
        storage_class = storage.classes.get(claim.class_name)
        if storage_class is None:
            return VolumeNeeds(("CLASS_NOT_FOUND", f'storageclass.storage.k8s.io "{claim.class_name}" not found'))
        if not storage_class.delayed:
            immediate = True
            continue
        node = storage.reservations.selected_node(claim)
        if node:
            needs.provisioning.append((claim, node))
        else:
            needs.unbound.append(claim)
    if immediate:
        return VolumeNeeds(("UNBOUND_IMMEDIATE_CLAIMS", UNBOUND_IMMEDIATE))
    # Match the smallest claims first, so that large volumes are left for large claims.
    needs.unbound.sort(key=lambda claim: claim.size)
    return needs


def satisfiable(needs: VolumeNeeds, cluster: Cluster, rows: Rows) -> Mask:
    """Return whether every unbound claim can get a volume on a row."""
    result = np.ones(size(rows), np.bool_)
    for claim, node in needs.provisioning:
        row = cluster.rows.get(node)
        result &= mark(rows, set() if row is None else {row})
        result &= provisionable(cluster.storage.classes.get(claim.class_name), cluster, rows)
    for claim, _, numbers in match_volumes(needs.unbound, cluster, rows):
        without = numbers == NONE
        if without.any():
            result &= ~without | provisionable(cluster.storage.classes.get(claim.class_name), cluster, rows)
    return result


def has_space(needs: VolumeNeeds, cluster: Cluster, rows: Rows) -> Mask:
    """Return whether the drivers have storage on a row for the volumes that would be provisioned there."""
    result = np.ones(size(rows), np.bool_)
    storage = cluster.storage
    tracked = [
        claim
        for claim in needs.unbound
        if (used := storage.classes.get(claim.class_name)) and storage.capacities.is_tracked(used.provisioner)
    ]
    if not tracked:
        return result
    for claim, _, numbers in match_volumes(needs.unbound, cluster, rows):
        if claim in tracked:
            enough = np.zeros(size(rows), np.bool_)
            for term in storage.capacities.topologies(claim.class_name, claim.size):
                enough |= np.logical_and.reduce(
                    [np.ones(size(rows), np.bool_), *(satisfied(each, cluster, rows) for each in term)]
                )
            result &= enough | (numbers != NONE)
    return result


def provisionable(storage_class: StorageClass | None, cluster: Cluster, rows: Rows) -> Mask:
    """Return whether a storage class can provision volumes for a row."""
    if storage_class is None or not storage_class.provisions:
        return np.zeros(size(rows), np.bool_)
    if not storage_class.topologies:
        return np.ones(size(rows), np.bool_)
    result = np.zeros(size(rows), np.bool_)
    for term in storage_class.topologies:
        if term:
            result |= np.logical_and.reduce([satisfied(requirement, cluster, rows) for requirement in term])
    return result


def match_volumes(
    claims: list[VolumeClaim], cluster: Cluster, rows: Rows
) -> list[tuple[VolumeClaim, list[Volume], Numbers]]:
    """Return for each claim its candidate volumes, and by row the index of the matched one (NONE without a match).

    No volume is matched to two claims on the same row; earlier claims choose first.
    """
    result: list[tuple[VolumeClaim, list[Volume], Numbers]] = []
    known: dict[str, int] = {}
    taken: list[Numbers] = []
    for claim in claims:
        candidates = cluster.storage.candidates(claim)
        # Earlier claims take at most one volume each, so one more layer than there are claims always has a free one.
        layers = smallest_volumes(candidates, len(taken) + 1, cluster, rows)
        # Number the volumes across all claims, so that matches can be compared.
        common = np.array([known.setdefault(volume.name, len(known)) for volume in candidates] or [0], np.int32)
        chosen = np.full(size(rows), NONE, np.int32)
        for layer in layers:
            there = layer != _LAST
            number = np.where(there, common[np.where(there, layer, 0)], NONE)
            free = there & (chosen == NONE)
            for other in taken:
                free &= other != number
            chosen = np.where(free, layer, chosen)
        taken.append(np.where(chosen == NONE, NONE - 1, common[np.where(chosen == NONE, 0, chosen)]).astype(np.int32))
        result.append((claim, candidates, chosen.astype(np.int32)))
    return result


def smallest_volumes(candidates: list[Volume], depth: int, cluster: Cluster, rows: Rows) -> NDArray[np.int32]:
    """Return by row the positions of the first `depth` candidates accessible there, padded with _LAST.

    The node affinity of most volumes requires one value of one label. These volumes are grouped by value in a table;
    only the others are compared with all rows.
    """
    number = size(rows)
    anywhere: list[int] = []
    by_key: dict[str, dict[int, list[int]]] = {}
    merged = np.full((depth, number), _LAST, np.int32)
    for position, volume in enumerate(candidates):
        if volume.terms is None:
            if len(anywhere) < depth:
                anywhere.append(position)
            continue
        requirement = None
        if len(volume.terms) == 1 and not volume.terms[0].names and len(volume.terms[0].labels) == 1:
            requirement = volume.terms[0].labels[0]
        if requirement is None or requirement.operator != IN:
            mask = any_term(volume.terms, cluster, rows)
            merged = _merge(merged, np.where(mask, position, _LAST)[np.newaxis].astype(np.int32))
            continue
        column = cluster.labels.column(requirement.key)
        table = by_key.setdefault(requirement.key, {})
        for value in requirement.values:
            code = column.number(value)
            if code is not None:
                here = table.setdefault(code, [])
                if len(here) < depth:
                    here.append(position)
    if anywhere:
        merged = _merge(merged, np.repeat(np.array(anywhere, np.int32)[:, np.newaxis], number, axis=1))
    for key, table in by_key.items():
        column = cluster.labels.column(key)
        by_code = np.full((depth, len(column.values)), _LAST, np.int32)
        for code, positions in table.items():
            by_code[: len(positions), code] = positions
        merged = _merge(merged, by_code[:, column.codes[rows]])
    return merged


def _merge(one: NDArray[np.int32], other: NDArray[np.int32]) -> NDArray[np.int32]:
    if len(one) == 1 and len(other) == 1:
        return np.minimum(one, other)
    return np.sort(np.concatenate((one, other)), axis=0)[: len(one)]
