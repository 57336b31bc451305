"""`steer api-resources`."""

from __future__ import annotations

import click
from steersman import kinds

from steer.errors import USAGE, CommandError
from steer.flags.params import Command
from steer.output import printers
from steer.selection.suggestions import did_you_mean

EPILOG = """\b
Examples:
  steer api-resources
  steer api-resources --namespaced=false -o wide
  steer api-resources --api-group apps -o name
  steer api-resources --verbs list,watch --sort-by kind
"""
_USUAL = ("create", "delete", "deletecollection", "get", "list", "patch", "update", "watch")


@click.command(cls=Command, epilog=EPILOG)
@click.option(
    "--namespaced",
    type=bool,
    default=None,
    metavar="BOOL",
    help="Show only namespaced (true) or only cluster-scoped (false) kinds.",
)
@click.option(
    "--api-group",
    default=None,
    metavar="GROUP",
    help='Show only kinds of this API group; "" is the core group.',
)
@click.option("--verbs", default="", metavar="VERB,...", help="Show only kinds that support all of these verbs.")
@click.option("--categories", default="", metavar="NAME,...", help="Show only kinds in all of these categories.")
@click.option("--sort-by", type=click.Choice(["name", "kind"]), help="Sort by this column.")
@click.option(
    "-o", "--output", "fmt", type=click.Choice(["wide", "name"]), help="Output format; wide adds verbs and categories."
)
@click.option("--no-headers", is_flag=True, help="Do not print headers.")
@click.option("--cached", is_flag=True, hidden=True, help="No effect: the kinds are built in.")
def command(
    namespaced: bool | None,
    api_group: str | None,
    verbs: str,
    categories: str,
    sort_by: str | None,
    fmt: str | None,
    no_headers: bool,
    cached: bool,
) -> None:
    """Print the kinds of objects that the cluster supports."""
    groups = {kind.group for kind in kinds.every()}
    if api_group is not None and api_group not in groups:
        raise CommandError(f"unknown API group {api_group!r}{did_you_mean(api_group, groups)}", USAGE)
    chosen = [
        kind for kind in kinds.every() if namespaced in (None, kind.namespaced) and api_group in (None, kind.group)
    ]
    if verbs:
        wanted = {verb.strip() for verb in verbs.split(",")}
        chosen = [kind for kind in chosen if wanted <= set(_verbs(kind))]
    if categories:
        named = {category.strip() for category in categories.split(",")}
        chosen = [kind for kind in chosen if named <= set(kind.categories)]
    chosen.sort(key=lambda kind: (kind.group, kind.plural))
    if sort_by is not None:
        chosen.sort(key=lambda kind: kind.plural if sort_by == "name" else kind.kind)
    if fmt == "name":
        printers.write("\n".join(kind.qualified_plural for kind in chosen))
        return
    headings = ["NAME", "SHORTNAMES", "APIVERSION", "NAMESPACED", "KIND"]
    rows = [
        [kind.plural, ",".join(kind.short_names), kind.api_version, str(kind.namespaced).lower(), kind.kind]
        for kind in chosen
    ]
    if fmt == "wide":
        headings += ["VERBS", "CATEGORIES"]
        rows = [
            [*row, ",".join(_verbs(kind)), ",".join(kind.categories)] for row, kind in zip(rows, chosen, strict=True)
        ]
    printers.write(printers.format_table(headings, rows, head=not no_headers))


def _verbs(kind: kinds.Kind) -> list[str]:
    """Return the verbs of authorization rules that the kind's service supports."""
    service = kind.message.DESCRIPTOR.file.services_by_name[kind.service.rpartition(".")[2]]
    methods = {method.name.lower() for method in service.methods}
    return [verb for verb in _USUAL if verb in methods]
