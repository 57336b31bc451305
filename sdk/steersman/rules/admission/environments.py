"""The variables that expressions of policies and webhooks can use, and their types.

    object, oldObject        the object after and before the request; null if there is none
    request                  who does what, `steersman.admission.v1.AdmissionRequest`
    params                   the object that a binding refers to; only if the policy has a paramKind
    namespaceObject          the object's namespace; null for objects without one
    authorizer               answers whether the user may do something
    authorizer.requestResource   the same for the resource of the request

An expression is compiled for each kind that it is evaluated on. If it does not fit the types of a kind, the object is
plain data, as in Kubernetes, and a field that is not there is an error only where it is used.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from google.protobuf import descriptor_pool

from steersman.admission.v1.admission_request_pb2 import AdmissionRequest
from steersman.core.v1.namespace_pb2 import Namespace
from steersman.core.v1.pod_pb2 import PodAttachStart, PodExecStart, PodPortForwardStart
from steersman.expression.v1.values_pb2 import Authorizer, ResourceCheck
from steersman.kinds import Kind
from steersman.messages import codec
from steersman.proxy.v1.proxy_pb2 import ProxyOptions
from steersman.rules.admission.request import ReviewedRequest
from steersman.rules.cel.environment import DYNAMIC, Environment, Values
from steersman.rules.cel.field_names import FieldNames
from steersman.rules.cel.functions.authorizer import AccessQuestion

if TYPE_CHECKING:
    from google.protobuf.descriptor import Descriptor
    from google.protobuf.message import Message

Decide = Callable[[AccessQuestion], str | None]

_STREAMS = {"exec": PodExecStart, "attach": PodAttachStart, "portforward": PodPortForwardStart}
_KINDS_MAX = 256


def object_type(kind: Kind, subresource: str) -> Any:
    """Return the descriptor of the objects of a resource."""
    if subresource == "proxy" and kind.qualified_plural in ("pods", "services"):
        return ProxyOptions.DESCRIPTOR
    message: Any = _STREAMS.get(subresource) if kind.plural == "pods" and not kind.group else None
    return message.DESCRIPTOR if message is not None else kind.message.DESCRIPTOR


@lru_cache(maxsize=1)
def _common_names() -> FieldNames:
    return FieldNames()


@lru_cache(maxsize=_KINDS_MAX)
def _names_of(descriptor: Descriptor | None, parameters: Descriptor | None) -> FieldNames:
    """Return the message types for a kind. Custom resources have some of their own, which can change."""
    known = descriptor_pool.Default()
    for each in (descriptor, parameters):
        if each is None:
            continue
        try:
            if known.FindMessageTypeByName(each.full_name) is each:
                continue
        except KeyError:
            pass
        return FieldNames()
    return _common_names()


@lru_cache(maxsize=_KINDS_MAX)
def environment(
    descriptor: Descriptor | None,
    parameters: Descriptor | None,
    literals: Descriptor | None = None,
    *,
    has_parameters: bool = False,
) -> Environment:
    """Return the environment for a type of objects.

    Args:
        descriptor: type of the objects; None: plain data.
        parameters: type of the parameters; None: plain data.
        literals: the type that `Object{...}` stands for; None: there are no such literals.
        has_parameters: whether there are any.
    """
    variables: dict[str, Any] = {
        "object": descriptor or DYNAMIC,
        "oldObject": descriptor or DYNAMIC,
        "request": AdmissionRequest.DESCRIPTOR,
        "namespaceObject": Namespace.DESCRIPTOR,
        "authorizer": Authorizer.DESCRIPTOR,
        "authorizer.requestResource": ResourceCheck.DESCRIPTOR,
    }
    if has_parameters:
        variables["params"] = parameters or DYNAMIC
    return Environment(_names_of(descriptor or literals, parameters), variables, literals=literals)


def values(
    environment: Environment,
    request: ReviewedRequest,
    parameters: Message | None,
    *,
    is_typed: bool,
    needed: frozenset[str],
) -> Values:
    """Return the values of the variables for a request. Policies that use the same ones share them.

    Args:
        environment: the environment that the expressions were compiled in.
        request: the request.
        parameters: the parameters; None: there is no such object.
        is_typed: whether objects are messages, and not plain data.
        needed: those of `VARIABLES` that the expressions use.
    """
    names = environment.names
    if "params" in needed:
        return Values(names, _found(names, request, parameters, is_typed=is_typed, needed=needed))
    key = (names, is_typed, needed)
    known: Values | None = request.converted.get(key)
    if known is None:
        known = Values(names, _found(names, request, None, is_typed=is_typed, needed=needed))
        request.converted[key] = known
    return known


def _found(
    names: FieldNames, request: ReviewedRequest, parameters: Message | None, *, is_typed: bool, needed: frozenset[str]
) -> Mapping[str, Any]:
    found: dict[str, Any] = {}
    for name in needed:
        if name == "params":
            found[name] = None if parameters is None else names.convert(parameters)
        else:
            key = (name, names, is_typed)
            if key not in request.converted:
                value = _VALUES[name](request)
                is_plain = name in ("object", "oldObject") and not is_typed
                request.converted[key] = None if value is None else plain(value) if is_plain else names.convert(value)
            found[name] = request.converted[key]
    return found


def _request_resource(request: ReviewedRequest) -> ResourceCheck:
    return ResourceCheck(
        group=request.kind.group,
        resource=request.kind.plural,
        subresource=request.subresource,
        namespace=request.namespace,
        name=request.name,
    )


_VALUES: Mapping[str, Callable[[ReviewedRequest], Any]] = {
    "object": lambda request: request.obj,
    "oldObject": lambda request: request.old,
    "request": lambda request: request.message(),
    "namespaceObject": lambda request: request.namespace_object,
    "authorizer": lambda request: Authorizer(),
    "authorizer.requestResource": _request_resource,
}


VARIABLES = frozenset({*_VALUES, "params"})
"""The names of all variables."""


def plain(obj: Message) -> Mapping[str, Any]:
    """Return an object as plain data, with `apiVersion` and `kind` if it is of a kind."""
    return codec.encode_object(obj) if hasattr(obj, "metadata") else codec.encode(obj)
