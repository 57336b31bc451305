"""The operations on a cluster. `lab.drivers.driver` is the other interface: it provides machines."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from pathlib import Path

import click

from host.doctor.cluster_checks import Report
from host.doctor.finding import Finding
from lab.drivers.driver import Driver


class Cluster(ABC):
    """A cluster that this machine can operate.

    Operations print their results for people. They raise ClusterError, CommandError, ApiError or OSError.
    """

    @property
    @abstractmethod
    def name(self) -> str:
        """Name of the cluster."""

    @abstractmethod
    def driver(self) -> Driver:
        """Return the driver of its machines."""

    def show_status(self) -> bool:
        """Print the services and the store's alarms; return whether all is healthy."""
        status = self.driver().status()
        click.echo(status.text)
        return status.is_healthy

    @abstractmethod
    def save_backup(self, file: Path) -> int:
        """Save objects, keys and settings to a new file on this machine; return its size."""

    @abstractmethod
    def show_addons(self) -> None:
        """Print all addons with their states."""

    @abstractmethod
    def change_addons(self, *, enable: Sequence[str] = (), disable: Sequence[str] = ()) -> None:
        """Enable and disable addons on all control planes."""

    @abstractmethod
    def show_certificates(self) -> None:
        """Print the certificates."""

    @abstractmethod
    def renew_certificates(self, names: Sequence[str]) -> None:
        """Renew the named certificates, or else all but the CAs."""

    @abstractmethod
    def check_machines(self) -> Iterator[Finding]:
        """Check the machines and their services, without the API."""

    @abstractmethod
    async def check_through_api(self, nodes: Sequence[str], report: Report) -> None:
        """Check the cluster with the credentials that this machine has for it, and the data path on some nodes."""
