from __future__ import annotations

from tests.support.nodeagent.fixtures import cluster as cluster
from tests.support.nodeagent.fixtures import inside as inside
from tests.support.nodeagent.fixtures import node as node
