"""Writes the CAs, identities and client configurations of `host.plan.identities`."""

from __future__ import annotations

import base64
import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from pathlib import Path

from cryptography import x509
from steersman import config
from steersman._base import atomic_file
from steersman._yaml.text import dump
from steersman.config import Context
from steersman.server.pki import Authority, alternative_names, key_pem, new_key, write_identity, write_private

from component_base.certificates import renewal
from component_base.generations import SERVER_NAME
from host.plan.identities import CLUSTER_AUTHORITY, STORE_AUTHORITY, IdentityFile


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
    """Create the identities that are missing in a folder, damaged, lack a host, or have one that was removed."""
    for each in identities:
        if not has_hosts(folder / f"{each.name}.pem", each.hosts, is_exact=each.has_chosen_hosts):
            authority = authorities[each.authority]
            write_identity(folder, each.name, authority, each.user, groups=each.groups, hosts=each.hosts, now=now)


def renew_invalid(folder: Path, now: datetime) -> None:
    """Renew the due certificates in a folder, and the ones that a wrong clock has dated in the future."""
    renewal.renew_due(folder, now, even_early=True)


def find_fault(file: Path, now: datetime) -> str:
    """Return the reason why the certificate in a file cannot be used now; empty if it can."""
    try:
        certificate = x509.load_pem_x509_certificate(file.read_bytes())
    except (FileNotFoundError, ValueError):
        return f"{file} is missing or damaged"
    clock = f"and the clock of this machine says {now:%Y-%m-%d %H:%M} UTC"
    if now < certificate.not_valid_before_utc:
        return f"{file} is valid from {certificate.not_valid_before_utc:%Y-%m-%d %H:%M}, {clock}"
    if now > certificate.not_valid_after_utc:
        return f"{file} expired on {certificate.not_valid_after_utc:%Y-%m-%d}, {clock}"
    return ""


def has_hosts(identity: Path, hosts: Sequence[str], *, is_exact: bool = False) -> bool:
    """Return whether an identity can be read and is valid for these hosts; if exact, for no others."""
    try:
        certificate = x509.load_pem_x509_certificate(identity.read_bytes())
    except (FileNotFoundError, ValueError):
        return False
    if not hosts:
        return True
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return False
    wanted = {*alternative_names(hosts)}
    return wanted == {*names} if is_exact else wanted <= {*names}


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


def client_context(directory: Path, identity: str, cluster: str, servers: str, scheduler: str = "") -> Context:
    """Return the client configuration of an identity beside the CA. It has the paths of files, which are renewed."""
    file = directory / f"{identity}.pem"
    return Context(cluster, servers, SERVER_NAME, directory / "ca.crt", file, file, scheduler=scheduler)


def configure(
    directory: Path,
    identities: Sequence[IdentityFile],
    cluster: str,
    servers: str,
    authority: Path,
    server_name: str = SERVER_NAME,
) -> None:
    """Write the client configurations of the identities that have one.

    Args:
        directory: directory of the identities.
        identities: the identities.
        cluster: name of the cluster.
        servers: addresses of the apiservers.
        authority: certificate of the cluster's CA.
        server_name: the name that they require of an apiserver.
    """
    for each in identities:
        if each.has_config:
            context = replace(
                client_context(directory, each.name, cluster, servers), authority=authority, server_name=server_name
            )
            config.save(directory / f"{each.name}.config", context)


def ensure_all(directories: Mapping[Path, Sequence[IdentityFile]], cluster: str, servers: str, now: datetime) -> None:
    """Create the missing keys and identities of a cluster whose files are all here, and write its configurations.

    Args:
        directories: the identities of each directory. The first has the CAs.
        cluster: name of the cluster.
        servers: addresses of the apiservers.
        now: the current time.
    """
    top = next(iter(directories))
    for directory in directories:
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        # Services cannot use expired certificates to renew them.
        renewal.renew_due(directory, now, top)
    authorities = shared_keys(top, f"steersman-{cluster}", now)
    for directory, identities in directories.items():
        issue(directory, identities, authorities, now)
        configure(directory, identities, cluster, servers, top / "ca.crt")
