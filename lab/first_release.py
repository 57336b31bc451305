"""Labs that release 0.1.0 made. They have other addresses, and keep certificates and keys in separate files."""

from __future__ import annotations

from pathlib import Path

from host.errors import ClusterError
from lab import network
from lab.layout import Lab

# Only such labs have this file. It is deleted last, so that an interrupted migration is repeated.
_MARK = "admin.crt"


class LabTooOld(ClusterError):
    """The lab cannot be upgraded while it runs."""

    def __init__(self, lab: Lab) -> None:
        super().__init__(
            f"the cluster {lab.name!r} runs release 0.1.0, whose machines have other addresses, and was left as it "
            f"is; to upgrade it with its objects, which restarts its pods: steer lab stop {lab.name} && "
            f"steer up --name {lab.name}"
        )


def check_stopped(lab: Lab) -> None:
    """Raise `LabTooOld` if that release made the lab, and any of its machines runs."""
    if (lab.pki / _MARK).exists() and any(map(network.processes, network.namespaces(lab.namespace_prefix))):
        raise LabTooOld(lab)


def migrate(lab: Lab) -> None:
    """Remove the network and the identities of such a lab, which its start then creates anew. Idempotent.

    The CA, the other shared keys, the store and the nodes' files stay.

    Raises:
        LabTooOld: it runs. Nothing has been changed.
        CommandFailed: a network namespace cannot be removed.
    """
    if not (lab.pki / _MARK).exists():
        return
    check_stopped(lab)
    for namespace in network.namespaces(lab.namespace_prefix):
        network.remove(namespace)
    for file in _identity_files(lab):
        file.unlink(missing_ok=True)


def _identity_files(lab: Lab) -> list[Path]:
    of_nodes = [f"{prefix}{node.name}" for node in lab.nodes for prefix in ("", "proxy-")]
    names = [*of_nodes, "store", "apiserver", "scheduler", "controllers", "admin"]
    return [lab.pki / f"{name}.{suffix}" for name in names for suffix in ("config", "key", "crt")]
