"""Generates the code of proto/ and the version before a build, because git has neither."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from hatchling.builders.config import BuilderConfig
from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class GenerateHook(BuildHookInterface[BuilderConfig]):
    """Runs tools/generate.py."""

    def initialize(self, version: str, build_data: dict[str, object]) -> None:
        """Generate outdated files, in UTF-8 whatever the locale is."""
        subprocess.run([sys.executable, "-X", "utf8", Path(self.root, "tools", "generate.py")], check=True)
