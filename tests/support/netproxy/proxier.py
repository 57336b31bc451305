"""A running proxier in each mode."""

from __future__ import annotations

import signal
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import grpc
from steersman.core.v1 import Service
from steersman.discovery.v1 import EndpointSlice
from steersman.netproxy.v1 import GetRulesRequest, RulesStatus, WaitSyncedRequest
from steersman.server.tls import channel_credentials
from steersman.testing import ControlPlane

from tests.netproxy.namespaces import Host
from tests.support.identity import create_identity

POD_NETWORK = "10.244.0.0/16"


@dataclass(frozen=True)
class Mode:
    """A proxy mode of the kernel under test.

    Attributes:
        name: value of `--proxy-mode`.
        program: program that shows the mode's rules.
        iptables: value of `--iptables-prefix`.
    """

    name: str
    program: str
    iptables: str = "auto"

    @property
    def flags(self) -> list[str]:
        return ["--proxy-mode", self.name, "--iptables-prefix", self.iptables]

    def flush(self, host: Host) -> None:
        """Delete all rules of all programs."""
        if self.name == "nftables":
            host.run("nft flush ruleset")
            return
        for table in ("nat", "filter"):
            host.run(f"{self.iptables} -t {table} -F")
            host.run(f"{self.iptables} -t {table} -X")
        if self.name == "ipvs":
            host.run("ipvsadm --clear")
            host.run("ip link delete kube-ipvs0")

    def delete_one(self, host: Host) -> None:
        """Delete what leads from cluster IPs to one Service."""
        if self.name == "nftables":
            host.run("nft flush map ip kube-proxy service-ips")
        elif self.name == "ipvs":
            host.run("ipvsadm --clear")
        else:
            host.run(f"{self.iptables} -t nat -D KUBE-SERVICES 1")

    def rules(self, host: Host) -> str:
        """Return netproxy's rules; empty if there are none."""
        if self.name == "nftables":
            return host.run("nft list ruleset ip") if "kube-proxy" in host.run("nft list tables") else ""
        saved = "".join(host.run(f"{self.iptables}-save -t {table}") for table in ("nat", "filter"))
        if self.name == "ipvs":
            return "".join(
                map(host.run, ("ipvsadm --save --numeric", "ipset save", "ip -brief address show type dummy"))
            )
        return "\n".join(line for line in saved.splitlines() if "KUBE-" in line)


IPTABLES = (Mode("iptables", "iptables-nft", "iptables-nft"), Mode("iptables", "iptables-legacy", "iptables-legacy"))
NFTABLES = Mode("nftables", "nft")
IPVS = Mode("ipvs", "ipvsadm", "iptables-legacy")
USERSPACE = Mode("userspace", "")


class RunningProxier:
    """`python -m netproxy` in a node."""

    def __init__(
        self, host: Host, plane: ControlPlane, folder: Path, mode: Mode, *flags: str, prefix: Sequence[str] = ()
    ) -> None:
        """`prefix` is put before the command: a program that runs it with other rights."""
        self.host = host
        self.log = folder / f"{host.name}.log"
        self._socket = f"unix:{folder / host.name}.sock"
        self._api = plane.api
        self._tls = create_identity(folder, host.name)
        self._arguments = [
            *[
                *prefix,
                sys.executable,
                "-m",
                "netproxy",
                "--config",
                str(plane.configuration("system:kube-proxy")),
                "--node-name",
                host.name,
            ],
            *["--cluster-cidr", POD_NETWORK, "--bind-address", self._socket, "--metrics-address", "127.0.0.1:10249"],
            *[*mode.flags, "--tls-cert-file", str(self._tls.certificate)],
            *["--tls-private-key-file", str(self._tls.key), "--client-ca-file", str(self._tls.authority), *flags],
        ]
        self.process: subprocess.Popen[str] | None = None
        self._channel: grpc.aio.Channel | None = None

    def start(self) -> None:
        self.process = self.host.start(self._arguments, pipes=False, log=self.log)

    def end(self, signum: signal.Signals) -> None:
        assert self.process is not None
        self.process.send_signal(signum)
        self.process.wait(timeout=10)

    async def _call(self, method: str, request: object, timeout_s: float) -> RulesStatus:
        if self._channel is None:
            credentials = channel_credentials(self._tls.authority, self._tls.certificate, self._tls.key)
            options = [
                ("grpc.ssl_target_name_override", self.host.name),
                ("grpc.initial_reconnect_backoff_ms", 50),
                ("grpc.max_reconnect_backoff_ms", 100),
            ]
            self._channel = grpc.aio.secure_channel(self._socket, credentials, options=options)
        call = self._channel.unary_unary(
            f"/steersman.netproxy.v1.Rules/{method}",
            request_serializer=lambda message: message.SerializeToString(),
            response_deserializer=RulesStatus.FromString,
        )
        try:
            answer: RulesStatus = await call(request, timeout=timeout_s, wait_for_ready=True)
        except grpc.aio.AioRpcError as error:
            raise AssertionError(f"{error.details()}\n{self.log.read_text()}") from error
        return answer

    async def apply(self, *objects: Service | EndpointSlice) -> RulesStatus:
        """Create or change objects, and wait until the kernel's rules include them."""
        request = WaitSyncedRequest()
        for obj in objects:
            stored: Any = await self._api.resource(type(obj)).apply(obj, field_manager="test")
            if isinstance(stored, Service):
                request.service_revision = stored.metadata.resource_version
            else:
                request.endpoint_slice_revision = stored.metadata.resource_version
        return await self._call("WaitSynced", request, 60)

    async def wait_for_generation(self, generation: int) -> RulesStatus:
        """Wait until the kernel's rules have been written `generation` times."""
        return await self._call("WaitSynced", WaitSyncedRequest(generation=generation), 60)

    async def rules(self) -> RulesStatus:
        return await self._call("Get", GetRulesRequest(), 5)

    async def close(self) -> None:
        if self._channel is not None:
            await self._channel.close()
