"""Requests from manifests and data on the command line, and responses as data."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from google.protobuf.json_format import MessageToJson
from google.protobuf.message import Message
from steersman import kinds
from steersman.client import Api
from steersman.messages import codec, exact_values

from steer.errors import USAGE, CommandError
from steer.output.results import print_note
from steer.rpc import defaults
from steer.rpc.methods import Method
from steer.selection import resources


@dataclass(frozen=True)
class Input:
    """The arguments that make requests.

    Attributes:
        data: fields of the request as YAML or JSON; "@" reads them from standard input.
        filenames: manifests of the objects to write.
        all_namespaces: whether to leave the namespace of the request empty.
    """

    data: str = ""
    filenames: Sequence[str] = ()
    all_namespaces: bool = False


def build_requests(api: Api, method: Method, given: Input) -> list[Message]:
    """Return the requests of a method: one for each object in the manifests, or a single one.

    A method that writes objects reads manifests from standard input if neither data nor files are given.

    Raises:
        CommandError: the input does not fit to the method.
        ManifestError: a manifest is invalid.
    """
    requests = _read_requests(api, method, given)
    for request in requests:
        defaults.complete(method, request, "" if given.all_namespaces else api.namespace)
    return requests


def _read_requests(api: Api, method: Method, given: Input) -> list[Message]:
    request = _decode(method, _read(given.data))
    fields = method.request.DESCRIPTOR.fields_by_name
    if "object" not in fields:
        if given.filenames:
            raise CommandError(f"{method} takes no object; give the fields of the request with -d", USAGE)
        return [request]
    if request.HasField("object") and not given.filenames:
        return [request]
    if method.name == "UpdateScale":
        raise CommandError(
            f"{method} takes a Scale: -d 'object: {{metadata: {{name: web}}, spec: {{replicas: 2}}}}'", USAGE
        )
    if not given.filenames and sys.stdin.isatty():
        raise CommandError(f"{method} takes an object: give a manifest on standard input or with -f", USAGE)
    requests = []
    for target in resources.read_manifests(api, given.filenames or ["-"]):
        if type(target.manifest) is not type(request.object):
            wanted = request.object.DESCRIPTOR.name
            raise CommandError(f"{method} takes a {wanted}, and the manifest has a {target.kind}: {target.name}")
        one = method.request()
        one.CopyFrom(request)
        one.object.CopyFrom(target.manifest)
        requests.append(one)
    return requests


def _read(text: str) -> str:
    return sys.stdin.read() if text == "@" else text


def _decode(method: Method, text: str) -> Any:
    from steersman._yaml.text import SyntaxProblem, load

    try:
        return codec.decode(method.request, load(text) or {})
    except SyntaxProblem as error:
        raise CommandError(f"-d is neither JSON nor YAML: {error}", USAGE) from error
    except codec.DecodeError as error:
        raise CommandError(f"{method.request.DESCRIPTOR.name}: {error}", USAGE) from error


def to_json(request: Message) -> str:
    """Return a request as grpcurl takes it, without the hidden field of custom kinds, which reflection lacks."""

    def without_notes(data: dict[str, object]) -> dict[str, object]:
        if data.pop(f"{exact_values.NAME}*", None):
            print_note("warning: grpcurl cannot send [], {} or null in a custom resource; steer api call can")
        return data

    return json.dumps(json.loads(MessageToJson(request), object_hook=without_notes), ensure_ascii=False)


def to_data(message: Message) -> dict[str, Any]:
    """Return a response as plain data, in which objects are complete manifests."""
    try:
        return codec.encode_object(message)
    except kinds.UnknownKindError:
        pass
    data = codec.encode(message)
    # The object of a watch event, and the objects of a list.
    for name in ("object", "items"):
        value = getattr(message, name, None)
        if isinstance(value, Message) and name in data:
            data[name] = to_data(value)
        elif value is not None and name in data:
            data[name] = [to_data(item) for item in value]
    return data
