"""The xDS server of the ingress addon, as gRPC clients in pods find it."""

from __future__ import annotations

import json
from pathlib import Path

from steersman.config import ACCOUNT

NAMESPACE, SERVICE = "kube-system", "xds"
HOST = f"{SERVICE}.{NAMESPACE}.svc"
# Istio's port for the same purpose.
PORT = 15012

CERTIFICATE_PROVIDER = "pod-identity"
"""Name in the bootstrap configuration, to which the server's answers refer."""

SERVER_PREFIX = "steersman.io/server/"
"""With it begins the name of the Listener of a gRPC server, whose address follows."""

IDENTITY = Path("/var/run/secrets/steersman.io/identity")
"""Folder of the pod's certificate. Only Services with mTLS need it."""

KEY, CERTIFICATES, ANCHORS = "key.pem", "certificates.pem", "ca.pem"


def client_variables() -> dict[str, str]:
    """Return the environment variables for `xds:///service.namespace`: gRPC's bootstrap configuration, and features.

    Clients authenticate with the token of the pod's service account. With the last feature, calls to a Service that
    does not exist fail at once, and not after 15 seconds.
    """
    tls = {"type": "tls", "config": {"ca_certificate_file": str(ACCOUNT / "ca.crt")}}
    token = {"type": "jwt_token_file", "config": {"jwt_token_file": str(ACCOUNT / "token")}}
    server = {
        "server_uri": f"dns:///{HOST}:{PORT}",
        "channel_creds": [tls],
        "call_creds": [token],
        "server_features": ["xds_v3"],
    }
    files = {"private_key_file": KEY, "certificate_file": CERTIFICATES, "ca_certificate_file": ANCHORS}
    watched = {name: str(IDENTITY / file) for name, file in files.items()} | {"refresh_interval": "60s"}
    bootstrap = {
        "xds_servers": [server],
        "node": {"id": "pod"},
        "certificate_providers": {CERTIFICATE_PROVIDER: {"plugin_name": "file_watcher", "config": watched}},
        "server_listener_resource_name_template": f"{SERVER_PREFIX}%s",
    }
    # Without spaces, so that a shell passes each variable as one word.
    text = json.dumps(bootstrap, separators=(",", ":"))
    features = ("BOOTSTRAP_CALL_CREDS", "DATA_ERROR_HANDLING")
    return {"GRPC_XDS_BOOTSTRAP_CONFIG": text, **{f"GRPC_EXPERIMENTAL_XDS_{each}": "true" for each in features}}
