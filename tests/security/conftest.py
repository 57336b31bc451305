"""An apiserver in the test's process, and clients with few permissions."""

from __future__ import annotations

from tests.support.apiserver.server import api, identities, served
from tests.support.controllers.certificates import trusting

__all__ = ["api", "identities", "served", "trusting"]
