"""Keeps the tenants of a namespace's name apart in VictoriaMetrics.

A start time cannot do that, because an expression can look back. So where the database has samples from before a
namespace's creation, the metrics addon labels new ones with the namespace's UID, and the apiserver selects by it.
"""

from __future__ import annotations

from urllib.parse import urlencode

from component_base import http_client

UID_LABEL = "namespace_uid"
# The controllers' page with [name, UID, time of creation] of each namespace, in JSON.
NAMESPACES_PATH = "/targets/namespaces"
_BYTES_MAX = 4096


async def has_earlier_samples(database: http_client.Server, root: str, namespace: str, created_s: int) -> bool:
    """Return whether the database at the path `root` has samples of a name from before its namespace was created.

    Raises:
        OSError: the database cannot be reached.
        RequestFailed: it did not answer the question.
    """
    form = {"match[]": f'{{namespace="{namespace}"}}', "start": 1, "end": created_s, "reduce_mem_usage": 1}
    try:
        response = await http_client.post(
            database,
            f"{root}/api/v1/export",
            urlencode(form).encode(),
            "application/x-www-form-urlencoded",
            bytes_max=_BYTES_MAX,
        )
    except http_client.ResponseTooLarge:
        return True
    return bool(response.body.strip())
