"""`steer describe`."""

from __future__ import annotations

from collections.abc import Awaitable
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import click

from steer import session
from steer.columns import registry
from steer.errors import USAGE, CommandError
from steer.flags.params import Command
from steer.output import printers

if TYPE_CHECKING:
    from steersman import kinds
    from steersman.client import Api
    from steersman.messages.types import Object
    from steersman.resource import ResourceClient

    from steer.describe.describe import RelatedObjects

EPILOG = """\b
Examples:
  steer describe pod web-6n-x2x
  steer describe pods web-6n             all pods whose names start with web-6n
  steer describe node n1
  steer describe pods -l app=web
  steer describe -f web.yaml --show-events=false
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", nargs=-1, metavar="KIND [NAME]... | KIND/NAME...")
@session.namespace_option
@session.all_namespaces_option
@session.selector_options
@session.file_options
@click.option("--show-events/--no-show-events", default=True, help="Include the events of the objects.")
@click.option(
    "--chunk-size",
    type=click.IntRange(0),
    default=500,
    metavar="N",
    help="Number of objects per list request; 0 requests all at once.",
)
@click.pass_context
def command(
    ctx: click.Context,
    what: tuple[str, ...],
    namespace: str | None,
    all_namespaces: bool,
    selector: str,
    field_selector: str,
    filenames: tuple[str, ...],
    recursive: bool,
    show_events: bool,
    chunk_size: int,
) -> None:
    """Show details of objects, including related objects and events."""
    if bool(what) == bool(filenames):
        raise CommandError("nothing to describe: specify KIND, KIND/NAME, or -f FILE", USAGE)

    async def work(api: Api) -> None:
        from steer.describe.describe import describe

        where = "" if all_namespaces else api.namespace
        described: list[str] = []
        for item, place in _wanted(what, filenames, recursive, where):
            client = api.resource(item.kind)
            objects: list[Any]
            if item.name is not None:
                objects = await _named(client, item, place)
            else:
                objects = await client.list(
                    namespace=where if item.kind.namespaced else "",
                    label_selector=selector,
                    field_selector=field_selector,
                    page=chunk_size,
                )
            for obj in registry.order(item.kind, objects):
                related = await _related(api, item.kind, obj, show_events)
                described.append(describe(obj, related, datetime.now(UTC)))
        if not described:
            click.echo("No resources found", err=True)
            return
        printers.write("\n\n\n".join(described))

    session.run(ctx, namespace, work)


def _wanted(
    what: tuple[str, ...], filenames: tuple[str, ...], recursive: bool, where: str
) -> list[tuple[session.ResourceName, str]]:
    if not filenames:
        return [(item, where) for item in session.parse_names(what)]
    from steersman import kinds
    from steersman.manifests import files

    manifests = files.read(filenames, recursive=recursive)
    return [
        (session.ResourceName(kinds.of(m.obj), m.obj.metadata.name), m.obj.metadata.namespace or where)
        for m in manifests
    ]


async def _named(client: ResourceClient[Any], item: session.ResourceName, where: str) -> list[Any]:
    """Return the object with this name, or else all objects whose names start with it."""
    from steersman import errors

    try:
        return [await client.get(item.name, namespace=where)]
    except errors.NotFound:
        try:
            every = await client.list(namespace=where if item.kind.namespaced else "")
        except errors.Forbidden:
            every = []
        found = [obj for obj in every if obj.metadata.name.startswith(item.name)]
        if not found:
            raise
        return found


async def _related(api: Api, kind: kinds.Kind, obj: Any, show_events: bool) -> RelatedObjects:
    """Collect the related objects that a description shows, as far as the user may read them."""
    from steersman import errors
    from steersman.rules.pods.static_pods import uid_on_node

    from steer.describe.describe import RelatedObjects
    from steer.why.registry import WORKLOADS

    where, name = obj.metadata.namespace, obj.metadata.name

    async def seen(reading: Awaitable[list[Any]]) -> list[Any]:
        try:
            return list(await reading)
        except errors.Forbidden:
            return []

    def of(owner: Object, others: list[Any]) -> list[Any]:
        return [o for o in others if any(r.uid == owner.metadata.uid for r in o.metadata.owner_references)]

    found: dict[str, Any] = {"show_events": show_events}
    if show_events:
        selector = f"involvedObject.name={name},involvedObject.kind={kind.kind}"
        events = await seen(api.events.list(namespace=where, field_selector=selector))
        uids = ("", obj.metadata.uid, uid_on_node(obj), name)
        found["events"] = [event for event in events if event.involved_object.uid in uids]
    if kind.kind == "Service":
        label = f"kubernetes.io/service-name={name}"
        found["endpoints"] = await seen(api.endpointslices.list(namespace=where, label_selector=label))
    elif kind.kind == "Node":
        found["pods"] = await seen(api.pods.list(field_selector=f"spec.nodeName={name}"))
    elif kind.kind == "Deployment":
        found["owned"] = of(obj, await seen(api.replicasets.list(namespace=where)))
    elif kind.kind in WORKLOADS:
        found["pods"] = of(obj, await seen(api.pods.list(namespace=where)))
    elif kind.kind == "PersistentVolumeClaim":
        found["pods"] = await seen(api.pods.list(namespace=where))
    elif kind.kind == "Namespace":
        found["quotas"] = await seen(api.resourcequotas.list(namespace=name))
        found["limits"] = await seen(api.limitranges.list(namespace=name))
    return RelatedObjects(**found)
