"""`steer auth`."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import click

from steer import session
from steer.apply import rbac_reconcile
from steer.errors import FAILED, USAGE, CommandError, print_error
from steer.flags.params import Command, Group, dry_run_option, manager_option, result_option
from steer.output import printers
from steer.output.results import ErrorCollector, Results, print_data, print_note
from steer.selection.resources import Target, read_manifests

if TYPE_CHECKING:
    from steersman.client import Api

EPILOG = """\b
Examples:
  steer auth can-i create pods -n default
  steer auth can-i delete deployments.apps/web --as jo
  steer auth can-i get pods --subresource log
  steer auth can-i --list -n default
  steer auth whoami
"""
VERBS = ("get", "list", "watch", "create", "update", "patch", "delete", "deletecollection", "use", "bind", "escalate")


@click.group(cls=Group, epilog=EPILOG)
def command() -> None:
    """Inspect authorization: who you are to the cluster, and what you are allowed to do."""


@command.command("can-i", cls=Command, epilog=EPILOG)
@click.argument("words", nargs=-1, metavar="VERB KIND[/NAME] | VERB /PATH")
@session.namespace_option
@session.all_namespaces_option
@click.option("--subresource", default="", metavar="NAME", help="Subresource, such as log, exec, status or scale.")
@click.option("--list", "everything", is_flag=True, help="List all allowed actions in a namespace.")
@click.option("-q", "--quiet", is_flag=True, help="Print nothing; the exit code is 0 for yes and 1 for no.")
@click.option("--no-headers", is_flag=True, help="Do not print headers with --list.")
@click.pass_context
def can_i(
    ctx: click.Context,
    words: tuple[str, ...],
    namespace: str | None,
    all_namespaces: bool,
    subresource: str,
    everything: bool,
    quiet: bool,
    no_headers: bool,
) -> None:
    """Check whether an action is allowed. The exit code is 1 if it is not."""
    if everything == bool(words):
        raise CommandError("specify a verb and a kind, as in: can-i create pods, or --list", USAGE)

    async def work(api: Api) -> bool:
        if everything:
            await _list(api, not no_headers)
            return True
        answer = await _ask(api, words, "" if all_namespaces else api.namespace, subresource)
        if not quiet:
            printers.write("yes" if answer.allowed else "no")
            if answer.reason and not answer.allowed and sys.stdout.isatty():
                print_note(answer.reason)
        return bool(answer.allowed)

    if not session.run(ctx, namespace, work):
        raise SystemExit(FAILED)


async def _ask(api: Api, words: tuple[str, ...], namespace: str, subresource: str) -> Any:
    from steersman import auth_reviews, kinds
    from steersman.authorization.v1.self_subject_access_review_pb2 import SelfSubjectAccessReview

    review = SelfSubjectAccessReview()
    if len(words) not in (2, 3):
        raise CommandError("specify a verb and a kind, as in: can-i create pods", USAGE)
    verb, what = words[0], words[1]
    if what.startswith("/"):
        review.spec.non_resource_attributes.verb, review.spec.non_resource_attributes.path = verb, what
        return (await auth_reviews.ask(api, review)).status
    plural, _, name = what.partition("/")
    attributes = review.spec.resource_attributes
    attributes.verb, attributes.name = verb, name or (words[2] if len(words) == 3 else "")
    attributes.subresource = subresource
    _warn_about_verb(verb)
    if plural == "*":
        attributes.group, attributes.resource, attributes.namespace = "*", "*", namespace
    else:
        try:
            kind = kinds.by_name(plural)
        except kinds.UnknownKindError:
            # The server may know a kind that this client does not, so ask anyway.
            from steer.errors import unknown_kind

            click.echo(f"warning: {unknown_kind(plural)}", err=True)
            attributes.resource, _, attributes.group = plural.partition(".")
            attributes.namespace = namespace
        else:
            attributes.group, attributes.resource = kind.group, kind.plural
            attributes.namespace = namespace if kind.namespaced else ""
    return (await auth_reviews.ask(api, review)).status


def _warn_about_verb(verb: str) -> None:
    from steer.selection.suggestions import closest

    close = closest(verb, VERBS)
    if verb not in (*VERBS, "*") and close is not None:
        click.echo(f"warning: unknown verb {verb!r}; did you mean {close!r}?", err=True)


async def _list(api: Api, head: bool) -> None:
    from steersman import auth_reviews
    from steersman.authorization.v1.self_subject_rules_review_pb2 import SelfSubjectRulesReview

    review = SelfSubjectRulesReview()
    review.spec.namespace = api.namespace
    status = (await auth_reviews.ask(api, review)).status
    rows = []
    for rule in status.resource_rules:
        for group in rule.api_groups or [""]:
            for resource in rule.resources or [""]:
                name, slash, part = resource.partition("/")
                named = f"{name}.{group}{slash}{part}" if group else resource
                rows.append([named, "[]", _bracketed(rule.resource_names), _bracketed(rule.verbs)])
    for other in status.non_resource_rules:
        rows.append(["", _bracketed(other.non_resource_urls), "[]", _bracketed(other.verbs)])
    printers.write(
        printers.format_table(["Resources", "Non-Resource URLs", "Resource Names", "Verbs"], sorted(rows), head=head)
    )
    if status.incomplete:
        click.echo("warning: the list may be incomplete", err=True)
    if status.evaluation_error:
        print_error(status.evaluation_error)


def _bracketed(values: Iterable[str]) -> str:
    return f"[{' '.join(values)}]"


@command.command(
    "whoami", cls=Command, epilog="\b\nExamples:\n  steer auth whoami\n  steer auth whoami --as jo -o yaml"
)
@result_option
@click.pass_context
def whoami(ctx: click.Context, fmt: str | None) -> None:
    """Print the username, UID and groups that the apiserver authenticated."""

    async def work(api: Api) -> None:
        from steersman import auth_reviews
        from steersman.authentication.v1.self_subject_review_pb2 import SelfSubjectReview
        from steersman.messages import codec

        answer = await auth_reviews.ask(api, SelfSubjectReview())
        if fmt is not None:
            head = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
            print_data({**head, **codec.encode(answer)}, fmt)
            return
        user = answer.status.user_info
        rows = [["Username", user.username]]
        rows += [["UID", user.uid]] if user.uid else []
        rows += [["Groups", _bracketed(user.groups)]] if user.groups else []
        rows += [[f"Extra: {key}", _bracketed(value.items)] for key, value in sorted(user.extra.items())]
        printers.write(printers.format_table(["ATTRIBUTE", "VALUE"], rows))

    session.run(ctx, None, work)


@command.command("reconcile", cls=Command, epilog="\b\nExamples:\n  steer auth reconcile -f roles.yaml")
@session.file_options
@session.namespace_option
@click.option("--remove-extra-permissions", is_flag=True, help="Remove rules that the manifests lack.")
@click.option("--remove-extra-subjects", is_flag=True, help="Remove subjects that the manifests lack.")
@manager_option
@dry_run_option
@result_option
@click.pass_context
def reconcile(
    ctx: click.Context,
    filenames: tuple[str, ...],
    recursive: bool,
    namespace: str | None,
    remove_extra_permissions: bool,
    remove_extra_subjects: bool,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Create the roles and bindings of manifests, or add their missing rules and subjects.

    A binding whose role has changed is deleted and created again. Objects of other kinds are skipped.
    """
    if not filenames:
        raise CommandError("nothing to reconcile: specify -f FILE", USAGE)

    async def reconcile_one(api: Api, target: Target) -> Any:
        from steersman import errors
        from steersman.messages import codec
        from steersman.rules.defaults import rbac

        client, obj, is_dry = api.resource(target.kind), target.manifest, dry_run != "none"
        try:
            live = await target.fetch(api)
        except errors.NotFound:
            return await client.create(obj, field_manager=manager, dry_run=is_dry)
        if target.kind.kind.endswith("Binding"):
            rbac.binding(obj)
        present, wanted = codec.encode(live), codec.encode(obj)
        if rbac_reconcile.is_protected(present):
            print_note(f"warning: {target} is skipped, because its annotation {rbac_reconcile.AUTOUPDATE} is false")
            return live
        if rbac_reconcile.changes_role(present, wanted):
            # Admission comes before the check for an existing name: a refused binding leaves the old one.
            with suppress(errors.AlreadyExists):
                await client.create(obj, dry_run=True)
            await client.delete(live, dry_run=is_dry)
            return obj if is_dry else await client.create(obj, field_manager=manager)
        data = rbac_reconcile.reconciled(
            present, wanted, remove_permissions=remove_extra_permissions, remove_subjects=remove_extra_subjects
        )
        changed = codec.decode(type(live), data)
        return live if changed == live else await client.update(changed, field_manager=manager, dry_run=is_dry)

    async def work(api: Api) -> int:
        results, failures = Results(fmt, dry_run), ErrorCollector()
        for target in read_manifests(api, filenames, recursive=recursive):
            if target.kind.kind in rbac_reconcile.KINDS:
                with failures.collect():
                    results.show(await reconcile_one(api, target), "reconciled")
        results.close()
        return failures.code

    raise SystemExit(session.run(ctx, namespace, work))
