"""Command lines of the services of a control plane and of a node."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Address
from pathlib import Path

from host.certificates import STORE_CLIENT
from host.machine import Machine
from host.runtime import containerd
from host.services.program import CONTROL_OOM_SCORE_ADJ, NODE_OOM_SCORE_ADJ, Program

APISERVER_PORT, STORE_PORT, STORE_PEER_PORT = 6443, 2379, 2380
# Address of each node's DNS server: link-local, so that no query leaves the node.
DNS_ADDRESS = "169.254.20.10"
# File in a node's folder of volumes that exists if pods may have had some as block devices.
BLOCK_DEVICES = "block-devices"
# Seconds of a leader election between machines of one network.
ELECTION = {"lease-duration": 4, "renew-deadline": 3, "retry-period": 0.5}
# A patient cluster bears stalls of half a minute, as slow machines have them, and notices failures that much later.
PATIENT_ELECTION = {"lease-duration": 60, "renew-deadline": 45, "retry-period": 5}
NODE_GRACE_S, PATIENT_NODE_GRACE_S = 40.0, 200.0
_HEARTBEATS = "--node-heartbeat-interval=5"
PATIENT_FLAGS = {
    "store": ("--heartbeat-interval=500", "--election-timeout=5000"),
    "apiserver": (_HEARTBEATS,),
    "controllers": (_HEARTBEATS, "--node-lost-grace-period=60"),
    "nodeagent": (_HEARTBEATS, "--node-lease-renew-interval=30s", f"--node-lease-duration={PATIENT_NODE_GRACE_S:g}s"),
}


@dataclass(frozen=True)
class Networks:
    """The networks of a cluster, each as flags take it: one network for each IP family, separated by commas."""

    pods: str
    services: str


@dataclass(frozen=True)
class ControlPlane:
    """A machine with a control plane.

    Attributes:
        machine: the machine.
        pki: folder with its certificates.
        sockets: folder of the sockets for clients on the machine.
        networks: the networks of the cluster.
        members: addresses of the members of the store by name, this machine's among them.
        is_joining: whether the store exists, and this machine's member is new in it.
        is_elected: whether there may be other control planes, so that schedulers and controllers elect a leader.
        node_grace_s: how long a node may be silent before its pods are moved.
        etcd: whether a real etcd is the store.
        workers: number of processes of the apiserver, and of the ingress addon; 0: by the number of cores.
        is_node: whether the machine also runs pods.
        is_patient: whether leases, elections and heartbeats allow for slow machines.
    """

    machine: Machine
    pki: Path
    sockets: Path
    networks: Networks
    members: Mapping[str, IPv4Address]
    is_joining: bool = False
    is_elected: bool = False
    node_grace_s: float = NODE_GRACE_S
    etcd: bool = False
    workers: int = 0
    is_node: bool = True
    is_patient: bool = False

    @property
    def cloud_socket(self) -> Path:
        """Where the cloud provider answers."""
        return self.sockets / "cloud.sock"

    @property
    def election(self) -> list[str]:
        """The flags with which one of several replicas works, and another takes over within seconds."""
        if not self.is_elected:
            return []
        durations = PATIENT_ELECTION if self.is_patient else ELECTION
        # Only the first machine of a cluster: its settings do not change when others join.
        is_first = len(self.members) == 1 and not self.is_joining
        return [
            "--leader-elect",
            *(f"--leader-elect-{name}={value}" for name, value in durations.items()),
            *(["--leader-elect-likely-alone"] if is_first else []),
        ]


def _patience(service: str, is_patient: bool) -> Sequence[str]:
    return PATIENT_FLAGS[service] if is_patient else ()


def python(module: str, *arguments: str) -> list[str]:
    """Return the command line of a service of Steersman."""
    return [sys.executable, "-m", module, *arguments]


def tls(identity: Path, authority: Path) -> list[str]:
    """Return the flags of a server's identity, and of the CA of its clients."""
    return [f"--tls-cert-file={identity}", f"--tls-private-key-file={identity}", f"--client-ca-file={authority}"]


def initial_cluster(members: Mapping[str, IPv4Address]) -> str:
    """Return the members of the store with their addresses, as its flag takes them."""
    return ",".join(f"{name}=https://{address}:{STORE_PEER_PORT}" for name, address in members.items())


def control_plane(control: ControlPlane) -> list[Program]:
    """Return the services of a control plane."""
    address, pki, ca = control.machine.address, control.pki, control.pki / "ca.crt"
    others = [each for each in control.members.values() if each != address]
    # Its own member of the store first, unless that may be a learner, which refuses requests.
    stores = [*others, address] if control.is_joining else [address, *others]
    store_client = pki / "apiserver-store-client.pem"
    apiserver = python(
        "apiserver",
        f"--bind-address={address}:{APISERVER_PORT}",
        f"--socket={control.sockets / 'apiserver.sock'}",
        f"--metrics-address={address}:6442",
        f"--advertise-address={address}",
        f"--workers={control.workers}",
        f"--service-cluster-ip-range={control.networks.services}",
        f"--service-account-signing-key-file={pki / 'sa.key'}",
        f"--encryption-provider-config={pki / 'encryption.yaml'}",
        f"--etcd-servers={','.join(f'https://{each}:{STORE_PORT}' for each in stores)}",
        f"--etcd-cafile={pki / 'store-ca.crt'}",
        f"--etcd-certfile={store_client}",
        f"--etcd-keyfile={store_client}",
        *_patience("apiserver", control.is_patient),
        *tls(pki / "apiserver.pem", ca),
    )
    scheduler = python(
        "scheduler",
        f"--config={pki / 'scheduler'}.config",
        f"--bind-address={address}:10259",
        f"--socket={control.sockets / 'scheduler.sock'}",
        f"--metrics-address={address}:10251",
        *control.election,
        *tls(pki / "scheduler.pem", ca),
    )
    controllers = python(
        "controllers",
        f"--config={pki / 'controllers'}.config",
        f"--bind-address={address}:10257",
        f"--metrics-address={address}:10252",
        f"--cluster-cidr={control.networks.pods}",
        f"--node-monitor-grace-period={control.node_grace_s:g}",
        f"--root-ca-file={ca}",
        f"--cluster-signing-cert-file={ca}",
        f"--cluster-signing-key-file={pki / 'ca.key'}",
        f"--certificates-dir={pki}",
        *_patience("controllers", control.is_patient),
        *control.election,
        *tls(pki / "controllers.pem", ca),
    )
    return [
        Program("store", _store(control), oom_score_adj=CONTROL_OOM_SCORE_ADJ),
        Program("apiserver", apiserver, oom_score_adj=CONTROL_OOM_SCORE_ADJ),
        Program("scheduler", scheduler),
        Program("controllers", controllers),
    ]


def cloud(control: ControlPlane, provider: list[str], *flags: str) -> list[Program]:
    """Return a cloud provider and the cloud-controller-manager, which calls it."""
    address, pki = control.machine.address, control.pki
    controllers = python(
        "controllers.cloud",
        f"--config={pki / 'cloud-controllers'}.config",
        f"--bind-address={address}:10258",
        f"--metrics-address={address}:10253",
        f"--cloud-provider=unix:{control.cloud_socket}",
        "--cloud-provider-server-name=cloud-provider",
        *flags,
        *control.election,
        *tls(pki / "cloud-controllers.pem", pki / "ca.crt"),
    )
    # No other service waits for these two while the cluster starts.
    return [
        Program("cloud-provider", provider, niceness=19),
        Program("cloud-controllers", controllers, niceness=19),
    ]


def load_balancers(control: ControlPlane, network: str) -> list[Program]:
    """Return the services that give addresses of a network to load balancers."""
    provider = python(
        "host.load_balancers",
        f"--network={network}",
        f"--config={control.pki / 'cloud-controllers'}.config",
        f"--socket={control.cloud_socket}",
        *tls(control.pki / "cloud-provider.pem", control.pki / "ca.crt"),
    )
    return cloud(control, provider)


def _store(control: ControlPlane) -> list[str]:
    address, identity, authority = control.machine.address, control.pki / "store.pem", control.pki / "store-ca.crt"
    client_url, peer_url = f"https://{address}:{STORE_PORT}", f"https://{address}:{STORE_PEER_PORT}"
    name = next(name for name, each in control.members.items() if each == address)
    flags = [
        f"--name={name}",
        f"--data-dir={control.machine.home / 'store'}",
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
        f"--listen-metrics-urls=https://{address}:2381",
        *(["--initial-cluster-state=existing"] if control.is_joining else []),
        *_patience("store", control.is_patient),
    ]
    if not control.etcd:
        if len(control.members) > 1:
            flags.append(f"--initial-cluster={initial_cluster(control.members)}")
        return python("store", *flags, f"--client-cert-allowed-cn={STORE_CLIENT}")
    # The flags are etcd's own; it asks for the cluster's members as well where they are not on the loopback, and looks
    # at a client's host names and not at its common name.
    return [
        shutil.which("etcd") or "etcd",
        *flags,
        "--peer-client-cert-auth",
        f"--client-cert-allowed-hostname={STORE_CLIENT}",
        f"--initial-advertise-peer-urls={peer_url}",
        f"--initial-cluster={initial_cluster(control.members)}",
        "--log-level=warn",
    ]


@dataclass(frozen=True)
class Node:
    """A machine that runs pods.

    Attributes:
        machine: the machine.
        addresses: its addresses, one for each IP family.
        pki: folder with its certificates.
        authority: certificate of the cluster's CA.
        pod_networks: networks of all pods, one for each IP family separated by commas.
        cgroup: parent of the pods' cgroups.
        proxy_mode: how traffic to Services is forwarded.
        has_load_balancers: whether nodes answer for the addresses of load balancers.
        manifests: folder of the manifests of static pods.
        agent_flags: further flags of the node agent.
        volume_pool: space for volumes on the node's disk, as a quantity; empty: half of the free disk.
        is_patient: whether leases and heartbeats allow for slow machines.
        balancer_networks: networks of the addresses of load balancers, like `pod_networks`; empty: unknown.
    """

    machine: Machine
    addresses: str
    pki: Path
    authority: Path
    pod_networks: str
    cgroup: str
    manifests: Path
    proxy_mode: str
    has_load_balancers: bool = True
    agent_flags: Sequence[str] = ()
    volume_pool: str = ""
    is_patient: bool = False
    balancer_networks: str = ""


def node(given: Node) -> list[Program]:
    """Return the services of a node."""
    machine, pki = given.machine, given.pki
    serving = tls(pki / "serving.pem", given.authority)

    def service(module: str, name: str, *flags: str) -> list[str]:
        return python(module, f"--node-name={machine.name}", f"--config={pki / name}.config", *flags)

    nodeagent = service(
        "nodeagent",
        "nodeagent",
        f"--node-ip={given.addresses}",
        f"--bind-address={machine.address}:10250",
        f"--metrics-address={machine.address}:10255",
        f"--container-runtime-endpoint=unix://{machine.containerd_socket}",
        f"--root-dir={machine.home / 'nodeagent'}",
        f"--cgroup-root={given.cgroup}",
        f"--pod-manifest-path={given.manifests}",
        f"--cni-conf-dir={machine.home / 'cni'}",
        f"--cni-bin-dir={containerd.cni_directory()}",
        f"--cluster-dns={DNS_ADDRESS}",
        *_patience("nodeagent", given.is_patient),
        *given.agent_flags,
        *serving,
    )
    netproxy = service(
        "netproxy",
        "netproxy",
        f"--cluster-cidr={given.pod_networks}",
        f"--proxy-mode={given.proxy_mode}",
        *(["--announce-load-balancers"] if given.has_load_balancers else []),
        *([f"--load-balancer-cidr={given.balancer_networks}"] if given.balancer_networks else []),
        f"--bind-address={machine.address}:10256",
        f"--metrics-address={machine.address}:10249",
        *serving,
    )
    # Containers get their own OOM scores, but crun leaves containerd's to the commands of exec and of probes.
    is_inherited = containerd.oci_runtime(has_own_cgroup_mounts=bool(machine.namespace)) == "crun"
    return [
        Program(
            "containerd",
            [containerd.program(), "--config", str(machine.home / "containerd.toml")],
            oom_score_adj=0 if is_inherited else NODE_OOM_SCORE_ADJ,
        ),
        Program("nodeagent", nodeagent, oom_score_adj=NODE_OOM_SCORE_ADJ),
        Program("netproxy", netproxy, oom_score_adj=NODE_OOM_SCORE_ADJ),
        Program("dns", service("addons.dns", "dns", f"--address={DNS_ADDRESS}"), niceness=5),
        # It takes a normal priority when it serves, so that it delays neither the start of others nor pods.
        Program("volumes", _volumes(given), niceness=19),
    ]


def _volumes(node: Node) -> list[str]:
    machine = node.machine
    return python(
        "addons.local_volumes",
        f"--node-name={machine.name}",
        f"--root-dir={machine.volumes}",
        f"--plugin-registrations={machine.home / 'nodeagent' / 'plugins_registry'}",
        *([f"--pool-size={node.volume_pool}"] if node.volume_pool else []),
    )


def volumes_cleanup(folder: Path) -> list[str]:
    """Return the command that unmounts the volumes in a stopped machine's folder, and detaches their devices."""
    return python("addons.local_volumes", f"--root-dir={folder}", "--cleanup")
