"""`steer store`: backup, restore, the history of a key, and the members."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click
import grpc
from etcd.kv_pb2 import Event
from etcd.rpc_pb2 import Member
from steer.errors import CommandError
from steersman._base import formats
from steersman.server.tls import TLSFileError, channel_credentials

from store.config import MemberURL, StoreConfigError, parse_initial_cluster
from store.maintenance import maintenance_client, transfer
from store.maintenance.restore import BUMP, restore
from store.raft.log.fsync import DataCorrupt

_FILE = click.Path(path_type=Path)
# A busy emulated machine needs many seconds for the TLS handshake, and silence counts as an accident.
STATUS_TIMEOUT_S = 20.0
LOCAL = "http://127.0.0.1:2379"
# Configuration of a machine with a control plane.
MACHINE = Path("/etc/steersman")


@click.group()
@click.option(
    "--endpoint",
    help="Client URL of a member.  [default: that of this machine or the simulated cluster, otherwise http://127.0.0.1:2379]",
)
@click.option("--cacert", type=_FILE, help="CA of the member's certificate (PEM).")
@click.option("--cert", type=_FILE, help="Client certificate (PEM).")
@click.option("--key", type=_FILE, help="Private key of the client certificate (PEM).")
@click.pass_context
def store(
    context: click.Context, endpoint: str | None, cacert: Path | None, cert: Path | None, key: Path | None
) -> None:
    """Back up and restore the store; show the history of a key; list and change the members."""
    known = None if endpoint else _member_of_simulation(context) or _member_of_machine()
    context.obj = known or (endpoint or LOCAL, cacert, cert, key)


def _member_of_simulation(context: click.Context) -> tuple[str, Path, Path, Path] | None:
    """Return the same as `_member_of_machine` if the current context is that of a simulated cluster."""
    from steer import session
    from steersman import config

    from host.plan.common_flags import STORE_PORT
    from lab.layout import LayoutError
    from lab.simulated import ports, state

    flags = session.global_options_of(context)
    try:
        current = config.load(flags.config, flags.context)
        lab = state.locate(current.name)
    except (config.ConfigError, LayoutError):
        return None
    if current.authority != lab.pki / "ca.crt" or (simulation := state.read(lab)) is None:
        return None
    identity = lab.pki / "apiserver-store-client.pem"
    return f"https://{ports.address(simulation, STORE_PORT)}", lab.pki / "store-ca.crt", identity, identity


def _member_of_machine() -> tuple[str, Path, Path, Path] | None:
    """Return the URL of the member that `steer init` or `steer join` has made here, with the files for it."""
    authority, identity = MACHINE / "pki" / "store-ca.crt", MACHINE / "pki" / "apiserver-store-client.pem"
    try:
        settings = json.loads((MACHINE / "machine.json").read_text())
        formats.MACHINE_SETTINGS.check(settings.get("format_version"), MACHINE / "machine.json")
        address = settings["address"]
    except (OSError, ValueError, KeyError, AttributeError):
        return None
    return (f"https://{address}:2379", authority, identity, identity) if identity.exists() else None


def _channel(context: click.Context) -> grpc.Channel:
    url, authority, certificate, key = context.obj
    try:
        endpoint = MemberURL.parse(url)
        credentials = channel_credentials(authority, certificate, key) if endpoint.secure else None
    except (StoreConfigError, TLSFileError) as error:
        raise CommandError(str(error)) from error
    return maintenance_client.channel(endpoint.address, credentials)


def _refused(error: grpc.RpcError, url: str) -> CommandError:
    details = getattr(error, "details", None)
    return CommandError(f"{url}: {details() if details else error}")


@store.command()
@click.argument("file", type=_FILE)
@click.option(
    "--data-dir",
    type=_FILE,
    help="Read the data of a stopped member, to the end of its log; exit status 65: it is corrupt.",
)
@click.pass_context
def snapshot(context: click.Context, file: Path, data_dir: Path | None) -> None:
    """Save a backup of a member to FILE."""
    if data_dir is not None:
        from store.data_dir import DataDirInUse
        from store.maintenance import offline_backup

        try:
            click.echo(f"{file}: revision {offline_backup.save(data_dir, file)}")
        except DataCorrupt as error:
            raise CommandError(str(error), os.EX_DATAERR) from error
        except (DataDirInUse, OSError) as error:
            raise CommandError(str(error)) from error
        return
    with _channel(context) as member:
        try:
            size = maintenance_client.save(member, file)
        except grpc.RpcError as error:
            raise _refused(error, context.obj[0]) from error
        except (DataCorrupt, OSError) as error:
            raise CommandError(str(error)) from error
    click.echo(f"{file}: {size} bytes")


@store.command("restore")
@click.argument("file", type=_FILE)
@click.option("--data-dir", type=_FILE, required=True, help="Data directory to create; must not contain a member.")
@click.option("--name", default="default", show_default=True, help="Name of the new member.")
@click.option("--initial-cluster", help="Peer URLs of all members, NAME=URL,... (default: a single member).")
@click.option(
    "--initial-cluster-token",
    default="etcd-cluster",
    show_default=True,
    help="Token of the new cluster; the same for all members.",
)
@click.option("--bump-revision", type=int, default=BUMP, show_default=True, help="Number to add to the revision.")
@click.option("--min-revision", type=int, default=0, help="Lowest revision of the new cluster.")
def restore_command(
    file: Path,
    data_dir: Path,
    name: str,
    initial_cluster: str | None,
    initial_cluster_token: str,
    bump_revision: int,
    min_revision: int,
) -> None:
    """Create the data directory of a member of a new cluster from the backup in FILE."""
    try:
        cluster = parse_initial_cluster(initial_cluster or f"{name}=http://127.0.0.1:2380")
        if name not in cluster:
            raise CommandError(f"--initial-cluster does not name {name!r}")
        identity = restore(
            file,
            data_dir,
            name=name,
            cluster=cluster,
            token=initial_cluster_token,
            bump=bump_revision,
            revision_min=min_revision,
        )
    except (StoreConfigError, DataCorrupt, OSError) as error:
        raise CommandError(str(error)) from error
    click.echo(f"{data_dir}: member {identity.member_id:x} of cluster {identity.cluster_id:x}")


@store.command()
@click.argument("key")
@click.pass_context
def history(context: click.Context, key: str) -> None:
    """Show the revisions of KEY since the last compaction."""
    with _channel(context) as member:
        try:
            for event in maintenance_client.history(member, key.encode()):
                click.echo(_line(event))
        except grpc.RpcError as error:
            raise _refused(error, context.obj[0]) from error


@store.command()
@click.pass_context
def alarms(context: click.Context) -> None:
    """Show the alarms, such as full disks, with their remedies. Prints nothing if there are none."""
    with _answering(context) as member:
        for line in maintenance_client.alarms(member):
            click.echo(line)


@store.command()
@click.pass_context
def status(context: click.Context) -> None:
    """Print the leader, revision and members that one member knows, as JSON. Needs no quorum."""
    with _answering(context) as channel:
        found = maintenance_client.status(channel, STATUS_TIMEOUT_S)
        members = [] if found.isLearner else maintenance_client.known_members(channel)
    shown = {
        "id": f"{found.header.member_id:x}",
        "cluster": f"{found.header.cluster_id:x}",
        "leader": f"{found.leader:x}" if found.leader else "",
        "isLearner": found.isLearner,
        "revision": found.header.revision,
        "raftIndex": found.raftIndex,
        "members": [_describe(member) for member in members],
    }
    click.echo(json.dumps(shown, indent=2))


@store.command()
@click.argument("revision", type=click.IntRange(1))
@click.pass_context
def advance(context: click.Context, revision: int) -> None:
    """Raise the revision above REVISION, and compact the store, so that clients of a restored etcd list again."""
    with _answering(context) as channel:
        transfer.advance(channel, revision)


def _line(event: Event) -> str:
    if event.type == Event.DELETE:
        return f"{event.kv.mod_revision}\tdeleted"
    value = event.kv.value
    shown = value.decode(errors="backslashreplace")
    return f"{event.kv.mod_revision}\tversion {event.kv.version}\t{len(value)} bytes\t{shown[:200]}"


@store.command("export", epilog="\b\nExamples:\n  steer store --endpoint https://10.0.0.1:2379 ... export keys.export")
@click.argument("file", type=_FILE)
@click.pass_context
def export_command(context: click.Context, file: Path) -> None:
    """Write all keys to FILE, for steer store import. Works with etcd too.

    Stop the apiservers before: what they write later is not in the file.
    """
    with _answering(context) as channel:
        try:
            count = transfer.export(channel, file)
        except (transfer.TransferRefused, OSError) as error:
            raise CommandError(str(error)) from error
    click.echo(f"{file}: {count} keys")


@store.command("import", epilog="\b\nExamples:\n  steer store --endpoint http://127.0.0.1:2379 import keys.export")
@click.argument("file", type=_FILE)
@click.pass_context
def import_command(context: click.Context, file: Path) -> None:
    """Write the keys of FILE into an empty store. Works with etcd too."""
    with _answering(context) as channel:
        try:
            count = transfer.import_keys(channel, file)
        except (transfer.TransferRefused, DataCorrupt, OSError) as error:
            raise CommandError(str(error)) from error
    click.echo(f"imported {count} keys")


@store.group("member")
def member_group() -> None:
    """List, add, promote, update and remove members."""


@contextmanager
def _answering(context: click.Context) -> Iterator[grpc.Channel]:
    """Open a channel to the member; convert its errors."""
    with _channel(context) as channel:
        try:
            yield channel
        except grpc.RpcError as error:
            raise _refused(error, context.obj[0]) from error


def _describe(member: Member) -> dict[str, object]:
    return {
        "id": f"{member.ID:x}",
        "name": member.name,
        "peerURLs": list(member.peerURLs),
        "clientURLs": list(member.clientURLs),
        "isLearner": member.isLearner,
    }


def _member_id(text: str) -> int:
    try:
        return int(text, 16)
    except ValueError:
        raise CommandError(f"{text!r} is not the ID of a member; steer store member list shows them") from None


@member_group.command("list")
@click.option("-o", "--output", type=click.Choice(["json"]), help="Output format.")
@click.pass_context
def list_members(context: click.Context, output: str | None) -> None:
    """List the members."""
    with _answering(context) as channel:
        members = [_describe(member) for member in maintenance_client.members(channel)]
    if output:
        click.echo(json.dumps(members, indent=2))
        return
    from steer.output import printers

    rows = [
        [
            str(each["id"]),
            str(each["name"]) or "(not started)",
            ",".join(map(str, each["peerURLs"])),  # type: ignore[call-overload]
            "learner" if each["isLearner"] else "voter",
        ]
        for each in members
    ]
    click.echo(printers.format_table(["ID", "NAME", "PEER URL", "ROLE"], rows))


@member_group.command("add")
@click.argument("peer_url")
@click.option("--learner", is_flag=True, help="Add it without a vote; it gets one with: steer store member promote.")
@click.pass_context
def add_member(context: click.Context, peer_url: str, learner: bool) -> None:
    """Add a member with PEER_URL, to be started afterwards with --initial-cluster-state=existing."""
    with _answering(context) as channel:
        click.echo(f"{maintenance_client.add_member(channel, peer_url, is_learner=learner).ID:x}")


@member_group.command("promote")
@click.argument("identifier", metavar="ID")
@click.pass_context
def promote_member(context: click.Context, identifier: str) -> None:
    """Give a learner that has caught up a vote."""
    with _answering(context) as channel:
        maintenance_client.promote_member(channel, _member_id(identifier))


@member_group.command("update")
@click.argument("identifier", metavar="ID")
@click.argument("peer_url")
@click.pass_context
def update_member(context: click.Context, identifier: str, peer_url: str) -> None:
    """Record the new PEER_URL of a member."""
    with _answering(context) as channel:
        maintenance_client.update_member(channel, _member_id(identifier), peer_url)


@member_group.command("remove")
@click.argument("identifier", metavar="ID")
@click.pass_context
def remove_member(context: click.Context, identifier: str) -> None:
    """Remove a member for ever."""
    with _answering(context) as channel:
        maintenance_client.remove_member(channel, _member_id(identifier))
