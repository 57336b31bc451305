"""`steer set`: parts of pod templates, selectors of Services, and subjects of bindings."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

import click
from steersman.client import Api

from steer import session
from steer.edit.conditional_patch import patch_if_unchanged
from steer.edit.local_edit import edit_locally, local_option
from steer.errors import USAGE, CommandError
from steer.flags import edits
from steer.flags.params import Group, dry_run_option, manager_option, result_option
from steer.generators import access, pair
from steer.output import printers
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import ResourceArgs, Target, resolve, resource_options

if TYPE_CHECKING:
    from google.protobuf.message import Message
    from steersman.core.v1 import ConfigMap, EnvVar, PodSpec, PodTemplateSpec, Secret

EPILOG = """\b
Examples:
  steer set image deploy/web web=shop/web:2         set the image of container web
  steer set image deploy/web '*=shop/web:2'         set the image of all containers
  steer set env deploy/web LEVEL=debug OLD-         set one variable, remove another
  steer set env deploy/web --from secret/db --prefix DB_
  steer set env deploy/web --list
  steer set resources deploy/web --limits cpu=1,memory=512Mi --requests cpu=100m
  steer set serviceaccount deploy/web robot
"""

# Modifies an object in place.
Edit = Callable[[Target, Any], None]


@click.group(cls=Group, epilog=EPILOG)
def command() -> None:
    """Set images, environment variables, resources and service accounts of workloads; selectors; subjects."""


def _options(function: Callable[..., None]) -> Callable[..., None]:
    """Add the flags that all subcommands share."""
    function = local_option(dry_run_option(result_option(click.pass_context(function))))
    return resource_options()(session.namespace_option(manager_option(function)))


_container_option = click.option(
    "-c",
    "--containers",
    default="*",
    show_default=True,
    metavar="NAME",
    help="Names of the containers to change, with * as wildcard.",
)


def _apply(ctx: click.Context, choice: ResourceArgs, verb: str, edit: Edit, version: str = "", **flags: Any) -> None:
    """Edit all selected objects; with a `version`, only that resourceVersion."""
    fmt, dry_run, manager = flags["fmt"], flags["dry_run"], flags["manager"]

    def decide(target: Target, obj: Message) -> dict[str, Any]:
        from steersman.messages import codec

        from steer.edit.merge_patch import create_patch

        after = type(obj)()
        after.CopyFrom(obj)
        edit(target, after)
        return create_patch(codec.encode(obj), codec.encode(after))

    async def work(api: Api) -> int:
        results, failures = Results(fmt, dry_run), ErrorCollector()
        for target in await resolve(api, choice):
            with failures.collect():
                obj, was_changed = await patch_if_unchanged(
                    api, target, partial(decide, target), manager=manager, dry_run=dry_run, version=version
                )
                results.show(obj, f"{verb} updated" if was_changed else "unchanged")
        results.close()
        return failures.code

    if flags["local"]:
        raise SystemExit(edit_locally(choice, decide, f"{verb} updated", fmt, dry_run))
    raise SystemExit(session.run(ctx, flags["namespace"], work))


def _pod_spec(target: Target, obj: Message) -> PodSpec:
    from steersman.rules.pods.pod_security import template_of

    template: PodTemplateSpec | None = template_of(target.kind.kind, obj)
    if template is None:
        raise CommandError(f"{target}: {target.kind.plural} have no pod template", USAGE)
    return template.spec


def _choice(words: tuple[str, ...], flags: dict[str, Any]) -> ResourceArgs:
    return ResourceArgs(
        words, flags["filenames"], flags["recursive"], flags["selector"], flags["field_selector"], flags["everything"]
    )


@command.command("image", epilog="\b\nExamples:\n  steer set image deploy/web web=shop/web:2")
@click.argument("words", nargs=-1, metavar="KIND/NAME... CONTAINER=IMAGE...")
@_options
def image(ctx: click.Context, words: tuple[str, ...], **flags: Any) -> None:
    """Set the image of containers."""
    from steer.edit import template_edits

    things = tuple(word for word in words if "=" not in word)
    images = template_edits.pairs((word for word in words if "=" in word), "CONTAINER=IMAGE")
    if not images:
        raise CommandError("specify an image as CONTAINER=IMAGE", USAGE)

    def change(target: Target, obj: Message) -> None:
        template_edits.set_images(_pod_spec(target, obj), images)

    _apply(ctx, _choice(things, flags), "image", change, **flags)


@command.command("env", epilog="\b\nExamples:\n  steer set env deploy/web LEVEL=debug OLD-")
@click.argument("words", nargs=-1, metavar="KIND/NAME... KEY=VALUE... KEY-...")
@_container_option
@click.option("-e", "--env", "variables", multiple=True, metavar="KEY=VALUE", help="Variable to set; can be repeated.")
@click.option("--from", "source", metavar="KIND/NAME", help="Add a variable for each key of a ConfigMap or Secret.")
@click.option("--keys", default="", metavar="KEY,...", help="With --from: use only these keys.")
@click.option("--prefix", default="", metavar="TEXT", help="With --from: prefix of the variable names.")
@click.option("--overwrite/--no-overwrite", default=True, help="Change variables that already exist.")
@click.option("--list", "listing", is_flag=True, help="List the variables.")
@_options
def env(
    ctx: click.Context,
    words: tuple[str, ...],
    containers: str,
    variables: tuple[str, ...],
    source: str | None,
    keys: str,
    prefix: str,
    overwrite: bool,
    listing: bool,
    **flags: Any,
) -> None:
    """Set, remove or list environment variables of containers."""
    from steer.edit import template_edits

    things, changes = edits.split_edits(words)
    changes = [*("=".join(pair(word, "--env")) for word in variables), *changes]
    choice = _choice(tuple(things), flags)
    if flags["local"] and (listing or source):
        raise CommandError("--local cannot be combined with --list or --from", USAGE)
    if listing:
        session.run(ctx, flags["namespace"], lambda api: _list(api, choice, containers))
        return
    if not changes and not source:
        raise CommandError("specify KEY=VALUE, KEY- to remove, or --from configmap/NAME", USAGE)
    edit = edits.MapEdit(
        {word.partition("=")[0]: word.partition("=")[2] for word in changes if "=" in word},
        frozenset(word.removesuffix("-") for word in changes if "=" not in word),
    )

    found = session.run(ctx, flags["namespace"], partial(_read_source, source)) if source else None

    def change(target: Target, obj: Message) -> None:
        spec = _pod_spec(target, obj)
        template_edits.set_variables(spec, edit, containers, overwrite=overwrite)
        if found is not None:
            template_edits.add_variables_from(spec, found, list(filter(None, keys.split(","))), prefix, containers)

    _apply(ctx, choice, "env", change, **flags)


async def _read_source(source: str, api: Api) -> ConfigMap | Secret:
    named = session.parse_one_name([source])
    if named.kind.kind not in ("ConfigMap", "Secret"):
        raise CommandError(f"--from {source}: must be a ConfigMap or Secret", USAGE)
    client = api.configmaps if named.kind.kind == "ConfigMap" else api.secrets
    return await client.get(named.name or "", namespace=api.namespace)


async def _list(api: Api, choice: ResourceArgs, pattern: str) -> None:
    from steer.edit import template_edits

    for target in await resolve(api, choice):
        for container in template_edits.containers(_pod_spec(target, await target.read(api)), pattern):
            printers.write(f"# {target.kind.kind} {target.name}, container {container.name}")
            for each in container.env:
                printers.write(f"{each.name}={each.value}" if not each.HasField("value_from") else _reference(each))


def _reference(variable: EnvVar) -> str:
    source = variable.value_from
    for kind, reference in (("configmap", source.config_map_key_ref), ("secret", source.secret_key_ref)):
        if reference.key:
            return f"# {variable.name} from {kind} {reference.local_object_reference.name}, key {reference.key}"
    return f"# {variable.name} from {source.field_ref.field_path or source.resource_field_ref.resource}"


@command.command("resources", epilog="\b\nExamples:\n  steer set resources deploy/web --limits cpu=1,memory=512Mi")
@click.argument("words", nargs=-1, metavar="KIND/NAME...")
@_container_option
@click.option(
    "--limits", default="", metavar="NAME=AMOUNT,...", help="Resource limits of the containers; 0 removes a limit."
)
@click.option(
    "--requests",
    default="",
    metavar="NAME=AMOUNT,...",
    help="Resource requests of the containers; 0 removes a request.",
)
@_options
def resources(
    ctx: click.Context, words: tuple[str, ...], containers: str, limits: str, requests: str, **flags: Any
) -> None:
    """Set the resource limits and requests of containers."""
    from steer.edit import template_edits

    wanted = [template_edits.pairs(filter(None, text.split(",")), "cpu=500m") for text in (limits, requests)]
    if not any(wanted):
        raise CommandError("specify --limits or --requests", USAGE)

    def change(target: Target, obj: Message) -> None:
        template_edits.set_resources(_pod_spec(target, obj), wanted[0], wanted[1], containers)

    _apply(ctx, _choice(words, flags), "resource requirements", change, **flags)


@command.command("serviceaccount", epilog="\b\nExamples:\n  steer set serviceaccount deploy/web robot")
@click.argument("words", nargs=-1, required=True, metavar="KIND/NAME... ACCOUNT")
@_options
def serviceaccount(ctx: click.Context, words: tuple[str, ...], **flags: Any) -> None:
    """Set the service account of the pods."""
    *things, account = words
    if "/" in account:
        raise CommandError("no service account given: specify KIND/NAME... ACCOUNT", USAGE)

    def change(target: Target, obj: Message) -> None:
        spec = _pod_spec(target, obj)
        spec.service_account_name = account
        spec.ClearField("service_account")

    _apply(ctx, _choice(tuple(things), flags), "serviceaccount", change, **flags)


@command.command("selector", epilog="\b\nExamples:\n  steer set selector service/web app=web,version=2")
@click.argument("words", nargs=-1, required=True, metavar="KIND/NAME... KEY=VALUE,...")
@click.option(
    "--resource-version", default="", metavar="VERSION", help="Update only if the object has this resourceVersion."
)
@_options
def selector(ctx: click.Context, words: tuple[str, ...], resource_version: str, **flags: Any) -> None:
    """Replace the selector of a Service."""
    *things, text = words
    if not all("=" in part for part in text.split(",")):
        raise CommandError(f"{text!r} is not a selector of the form KEY=VALUE,...", USAGE)
    labels = edits.map_edit(text.split(","), labels=True).put

    def change(target: Target, obj: Any) -> None:
        if target.kind.kind != "Service":
            raise CommandError(f"{target}: only the selector of a Service can be set", USAGE)
        obj.spec.selector.clear()
        obj.spec.selector.update(labels)

    _apply(ctx, _choice(tuple(things), flags), "selector", change, resource_version, **flags)


@command.command("subject", epilog="\b\nExamples:\n  steer set subject rolebinding/readers --user jo --group team")
@click.argument("words", nargs=-1, metavar="KIND/NAME...")
@click.option("--user", "users", multiple=True, metavar="NAME", help="User to add; can be repeated.")
@click.option("--group", "groups", multiple=True, metavar="NAME", help="Group to add; can be repeated.")
@click.option(
    "--serviceaccount",
    "accounts",
    multiple=True,
    metavar="NAMESPACE:NAME",
    help="Service account to add; can be repeated.",
)
@_options
def subject(
    ctx: click.Context,
    words: tuple[str, ...],
    users: tuple[str, ...],
    groups: tuple[str, ...],
    accounts: tuple[str, ...],
    **flags: Any,
) -> None:
    """Add subjects to a RoleBinding or ClusterRoleBinding."""
    added = access.subjects(users, groups, accounts)
    if not added:
        raise CommandError("specify --user, --group or --serviceaccount", USAGE)

    def change(target: Target, obj: Any) -> None:
        if target.kind.kind not in ("RoleBinding", "ClusterRoleBinding"):
            raise CommandError(f"{target}: {target.kind.plural} have no subjects", USAGE)
        for each in added:
            kind, name, namespace = each["kind"], each["name"], each.get("namespace", "")
            if not any((known.kind, known.name, known.namespace) == (kind, name, namespace) for known in obj.subjects):
                obj.subjects.add(kind=kind, name=name, namespace=namespace, api_group=each.get("apiGroup"))

    _apply(ctx, _choice(words, flags), "subjects", change, **flags)
