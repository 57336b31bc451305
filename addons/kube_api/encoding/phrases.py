"""Error messages with the phrases of Kubernetes that programs search for."""

from __future__ import annotations

import re

from steersman import errors

_FORBIDDEN = "FieldValueForbidden"
# By a pattern for the description of a violation: the type of the cause, and the start of its message.
_TYPES = (
    (re.compile("required"), "FieldValueRequired", "Required value"),
    (re.compile("not one of"), "FieldValueNotSupported", "Unsupported value"),
    (re.compile("duplicate"), "FieldValueDuplicate", "Duplicate value"),
    (re.compile("bytes in all|is longer than"), "FieldValueTooLong", "Too long"),
    (re.compile("none may be added|the object is immutable"), _FORBIDDEN, "Forbidden"),
)
# Operators delete an object and create it again when they read these.
_FROZEN_SPECS = {
    "StatefulSet.apps": "updates to statefulset spec for fields other than the mutable ones are forbidden",
    "Pod": "pod updates may not change fields other than the mutable ones",
    "PersistentVolumeClaim": "spec is immutable after creation",
}
_FROZEN_FIELDS = {"roleRef": "cannot change roleRef", "spec.clusterIP": "may not change once set"}


def resource_of(error: errors.ApiError) -> str:
    """Return the qualified plural that an error is about, without a subresource or a name."""
    return re.split("[/ ]", error.facts.get("resource", ""))[0]


def of_error(error: errors.ApiError) -> str:
    """Return the message for an error. Apiservers of earlier releases send fewer facts."""
    facts = error.facts
    if error.reason == "FIELDS_OWNED":
        owned = [(manager, field) for manager, fields in facts.items() for field in fields.split(", ")]
        listed = "\n".join(f'conflict with "{manager}": .{field}' for manager, field in owned)
        return f"Apply failed with {len(owned)} conflict{'s' if len(owned) > 1 else ''}: {listed}"
    why = error.message[int(facts.get("why_start", 0)) :]
    match error.reason:
        case "REFUSED" if "webhook_name" in facts:
            return f'admission webhook "{facts["webhook_name"]}" denied the request: {why}'
        case "WEBHOOK_FAILED" if "webhook_name" in facts:
            why = re.sub(r"Service \S+/(\S+) has no pod that is ready", r'no endpoints available for service "\1"', why)
            why = re.sub(r"Service \S+/(\S+) does not exist", r'service "\1" not found', why)
            why = why.replace("its certificate is rejected", "tls: failed to verify certificate: x509")
            call = f'failed to call webhook: Post "{facts["url"]}": {why}'
            return f'Internal error occurred: failed calling webhook "{facts["webhook_name"]}": {call}'
        case "CONVERSION_FAILED":
            return f"conversion webhook for {facts['resource']} failed: {why}"
        case "DISRUPTION_BUDGET":
            return "Cannot evict pod as it would violate the pod's disruption budget."
        case "REVISION_TOO_LARGE":
            return f"Timeout: Too large resource version: {facts['revision']}, current: {facts['current']}"
        case "REVISION_COMPACTED":
            return f"too old resource version: {facts.get('revision', 0)} ({facts.get('oldest', 0)})"
        case "NOT_POSSIBLE" if "protected" in facts:
            return f'namespaces "{facts["protected"]}" is forbidden: this namespace may not be deleted'
    cause = _why_forbidden(error, why)
    subject = resource_of(error) + (f' "{facts["name"]}"' if facts.get("name") else "")
    return error.message if not cause else f"{subject} is forbidden: {cause}" if subject else f"forbidden: {cause}"


def _why_forbidden(error: errors.ApiError, why: str) -> str:
    facts = error.facts
    match error.reason:
        case "FORBIDDEN":
            return _missing_permission(facts) if "namespace" in facts else why
        case "REFUSED" if facts["rule"].startswith("PodSecurity"):
            level = facts["rule"].partition(" ")[2].strip("'")
            version = "" if ":" in level else ":latest"
            return f'violates PodSecurity "{level}{version}": {why}'
        case "REFUSED":
            return f"{facts['rule']} denied request: {why}"
        case "QUOTA_EXCEEDED":
            amounts = (f"{name}: {facts[name]}" for name in ("requested", "used", "limited") if name in facts)
            return ", ".join((f"exceeded quota: {facts['quota']}", *amounts))
        case errors.NAMESPACE_TERMINATING:
            return f"unable to create new content in namespace {facts['namespace']} because it is being terminated"
    return ""


def _missing_permission(facts: dict[str, str]) -> str:
    start = f'User "{facts["user"]}" cannot {facts["verb"]}'
    qualified, slash, subresource = facts["resource"].partition("/")
    if not qualified:
        return f'{start} path "{facts["resource"]}"'
    plural, _, group = qualified.partition(".")
    scope = f'in the namespace "{facts["namespace"]}"' if facts["namespace"] else "at the cluster scope"
    return f'{start} resource "{plural}{slash}{subresource}" in API group "{group}" {scope}'


def allocation_conflict(error: errors.ApiError) -> errors.FieldViolation | None:
    """Return the violation that Kubernetes reports for a port or address of another Service; None for other errors."""
    found = re.search(r"(node port|cluster IP) (\S+) is allocated to another service$", error.message)
    if found is None:
        return None
    field, what = ("spec.ports[].nodePort", "port") if found[1] == "node port" else ("spec.clusterIPs", "IP")
    return errors.FieldViolation(field, f"{found[2]}: provided {what} is already allocated")


def of_violation(qualified_kind: str, violation: errors.FieldViolation) -> tuple[str, str, str]:
    """Return type, message and field of the cause for a violation."""
    text = violation.description
    field = violation.field
    if text.startswith("unknown field"):
        return "FieldValueInvalid", f'strict decoding error: unknown field "{field}"', field
    if field.endswith("nodePort") and "is not in the range" in text:
        text += " (provided port is not in the valid range)"
    if text.startswith("may not change"):
        text += f" ({_FROZEN_FIELDS.get(field, 'field is immutable')})"
    if "immutable" in text and field.startswith("spec") and qualified_kind in _FROZEN_SPECS:
        return _FORBIDDEN, f"Forbidden: {_FROZEN_SPECS[qualified_kind]} ({violation})", "spec"
    for pattern, name, start in _TYPES:
        if pattern.search(text):
            return name, start if text == "required" else f"{start}: {text.removeprefix('required: ')}", field
    return "FieldValueInvalid", f"Invalid value: {text}", field
