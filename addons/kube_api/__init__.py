"""The addon `kube-api`: Kubernetes' REST API for other people's programs, as a gRPC client of the apiserver.

    listener.py   connections: limits, TLS, and gRPC clients that arrive at the same port
    callers.py    the connection and the credentials with which each request reaches the apiserver
    rest/         paths, discovery, verbs, watches
    encoding/     JSON, protobuf, tables and errors in Kubernetes' forms
    streams/      logs, exec, attach, port-forward and proxy
    personal/     `steer kubeconfig` and `steer proxy`: the same server on a user's loopback

It has no rules and no permissions of its own (docs/design/0033-kube-api.md).
"""
