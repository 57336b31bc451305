"""Finds the objects that are parameters of a policy."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from google.protobuf.message import Message
from steersman import kinds
from steersman.rules.admission.request import ReviewedRequest
from steersman.rules.selectors import of_message

from apiserver.registry.registry import Registry
from apiserver.watchcache.watcher import WatchSelector

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import ParamKind, ParamRef

DENY = "Deny"


class ParametersMissing(Exception):
    """The parameters cannot be found, and the policy cannot be evaluated without them."""


def find(
    registries: Mapping[str, Registry], wanted: ParamKind | None, reference: ParamRef | None, request: ReviewedRequest
) -> Sequence[Message | None]:
    """Return the parameters that a binding selects for a request; [None]: the policy has none.

    Args:
        registries: the registries of all kinds, by gRPC service.
        wanted: the policy's `ParamKind`; None: it has no parameters.
        reference: the binding's `ParamRef`; None: it has none.
        request: the request.

    Raises:
        ParametersMissing: there are none, and the binding does not allow that; or they are not read yet.
    """
    if wanted is None:
        return [None]
    if reference is None:
        raise ParametersMissing("the policy has a paramKind, and the binding has no paramRef")
    shown = f"{wanted.api_version} {wanted.kind}"
    try:
        kind = kinds.by_api(wanted.api_version, wanted.kind)
        registry = registries[kind.service]
    except (kinds.UnknownKindError, KeyError):
        raise ParametersMissing(f"the kind of its parameters, {shown}, does not exist") from None
    if not registry.cache.is_ready:
        registry.cache.is_wanted.set()
        raise ParametersMissing(f"the apiserver has not read its parameters of the kind {shown} yet; retry")
    namespace = reference.namespace
    if kind.namespaced and not namespace:
        namespace = request.namespace
        if not namespace:
            raise ParametersMissing(f"paramRef.namespace is required for objects without a namespace, such as {shown}")
    if reference.name:
        entry = registry.cache.get(registry.key(namespace, reference.name))
        entries = [entry] if entry is not None else []
    else:
        selector = WatchSelector(namespace=namespace, labels=of_message(reference.selector))
        entries = [entry for _, entry in registry.cache.select(selector)]
    if not entries and reference.parameter_not_found_action == DENY:
        where = f" in namespace {namespace!r}" if kind.namespaced else ""
        what = repr(reference.name) if reference.name else "with these labels"
        raise ParametersMissing(f"its parameters, {shown} {what}{where}, do not exist")
    return [kind.message.FromString(entry.data) for entry in entries]
