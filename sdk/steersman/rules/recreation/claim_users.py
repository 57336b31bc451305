"""The saved objects that use a claim, and must not start without its data."""

from __future__ import annotations

import copy
from collections import defaultdict
from collections.abc import Iterable, Sequence

from steersman.core.v1 import Node, Pod
from steersman.rules.nodes.failover import is_lost
from steersman.rules.owners import controller_of
from steersman.rules.recreation.manifest import (
    CLAIM,
    STATEFUL_SET,
    Manifest,
    group_kind,
    is_custom,
    owners_of,
    place_of,
    pod_template,
    string_fields,
)
from steersman.rules.volumes.persistent_volumes import ClaimKey

# Custom resources that are known to make no claims.
_STATELESS_GROUP = ".gateway.networking.k8s.io"


def mounted_claims(manifest: Manifest) -> set[str]:
    """Return the claims that a pod, a template or a custom resource names."""
    return {value for key, value in string_fields(manifest.get("spec")) if key == "claimName"}


def claim_prefixes(manifest: Manifest) -> list[str]:
    """Return the names of a StatefulSet's claims without their ordinals; none for other kinds."""
    templates = manifest["spec"].get("volumeClaimTemplates", ()) if group_kind(manifest) == STATEFUL_SET else ()
    return [f"{each['metadata']['name']}-{manifest['metadata']['name']}" for each in templates]


def needs_claim(manifest: Manifest, name: str) -> bool:
    """Return whether an object mounts a claim, or is a StatefulSet that would create it at its current size."""
    prefix, _, ordinal = name.rpartition("-")
    if prefix in claim_prefixes(manifest) and ordinal.isdecimal():
        first = manifest["spec"].get("ordinals", {}).get("start", 0)
        return int(ordinal) - first in range(manifest["spec"].get("replicas", 1))
    return name in mounted_claims(manifest)


def is_running_job(pod: Pod, node: Node | None) -> bool:
    """Return whether a restore in place waits for a pod, because its deletion could fail its Job for good."""
    owner = controller_of(pod)
    return owner is not None and owner.kind == "Job" and pod.status.phase == "Running" and not is_lost(node)


class ClaimUsers:
    """An index of saved objects by the claims that they use."""

    def __init__(self, objects: Sequence[Manifest]) -> None:
        self._by_uid = {each["metadata"]["uid"]: each for each in objects}
        self._claims = {place_of(each): each for each in objects if group_kind(each) == CLAIM}
        self._by_name: dict[ClaimKey, list[Manifest]] = defaultdict(list)
        self._by_prefix: dict[ClaimKey, list[Manifest]] = defaultdict(list)
        self._custom: dict[str, set[str]] = defaultdict(set)
        for each in objects:
            namespace = place_of(each)[0]
            for name in mounted_claims(each):
                self._by_name[namespace, name].append(each)
            for prefix in claim_prefixes(each):
                self._by_prefix[namespace, prefix].append(each)
            if is_custom(each) and not group_kind(each).endswith(_STATELESS_GROUP):
                self._custom[namespace].add(each["metadata"]["uid"])

    def _users(self, claim: ClaimKey) -> list[Manifest]:
        prefix, _, ordinal = claim[1].rpartition("-")
        stateful_sets = self._by_prefix.get((claim[0], prefix), ()) if ordinal.isdecimal() else ()
        return [*self._by_name.get(claim, ()), *stateful_sets]

    def pods(self, claim: ClaimKey) -> list[Manifest]:
        """Return the saved pods that mount a claim; without any, the pods that its workloads would create."""
        users = [each for each in self._users(claim) if pod_template(each)]
        # The pod of a DaemonSet requires the node that it had.
        pods = [it for it in users if it["kind"] == "Pod" and all(by["kind"] != "DaemonSet" for by in owners_of(it))]
        return pods or [_pod_of(each, claim) for each in users if each["kind"] != "Pod"]

    def dependents(self, claims: Iterable[ClaimKey]) -> dict[str, ClaimKey]:
        """Return the UIDs of the objects that could start on an empty volume without some claims, each with its claim.

        These are its users and their owners. Some operators set no owners, so the custom resources of the namespace
        count too, unless the claim has a known one, or they are known to belong to other claims.
        """
        explained = {uid for claim in self._claims for uid in self._users_and_owners(claim)}
        found: dict[str, ClaimKey] = {}
        for claim in claims:
            users = self._users(claim)
            if users and not any(needs_claim(each, claim[1]) for each in users):
                # A StatefulSet left it behind when it was scaled down.
                continue
            known = self._users_and_owners(claim)
            custom = self._custom.get(claim[0], set())
            found |= dict.fromkeys(known if known & custom else known | (custom - explained), claim)
        return found

    def _users_and_owners(self, claim: ClaimKey) -> set[str]:
        pending = [each["metadata"]["uid"] for each in self._users(claim)]
        if claim in self._claims:
            pending += [each["uid"] for each in owners_of(self._claims[claim])]
        found = set()
        while pending:
            uid = pending.pop()
            if uid in self._by_uid and uid not in found:
                found.add(uid)
                pending += [each["uid"] for each in owners_of(self._by_uid[uid])]
        return found


def _pod_of(workload: Manifest, claim: ClaimKey) -> Manifest:
    template = pod_template(workload)
    spec = copy.deepcopy(template["spec"])
    ordinal = claim[1].rpartition("-")[2]
    for prefix in claim_prefixes(workload):
        volume = {"name": prefix, "persistentVolumeClaim": {"claimName": f"{prefix}-{ordinal}"}}
        spec.setdefault("volumes", []).append(volume)
    metadata = {**template.get("metadata", {}), "namespace": claim[0], "name": workload["metadata"]["name"]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
