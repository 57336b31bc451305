from __future__ import annotations

from tests.support.apiserver.server import identities as identities
from tests.support.apiserver.server import served as served
from tests.support.nodeagent.fixtures import cluster as cluster
from tests.support.nodeagent.fixtures import inside as inside
from tests.support.nodeagent.fixtures import node as node
