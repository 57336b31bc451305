"""Rules of a container's environment, and of references to fields and resources of the pod (downward API)."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.configuration import key
from steersman.rules.validation.names import show, violation

if TYPE_CHECKING:
    from steersman.core.v1 import EnvVar, ObjectFieldSelector, ResourceFieldSelector
    from steersman.messages.types import ContainerLike

# Fields of the pod that environment variables and downward API volumes can contain.
VARIABLE_FIELDS = frozenset(
    {
        "metadata.name",
        "metadata.namespace",
        "metadata.uid",
        "spec.nodeName",
        "spec.serviceAccountName",
        "status.hostIP",
        "status.hostIPs",
        "status.podIP",
        "status.podIPs",
    }
)
FILE_FIELDS = frozenset(
    {"metadata.name", "metadata.namespace", "metadata.uid", "metadata.labels", "metadata.annotations"}
)
_SUBSCRIPT = re.compile(r"metadata\.(labels|annotations)\['(.*)'\]")
_AMOUNT = re.compile(r"(limits|requests)\.(cpu|memory|ephemeral-storage|hugepages-.+)")
_DIVISORS = {"cpu": ("1m", "1")}
_SIZES = ("1", *(f"1{unit}" for unit in ("k", "M", "G", "T", "P", "E", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei")))
_NAME = re.compile(r"[ -<>-~]+")


def environment(field: str, container: ContainerLike) -> list[FieldViolation]:
    """Return the violations in the variables of a container, which stands at `field`."""
    found: list[FieldViolation] = []
    for index, variable in enumerate(container.env):
        here = f"{field}.env[{index}]"
        if not _NAME.fullmatch(variable.name):
            found += violation(f"{here}.name", f"{show(variable.name)} is not the name of a variable")
        if variable.HasField("value_from"):
            found += _value_from(f"{here}.valueFrom", variable)
    for index, source in enumerate(container.env_from):
        here = f"{field}.envFrom[{index}]"
        if source.prefix and not _NAME.fullmatch(source.prefix):
            found += violation(f"{here}.prefix", f"{show(source.prefix)} does not begin the name of a variable")
        given = [each for each in ("config_map_ref", "secret_ref") if source.HasField(each)]
        if len(given) != 1:
            found += violation(here, f"needs exactly one source, {len(given)} are given")
        for each in given:
            shown = source.DESCRIPTOR.fields_by_name[each].json_name
            found += names.subdomain(f"{here}.{shown}.name", getattr(source, each).local_object_reference.name)
    return found


def _value_from(field: str, variable: EnvVar) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    source = variable.value_from
    given = [each for each, _ in source.ListFields()]
    if variable.value:
        found += violation(field, "not allowed where value is given")
    if len(given) != 1:
        return found + violation(field, f"needs exactly one source, {len(given)} are given")
    here = f"{field}.{given[0].json_name}"
    if source.HasField("field_ref"):
        found += field_of_pod(here, source.field_ref, VARIABLE_FIELDS)
    elif source.HasField("resource_field_ref"):
        found += amount_of_container(here, source.resource_field_ref, named=False)
    elif source.HasField("file_key_ref"):
        for part in ("volume_name", "path", "key"):
            if not getattr(source.file_key_ref, part):
                shown = source.file_key_ref.DESCRIPTOR.fields_by_name[part].json_name
                found += violation(f"{here}.{shown}", "required")
    else:
        reference = getattr(source, given[0].name)
        found += names.subdomain(f"{here}.name", reference.local_object_reference.name)
        if reference.key:
            found += key(f"{here}.key", reference.key)
        else:
            found += violation(f"{here}.key", "required")
    return found


def field_of_pod(field: str, reference: ObjectFieldSelector, allowed: frozenset[str]) -> list[FieldViolation]:
    """Require a reference to a field of the pod itself, or to one of its labels or annotations."""
    path = reference.field_path
    if reference.api_version != "v1":
        return violation(f"{field}.apiVersion", f"{show(reference.api_version)} is not 'v1'")
    if not path:
        return violation(f"{field}.fieldPath", "required")
    subscript = _SUBSCRIPT.fullmatch(path)
    if subscript is not None:
        # Annotations may have capital letters in their prefix.
        name = subscript[2].lower() if subscript[1] == "annotations" else subscript[2]
        return names.label_key(f"{field}.fieldPath", name)
    if path in allowed:
        return []
    return violation(f"{field}.fieldPath", f"{show(path)} is not one of {', '.join(sorted(allowed))}")


def amount_of_container(field: str, reference: ResourceFieldSelector, *, named: bool) -> list[FieldViolation]:
    """Require a valid resourceFieldRef; with `named`, it must name the container."""
    found: list[FieldViolation] = []
    if named and not reference.container_name:
        found += violation(f"{field}.containerName", "required")
    match = _AMOUNT.fullmatch(reference.resource)
    if match is None:
        rule = "limits. or requests. and cpu, memory, ephemeral-storage or hugepages-SIZE"
        return found + violation(f"{field}.resource", f"{show(reference.resource)} is not {rule}")
    divisors, divisor = _DIVISORS.get(match[2], _SIZES), reference.divisor.value
    if divisor not in ("", "0", *divisors):
        found += violation(f"{field}.divisor", f"{show(divisor)} is not one of {', '.join(divisors)}")
    return found
