"""Rules of APIServices."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.names import violation

if TYPE_CHECKING:
    from steersman.apiregistration.v1 import APIService, APIServiceSpec

_GROUP_PRIORITY_MAX = 20_000
_VERSION_PRIORITY_MAX = 1_000


def api_service(obj: APIService) -> list[FieldViolation]:
    """Return the violations in an APIService."""
    spec = obj.spec
    found = names.label_1035("spec.version", spec.version)
    if spec.group or spec.version != "v1":
        found += names.subdomain("spec.group", spec.group)
    if obj.metadata.name != f"{spec.version}.{spec.group}":
        found += violation("metadata.name", f"must be VERSION.GROUP: {names.show(f'{spec.version}.{spec.group}')}")
    if not 0 < spec.group_priority_minimum <= _GROUP_PRIORITY_MAX:
        found += violation("spec.groupPriorityMinimum", f"must be between 1 and {_GROUP_PRIORITY_MAX}")
    if not 0 < spec.version_priority <= _VERSION_PRIORITY_MAX:
        found += violation("spec.versionPriority", f"must be between 1 and {_VERSION_PRIORITY_MAX}")
    return found + _server(spec)


def _server(spec: APIServiceSpec) -> list[FieldViolation]:
    if not spec.HasField("service"):
        given = {"spec.caBundle": spec.ca_bundle, "spec.insecureSkipTLSVerify": spec.insecure_skip_tls_verify}
        return [each for field, value in given.items() if value for each in violation(field, "needs spec.service")]
    found = names.port_number("spec.service.port", spec.service.port) if spec.service.HasField("port") else []
    if not spec.service.namespace:
        found += violation("spec.service.namespace", "required")
    if not spec.service.name:
        found += violation("spec.service.name", "required")
    if spec.insecure_skip_tls_verify and spec.ca_bundle:
        found += violation("spec.insecureSkipTLSVerify", "cannot be true together with spec.caBundle")
    return found
