"""Table columns of webhook configurations, admission policies and APIServices."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING

from steersman.rules.conditions import condition

from steer.columns.cells import AGE, NAME, Column, label_selector

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding
    from steersman.apiregistration.v1 import APIService


def _param_kind(policy: ValidatingAdmissionPolicy, _now: datetime) -> str:
    kind = policy.spec.param_kind
    return f"{kind.api_version}/{kind.kind}" if kind.kind else "<unset>"


def _param_ref(binding: ValidatingAdmissionPolicyBinding, _now: datetime) -> str:
    reference = binding.spec.param_ref
    if reference.name:
        return f"{reference.namespace or '*'}/{reference.name}"
    return label_selector(reference.selector) if reference.HasField("selector") else "<unset>"


def _service(api: APIService, _now: datetime) -> str:
    service = api.spec.service
    return f"{service.namespace}/{service.name}" if service.name else "Local"


def _availability(api: APIService, _now: datetime) -> str:
    found = condition(api, "Available")
    if found is None:
        return "Unknown"
    return f"{found.status} ({found.reason})" if found.status != "True" and found.reason else found.status


_WEBHOOKS = [NAME, Column("WEBHOOKS", lambda c, _: str(len(c.webhooks))), AGE]
_PARAM_KIND = Column("PARAMKIND", _param_kind)
_BINDING = [NAME, Column("POLICYNAME", lambda b, _: b.spec.policy_name), Column("PARAMREF", _param_ref), AGE]

ADMISSION: dict[str, list[Column]] = {
    "APIService": [NAME, Column("SERVICE", _service), Column("AVAILABLE", _availability), AGE],
    "MutatingWebhookConfiguration": _WEBHOOKS,
    "ValidatingWebhookConfiguration": _WEBHOOKS,
    "MutatingAdmissionPolicy": [NAME, Column("MUTATIONS", lambda p, _: str(len(p.spec.mutations))), _PARAM_KIND, AGE],
    "ValidatingAdmissionPolicy": [
        NAME,
        Column("VALIDATIONS", lambda p, _: str(len(p.spec.validations))),
        _PARAM_KIND,
        AGE,
    ],
    "MutatingAdmissionPolicyBinding": _BINDING,
    "ValidatingAdmissionPolicyBinding": _BINDING,
}
