"""Collects the content of steersman-server, which lies outside of this directory."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from typing import cast

from hatchling.builders.config import BuilderConfig
from hatchling.builders.hooks.plugin.interface import BuildHookInterface

SERVICES = ("store", "apiserver", "scheduler", "controllers", "nodeagent", "netproxy", "addons", "host", "lab")
GENERATED = ("etcd", "cri", "csi", "envoy", "gobgp")
EXAMPLE = "examples/web.yaml"
# Paths in the wheel and the sdist, each with its path in the repository.
CONTENT = {name: name for name in (*SERVICES, EXAMPLE)} | {name: f"sdk/{name}" for name in GENERATED}


class ContentHook(BuildHookInterface[BuilderConfig]):
    """Fills `force_include` from the repository, or from an unpacked sdist."""

    def initialize(self, version: str, build_data: dict[str, object]) -> None:
        """Generate the code of proto/ where it is needed, and name the content."""
        project = Path(self.root).resolve()
        # For an sdist it has pyproject.toml already.
        included = cast("dict[str, str]", build_data["force_include"])
        if (project / "PKG-INFO").exists():
            included |= {str(project / name): name for name in CONTENT}
            return
        repository = project.parent.parent
        subprocess.run([sys.executable, "-X", "utf8", repository / "tools" / "generate.py"], check=True)
        if version == "editable":
            # Copies would shadow the source, whose path `dev-mode-dirs` has.
            build_data["force_include_editable"] = {str(repository / EXAMPLE): EXAMPLE}
        else:
            included |= {str(repository / source): name for name, source in CONTENT.items()}
