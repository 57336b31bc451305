"""Validating admission policies."""

from __future__ import annotations

from typing import Any

import yaml
from steersman.messages import codec

REPLICAS = """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: demo.example.com}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}
  validations:
  - expression: object.spec.replicas <= 5
"""
BINDING = """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: demo-binding}
spec: {policyName: demo.example.com, validationActions: [Deny]}
"""


def decoded(text: str, **spec: Any) -> Any:
    data = yaml.safe_load(text)
    data["spec"].update(spec)
    return codec.decode_object(data)
