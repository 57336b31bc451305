"""Random requests for the objects of one kind, with right and wrong versions, options and subresources."""

from __future__ import annotations

import copy
import random
from typing import Any, NamedTuple

MERGE = "application/merge-patch+json"
_OF_WRITES = ("dryRun=All", "dryRun=Some", "fieldValidation=Strict", "fieldValidation=a", "force=true")
_OF_LISTS = (
    *("limit=1", "limit=-1", "limit=a", "continue=a", "labelSelector=a%3D1", "labelSelector=!a", "labelSelector=a%3E0"),
    *("labelSelector=a+in+()", "labelSelector=%3D", "fieldSelector=metadata.name!%3Da", "fieldSelector=a%3Db"),
    *(
        "resourceVersionMatch=Exact",
        "resourceVersionMatch=NotOlderThan",
        "resourceVersion=0&resourceVersionMatch=Exact",
    ),
    *("resourceVersion=1&resourceVersionMatch=a", "sendInitialEvents=true"),
)
_OF_DELETIONS = (
    *({"preconditions": {name: value}} for name, value in (("uid", "$UID"), ("uid", "a"), ("resourceVersion", "$OLD"))),
    *({"propagationPolicy": each} for each in ("Background", "Foreground", "Orphan", "a")),
    *({"gracePeriodSeconds": each} for each in (-1, 0, 30)),
    *({"dryRun": [each]} for each in ("All", "a")),
    {"orphanDependents": True, "propagationPolicy": "Orphan"},
    {"orphanDependents": False},
)


class Request(NamedTuple):
    """A request below a collection. `$UID`, `$NOW` and `$OLD` stand for the uid and two versions of its object."""

    method: str
    path: str
    body: Any = None
    media_type: str = "application/json"


def request(source: random.Random, base: dict[str, Any], name: str) -> Request:
    """Return a request about the object with a name."""
    choose = source.choice

    def sometimes(share: float, choices: Any, otherwise: Any = "") -> Any:
        return choose(choices) if source.random() < share else otherwise

    metadata = {"labels": {**base["metadata"].get("labels", {}), "a": choose("12")}}
    metadata |= sometimes(0.4, [{"resourceVersion": each} for each in ("$NOW", "$NOW", "$OLD", "0")], {})
    metadata |= sometimes(0.15, [{"uid": "$UID"}, {"uid": "a"}], {})
    metadata |= sometimes(0.25, [{"finalizers": ["shop.example/a"]}, {"finalizers": []}], {})
    obj = {**copy.deepcopy(base), "metadata": {"name": name, **metadata}}
    query = f"?fieldManager=test&{sometimes(0.2, _OF_WRITES)}"
    path = f"/{name}{sometimes(0.15, ['/status'])}"
    operation = {"op": choose(("add", "remove", "test", "a")), "path": "/metadata/labels/a", "value": "1"}
    return choose(
        [
            *[Request("POST", query, obj), Request("PUT", path + query, obj)] * 2,
            Request("GET", path),
            Request("GET", f"?{sometimes(0.8, _OF_LISTS)}"),
            Request("PATCH", path + query, {"metadata": metadata}, MERGE),
            Request("PATCH", path + query, {"metadata": metadata}, "application/strategic-merge-patch+json"),
            Request("PATCH", path + query, [operation], "application/json-patch+json"),
            Request("PATCH", f"{path}{query}&force=true", obj, "application/apply-patch+yaml"),
            Request("PATCH", f"/{name}/scale{query}", {"spec": {"replicas": choose((-1, 0, 2))}}, MERGE),
            *[Request("DELETE", f"/{name}", sometimes(0.6, _OF_DELETIONS, None))] * 2,
        ]
    )
