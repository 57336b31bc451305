"""Fixtures that run `steer` against a real apiserver in the test's event loop."""

from __future__ import annotations

from tests.support.apiserver.server import identities, served
from tests.support.cli.write_commands import api as api
from tests.support.cli.write_commands import steer as steer
from tests.support.controllers.manager import running

__all__ = ["api", "identities", "running", "served", "steer"]
