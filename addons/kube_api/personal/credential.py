"""`python -m addons.kube_api.personal.credential DIRECTORY`: the credential plugin in a user's kubeconfig.

Kubernetes' clients run it before their first request. It starts the profile's server unless that runs, and prints the
token. It runs for every command of kubectl, so it imports little.
"""

from __future__ import annotations

import json
import subprocess
import sys
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

from addons.kube_api.personal.profile import Profile

# Some Python clients do not know v1.
API_VERSION = "client.authentication.k8s.io/v1beta1"
START_S = 60.0
# Clients that run for long ask again after this, well before an idle server ends.
VALID = timedelta(minutes=4)


def start(profile: Profile) -> None:
    """Start the server in the background, and wait until it answers. Raises SystemExit with the reason."""
    with profile.log.open("wb") as log:
        server = subprocess.Popen(
            [sys.executable, "-P", "-m", "addons.kube_api.personal.server", profile.directory],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            cwd="/",
            start_new_session=True,
        )
    deadline_s = time.monotonic() + START_S
    while True:
        # It also ends if the server of a concurrent command was faster.
        has_failed = server.poll() is not None or time.monotonic() > deadline_s
        if profile.is_served():
            return
        if has_failed:
            reason = profile.log.read_text(errors="replace").strip().rpartition("\n")[2] or "it did not answer"
            raise SystemExit(f"the REST API of {profile.context} did not start: {reason}; run steer kubeconfig again")
        time.sleep(0.05)


def main() -> None:
    """Print an ExecCredential."""
    profile = Profile.read(Path(sys.argv[1]))
    if profile is None:
        raise SystemExit(f"{sys.argv[1]} is missing or damaged; run steer kubeconfig again")
    if not profile.is_served():
        start(profile)
    expiry = (datetime.now(UTC) + VALID).strftime("%Y-%m-%dT%H:%M:%SZ")
    status = {"token": profile.token, "expirationTimestamp": expiry}
    json.dump({"apiVersion": API_VERSION, "kind": "ExecCredential", "status": status}, sys.stdout)


if __name__ == "__main__":
    main()
