"""Building kustomizations with the `kustomize` program, or the one built into `kubectl`."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from steer.errors import CommandError

PROGRAMS = (("kustomize", "build"), ("kubectl", "kustomize"))


def build_kustomization(folder: str) -> bytes:
    """Build the manifests of a kustomization.

    Raises:
        CommandError: neither program is installed, or the build fails.
    """
    for program, verb in PROGRAMS:
        if shutil.which(program) is None:
            continue
        done = subprocess.run([program, verb, "--", folder], capture_output=True, check=False)
        if done.returncode:
            raise CommandError(f"{program} {verb} {folder}: {done.stderr.decode(errors='replace').strip()}")
        return done.stdout
    raise CommandError(
        "kustomize is not installed (nor kubectl, which includes it); install it with "
        "go install sigs.k8s.io/kustomize/kustomize/v5@latest"
    )


def write_kustomization(folder: str, scratch: str) -> str:
    """Build a kustomization into a file below `scratch`; return its path.

    Raises:
        CommandError: as `build_kustomization`.
    """
    path = Path(scratch) / f"{Path(folder).resolve().name}.yaml"
    path.write_bytes(build_kustomization(folder))
    return str(path)
