"""`steer get`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import click

from steer import session
from steer.errors import NOT_FOUND, USAGE, CommandError, print_error
from steer.flags.output_flags import output_option, shows_managed_fields
from steer.flags.params import Command
from steer.output import get_view
from steer.output.formats import OutputFormat
from steer.session import ResourceName

if TYPE_CHECKING:
    from steersman.autoscaling.v1 import Scale
    from steersman.client import Api
    from steersman.kinds import Kind

EPILOG = """\b
Examples:
  steer get pods                      list pods in the current namespace
  steer get pods -A -o wide           in all namespaces, with IPs and nodes
  steer get deploy/web -o yaml        print a deployment as YAML
  steer get pods -l app=web -w        list, then watch for changes
  steer get pods,services             list several kinds
  steer get pods --sort-by .status.startTime -L app --no-headers
  steer get pods -o custom-columns=NAME:.metadata.name,IMAGES:.spec.containers[*].image
  steer get pods -o jsonpath='{range .items[*]}{.metadata.name}{"\\n"}{end}'
  steer get nodes -o jsonpath='{.items[?(@.spec.unschedulable==true)].metadata.name}'
  steer get -f web.yaml               the objects in a manifest
  steer get deploy/web --subresource=scale -o yaml
"""


@click.command(cls=Command, epilog=EPILOG)
@click.argument("what", nargs=-1, metavar="KIND [NAME]... | KIND/NAME...")
@session.namespace_option
@session.all_namespaces_option
@session.selector_options
@session.file_options
@output_option
@click.option("--sort-by", default="", metavar="PATH", help="Sort by this field, such as .status.startTime.")
@click.option(
    "-L",
    "--label-columns",
    "labels",
    multiple=True,
    metavar="LABEL,...",
    help="Labels to show as additional columns; can be repeated.",
)
@click.option("--show-labels", is_flag=True, help="Show all labels in the last column.")
@click.option("--show-kind", is_flag=True, help="Prefix names with their kind.")
@click.option("--no-headers", is_flag=True, help="Do not print headers.")
@click.option("--ignore-not-found", is_flag=True, help="Do not fail if the object does not exist.")
@click.option(
    "--chunk-size",
    type=click.IntRange(0),
    default=500,
    metavar="N",
    help="Number of objects per list request; 0 requests all at once.",
)
@click.option("-w", "--watch", is_flag=True, help="Watch for changes after listing.")
@click.option("--watch-only", is_flag=True, help="Watch for changes without listing first.")
@click.option(
    "--output-watch-events", is_flag=True, help="Print the type of each watch event: ADDED, MODIFIED or DELETED."
)
@click.option("--subresource", type=click.Choice(["status", "scale"]), help="Print this subresource of the objects.")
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
    form: OutputFormat | None,
    sort_by: str,
    labels: tuple[str, ...],
    show_labels: bool,
    show_kind: bool,
    no_headers: bool,
    ignore_not_found: bool,
    chunk_size: int,
    watch: bool,
    watch_only: bool,
    output_watch_events: bool,
    subresource: str | None,
) -> None:
    """List one or more objects."""
    style = get_view.TableOptions(
        form=form or OutputFormat(),
        with_namespace=all_namespaces,
        head=not no_headers,
        with_kind=show_kind,
        labels=[label.strip() for given in labels for label in given.split(",") if label.strip()],
        all_labels=show_labels,
        managed=shows_managed_fields(),
        sort_by=sort_by,
    )
    watch = watch or watch_only
    if bool(what) == bool(filenames):
        raise CommandError("nothing to get: specify KIND, KIND/NAME, or -f FILE", USAGE)

    async def work(api: Api) -> bool:
        where = "" if all_namespaces else api.namespace
        wanted = (
            _of_files(filenames, recursive, where) if filenames else [(n, where) for n in session.parse_names(what)]
        )
        if any(named.name is not None for named, _ in wanted) and (selector or field_selector or all_namespaces):
            flag = "-A" if all_namespaces else "-l" if selector else "--field-selector"
            raise CommandError(f"{flag} cannot be combined with a name", USAGE)
        if watch:
            await _watch(api, wanted, selector, field_selector, style, watch_only, output_watch_events)
            return True
        search = _Search(api, selector, field_selector, chunk_size, subresource, ignore_not_found)
        return await search.show(wanted, style)

    if not session.run(ctx, namespace, work):
        raise SystemExit(NOT_FOUND)


def _of_files(filenames: Sequence[str], recursive: bool, where: str) -> list[tuple[ResourceName, str]]:
    from steersman import kinds
    from steersman.manifests import files

    manifests = files.read(filenames, recursive=recursive)
    return [(ResourceName(kinds.of(m.obj), m.obj.metadata.name), m.obj.metadata.namespace or where) for m in manifests]


async def _watch(
    api: Api,
    wanted: list[tuple[ResourceName, str]],
    selector: str,
    fields: str,
    style: get_view.TableOptions,
    only_changes: bool,
    with_events: bool,
) -> None:
    from steer.output import live_table

    if len(wanted) != 1:
        raise CommandError("can only watch one kind or one object", USAGE)
    item, where = wanted[0]
    if item.name is not None and not only_changes:
        # Report a missing object instead of waiting for it silently.
        await api.resource(item.kind).get(item.name, namespace=where)
    selection = {
        "namespace": where if item.kind.namespaced else "",
        "name": item.name or "",
        "label_selector": selector,
        "field_selector": fields,
    }
    await live_table.watch(
        api, item.kind, style, only_changes=only_changes, with_events=with_events, selection=selection
    )


class _Search:
    """Reads and prints objects."""

    def __init__(
        self, api: Api, selector: str, fields: str, page: int, subresource: str | None, ignore_missing: bool
    ) -> None:
        self._api = api
        self._selector = selector
        self._fields = fields
        self._page = page
        self._subresource = subresource
        self._ignore_missing = ignore_missing
        self._complete = True

    async def show(self, wanted: list[tuple[ResourceName, str]], style: get_view.TableOptions) -> bool:
        """Print the objects; return whether all named objects exist."""
        groups: dict[Kind, list[Any]] = {}
        listed = False
        for item, where in wanted:
            if item.name is None:
                listed = True
                found = await self._api.resource(item.kind).list(
                    namespace=where if item.kind.namespaced else "",
                    label_selector=self._selector,
                    field_selector=self._fields,
                    page=self._page,
                )
                if self._subresource == "scale":
                    found = [await self._one(item.kind, o.metadata.name, o.metadata.namespace) for o in found]
                groups.setdefault(item.kind, []).extend(style.ordered(item.kind, found))
            else:
                one = await self._one(item.kind, item.name, where)
                if one is not None:
                    groups.setdefault(item.kind, []).append(one)
        objects = [obj for group in groups.values() for obj in group]
        if len(groups) == 1 and self._subresource is None:
            style.warn_of_unknown_fields(next(iter(groups)), as_list=listed or len(wanted) > 1)
        if self._subresource == "scale":
            _show_scales(objects, style, as_list=listed or len(wanted) > 1)
        elif not style.form.is_table:
            objects = style.sorted(objects) if style.sort_by and len(groups) > 1 else objects
            get_view.write(objects, style, as_list=listed or len(wanted) > 1)
        elif objects:
            from steer.output import printers

            printers.write(get_view.tables(list(groups.items()), style))
        elif self._complete and not self._ignore_missing:
            item, where = wanted[0]
            place = f" in namespace {where}" if where and item.kind.namespaced else ""
            click.echo(f"No resources found{place}", err=True)
        return self._complete

    async def _one(self, kind: Kind, name: str, where: str) -> Any:
        from steersman import errors

        client = self._api.resource(kind)
        try:
            if self._subresource == "scale":
                return await client.get_scale(name, namespace=where)
            return await client.get(name, namespace=where)
        except errors.Unsupported:
            raise CommandError(f"{kind.plural} have no scale subresource") from None
        except errors.NotFound as error:
            if not self._ignore_missing:
                self._complete = False
                print_error(error.message)
            return None


def _show_scales(scales: list[Scale], style: get_view.TableOptions, *, as_list: bool) -> None:
    from steersman.messages import codec

    from steer.output import printers

    if style.form.is_table:
        rows = [[s.metadata.name, str(s.spec.replicas), str(s.status.replicas)] for s in scales]
        if rows:
            printers.write(printers.format_table(["NAME", "DESIRED", "AVAILABLE"], rows, head=style.head))
        return
    if style.form.name == "name":
        for scale in scales:
            printers.write(f"scale.autoscaling/{scale.metadata.name}")
        return
    data = [{"apiVersion": "autoscaling/v1", "kind": "Scale", **codec.encode(scale)} for scale in scales]
    if data or as_list:
        get_view.write_data(data, style, as_list=as_list)
