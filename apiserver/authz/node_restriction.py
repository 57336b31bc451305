"""Kubernetes' NodeRestriction: a node writes only itself, its lease, and the status and deletion of its pods."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NoReturn

from steersman.rules.pods.static_pods import MIRROR

from apiserver import errors
from apiserver.authn.user import User
from apiserver.authz.graph import PodReferences, references_of

if TYPE_CHECKING:
    from steersman.authentication.v1 import TokenRequestSpec
    from steersman.certificates.v1 import PodCertificateRequest
    from steersman.core.v1 import Node, PersistentVolumeClaim, Pod, ServiceAccount

RESTRICTED = "node-restriction.kubernetes.io"
# The only labels of Kubernetes' domains that a node may set on itself.
OWN_LABELS = frozenset(
    {
        "kubernetes.io/hostname",
        "kubernetes.io/arch",
        "kubernetes.io/os",
        "beta.kubernetes.io/arch",
        "beta.kubernetes.io/os",
        "beta.kubernetes.io/instance-type",
        "node.kubernetes.io/instance-type",
        "failure-domain.beta.kubernetes.io/region",
        "failure-domain.beta.kubernetes.io/zone",
        "topology.kubernetes.io/region",
        "topology.kubernetes.io/zone",
    }
)
OWN_PREFIXES = ("kubelet.kubernetes.io", "node.kubernetes.io")
_DOMAINS = ("kubernetes.io", "k8s.io")


def check_write(user: User, verb: str, resource: str, obj: Any, old: Any | None) -> None:
    """Check a write by a node; writes by other users pass.

    Args:
        user: the writer.
        verb: the verb for messages.
        resource: qualified plural of the kind.
        obj: the object that is written or deleted.
        old: the stored object; None for a create.

    Raises:
        Forbidden: the object does not belong to the node.
    """
    node = user.node
    if node is None:
        return
    name = obj.metadata.name

    def refuse(why: str) -> NoReturn:
        raise errors.Forbidden(user.name, verb, f"{resource} {name!r}", why)

    if resource == "nodes":
        if name != node:
            refuse("a node may change only itself")
        why = _forbidden_node_change(obj, old)
        if why:
            refuse(why)
    elif resource == "leases.coordination.k8s.io" and (obj.metadata.namespace, name) != ("kube-node-lease", node):
        refuse("a node may write only its own lease")
    elif resource == "csinodes.storage.k8s.io" and name != node:
        refuse("a node may write only its own CSINode")
    elif resource == "pods":
        if (old if old is not None else obj).spec.node_name != node:
            refuse("the pod is not bound to this node")
        if old is None:
            why = _forbidden_in_mirror(obj)
            if why:
                refuse(why)
        elif obj.metadata.labels != old.metadata.labels:
            refuse("a node may not change the labels of pods")
        elif obj.metadata.annotations.get(MIRROR) != old.metadata.annotations.get(MIRROR):
            refuse(f"a node may not change the annotation {MIRROR}")
    elif resource == "persistentvolumeclaims" and old is not None and _desired(obj) != _desired(old):
        refuse("a node may write only the status of a claim")


def _desired(claim: PersistentVolumeClaim) -> tuple[object, ...]:
    return claim.spec, claim.metadata.labels, claim.metadata.annotations, claim.metadata.finalizers


def _forbidden_node_change(obj: Node, old: Node | None) -> str:
    before = old.metadata.labels if old is not None else {}
    changed = {key for key in {*before, *obj.metadata.labels} if before.get(key) != obj.metadata.labels.get(key)}
    for key in sorted(changed):
        prefix = key.partition("/")[0] if "/" in key else ""
        if _within(prefix, (RESTRICTED,)):
            return f"labels of {RESTRICTED} cannot be changed by the node"
        if _within(prefix, _DOMAINS) and key not in OWN_LABELS and not _within(prefix, OWN_PREFIXES):
            return f"label {key} cannot be changed by the node"
    if list(obj.spec.pod_cidrs) != (list(old.spec.pod_cidrs) if old is not None else []):
        # The other nodes send all traffic for these addresses to it.
        return "a node may not choose its pod addresses"
    if old is None:
        return ""
    if obj.spec.taints != old.spec.taints or obj.spec.unschedulable != old.spec.unschedulable:
        return "a node may not change its own taints or its unschedulable field"
    if list(obj.metadata.owner_references) != list(old.metadata.owner_references):
        return "a node may not change its own owner references"
    return ""


def _within(prefix: str, domains: tuple[str, ...]) -> bool:
    return any(prefix == domain or prefix.endswith(f".{domain}") for domain in domains)


def _forbidden_in_mirror(pod: Pod) -> str:
    """Return why a node may not create a pod: only mirrors of static pods without references are allowed."""
    if MIRROR not in pod.metadata.annotations:
        return "a node may create only mirrors of its static pods"
    if pod.spec.service_account_name:
        return "a mirror of a static pod has no service account"
    needs = references_of(pod).needs
    if needs:
        kind, name = sorted(needs)[0]
        return f"a mirror of a static pod may not refer to {kind} {name!r}"
    return ""


def check_token(user: User, account: str, request: TokenRequestSpec, pod: PodReferences | None) -> None:
    """Check a token request by a node: the token must be bound to a pod on the node. Requests of other users pass.

    Args:
        user: the caller.
        account: name of the service account.
        request: the TokenRequest's spec.
        pod: references of the pod that the token is to be bound to; None: it is not bound to a pod.

    Raises:
        Forbidden: the token is not bound to a pod on the node.
    """
    node = user.node
    if node is None:
        return
    bound = request.bound_object_ref

    def refuse(why: str) -> NoReturn:
        raise errors.Forbidden(user.name, "create", f"serviceaccounts/token {account!r}", why)

    if bound.kind != "Pod" or not bound.name or not bound.uid:
        refuse("a node's tokens must be bound to a pod, by name and uid")
    if pod is None or pod.node != node:
        refuse("the pod is not bound to this node")
    if pod.uid != bound.uid:
        refuse(f"the pod's uid is {pod.uid}, not {bound.uid}")
    if pod.account != account:
        refuse(f"the pod runs as {pod.account!r}")


def check_pod_certificate(
    user: User, request: PodCertificateRequest, pod: Pod, node: Node, account: ServiceAccount
) -> None:
    """Check a node's request for a certificate: it is for a pod on the node, and names its identity as it is.

    Args:
        user: the node.
        request: the PodCertificateRequest.
        pod: the pod that it names.
        node: the node's object.
        account: the service account of the pod.

    Raises:
        Forbidden: the node may not have a certificate for this identity.
    """
    spec = request.spec
    refusals = {
        "the pod is not bound to this node": pod.spec.node_name == user.node,
        "a mirror of a static pod has no identity": MIRROR not in pod.metadata.annotations,
        f"the pod's uid is {pod.metadata.uid}": spec.pod_uid == pod.metadata.uid,
        f"the pod runs as {account.metadata.name!r}": spec.service_account_name == account.metadata.name,
        f"the service account's uid is {account.metadata.uid}": spec.service_account_uid == account.metadata.uid,
        "a node may only name itself": spec.node_name == user.node,
        f"the node's uid is {node.metadata.uid}": spec.node_uid == node.metadata.uid,
    }
    why = next((why for why, holds in refusals.items() if not holds), "")
    if why:
        raise errors.Forbidden(user.name, "create", f"podcertificaterequests for pod {spec.pod_name!r}", why)
