"""The programs of a control plane."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from host.plan.cluster_settings import HISTORY_MB, ClusterSettings
from host.plan.common_flags import (
    APISERVER_PORT,
    STORE_PEER_PORT,
    STORE_PORT,
    initial_cluster,
    python,
    tls,
)
from host.plan.identities import store_client_name
from host.services.program import CONTROL_OOM_SCORE_ADJ, Program

# The store's --member-marker, for etcd.
_NOT_EMPTY = '[ -d "$0" ] || [ ! -e "$1" ] || { echo "$0 is missing: see steer status"; exit 1; }; shift; exec "$@"'


@dataclass(frozen=True)
class ControlPlane:
    """A machine with a control plane.

    Attributes:
        settings: settings of the cluster.
        address: its address or host name.
        home: directory of its data.
        pki: directory of its certificates.
        sockets: directory of the sockets for clients on the machine.
        members: addresses of the members of the store by name.
        is_joining: whether the store exists, and this machine's member is new in it.
        is_elected: whether there may be other control planes, so that schedulers and controllers elect a leader.
        workers: number of processes of the apiserver, and of the ingress addon; 0: by the number of cores.
        is_node: whether the machine also runs pods.
        generation: generation of its store (`component_base.generations`).
        peer_config: a client configuration that lists all apiservers; None: the store is never replaced.
        moved_peers: addresses at which the store looks for members that have moved.
        member_marker: a file that keeps the store from starting empty once it has had data.
        ports: other ports in place of the usual ones, where clusters share an address.
        is_simulated: whether the cluster has neither pods that call the apiserver, nor a database of metrics.
    """

    settings: ClusterSettings
    address: str
    home: Path
    pki: Path
    sockets: Path
    members: Mapping[str, str]
    is_joining: bool = False
    is_elected: bool = False
    workers: int = 0
    is_node: bool = True
    generation: int = 0
    peer_config: Path | None = None
    moved_peers: Sequence[str] = ()
    member_marker: Path | None = None
    ports: Mapping[int, int] = field(default_factory=dict)
    is_simulated: bool = False

    def at(self, usual_port: int, host: str = "") -> str:
        """Return "host:port" of the service with a usual port, on this control plane by default."""
        return f"{host or self.address}:{self.ports.get(usual_port, usual_port)}"

    @property
    def cloud_socket(self) -> Path:
        """Where the cloud provider answers."""
        return self.sockets / "cloud.sock"

    @property
    def election(self) -> list[str]:
        """The flags with which one of several replicas works, and another takes over within seconds."""
        if not self.is_elected:
            return []
        durations = self.settings.timers.election
        # Only the first machine of a cluster: its settings do not change when others join.
        is_first = len(self.members) == 1 and not self.is_joining
        return [
            "--leader-elect",
            *(f"--leader-elect-{name}={value:g}" for name, value in durations.items()),
            *(["--leader-elect-likely-alone"] if is_first else []),
        ]


def programs(control: ControlPlane) -> list[Program]:
    """Return the services of a control plane."""
    return [store(control), apiserver(control), scheduler(control), controllers(control)]


def apiserver(control: ControlPlane) -> Program:
    """Return the apiserver."""
    address, pki, ca = control.address, control.pki, control.pki / "ca.crt"
    # Its own member of the store first, unless that may be a learner, which refuses requests.
    stores = sorted(control.members.values(), key=lambda each: (each == address) == control.is_joining)
    store_client, history_mb = pki / "apiserver-store-client.pem", control.settings.history_mb
    command = python(
        "apiserver",
        f"--bind-address={control.at(APISERVER_PORT)}",
        f"--socket={control.sockets / 'apiserver.sock'}",
        f"--metrics-address={control.at(6442)}",
        "--metrics-url=" if control.is_simulated else f"--advertise-address={address}",
        f"--workers={control.workers}",
        f"--service-cluster-ip-range={control.settings.service_networks}",
        f"--service-account-signing-key-file={pki / 'sa.key'}",
        f"--encryption-provider-config={pki / 'encryption.yaml'}",
        f"--etcd-servers={','.join(f'https://{control.at(STORE_PORT, each)}' for each in stores)}",
        f"--etcd-cafile={pki / 'store-ca.crt'}",
        f"--etcd-certfile={store_client}",
        f"--etcd-keyfile={store_client}",
        *([f"--peer-config={control.peer_config}"] if control.peer_config else []),
        *([f"--generation={control.generation}"] if control.generation else []),
        *([f"--history-size={history_mb}"] if history_mb != HISTORY_MB else []),
        *control.settings.timers.flags("apiserver"),
        *tls(pki / "apiserver.pem", ca),
    )
    return Program("apiserver", command, oom_score_adj=CONTROL_OOM_SCORE_ADJ)


def scheduler(control: ControlPlane) -> Program:
    """Return the scheduler."""
    pki = control.pki
    ca = pki / "ca.crt"
    command = python(
        "scheduler",
        f"--config={pki / 'scheduler'}.config",
        f"--bind-address={control.at(10259)}",
        f"--socket={control.sockets / 'scheduler.sock'}",
        f"--metrics-address={control.at(10251)}",
        *control.election,
        *tls(pki / "scheduler.pem", ca),
    )
    return Program("scheduler", command)


def controllers(control: ControlPlane) -> Program:
    """Return the controller-manager."""
    pki = control.pki
    ca = pki / "ca.crt"
    command = python(
        "controllers",
        f"--config={pki / 'controllers'}.config",
        f"--bind-address={control.at(10257)}",
        f"--metrics-address={control.at(10252)}",
        f"--cluster-cidr={control.settings.pod_networks}",
        f"--node-monitor-grace-period={control.settings.timers.lease_grace_s:g}",
        f"--root-ca-file={ca}",
        f"--cluster-signing-cert-file={ca}",
        f"--cluster-signing-key-file={pki / 'ca.key'}",
        f"--certificates-dir={pki}",
        *([f"--nfs={control.settings.nfs}"] if control.settings.nfs else []),
        *control.settings.timers.flags("controllers"),
        *control.election,
        *tls(pki / "controllers.pem", ca),
    )
    return Program("controllers", command)


def kube_api(control: ControlPlane, bind_address: str) -> Program:
    """Return the translator of Kubernetes' REST API, which runs beside each apiserver."""
    identity = control.pki / "kube-api.pem"
    command = python(
        "addons.kube_api",
        f"--config={identity.with_suffix('.config')}",
        f"--bind-address={bind_address}",
        f"--socket={control.sockets / 'kube-api.sock'}",
        f"--apiserver={control.at(APISERVER_PORT)}",
        f"--tls-cert-file={identity}",
        f"--tls-private-key-file={identity}",
    )
    return Program("kube-api", command)


def cloud_controllers(control: ControlPlane, *flags: str, provider: str = "") -> Program:
    """Return the cloud-controller-manager. It calls the provider at an address, or else at the machine's socket."""
    pki = control.pki
    command = python(
        "controllers.cloud",
        f"--config={pki / 'cloud-controllers'}.config",
        f"--bind-address={control.at(10258)}",
        f"--metrics-address={control.at(10253)}",
        f"--cloud-provider={provider or f'unix:{control.cloud_socket}'}",
        "--cloud-provider-server-name=cloud-provider",
        *flags,
        *control.election,
        *tls(pki / "cloud-controllers.pem", pki / "ca.crt"),
    )
    # No other service waits for the cloud while the cluster starts.
    return Program("cloud-controllers", command, niceness=19)


def cloud_provider(control: ControlPlane, module: str, *flags: str) -> Program:
    """Return a cloud provider."""
    identity = tls(control.pki / "cloud-provider.pem", control.pki / "ca.crt")
    return Program("cloud-provider", python(module, *flags, *identity), niceness=19)


def load_balancers(control: ControlPlane) -> list[Program]:
    """Return the services that give addresses to load balancers of an installed cluster, if it has any."""
    if not control.settings.load_balancers:
        return []
    flags = (
        f"--network={control.settings.load_balancers}",
        f"--config={control.pki / 'cloud-controllers'}.config",
        f"--socket={control.cloud_socket}",
    )
    return [cloud_provider(control, "host.load_balancers", *flags), cloud_controllers(control)]


def store(control: ControlPlane) -> Program:
    """Return the machine's member of the store."""
    guard: Sequence[str] = ()
    if control.settings.etcd and control.member_marker is not None:
        guard = ("/bin/sh", "-c", _NOT_EMPTY, str(control.home / "store/member/wal"), str(control.member_marker))
    return Program("store", _store(control), oom_score_adj=CONTROL_OOM_SCORE_ADJ, guard=guard)


def _store(control: ControlPlane) -> list[str]:
    address, identity, authority = control.address, control.pki / "store.pem", control.pki / "store-ca.crt"
    client_url, peer_url = f"https://{control.at(STORE_PORT)}", f"https://{control.at(STORE_PEER_PORT)}"
    name = next(name for name, each in control.members.items() if each == address)
    flags = [
        f"--name={name}",
        f"--data-dir={control.home / 'store'}",
        f"--listen-client-urls={client_url}",
        f"--advertise-client-urls={client_url}",
        f"--cert-file={identity}",
        f"--key-file={identity}",
        f"--trusted-ca-file={authority}",
        "--client-cert-auth",
        f"--listen-peer-urls={peer_url}",
        f"--peer-cert-file={identity}",
        f"--peer-key-file={identity}",
        f"--peer-trusted-ca-file={authority}",
        "--peer-cert-allowed-cn=store",
        f"--listen-metrics-urls=https://{control.at(2381)}",
        *(["--initial-cluster-state=existing"] if control.is_joining else []),
        *control.settings.timers.flags("store"),
    ]
    if not control.settings.etcd:
        if len(control.members) > 1:
            flags.append(f"--initial-cluster={initial_cluster(control.members)}")
        if control.member_marker is not None:
            flags.append(f"--member-marker={control.member_marker}")
        if urls := [f"https://{each}:{STORE_PEER_PORT}" for each in control.moved_peers]:
            flags.append(f"--peer-discovery-urls={','.join(urls)}")
        return python("store", *flags, f"--client-cert-allowed-cn={store_client_name(control.generation)}")
    # The flags are etcd's own; it asks for the cluster's members as well where they are not on the loopback, and looks
    # at a client's host names and not at its common name.
    return [
        "etcd",
        *flags,
        "--peer-client-cert-auth",
        f"--client-cert-allowed-hostname={store_client_name(control.generation)}",
        f"--initial-advertise-peer-urls={peer_url}",
        f"--initial-cluster={initial_cluster(control.members)}",
        "--log-level=warn",
    ]
