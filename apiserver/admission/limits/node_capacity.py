"""NodeCapacity: pods are bound to a node only while they fit, however many schedulers and apiservers bind at once.

Schedulers decide on what they have seen, so two of them can fill one node twice. Here every binding to a node also
replaces one key of that node, in its own transaction. A binding that was checked against all pods as of that key's last
change therefore cannot miss another binding: the store rejects it, and the pods are counted again.

Pods that are created with a node name are not bound, and not checked here.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.selectors import IN, Requirement, Selector
from typing_extensions import override

from apiserver import errors
from apiserver.admission.limits import capacity_rule
from apiserver.admission.limits.capacity_rule import Amounts
from apiserver.admission.plugin import UPDATE, AdmissionPlugin, GuardedWrite, WriteAttributes, WriteGuard
from apiserver.registry.registry import Registry
from apiserver.registry.spec_cache import SpecCache
from apiserver.storage.interface import KeyChanged, ReplaceKey, Storage, Stored
from apiserver.watchcache.watcher import WatchSelector

PREFIX = "/registry/bindings/"
ATTEMPTS = 64
FINISHED = ("Succeeded", "Failed")


class NodeCapacity(AdmissionPlugin):
    """Guards every binding of a pod by the capacity of its node."""

    resources = ("pods",)
    operations = (UPDATE,)

    def __init__(self, pods: Registry, nodes: Registry, storage: Storage) -> None:
        self._pods = pods
        self._nodes = nodes
        self._storage = storage
        self._usage: dict[str, _NodeUsage] = {}
        self._requests = SpecCache[Amounts]()

    @override
    async def admit(self, write: WriteAttributes[Pod]) -> None:
        if write.old is None:
            return
        if write.obj.spec.node_name and not write.old.spec.node_name:
            node = write.obj.spec.node_name
            usage = self._usage.get(node)
            if usage is None:
                usage = self._usage[node] = _NodeUsage(node, self._pods, self._nodes, self._storage)
            key = self._pods.key(write.obj.metadata.namespace, write.obj.metadata.name)
            write.guard = _BindingGuard(usage, write, key, self._requests_of(write.obj))

    def _requests_of(self, pod: Pod) -> Amounts:
        spec = pod.spec
        node = spec.node_name
        # Without their nodes, the pods of a workload have equal specs.
        spec.ClearField("node_name")
        try:
            return self._requests.get(spec, lambda: capacity_rule.pod_requests(pod))
        finally:
            spec.node_name = node


class _NodeUsage:
    """The requests of the pods on one node, and the revision of its last binding."""

    def __init__(self, node: str, pods: Registry, nodes: Registry, storage: Storage) -> None:
        self.node = node
        self.key = PREFIX + node
        # Serializes the bindings of this apiserver. The store detects those of others.
        self.lock = asyncio.Lock()
        # Revision of the last binding that is counted; 0: there is none; None: it has to be read. A node starts with
        # 0. If that is wrong, the store rejects the first binding, and returns the last one.
        self.revision: int | None = 0
        self._pods = pods
        self._nodes = nodes
        self._storage = storage
        self._selector = WatchSelector(fields=Selector((Requirement("spec.nodeName", IN, frozenset([node])),)))
        self._requests: dict[str, tuple[int, Amounts]] = {}
        # Bindings of this apiserver that the cache does not contain yet.
        self._assumed: dict[str, tuple[int, Amounts]] = {}
        self._allocatable: tuple[int, Amounts] = (0, {})

    async def check(self, pod: str, value: bytes, requested: Amounts) -> ReplaceKey:
        """Check that a pod fits; return the key that must be unchanged when it is bound.

        Raises:
            NodeFull: the pod does not fit.
            StorageUnavailable: the pods on the node are not known at the moment.
        """
        revision = self.revision
        if revision is None:
            revision = await self.count_from(await self._storage.get(self.key))
        capacity_rule.check_capacity(pod, self.node, requested, self._read_allocatable(), self._read_requests())
        return ReplaceKey(self.key, value, revision)

    async def count_from(self, last: Stored | None) -> int:
        """Count the pods as of the node's last binding; return its revision.

        Raises:
            StorageUnavailable: the watch cache does not reach it.
        """
        self.revision = None
        revision = last.revision if last is not None else 0
        if not await self._pods.cache.wait_for_revision(revision):
            raise errors.StorageUnavailable("the watch cache is behind, so the pods on the node are not known")
        self.revision = revision
        return revision

    def assume(self, key: str, revision: int, requested: Amounts) -> None:
        """Count a binding that has been stored."""
        self.revision = revision
        self._assumed[key] = (revision, requested)

    def _read_allocatable(self) -> Amounts:
        entry = self._nodes.cache.get(self._nodes.key("", self.node))
        if entry is None:
            return {}
        if entry.revision != self._allocatable[0]:
            node = Node.FromString(entry.data)
            self._allocatable = (entry.revision, capacity_rule.allocatable_of(node))
        return self._allocatable[1]

    def _read_requests(self) -> list[Amounts]:
        """Return the requests of each pod on the node; only pods that changed are decoded again."""
        requests: dict[str, tuple[int, Amounts]] = {}
        cache = self._pods.cache
        for key, entry in cache.select(self._selector):
            if entry.fields.get("status.phase") in FINISHED:
                continue
            known = self._requests.get(key)
            if known is None or known[0] != entry.revision:
                known = self._assumed.get(key)
            if known is None or known[0] != entry.revision:
                known = (entry.revision, capacity_rule.pod_requests(Pod.FromString(entry.data)))
            requests[key] = known
        self._requests = requests
        self._assumed = {key: each for key, each in self._assumed.items() if each[0] > cache.revision}
        return [amounts for _, amounts in {**requests, **self._assumed}.values()]


class _BindingGuard(WriteGuard):
    """Stores a binding only while the pod fits, and together with the guard of another plugin, if there is one."""

    def __init__(self, usage: _NodeUsage, write: WriteAttributes[Pod], key: str, requested: Amounts) -> None:
        self._usage = usage
        self._inner = write.guard
        self._name = write.obj.metadata.name
        self._key = key
        self._requested = requested

    @override
    async def commit(self, write: GuardedWrite) -> int:
        usage = self._usage
        async with usage.lock:
            for _ in range(ATTEMPTS):
                replace = await usage.check(self._name, self._key.encode(), self._requested)
                try:
                    revision = await self._commit_with(write, replace)
                except KeyChanged as error:
                    if error.key != replace.key:
                        raise
                    # Another apiserver bound a pod to this node: count again.
                    await usage.count_from(error.current)
                except BaseException:
                    # The write may have been applied.
                    usage.revision = None
                    raise
                else:
                    usage.assume(self._key, revision, self._requested)
                    return revision
        raise errors.Conflict("pods", self._name, f"too many concurrent bindings to node {usage.node!r}")

    async def _commit_with(self, write: GuardedWrite, replace: ReplaceKey) -> int:
        if self._inner is None:
            return await write((replace,))

        async def with_both(guards: Sequence[ReplaceKey]) -> int:
            return await write((*guards, replace))

        return await self._inner.commit(with_both)
