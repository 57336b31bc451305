"""Certificates of a cluster: CAs, and an identity and client configuration for each component.

The cluster's CA (`ca`) signs the certificates of the apiserver's clients, and of the servers that it calls. The store
trusts a separate CA (`store-ca`), which signs only the store and the apiservers, because writes to the store bypass all
rules of the API.
"""

from __future__ import annotations

import base64
import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime
from ipaddress import ip_network
from pathlib import Path

from cryptography import x509
from steersman import config
from steersman._base import atomic_file
from steersman._client import xds
from steersman._yaml.text import dump
from steersman.config import Context
from steersman.server.pki import Authority, alternative_names, key_pem, new_key, write_identity, write_private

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
    """

    name: str
    user: str
    groups: Sequence[str] = ()
    hosts: Sequence[str] = ()
    authority: str = CLUSTER_AUTHORITY


def control_identities(hosts: Sequence[str], service_networks: str) -> list[IdentityFile]:
    """Return the identities of control planes, and of the cluster's administrator.

    Args:
        hosts: names and addresses of the machines.
        service_networks: networks of Services, separated by commas. The first address of each is the apiservers'.
    """
    local = [*hosts, "localhost", "127.0.0.1"]
    services = [str(ip_network(each)[1]) for each in service_networks.split(",")]
    apiserver_hosts = ["apiserver", "kubernetes", "kubernetes.default", "kubernetes.default.svc", *local, *services]
    return [
        IdentityFile("store", "store", hosts=["store", *local], authority=STORE_AUTHORITY),
        IdentityFile("apiserver-store-client", STORE_CLIENT, hosts=[STORE_CLIENT], authority=STORE_AUTHORITY),
        IdentityFile("apiserver", "kube-apiserver", [MASTERS], apiserver_hosts),
        IdentityFile("scheduler", "system:kube-scheduler", hosts=["scheduler", *local]),
        IdentityFile("controllers", "system:kube-controller-manager", hosts=["controllers", *local]),
        IdentityFile("cloud-controllers", "system:cloud-controller-manager", hosts=["cloud-controllers", *local]),
        # Servers only: the names have no permissions.
        IdentityFile("cloud-provider", "lab:cloud-provider", hosts=["cloud-provider"]),
        IdentityFile("image-cache", "lab:image-cache", hosts=["image-cache", *local]),
        IdentityFile("metrics", "system:metrics", ["system:monitoring"]),
        IdentityFile("ingress", "system:ingress", hosts=["ingress", xds.HOST, *local]),
        IdentityFile(
            "kube-api", "system:kube-api", hosts=[*apiserver_hosts[1:], "kubernetes.default.svc.cluster.local"]
        ),
        IdentityFile("admin", ADMIN, [MASTERS]),
    ]


def node_identities(name: str, hosts: Sequence[str]) -> list[IdentityFile]:
    """Return the identities of a node's services: one per client, and a common one for their servers."""
    user, groups = f"system:node:{name}", ["system:nodes"]
    return [
        IdentityFile("nodeagent", user, groups),
        IdentityFile("serving", user, groups, [name, *hosts]),
        IdentityFile("netproxy", "system:kube-proxy", ["system:node-proxier"]),
        IdentityFile("dns", "system:kube-dns"),
    ]


def shared_keys(folder: Path, cluster: str, now: datetime) -> dict[str, Authority]:
    """Create the CAs and keys that all parts of a cluster share, unless they exist; return the CAs by name.

    Args:
        folder: their folder.
        cluster: begins the names of the CAs.
        now: the current time.
    """
    _write_once(folder / "sa.key", lambda: key_pem(new_key()))
    _write_once(folder / "encryption.yaml", lambda: _encryption(os.urandom(32)).encode())
    return {name: _authority(folder, cluster, name, now) for name in (CLUSTER_AUTHORITY, STORE_AUTHORITY)}


def _authority(folder: Path, cluster: str, name: str, now: datetime) -> Authority:
    certificate, key = folder / f"{name}.crt", folder / f"{name}.key"
    if certificate.exists() and key.exists():
        return Authority.read(certificate, key)
    made = Authority.create(f"{cluster}-{name}", now=now)
    # Write the certificate last. If it is missing after a crash, both files are created again.
    write_private(key, key_pem(made.key))
    atomic_file.write(certificate, made.pem())
    return made


def issue(folder: Path, identities: Sequence[IdentityFile], authorities: dict[str, Authority], now: datetime) -> None:
    """Create missing identities in a folder, and those that lack a host, which a newer version may have added."""
    for each in identities:
        if not _has_hosts(folder / f"{each.name}.pem", each.hosts):
            authority = authorities[each.authority]
            write_identity(folder, each.name, authority, each.user, groups=each.groups, hosts=each.hosts, now=now)


def _has_hosts(identity: Path, hosts: Sequence[str]) -> bool:
    """Return whether an identity exists and is valid for these hosts."""
    if not identity.exists():
        return False
    if not hosts:
        return True
    certificate = x509.load_pem_x509_certificate(identity.read_bytes())
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return False
    return {*alternative_names(hosts)} <= {*names}


def _write_once(path: Path, make: Callable[[], bytes]) -> None:
    if not path.exists():
        write_private(path, make())


def _encryption(key: bytes) -> str:
    """Encrypt Secrets in the store; unencrypted ones are still readable."""
    document = {
        "apiVersion": "apiserver.config.k8s.io/v1",
        "kind": "EncryptionConfiguration",
        "resources": [
            {
                "resources": ["secrets"],
                "providers": [
                    {"aesgcm": {"keys": [{"name": "key1", "secret": base64.b64encode(key).decode()}]}},
                    {"identity": {}},
                ],
            }
        ],
    }
    return dump([document])


def configure(folder: Path, name: str, cluster: str, servers: str, authority: Path) -> None:
    """Write the client configuration of an identity.

    Args:
        folder: folder of the identity.
        name: its name.
        cluster: name of the cluster.
        servers: addresses of the apiservers.
        authority: certificate of the cluster's CA.
    """
    identity = folder / f"{name}.pem"
    context = Context(
        name=cluster,
        server=servers,
        server_name="apiserver",
        authority=authority,
        certificate=identity,
        key=identity,
    )
    config.save(folder / f"{name}.config", context)
