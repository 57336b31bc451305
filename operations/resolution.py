"""From `--name` and the context to the cluster that a command acts on. No other code looks for one."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path

import click
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from steer import session
from steer.errors import USAGE, CommandError
from steersman import config
from steersman._base.formats import UnsupportedFormat
from steersman.server import logs

from host import settings
from host.commands.admin import config_path
from lab import layout, state_file
from lab.commands.lab import ssh_driver, virtual_driver
from lab.drivers import virtual
from lab.remote import known_labs
from lab.simulated import state as simulated
from operations import choice
from operations.choice import AmbiguousCluster, Candidate, ContextFacts, Effect, Kind, NoSuchCluster
from operations.cluster import Cluster
from operations.installed import InstalledCluster
from operations.namespace_lab import NamespaceLab
from operations.remote_lab import RemoteLab
from operations.simulated_lab import SimulatedLab


def resolve(ctx: click.Context, name: str | None, effect: Effect, kinds: Collection[Kind] = tuple(Kind)) -> Cluster:
    """Return the cluster that a command means, as `choice.choose` decides.

    Raises:
        NoSuchCluster: there is none.
        CommandError: there are two, or the user may not read its files.
        ConfigError: `--context` names a missing context.
    """
    return _open(ctx, identify(ctx, name, effect, kinds))


def identify(ctx: click.Context, name: str | None, effect: Effect, kinds: Collection[Kind]) -> Candidate:
    """Return the name and kind of that cluster, even if its files are damaged. Raises as `resolve`."""
    context = _context(ctx)
    here = _candidates(ctx)
    try:
        chosen = choice.choose(name, context, here, kinds, effect)
    except AmbiguousCluster as error:
        raise CommandError(str(error), USAGE) from error
    except NoSuchCluster:
        if Kind.INSTALLED in kinds:
            # The name may be in settings that cannot be read, which is the better message.
            _read_machine()
        raise
    if name is None and context is not None and chosen != choice.cluster_of(context, here):
        click.echo(f"warning: using the cluster {chosen.name!r} of this computer, not {context.name!r}", err=True)
    return chosen


def resolve_if_here(ctx: click.Context) -> Cluster | None:
    """Return the cluster of the context, or else the installed one; None on a mere client. Raises as `resolve`."""
    if current := choice.cluster_of(_context(ctx), _candidates(ctx)):
        return _open(ctx, current)
    machine = _read_machine() if os.geteuid() == 0 else None
    return None if machine is None else InstalledCluster(machine)


def _open(ctx: click.Context, chosen: Candidate) -> Cluster:
    # Hide the SDK's retries.
    logs.configure("steer", level="error")
    path = config_path(ctx)
    match chosen.kind:
        case Kind.NAMESPACES if known := state_file.read(layout.Lab(chosen.name)):
            return NamespaceLab(*known, path)
        case Kind.SIMULATED if simulation := simulated.read(simulated.locate(chosen.name)):
            return SimulatedLab(simulation, path)
        case Kind.VIRTUAL if driver := virtual_driver(ctx, chosen.name):
            return RemoteLab(driver, path)
        case Kind.INSTALLED if machine := _read_machine():
            return InstalledCluster(machine)
        case Kind.SSH:
            return RemoteLab(ssh_driver(ctx, known_labs.file_of(path, chosen.name)), path)
    raise CommandError(f"cannot read the files of the cluster {chosen.name!r}; try sudo")


def _read_machine() -> settings.MachineSettings | None:
    try:
        return settings.read()
    except PermissionError as error:
        raise CommandError(f"cannot read {settings.FILE}: {error.strerror}; try sudo") from error


def _candidates(ctx: click.Context) -> list[Candidate]:
    found = list(_labs())
    with suppress(OSError, settings.SettingsError, UnsupportedFormat):
        if machine := settings.read():
            found.append(Candidate(machine.cluster.name, Kind.INSTALLED, _keys(settings.PKI / "ca.crt")))
    for name in known_labs.names(config_path(ctx)):
        keys: frozenset[bytes] = frozenset()
        with suppress(config.ConfigError):
            keys = _keys(config.load(config_path(ctx), name).authority)
        # This machine may be one of the lab's.
        if Candidate(name, Kind.INSTALLED, keys) not in found:
            found.append(Candidate(name, Kind.SSH, keys))
    return found


def _labs() -> Iterator[Candidate]:
    bases = {layout.base_directory(), *([layout.base_of_user()] if os.geteuid() != 0 else [])}
    for home in sorted(home for base in bases if os.access(base, os.R_OK) for home in base.iterdir()):
        with suppress(layout.LayoutError):
            lab = layout.Lab(home.name, base=home.parent)
            if os.access(lab.state, os.F_OK):
                yield Candidate(lab.name, Kind.NAMESPACES, _keys(lab.pki / "ca.crt"))
            elif simulated.exists(lab):
                yield Candidate(lab.name, Kind.SIMULATED, _keys(lab.pki / "ca.crt"))
            elif os.access(home / virtual.FILE, os.F_OK):
                yield Candidate(lab.name, Kind.VIRTUAL)


def _context(ctx: click.Context) -> ContextFacts | None:
    flags = session.global_options_of(ctx)
    try:
        context = config.load(flags.config, flags.context)
    except (config.ConfigError, UnsupportedFormat):
        if flags.context:
            raise
        return None
    return ContextFacts(context.name, _keys(context.authority), is_explicit=bool(flags.context))


def _keys(authority: Path | bytes | None) -> frozenset[bytes]:
    """Return the public keys of some CAs, which stay when their certificates are renewed."""
    try:
        pem = authority.read_bytes() if isinstance(authority, Path) else authority
        found = x509.load_pem_x509_certificates(pem or b"")
    except (OSError, ValueError):
        return frozenset()
    return frozenset(each.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo) for each in found)
