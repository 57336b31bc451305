"""Kubernetes' node authorizer: a node may read what its pods refer to, and a few kinds always."""

from __future__ import annotations

from apiserver.authz.attributes import Attributes
from apiserver.authz.graph import ACCOUNT, CLAIM, CONFIG_MAP, SECRET, NodeGraph

LEASE_NAMESPACE = "kube-node-lease"
POD_CERTIFICATES = "podcertificaterequests"
_READ = frozenset({"get", "list", "watch"})
_NEEDED = {
    ("", CONFIG_MAP): _READ,
    ("", SECRET): _READ,
    # More than in Kubernetes: nodes watch the claims of their pods, to see at once that a volume is to grow.
    ("", CLAIM): _READ,
    ("", ACCOUNT): frozenset({"get"}),
    ("", "persistentvolumes"): frozenset({"get"}),
    ("storage.k8s.io", "volumeattachments"): _READ,
}

# Verbs that every node has, by group and resource. NodeRestriction limits the writes to the node's own objects.
ALWAYS: dict[tuple[str, str], frozenset[str]] = {
    ("", "services"): _READ,
    ("", "nodes"): frozenset({"create"}),
    ("", "pods"): frozenset({"create"}),
    ("", "events"): frozenset({"create", "patch", "update"}),
    ("events.k8s.io", "events"): frozenset({"create", "patch", "update"}),
    ("node.k8s.io", "runtimeclasses"): _READ,
    ("storage.k8s.io", "csidrivers"): _READ,
    ("authentication.k8s.io", "tokenreviews"): frozenset({"create"}),
    ("authorization.k8s.io", "subjectaccessreviews"): frozenset({"create"}),
    ("authorization.k8s.io", "localsubjectaccessreviews"): frozenset({"create"}),
    ("certificates.k8s.io", "certificatesigningrequests"): frozenset({"create"}) | _READ,
    # They contain no secrets, and all service accounts can read them.
    ("certificates.k8s.io", "clustertrustbundles"): _READ,
    # NodeRestriction limits these to pods on the node.
    ("certificates.k8s.io", POD_CERTIFICATES): frozenset({"create"}),
    ("discovery.k8s.io", "endpointslices"): _READ,
}
# NodeRestriction limits these to pods on the node.
_OWN_PODS = {
    "pods": frozenset({"delete"}),
    "pods/status": frozenset({"update", "patch"}),
    "pods/eviction": frozenset({"create"}),
}
_OWN_NODE = {
    "nodes": frozenset({"get", "list", "watch", "update", "patch"}),
    "nodes/status": frozenset({"update", "patch"}),
}


def authorize_node(node: str, attributes: Attributes, graph: NodeGraph) -> bool:
    """Return whether a node may make a request."""
    resource, verb = (attributes.group, attributes.resource), attributes.verb
    if resource == ("", ACCOUNT) and attributes.subresource == "token":
        return verb == "create" and graph.needs(node, ACCOUNT, attributes.namespace, attributes.name)
    if resource == ("", CLAIM) and attributes.subresource == "status":
        return verb in ("update", "patch", "get") and graph.needs(node, CLAIM, attributes.namespace, attributes.name)
    if attributes.group == "" and verb in _OWN_NODE.get(attributes.full_resource, ()):
        return attributes.name == node
    if resource == ("", "pods"):
        if not attributes.subresource and verb in ("list", "watch"):
            return attributes.node == node
        if verb in _OWN_PODS.get(attributes.full_resource, ()):
            return True
        if not attributes.subresource and verb == "get":
            return graph.runs(node, attributes.namespace, attributes.name)
    if attributes.subresource:
        return False
    if attributes.resource == POD_CERTIFICATES and verb in ("list", "watch"):
        return attributes.node == node
    if resource in (("", CONFIG_MAP), ("", SECRET)) and verb == "watch" and attributes.node == node:
        # This watch sends only the objects that the node needs.
        return not attributes.namespace and not attributes.name
    if resource in _NEEDED:
        # A list or watch of a single named object equals a get.
        return (
            verb in _NEEDED[resource]
            and bool(attributes.name)
            and graph.needs(node, resource[1], attributes.namespace, attributes.name)
        )
    if resource == ("coordination.k8s.io", "leases"):
        own = attributes.namespace == LEASE_NAMESPACE and attributes.name in (node, "")
        return (
            own
            and verb in ("get", "create", "update", "patch", "delete")
            and (verb == "create" or bool(attributes.name))
        )
    if resource == ("storage.k8s.io", "csinodes"):
        return verb in ("get", "create", "update", "patch", "delete") and attributes.name in (node, "")
    return verb in ALWAYS.get(resource, ())
