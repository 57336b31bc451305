"""The cluster, its kinds and its namespaces, as the navigation shows them."""

from __future__ import annotations

import asyncio

from steersman import auth_reviews, errors, kinds
from steersman._client import versions
from steersman.authentication.v1 import SelfSubjectReview
from steersman.client import Api
from steersman.custom_resources import discovery
from steersman.custom_resources.kind import CustomKind
from steersman.dashboard.v1 import ClusterResponse, KindEntry

SECTIONS = {
    "Workloads": (
        "pods",
        "deployments.apps",
        "statefulsets.apps",
        "daemonsets.apps",
        "jobs.batch",
        "cronjobs.batch",
        "horizontalpodautoscalers.autoscaling",
    ),
    "Network": (
        "services",
        "ingresses.networking.k8s.io",
        "gateways.gateway.networking.k8s.io",
        "httproutes.gateway.networking.k8s.io",
        "networkpolicies.networking.k8s.io",
    ),
    "Storage": (
        "persistentvolumeclaims",
        "persistentvolumes",
        "storageclasses.storage.k8s.io",
        *(f"{each}.backup.steersman.io" for each in ("backups", "backupschedules", "restores")),
    ),
    "Configuration": ("configmaps", "secrets"),
    "Cluster": ("nodes", "namespaces", "events"),
}


async def cluster(api: Api, name: str, namespace: str) -> ClusterResponse:
    """Return what the navigation shows.

    Args:
        api: the client.
        name: name of the context.
        namespace: the namespace that was asked for; empty: none.
    """
    user, version, custom, found = await asyncio.gather(
        auth_reviews.ask(api, SelfSubjectReview()), versions.of_server(api), custom_kinds(api), _namespaces(api)
    )
    sections = {resource: section for section, resources in SECTIONS.items() for resource in resources}
    order = {resource: number for number, resource in enumerate(sections)}
    return ClusterResponse(
        name=name,
        user=user.status.user_info.username,
        version=version.version,
        namespace=namespace,
        namespaces=sorted([api.namespace] if found is None else found),
        partial=found is None,
        kinds=[
            KindEntry(
                resource=kind.qualified_plural,
                kind=kind.kind,
                group=kind.group,
                namespaced=kind.namespaced,
                custom=isinstance(kind, CustomKind),
                section=sections.get(kind.qualified_plural, ""),
            )
            # Not all kinds that this process knows: users of one dashboard may not read the same definitions.
            for kind in sorted(
                (*kinds.built_in(), *custom), key=lambda each: order.get(each.qualified_plural, len(order))
            )
        ],
    )


async def custom_kinds(api: Api) -> list[CustomKind]:
    """Return the preferred version of each custom kind. All versions have the same objects."""
    try:
        found = await discovery.load(api)
    except errors.Forbidden:
        return []
    preferred: dict[str, CustomKind] = {}
    for kind in found:
        preferred.setdefault(kind.qualified_plural, kind)
    return list(preferred.values())


async def _namespaces(api: Api) -> list[str] | None:
    """Return the namespaces; None if the user may not list them."""
    try:
        return [each.metadata.name for each in await api.namespaces.list()]
    except errors.Forbidden:
        return None
