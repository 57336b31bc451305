"""An apiserver in the test's process, with real TLS and a storage in memory."""

from __future__ import annotations

from tests.support.apiserver.server import api as api
from tests.support.apiserver.server import identities as identities
from tests.support.apiserver.server import served as served
