"""ClusterTrustBundles. `admission/certificates.py` authorizes the writers of a signer's bundles."""

from __future__ import annotations

from typing import ClassVar

from steersman.certificates.v1.cluster_trust_bundle_pb2 import ClusterTrustBundle
from steersman.errors import FieldViolation
from steersman.rules.validation import pod_certificates as validation
from steersman.rules.validation.names import violation
from steersman.rules.validation.rbac import name as path_part
from typing_extensions import override

from apiserver.registry.strategy import Strategy


class ClusterTrustBundleStrategy(Strategy[ClusterTrustBundle]):
    """A bundle stays with its signer."""

    message = ClusterTrustBundle
    fields: ClassVar = {"spec.signerName": lambda bundle: str(bundle.spec.signer_name)}

    @override
    def validate(self, obj: ClusterTrustBundle) -> list[FieldViolation]:
        return validation.bundle(obj)

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        # The rest of the rule depends on the signer.
        return path_part("metadata.name", name)

    @override
    def validate_update(self, new: ClusterTrustBundle, old: ClusterTrustBundle) -> list[FieldViolation]:
        same = new.spec.signer_name == old.spec.signer_name
        return [] if same else violation("spec.signerName", "field is immutable")

    @override
    def bumps_generation(self, new: ClusterTrustBundle, old: ClusterTrustBundle) -> bool:
        return False
