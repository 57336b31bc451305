"""References to Services and Secrets. Those of other namespaces need a ReferenceGrant."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple

from addons.ingress.gateway_api.rules import Data
from addons.ingress.routing.routes import Backend, SecretName

GROUP = "gateway.networking.k8s.io"
TLS_TYPE = "kubernetes.io/tls"


class Problem(NamedTuple):
    """An unresolved reference: reason and message for the condition ResolvedRefs."""

    reason: str
    text: str


class References:
    """Resolves references.

    Attributes:
        exists: returns whether there is a Service or Secret with a certificate, by kind, namespace and name.
    """

    def __init__(self, grants: Iterable[Data], exists: Callable[[str, str, str], bool]) -> None:
        """Create it.

        Args:
            grants: the ReferenceGrants.
            exists: see above.
        """
        self.exists = exists
        self._granted = {
            (source.get("kind"), source.get("namespace"), target.get("kind"), namespace, target.get("name", ""))
            for grant in grants
            for namespace in [grant["metadata"]["namespace"]]
            for source in grant.get("spec", {}).get("from", [])
            if source.get("group") == GROUP
            for target in grant.get("spec", {}).get("to", [])
            if not target.get("group")
        }

    def backend(self, kind: str, namespace: str, reference: Data) -> Backend | Problem:
        """Return the backend of a reference in a route of a kind and namespace."""
        found = self._find(kind, namespace, reference, "Service", "BackendNotFound")
        if isinstance(found, Problem):
            return found
        port = reference.get("port", 0)
        return Backend(*found, str(port)) if port else Problem("BackendNotFound", f"{'/'.join(found)} needs a port")

    def certificate(self, namespace: str, reference: Data) -> SecretName | Problem:
        """Return the Secret of a reference in a Gateway."""
        found = self._find("Gateway", namespace, reference, "Secret", "InvalidCertificateRef")
        return found if isinstance(found, Problem) else SecretName(*found)

    def _find(self, kind: str, namespace: str, reference: Data, wanted: str, missing: str) -> tuple[str, str] | Problem:
        given, name = reference.get("kind", wanted), reference.get("name", "")
        target = reference.get("namespace") or namespace
        if given != wanted or reference.get("group"):
            reason = "InvalidKind" if wanted == "Service" else missing
            return Problem(reason, f"{given} {name}: only the kind {wanted} is supported")
        if target != namespace and not any(
            (kind, namespace, wanted, target, each) in self._granted for each in ("", name)
        ):
            # The same answer whether it exists or not.
            return Problem("RefNotPermitted", f"{wanted} {target}/{name}: no ReferenceGrant in {target} allows this")
        if not self.exists(wanted, target, name):
            content = f" of type {TLS_TYPE}, with a certificate and its key," if wanted == "Secret" else ""
            return Problem(missing, f"{wanted} {target}/{name}{content} not found")
        return target, name
