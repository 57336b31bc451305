"""Which objects a node needs: those that the pods bound to it refer to."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from sys import intern
from typing import TYPE_CHECKING, NamedTuple, Protocol

from steersman.messages.memo import by_content

if TYPE_CHECKING:
    from steersman.core.v1 import Container, EphemeralContainerCommon, Pod, Volume, VolumeSource

CONFIG_MAP, SECRET, CLAIM, ACCOUNT = "configmaps", "secrets", "persistentvolumeclaims", "serviceaccounts"

Reference = tuple[str, str]
"""Plural of the kind, and name in the pod's namespace."""

_NOTHING: frozenset[Reference] = frozenset()


class PodReferences(NamedTuple):
    """The part of a pod that authorization needs.

    Attributes:
        uid: uid of the pod.
        node: the node that the pod is bound to; empty: none.
        account: name of its service account.
        needs: the objects that it refers to.
    """

    uid: str
    node: str
    account: str
    needs: frozenset[Reference]


def references_of(pod: Pod) -> PodReferences:
    """Return a pod's references; finished pods have none."""
    spec = pod.spec
    # There are many pods of each node and account.
    node, account = intern(spec.node_name), intern(spec.service_account_name)
    needs = _NOTHING
    if node and pod.status.phase not in ("Succeeded", "Failed"):
        # The name of a pull secret may be empty, and as a selector that would mean all Secrets.
        needs = frozenset(each for each in _needs(pod) if each[1])
    return PodReferences(pod.metadata.uid, node, account, needs)


def _needs(pod: Pod) -> Iterator[Reference]:
    spec = pod.spec
    if spec.service_account_name:
        yield ACCOUNT, spec.service_account_name
    for each in spec.image_pull_secrets:
        yield SECRET, each.name
    for volume in spec.volumes:
        yield from _of_volume(volume)
        if volume.volume_source.HasField("ephemeral"):
            yield CLAIM, f"{pod.metadata.name}-{volume.name}"
    for container in (*spec.init_containers, *spec.containers):
        yield from _of_container(container)
    for ephemeral in spec.ephemeral_containers:
        yield from _of_container(ephemeral.ephemeral_container_common)


@by_content
def _of_volume(volume: Volume) -> tuple[Reference, ...]:
    return tuple(_of_source(volume.volume_source))


def _of_source(source: VolumeSource) -> Iterator[Reference]:
    for descriptor, value in source.ListFields():
        if descriptor.name == "config_map":
            yield CONFIG_MAP, value.local_object_reference.name
        elif descriptor.name == "secret":
            yield SECRET, value.secret_name
        elif descriptor.name == "persistent_volume_claim":
            yield CLAIM, value.claim_name
        elif descriptor.name == "projected":
            for part in value.sources:
                if part.HasField("config_map"):
                    yield CONFIG_MAP, part.config_map.local_object_reference.name
                if part.HasField("secret"):
                    yield SECRET, part.secret.local_object_reference.name
        elif descriptor.message_type is not None:
            # Volumes of external storage refer to a Secret with credentials.
            for name in ("secret_ref", "node_publish_secret_ref"):
                if name in descriptor.message_type.fields_by_name and value.HasField(name):
                    yield SECRET, getattr(value, name).name
            if "secret_name" in descriptor.message_type.fields_by_name:
                yield SECRET, value.secret_name


@by_content
def _of_container(container: Container | EphemeralContainerCommon) -> tuple[Reference, ...]:
    return tuple(_of_environment(container))


def _of_environment(container: Container | EphemeralContainerCommon) -> Iterator[Reference]:
    for each in container.env_from:
        if each.HasField("config_map_ref"):
            yield CONFIG_MAP, each.config_map_ref.local_object_reference.name
        if each.HasField("secret_ref"):
            yield SECRET, each.secret_ref.local_object_reference.name
    for variable in container.env:
        source = variable.value_from
        if source.HasField("config_map_key_ref"):
            yield CONFIG_MAP, source.config_map_key_ref.local_object_reference.name
        if source.HasField("secret_key_ref"):
            yield SECRET, source.secret_key_ref.local_object_reference.name


class NeedsFollower(Protocol):
    """Follows the objects of a kind that the pods on a node refer to."""

    def add(self, namespace: str, name: str) -> None:
        """Handle a new reference to an object, which need not be its first."""

    def remove(self, namespace: str, name: str) -> None:
        """Handle the end of the last reference to an object."""


class NodeGraph:
    """The graph, updated by the watch caches of pods, volumes and attachments."""

    def __init__(self) -> None:
        self._needs: dict[str, Counter[tuple[str, str, str]]] = {}
        self._followers: dict[tuple[str, str], list[NeedsFollower]] = {}
        self._nodes: dict[str, dict[str, str]] = {}
        self._claims: dict[str, tuple[str, str]] = {}
        # Secrets of storage drivers by the volumes that refer to them, and the reverse.
        self._secrets_of: dict[str, frozenset[tuple[str, str]]] = {}
        self._volume_secrets: dict[tuple[str, str], set[str]] = {}
        self._attachments: dict[str, str] = {}

    def pod_changed(self, namespace: str, name: str, old: PodReferences | None, new: PodReferences | None) -> None:
        """Update the references of a pod."""
        nodes = self._nodes.setdefault(namespace, {})
        if new is not None:
            # Unbound pods too, because `runs` treats unknown pods as deleted ones.
            nodes[name] = new.node
        else:
            nodes.pop(name, None)
            if not nodes:
                del self._nodes[namespace]
        if old is not None and new is not None and (old.node, old.needs) == (new.node, new.needs):
            return
        # Add first, so that an object that both versions need stays needed.
        if new is not None:
            self._count(namespace, new, +1)
        if old is not None:
            self._count(namespace, old, -1)

    def _count(self, namespace: str, pod: PodReferences, change: int) -> None:
        if not pod.needs:
            return
        counter = self._needs.setdefault(pod.node, Counter())
        for kind, name in pod.needs:
            count = counter[kind, namespace, name] = counter[kind, namespace, name] + change
            for follower in self._followers.get((pod.node, kind), ()):
                if not count:
                    follower.remove(namespace, name)
                elif change > 0:
                    follower.add(namespace, name)
            if not count:
                del counter[kind, namespace, name]
        if not counter:
            del self._needs[pod.node]

    def needed_by(self, node: str, kind: str) -> list[tuple[str, str]]:
        """Return namespace and name of the objects of a kind that the pods on a node refer to."""
        return [(namespace, name) for of, namespace, name in self._needs.get(node, ()) if of == kind]

    @contextmanager
    def following(self, node: str, kind: str, follower: NeedsFollower) -> Iterator[None]:
        """Report the changes of `needed_by(node, kind)` while the block runs."""
        followers = self._followers.setdefault((node, kind), [])
        followers.append(follower)
        try:
            yield
        finally:
            followers.remove(follower)
            if not followers:
                del self._followers[node, kind]

    def volume_changed(self, name: str, claim: tuple[str, str] | None, secrets: Iterable[tuple[str, str]] = ()) -> None:
        """Update a PersistentVolume.

        Args:
            name: its name.
            claim: namespace and name of the claim that it is bound to; None: none.
            secrets: namespaces and names of the Secrets that a node needs for mounting it.
        """
        if claim is None:
            self._claims.pop(name, None)
        else:
            self._claims[name] = claim
        for secret in self._secrets_of.pop(name, ()):
            users = self._volume_secrets[secret]
            users.discard(name)
            if not users:
                del self._volume_secrets[secret]
        if wanted := frozenset(secrets):
            self._secrets_of[name] = wanted
        for secret in wanted:
            self._volume_secrets.setdefault(secret, set()).add(name)

    def attachment_changed(self, name: str, node: str | None) -> None:
        """Update the node of a VolumeAttachment; None: it was deleted."""
        if node is None:
            self._attachments.pop(name, None)
        else:
            self._attachments[name] = node

    def runs(self, node: str, namespace: str, name: str) -> bool:
        """Return whether a node may read a pod: it is bound to the node, or deleted, which the node has to find out."""
        return self._nodes.get(namespace, {}).get(name, node) == node

    def needs(self, node: str, kind: str, namespace: str, name: str) -> bool:
        """Return whether a pod on a node refers to an object."""
        if kind == "persistentvolumes":
            claim = self._claims.get(name)
            return claim is not None and self.needs(node, CLAIM, *claim)
        if kind == "volumeattachments":
            return self._attachments.get(name) == node
        counter = self._needs.get(node)
        if counter is None:
            return False
        if (kind, namespace, name) in counter:
            return True
        volumes = self._volume_secrets.get((namespace, name), ()) if kind == SECRET else ()
        return any(self.needs(node, "persistentvolumes", "", volume) for volume in volumes)
