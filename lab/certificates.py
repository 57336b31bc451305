"""Certificates of a lab.

pki/                    certificates of the control planes, renewed by their controllers
machines/n1/pki/        certificates of a node, renewed by its agents through the API
"""

from __future__ import annotations

from datetime import datetime
from pathlib import Path

from steersman import config
from steersman.config import Context

from component_base.certificates import renewal
from host.certificates import configure, control_identities, issue, node_identities, shared_keys
from lab.layout import SERVICE_CIDR, Lab


def ensure(lab: Lab, now: datetime) -> None:
    """Create missing CAs, identities, keys and client configurations; existing ones stay.

    Keys are readable by root only. Names are Kubernetes'.
    """
    folder = lab.pki
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    for each in (folder, *(node.pki for node in lab.nodes)):
        # Renew due certificates now, because services cannot use expired ones to renew themselves.
        renewal.renew_due(each, now, folder)
    authorities = shared_keys(folder, f"steersman-{lab.name}", now)
    issue(
        folder, control_identities([str(control.address) for control in lab.controls], SERVICE_CIDR), authorities, now
    )
    for name in ("scheduler", "controllers", "cloud-controllers", "ingress", "kube-api"):
        configure(folder, name, lab.name, lab.apiservers, folder / "ca.crt")
    for node in lab.nodes:
        node.pki.mkdir(mode=0o700, parents=True, exist_ok=True)
        issue(node.pki, node_identities(node.name, [str(node.address)]), authorities, now)
        for name in ("nodeagent", "netproxy", "dns"):
            configure(node.pki, name, lab.name, lab.apiservers, folder / "ca.crt")


def files(lab: Lab) -> list[renewal.CertificateFile]:
    """Return all certificates of a lab, with the CAs that can renew them."""
    authorities = renewal.read_authorities(lab.pki)
    return [
        file for folder in (lab.pki, *(node.pki for node in lab.nodes)) for file in renewal.read(folder, authorities)
    ]


def admin_context(lab: Lab) -> Context:
    """Return the administrator's client configuration. It contains paths of certificates, which are renewed."""
    identity = lab.pki / "admin.pem"
    return Context(
        name=lab.name,
        server=lab.sockets("apiserver"),
        server_name="apiserver",
        authority=lab.pki / "ca.crt",
        certificate=identity,
        key=identity,
        scheduler=lab.sockets("scheduler"),
    )


def write_admin(lab: Lab, path: Path) -> None:
    """Add the lab to the user's configuration file and make it the current context."""
    config.save(path, admin_context(lab))
