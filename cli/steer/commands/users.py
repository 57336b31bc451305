"""`steer users`."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

import click

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import DURATION, Command, Group
from steer.output import printers
from steer.output.results import ErrorCollector, print_note
from steer.session import F
from steer.users import NAMESPACE

if TYPE_CHECKING:
    from steersman.client import Api

    from steer.users.accounts import Binding
    from steer.users.files import Files

LIFETIME_MIN_S = 600
LIFETIME_MAX_S = 3650 * 86400
# A name also serves as that of a namespace and of files.
_NAME = re.compile(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")
EXAMPLES = """\b
Examples:
  steer users add ann --role edit -n shop
  steer users add bob eve --role edit --own-namespace --quota cpu=2,memory=4Gi
  steer users add auditor --role view -A --expires 7d
"""


def _check_names(_ctx: click.Context, _param: click.Parameter, names: tuple[str, ...]) -> tuple[str, ...]:
    for name in names:
        if name == "default":
            raise CommandError("the name default is reserved; choose another", USAGE)
        if not _NAME.fullmatch(name):
            raise CommandError(f"invalid name {name!r}; use up to 63 lower-case letters, digits and inner '-'", USAGE)
    return tuple(dict.fromkeys(names))


def _check_lifetime(_ctx: click.Context, _param: click.Parameter, seconds: float) -> int:
    if not LIFETIME_MIN_S <= seconds <= LIFETIME_MAX_S:
        raise CommandError("--expires must be between 10m and 3650d", USAGE)
    return int(seconds)


_names = click.argument("names", nargs=-1, required=True, metavar="NAME...", callback=_check_names)


def _file_options(function: F) -> F:
    expires = click.option(
        "--expires",
        "lifetime_s",
        type=DURATION,
        default="365d",
        show_default=True,
        callback=_check_lifetime,
        help="Time until the files become invalid.",
    )
    directory = click.option(
        "--directory",
        type=click.Path(file_okay=False, path_type=Path),
        default=".",
        help="Directory for NAME.config and NAME.kubeconfig.  [default: the current one]",
    )
    server = click.option(
        "--server", default="", metavar="HOST[:PORT]", help="Address of the apiserver in the files.  [default: yours]"
    )
    return expires(directory(server(function)))


@click.group(cls=Group, epilog=f"{EXAMPLES}  steer users list\n  steer users remove bob\n")
def command() -> None:
    """Add, list and remove the people who use the cluster."""


@command.command(cls=Command, epilog=EXAMPLES)
@_names
@click.option("--role", required=True, metavar="NAME", help="The role: view, edit, admin, or one of your own.")
@click.option("-n", "--namespace", metavar="NAME", help="Namespace in which the role applies; created if missing.")
@click.option("--own-namespace", is_flag=True, help="Create a namespace for each person, with the person's name.")
@click.option("-A", "--all-namespaces", is_flag=True, help="Give the role in the whole cluster.")
@click.option("--quota", multiple=True, metavar="RESOURCE=AMOUNT", help="Quota of the namespace, as cpu=2,pods=10.")
@click.option(
    "--pod-security",
    type=click.Choice(["privileged", "baseline", "restricted"]),
    help="Level that the namespace enforces.  [default: baseline in a new one]",
)
@_file_options
@click.pass_context
def add(
    ctx: click.Context,
    *,
    names: tuple[str, ...],
    role: str,
    namespace: str | None,
    own_namespace: bool,
    all_namespaces: bool,
    quota: tuple[str, ...],
    pod_security: str | None,
    lifetime_s: int,
    directory: Path,
    server: str,
) -> None:
    """Add people, and write two files for each.

    NAME.config serves steer, the SDK and the dashboard, and NAME.kubeconfig serves kubectl. Both contain the person's
    token, so hand them over like passwords.
    """
    from steer.generators import pairs
    from steer.users import accounts, executor

    if bool(namespace) + own_namespace + all_namespaces != 1:
        raise CommandError("say where the role applies, with one of -n NAMESPACE, --own-namespace and -A", USAGE)
    if all_namespaces and (quota or pod_security):
        raise CommandError("--quota and --pod-security need -n NAMESPACE or --own-namespace", USAGE)
    if namespace == NAMESPACE:
        raise CommandError(f"a role in {namespace} would reach the accounts of all people; choose another", USAGE)
    hard = pairs(quota, "--quota")

    async def work(api: Api) -> int:
        files = await _files(ctx, api, directory, server)
        bound = accounts.by_person(await executor.read_bindings(api))
        failures = ErrorCollector()
        for name in names:
            where = name if own_namespace else namespace or ""
            access = executor.Access(role, where, own_namespace, hard, pod_security or "")
            with failures.collect():
                await executor.add(api, name, access, lifetime_s, files, bound.get(name, ()))
                _report(f"{name} added as {role} in {where or 'the whole cluster'}", files, name, lifetime_s)
        return failures.code

    raise SystemExit(session.run(ctx, None, work))


@command.command(cls=Command, epilog="\b\nExamples:\n  steer users renew ann --expires 90d")
@_names
@_file_options
@click.pass_context
def renew(ctx: click.Context, names: tuple[str, ...], lifetime_s: int, directory: Path, server: str) -> None:
    """Write new files for people, and revoke their old ones. They keep their roles."""
    from steer.users import accounts, executor

    async def work(api: Api) -> int:
        files = await _files(ctx, api, directory, server)
        bindings = await executor.read_bindings(api)
        bound = accounts.by_person(bindings)
        failures = ErrorCollector()
        for name in names:
            _warn_of_other_tokens(name, bound.get(name, ()), bindings)
            with failures.collect():
                await executor.renew(api, name, lifetime_s, files, bound.get(name, ()))
                _report(f"{name} renewed", files, name, lifetime_s)
        return failures.code

    raise SystemExit(session.run(ctx, None, work))


@command.command("list", cls=Command, epilog="\b\nExamples:\n  steer users list\n  steer users list -o json")
@click.option("-o", "--output", "fmt", type=click.Choice(["json", "yaml"]), help="Output format.")
@click.pass_context
def list_users(ctx: click.Context, fmt: str | None) -> None:
    """List people, with their roles and the expiry of their files."""
    from steer.users import accounts, executor

    async def work(api: Api) -> None:
        bound = accounts.by_person(await executor.read_bindings(api))
        people = filter(accounts.is_person, await api.serviceaccounts.list(namespace=NAMESPACE))
        expiries = {each.metadata.name: each.metadata.annotations[accounts.EXPIRES] for each in people}
        now = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"
        data = []
        rows = []
        for name in sorted({*expiries, *bound}):
            expires = expiries.get(name, "")
            status = "Revoked" if not expires else "Expired" if expires <= now else "Active"
            own = bound.get(name, [])
            roles = [{"role": each.role_ref.name, "namespace": each.metadata.namespace} for each in own]
            data.append({"name": name, "status": status, "expires": expires, "roles": roles})
            rows.append([name, status, expires or "-", ", ".join(map(accounts.describe_role, own)) or "<none>"])
        if fmt is not None:
            printers.write(printers.format_data(data, fmt))
        elif rows:
            printers.write(printers.format_table(["NAME", "STATUS", "EXPIRES", "ROLES"], rows))
        else:
            print_note("No users found; steer users add adds one")

    session.run(ctx, None, work)


@command.command(cls=Command, epilog="\b\nExamples:\n  steer users remove bob eve")
@_names
@click.pass_context
def remove(ctx: click.Context, names: tuple[str, ...]) -> None:
    """Remove people: their files become invalid, their open streams end, and they lose all roles.

    Their namespaces stay, with all objects and data.
    """
    from steer.users import accounts, executor

    async def work(api: Api) -> int:
        bindings = await executor.read_bindings(api)
        bound = accounts.by_person(bindings)
        failures = ErrorCollector()
        for name in names:
            _warn_of_other_tokens(name, bound.get(name, ()), bindings)
            with failures.collect():
                await executor.remove(api, name, bound.get(name, ()))
                printers.write(f"{name} removed")
        return failures.code

    raise SystemExit(session.run(ctx, None, work))


async def _files(ctx: click.Context, api: Api, directory: Path, server: str) -> Files:
    from steersman.rules.services import kube_api

    from steer.users.files import Files, addresses

    context = session.load_context(ctx, None)
    authority = context.authority.read_bytes() if isinstance(context.authority, Path) else context.authority
    if not authority:
        raise CommandError(f"context {context.name} has no certificate authority; choose another with --context")
    selector = f"metadata.name={kube_api.SERVICE}"
    slices = await api.endpointslices.list(namespace=kube_api.NAMESPACE, field_selector=selector)
    port = next((port.port for each in slices for port in each.ports if port.name == kube_api.PORT_NAME), 0)
    found = addresses(context, server, port)
    if not port:
        print_note(f"note: the files for kubectl work once you have run {kube_api.REMEDY}")
    if not server and found.apiservers[0].is_loopback:
        print_note(f"note: the files have the address {found.apiservers[0].host}, which works only on this machine")
    return Files(directory, context.name.rpartition("@")[2], found, authority)


def _report(text: str, files: Files, name: str, lifetime_s: int) -> None:
    expires = datetime.now(UTC) + timedelta(seconds=lifetime_s)
    printers.write(f"{text}, until {expires:%Y-%m-%d %H:%M} UTC: {', '.join(map(str, files.paths(name)))}")


def _warn_of_other_tokens(name: str, own: Sequence[Binding], bindings: Sequence[Binding]) -> None:
    from steer.users import accounts

    for namespace in sorted({each.metadata.namespace for each in own if each.role_ref.name != "view"}):
        if not namespace:
            print_note(f"warning: {name} may have created other credentials with a role in the whole cluster")
        elif reachable := accounts.accounts_with_roles(bindings, namespace):
            print_note(
                f"warning: {name} may have tokens of these service accounts in {namespace}, which have roles: "
                f"{', '.join(reachable)}; delete and recreate an account to revoke its tokens"
            )
