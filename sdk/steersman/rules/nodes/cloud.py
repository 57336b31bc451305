"""The marks that the controllers of a cloud provider leave on objects, and that only they remove."""

LOAD_BALANCER_FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
SHUT_DOWN = "node.cloudprovider.kubernetes.io/shutdown"
"""Taint of a node whose machine is off. It comes with the taint out-of-service."""
NO_ROUTE = "NoRouteCreated"
"""Reason of the condition NetworkUnavailable while the cloud has no route to the pods of a node."""
