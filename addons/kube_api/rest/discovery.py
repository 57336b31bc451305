"""The discovery documents: groups, versions and resources, in the aggregated form and in the older one."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from steersman.kinds import Kind
from steersman.proxy.v1 import AggregatedAPI, AggregatedResource

from addons.kube_api.encoding.json_form import Document
from addons.kube_api.rest.resources import Groups, Resource, Subresource

AGGREGATED = "g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
_Served = Mapping[str, Resource] | AggregatedAPI


def aggregated(groups: Groups, others: Sequence[AggregatedAPI] = (), *, is_core: bool) -> Document:
    """Return all resources of the core group, or of all other groups, including the APIs of other servers."""
    items = [
        {"metadata": {"name": group} if group else {}, "versions": [_version(*each) for each in versions.items()]}
        for group, versions in _merged(groups, others).items()
        if is_core != bool(group)
    ]
    return {"kind": "APIGroupDiscoveryList", "apiVersion": "apidiscovery.k8s.io/v2", "metadata": {}, "items": items}


def document(groups: Groups, path: Sequence[str], host: str, others: Sequence[AggregatedAPI] = ()) -> Document | None:
    """Return the document of a path in the older form; None if it has none."""
    every = _merged(groups, others) if others else groups
    match path:
        case ["api"]:
            addresses = [{"clientCIDR": "0.0.0.0/0", "serverAddress": host}]
            return {"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": addresses}
        case ["apis"]:
            listed = [_group(name, list(versions)) for name, versions in every.items() if name]
            return {"kind": "APIGroupList", "apiVersion": "v1", "groups": listed}
        case ["apis", group] if group and group in every:
            return {"kind": "APIGroup", "apiVersion": "v1", **_group(group, list(every[group]))}
        case ["api", "v1"]:
            return _resource_list(groups[""]["v1"])
        case ["apis", group, version] if group and version in groups.get(group, ()):
            return _resource_list(groups[group][version])
    return None


def _merged(groups: Groups, others: Sequence[AggregatedAPI]) -> dict[str, dict[str, _Served]]:
    merged: dict[str, dict[str, _Served]] = {group: dict(versions) for group, versions in groups.items()}
    for api in others:
        merged.setdefault(api.group, {}).setdefault(api.version, api)
    return merged


def _version(name: str, served: _Served) -> Document:
    if not isinstance(served, AggregatedAPI):
        return {"version": name, "resources": list(map(_aggregated_row, _sorted(served))), "freshness": "Current"}
    rows: dict[str, Document] = {}
    # A resource comes before its subresources. Adapters for metrics list subresources without one.
    for each in sorted(served.resources, key=lambda each: each.name):
        plural, _, subresource = each.name.partition("/")
        scope = "Namespaced" if each.namespaced else "Cluster"
        row = rows.setdefault(plural, {"resource": plural, "scope": scope, "singularResource": "", "verbs": []})
        kind = {"group": each.group or served.group, "version": each.version or name, "kind": each.kind}
        common = {"responseKind": kind, "verbs": list(each.verbs)}
        if subresource:
            row.setdefault("subresources", []).append({"subresource": subresource, **common})
        else:
            row |= {**common, "singularResource": each.singular_name, **_other_names(each)}
    # Clients report a stale version as an error. Without it they would take its objects for deleted.
    return {"version": name, "resources": list(rows.values()), "freshness": "Stale" if served.error else "Current"}


def _sorted(resources: Mapping[str, Resource]) -> list[Resource]:
    return [resources[plural] for plural in sorted(resources)]


def _group(name: str, versions: Sequence[str]) -> Document:
    listed = [{"groupVersion": f"{name}/{version}", "version": version} for version in versions]
    return {"name": name, "versions": listed, "preferredVersion": listed[0]}


def _other_names(named: Kind | AggregatedResource) -> Document:
    names = {"shortNames": list(named.short_names), "categories": list(named.categories)}
    return {key: value for key, value in names.items() if value}


def _type_of(resource: Resource, subresource: Subresource | None = None) -> Document:
    kind = resource.kind
    own = subresource.kind if subresource is not None else None
    return dict(zip(("group", "version", "kind"), own or (kind.group, kind.version, kind.kind), strict=True))


def _aggregated_row(resource: Resource) -> Document:
    subresources = [
        {"subresource": name, "responseKind": _type_of(resource, each), "verbs": each.verbs}
        for name, each in sorted(resource.subresources.items())
    ]
    return {
        "resource": resource.kind.plural,
        "responseKind": _type_of(resource),
        "scope": "Namespaced" if resource.kind.namespaced else "Cluster",
        "singularResource": resource.kind.singular,
        "verbs": resource.verbs,
        **_other_names(resource.kind),
        **({"subresources": subresources} if subresources else {}),
    }


def _resource_list(resources: Mapping[str, Resource]) -> Document:
    rows: list[Document] = []
    for resource in _sorted(resources):
        kind = resource.kind
        common = {"singularName": "", "namespaced": kind.namespaced, "kind": kind.kind}
        names = {"name": kind.plural, "singularName": kind.singular, **_other_names(resource.kind)}
        rows.append({**common, **names, "verbs": resource.verbs})
        for name, each in sorted(resource.subresources.items()):
            own = _type_of(resource, each) if each.kind is not None else {}
            own = own if own.get("group") or not own else {"kind": own["kind"]}
            rows.append({**common, "name": f"{kind.plural}/{name}", "verbs": each.verbs, **own})
    api_version = next(iter(resources.values())).kind.api_version
    return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": api_version, "resources": rows}
