"""Finds out whether programs in pods can reach Kubernetes' REST API."""

from __future__ import annotations

from steersman import errors
from steersman.client import Api
from steersman.rules.services import kube_api


async def is_kube_api_enabled(api: Api) -> bool | None:
    """Return whether the addon kube-api is on; None if the user may not know."""
    try:
        return kube_api.is_enabled(await api.services.get(kube_api.SERVICE, namespace=kube_api.NAMESPACE))
    except errors.NotFound:
        return False
    except errors.Forbidden:
        return None
