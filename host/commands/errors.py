"""Errors of a machine as messages."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from steer.errors import CommandError, report_errors


@contextmanager
def explained() -> Iterator[None]:
    """Convert errors of a machine to a message and an exit code."""
    from component_base.certificates.certificate_requests import RequestRefusedError
    from host.addons.catalog import AddonError
    from host.archive import BackupError
    from host.lock import Locked
    from host.membership.discovery import WrongCluster
    from host.membership.join import JoinRefused
    from host.membership.join_token import InvalidJoinToken
    from host.membership.shared_keys import KeysUnavailable
    from host.requirements import RequirementsMissing
    from host.restart import RestartRefused
    from host.runtime.images import ImageSourceError
    from host.runtime.registries import RegistriesError
    from host.settings import SettingsError
    from host.startup import StartFailed
    from host.subprocesses import CommandFailed

    with report_errors():
        try:
            yield
        except RequirementsMissing as error:
            lines = "\n".join(f"  {what}" for what in error.missing)
            raise CommandError(f"missing requirements:\n{lines}") from error
        except InvalidJoinToken as error:
            raise CommandError(f"this is not a join token: {error}") from error
        except WrongCluster as error:
            raise CommandError(f"the cluster of this token does not answer:\n{error}") from error
        except (
            AddonError,
            BackupError,
            CommandFailed,
            ImageSourceError,
            JoinRefused,
            KeysUnavailable,
            Locked,
            RegistriesError,
            RestartRefused,
            SettingsError,
            StartFailed,
        ) as error:
            raise CommandError(str(error)) from error
        except RequestRefusedError as error:
            raise CommandError(f"the cluster refused a certificate: {error}") from error
