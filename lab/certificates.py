"""Certificates of a lab.

pki/                    certificates of the control planes, renewed by their controllers
machines/n1/pki/        certificates of a node, renewed by its agents through the API
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from pathlib import Path

from steersman import config
from steersman.config import Context

from host import certificates
from host.plan import identities
from host.plan.cluster_settings import ClusterSettings
from lab.layout import Lab


def ensure(lab: Lab, now: datetime) -> None:
    """Create missing CAs, identities, keys and client configurations; existing ones stay."""
    # All labs have the default networks.
    control = identities.of_control_plane(ClusterSettings(), [str(each.address) for each in lab.controls])
    nodes = {node.pki: identities.of_node(node.name, [str(node.address)]) for node in lab.nodes}
    certificates.ensure_all({lab.pki: control, **nodes}, lab.name, lab.apiservers, now)


def admin_context(lab: Lab) -> Context:
    """Return the administrator's client configuration."""
    return certificates.client_context(lab.pki, "admin", lab.name, lab.sockets("apiserver"), lab.sockets("scheduler"))


def write_admin(lab: Lab, path: Path, gateway: str = "") -> None:
    """Add the lab to the user's configuration file and make it the current context."""
    config.save(path, replace(admin_context(lab), gateway=gateway))
