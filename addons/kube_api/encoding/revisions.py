"""ControllerRevisions for Go clients, which find the current one by comparing its data with their own JSON as bytes.

The stored data stays as it is, so revisions of earlier releases are found too.
"""

from __future__ import annotations

import orjson
from steersman.apps.v1.controller_revision_pb2 import ControllerRevision
from steersman.rules.workloads.revision_data import data_of, patch_of, template_in

from addons.kube_api.encoding import json_form

_ESCAPES = {ord(each): f"\\u{ord(each):04x}" for each in "<>&\u2028\u2029"}


def _go_json(value: object, option: int = 0) -> bytes:
    """Return a value with the escapes of Go's JSON; `option` is orjson's."""
    return orjson.dumps(value, option=option).decode().translate(_ESCAPES).encode()


def in_go_form(raw: bytes) -> bytes:
    """Return an encoded revision with its template as Go writes it. The data of other controllers is not changed."""
    revision = ControllerRevision.FromString(raw)
    template = template_in(revision.data.raw)
    if template is None or data_of(template) != revision.data.raw:
        return raw
    revision.data.raw = _go_json(patch_of(json_form.encode(template)), orjson.OPT_SORT_KEYS)
    return revision.SerializeToString()


def document(raw: bytes) -> json_form.Document:
    """Return an encoded revision for orjson, which then keeps the bytes of its data."""
    fields = json_form.encode(ControllerRevision.FromString(in_go_form(raw)))
    return {**fields, "data": orjson.Fragment(_go_json(fields.get("data")))}
