"""The identities of a machine's services.

The cluster's CA (`ca`) signs the certificates of the apiserver's clients, and of the servers that it calls. The store
trusts a separate CA (`store-ca`), which signs only the store and the apiservers, because writes to the store bypass all
rules of the API.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from ipaddress import ip_network

from steersman._client import xds

from component_base.generations import latest, server_name
from host.plan.cluster_settings import ClusterSettings

ADMIN = "kubernetes-admin"
MASTERS = "system:masters"
CLUSTER_AUTHORITY, STORE_AUTHORITY = "ca", "store-ca"
# Common name of the clients that the store accepts.
STORE_CLIENT = "kube-apiserver"


@dataclass(frozen=True)
class IdentityFile:
    """An identity and its file.

    Attributes:
        name: name of the file without its suffix.
        user: common name.
        groups: organizations.
        hosts: host names and addresses of the server.
        authority: name of the CA that signs it.
        has_config: whether a service reads it through a client configuration.
        has_chosen_hosts: whether the user can add and remove hosts.
    """

    name: str
    user: str
    groups: Sequence[str] = ()
    hosts: Sequence[str] = ()
    authority: str = CLUSTER_AUTHORITY
    has_config: bool = False
    has_chosen_hosts: bool = False


def store_client_name(generation: int) -> str:
    """Return the name of the clients that a store accepts. An apiserver of another generation must not write to it."""
    return f"{STORE_CLIENT}-{generation}" if generation else STORE_CLIENT


def of_control_plane(
    settings: ClusterSettings, hosts: Sequence[str], generations: Sequence[int] = ()
) -> list[IdentityFile]:
    """Return the identities of control planes, and of the cluster's administrator, valid for some hosts."""
    local = [*hosts, "localhost", "127.0.0.1"]
    cluster_ip = str(ip_network(settings.services)[1])
    apiserver_hosts = ["apiserver", "kubernetes", "kubernetes.default", "kubernetes.default.svc", *local, cluster_ip]
    apiserver_hosts += [host for host in settings.tls_san.split(",") if host and host not in apiserver_hosts]
    store_client = store_client_name(latest(generations))
    return [
        IdentityFile("store", "store", hosts=["store", *local], authority=STORE_AUTHORITY),
        IdentityFile("apiserver-store-client", store_client, hosts=[store_client], authority=STORE_AUTHORITY),
        IdentityFile(
            "apiserver",
            "kube-apiserver",
            [MASTERS],
            [*apiserver_hosts, *map(server_name, generations)],
            has_chosen_hosts=True,
        ),
        IdentityFile("scheduler", "system:kube-scheduler", hosts=["scheduler", *local], has_config=True),
        IdentityFile("controllers", "system:kube-controller-manager", hosts=["controllers", *local], has_config=True),
        IdentityFile(
            "cloud-controllers", "system:cloud-controller-manager", hosts=["cloud-controllers", *local], has_config=True
        ),
        # Servers only: the names have no permissions.
        IdentityFile("cloud-provider", "lab:cloud-provider", hosts=["cloud-provider"]),
        IdentityFile("image-cache", "lab:image-cache", hosts=["image-cache", *local]),
        IdentityFile("metrics", "system:metrics", ["system:monitoring"]),
        IdentityFile("ingress", "system:ingress", hosts=["ingress", xds.HOST, *local], has_config=True),
        IdentityFile(
            "kube-api",
            "system:kube-api",
            hosts=[*apiserver_hosts[1:], "kubernetes.default.svc.cluster.local"],
            has_chosen_hosts=True,
            has_config=True,
        ),
        IdentityFile("admin", ADMIN, [MASTERS]),
    ]


def of_node(name: str, hosts: Sequence[str]) -> list[IdentityFile]:
    """Return the identities of a node's services: one per client, and a common one for their servers."""
    user, groups = f"system:node:{name}", ["system:nodes"]
    return [
        IdentityFile("nodeagent", user, groups, has_config=True),
        IdentityFile("serving", user, groups, [name, *hosts]),
        IdentityFile("netproxy", "system:kube-proxy", ["system:node-proxier"], has_config=True),
        IdentityFile("dns", "system:kube-dns", has_config=True),
    ]
