"""Errors of labs and machines as messages."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from steer.errors import CommandError, report_errors
from steersman._base.mount_table import StillMounted

from component_base.registries import RegistriesError
from host.errors import ClusterError


@contextmanager
def explained() -> Iterator[None]:
    """Convert errors of a lab or a machine to a message and an exit code."""
    with report_errors():
        try:
            yield
        except ClusterError as error:
            raise CommandError(f"{error.heading}{error}") from error
        except (StillMounted, RegistriesError) as error:
            raise CommandError(str(error)) from error
