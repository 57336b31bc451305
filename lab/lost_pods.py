"""Tells the user what switching machines off does to their pods."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from steer.why.facts import join_names
from steersman import errors
from steersman.client import connect
from steersman.config import ConfigError
from steersman.core.v1 import Node, PersistentVolume, Pod
from steersman.rules.conditions import is_active
from steersman.rules.nodes.failover import OFF_TAINT
from steersman.rules.owners import controller_of
from steersman.rules.pods.static_pods import MIRROR
from steersman.rules.tolerations import tolerates
from steersman.rules.volumes.persistent_volumes import claims_in, nodes_of_volume
from steersman.server.tls import TLSFileError

from lab.drivers.driver import Driver

# A cluster that does not answer must not delay the command for long.
TIMEOUT_S = 3.0
NAMES_MAX = 20


def warnings(driver: Driver, machines: Sequence[str], config: Path) -> list[str]:
    """Return warnings about the pods of machines that are about to stop; none if the cluster does not answer."""
    # With all machines off, no controller runs that could delete a pod.
    if not driver.has_cluster or set(machines) >= set(driver.machines):
        return []
    try:
        return asyncio.run(_read(driver.name, {driver.node_name(each) for each in machines}, config))
    except (errors.ApiError, ConfigError, TLSFileError, TimeoutError):
        return []


async def _read(context: str, off: Collection[str], config: Path) -> list[str]:
    async with asyncio.timeout(TIMEOUT_S), connect(config, context=context) as api:
        pods = [pod for node in sorted(off) for pod in await api.pods.list(field_selector=f"spec.nodeName={node}")]
        return list(describe(pods, await api.persistentvolumes.list(), await api.nodes.list(), off))


def describe(
    pods: Sequence[Pod], volumes: Sequence[PersistentVolume], nodes: Sequence[Node], off: Collection[str]
) -> Iterator[str]:
    """Yield a line for each kind of loss.

    Args:
        pods: the pods on the nodes that stop.
        volumes: all volumes.
        nodes: all nodes.
        off: names of the nodes that stop.
    """
    remaining = [node for node in nodes if node.metadata.name not in off]
    stranded = {
        (volume.spec.claim_ref.namespace, volume.spec.claim_ref.name)
        for volume in volumes
        if not nodes_of_volume(volume, remaining)
    }
    lost, waiting, emptied = [], [], []
    for pod in pods:
        stays = MIRROR in pod.metadata.annotations or any(tolerates(each, OFF_TAINT) for each in pod.spec.tolerations)
        if stays or not is_active(pod):
            continue
        name = f"{pod.metadata.namespace}/{pod.metadata.name}"
        if controller_of(pod) is None:
            lost.append(name)
            continue
        if any((pod.metadata.namespace, claim) in stranded for claim in claims_in(pod)):
            waiting.append(name)
        if any(volume.volume_source.HasField("empty_dir") for volume in pod.spec.volumes):
            emptied.append(name)
    for names, text in (
        (lost, "pods without a controller will not come back once the cluster has given up their node"),
        (emptied, "pods that move lose their emptyDir volumes"),
        (waiting, "pods with local volumes will not run until their node is started again"),
    ):
        if names:
            yield f"warning: {text}: {join_names(names, NAMES_MAX)}"
