"""Makes VictoriaMetrics label the samples of a reused namespace name; see `component_base.tenant_metrics`."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import ssl
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from steersman._base import atomic_file
from steersman._base.log import get_logger

from addons.metrics.scrape_config import Cluster
from component_base import http_client
from component_base.tenant_metrics import NAMESPACES_PATH, UID_LABEL, has_earlier_samples

log = get_logger(__name__)

TIMEOUT_S = 60.0
PAGE_BYTES_MAX = 16 * 1024 * 1024
# After this time, all samples from before a namespace's creation can be found.
SETTLED_S = 120.0


class ListedNamespace(NamedTuple):
    """A namespace on the controllers' page."""

    name: str
    uid: str
    created_s: int


class TenantLabels:
    """Maintains the file of `-relabelConfig`. Only reused names get a rule, because each sample passes all rules."""

    def __init__(self, rules: Path, address: str, pid: int) -> None:
        """Serve the database with a process ID, which listens at "host:port"."""
        self._rules = rules
        self._database = _server(address, None)
        self._pid = pid
        self._is_reused: dict[ListedNamespace, bool] = {}

    async def update(self, namespaces: Sequence[ListedNamespace]) -> None:
        """Write the rules, and have the database load them. Raises OSError or RequestFailed."""
        known = self._is_reused = {each: self._is_reused[each] for each in namespaces if each in self._is_reused}
        for each in namespaces:
            if each not in known:
                is_reused = await has_earlier_samples(self._database, "", each.name, each.created_s)
                if is_reused or time.time() - each.created_s > SETTLED_S:
                    known[each] = is_reused
        rules = [
            {"source_labels": ["namespace"], "regex": each.name, "target_label": UID_LABEL, "replacement": each.uid}
            for each in sorted(known)
            if known[each]
        ]
        text = json.dumps(rules)
        if text != self._rules.read_text():
            atomic_file.write(self._rules, text)
            os.kill(self._pid, signal.SIGHUP)

    async def run(self, cluster: Cluster) -> None:
        """Follow the namespaces until cancelled."""
        while True:
            await asyncio.sleep(cluster.interval_s)
            try:
                async with asyncio.timeout(TIMEOUT_S):
                    await self.update(await _read_namespaces(cluster))
            except (OSError, ValueError, TypeError, http_client.RequestFailed) as error:
                log.warning("cannot label the metrics of reused namespace names, retrying", error=repr(error))


def start(rules: Path, address: str, cluster: Cluster) -> None:
    """Maintain the rules in a child process. It ends with this process, which is about to become the database."""
    if not rules.exists():
        atomic_file.write(rules, "[]")
    labels = TenantLabels(rules, address, os.getpid())
    reading, writing = os.pipe()
    if os.fork():
        os.set_inheritable(writing, True)
        return
    os.close(writing)
    loop = asyncio.new_event_loop()
    loop.add_reader(reading, os._exit, 0)
    loop.run_until_complete(labels.run(cluster))


async def _read_namespaces(cluster: Cluster) -> list[ListedNamespace]:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.load_verify_locations(cluster.pki / "ca.crt")
    tls.load_cert_chain(cluster.pki / "metrics.pem")
    server = _server(cluster.controllers, tls)
    headers = [("Host", cluster.controllers)]
    response = await http_client.request(server, "GET", NAMESPACES_PATH, headers, bytes_max=PAGE_BYTES_MAX)
    found = [ListedNamespace(*each) for each in json.loads(response.body)] if response.status == 200 else []
    if not found:
        raise http_client.RequestFailed(f"the controllers at {cluster.controllers} list no namespaces yet")
    return found


def _server(address: str, tls: ssl.SSLContext | None) -> http_client.Server:
    host, _, port = address.rpartition(":")
    host = host.strip("[]") or "127.0.0.1"
    return http_client.Server(host, int(port), host, tls)
