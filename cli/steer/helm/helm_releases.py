"""The releases that Helm itself has installed, as the labels of its Secrets show them."""

from __future__ import annotations

from steersman.client import Api

from steer.errors import CommandError

_LIVE = "owner=helm,name,status notin (superseded,uninstalled)"


async def names(api: Api, namespace: str) -> list[tuple[str, str]]:
    """Return namespace and name of each release; an empty namespace means all."""
    found = await api.secrets.list(namespace=namespace, label_selector=_LIVE)
    return sorted({(each.metadata.namespace, each.metadata.labels["name"]) for each in found})


async def refuse(api: Api, name: str) -> None:
    """Raise CommandError if Helm has a release with this name."""
    if (api.namespace, name) in await names(api, api.namespace):
        raise CommandError(
            f"release {name} in namespace {api.namespace} was installed by helm; change it with helm, or hand it over: "
            f"steer delete secrets -n {api.namespace} -l owner=helm,name={name}, "
            "then steer install --take-ownership --force-conflicts"
        )
