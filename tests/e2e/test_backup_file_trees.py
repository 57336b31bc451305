"""Files of all kinds are restored by real movers, which have fewer capabilities than the tests."""

from __future__ import annotations

from pathlib import Path
from random import Random

import pytest

from tests.e2e.cluster import World, processes_of_pod, world
from tests.support.backups import run, start, start_database, start_pod
from tests.support.file_trees import assert_equal, describe, populate

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(600)]


def volume_of(made: World, pod: str) -> Path:
    return Path(f"/proc/{processes_of_pod(made.json('pod', pod)['metadata']['uid'])[0]}", "root", "a")


def test_movers_keep_all_kinds_of_files_and_attributes(tmp_path: Path) -> None:
    with world(nodes=1) as made:
        start(made, tmp_path)
        start_database(made)
        populate(volume_of(made, "db"), Random(1), 100)
        expected = describe(volume_of(made, "db"))
        phase, message = run(made, "Backup", "monday", namespaces=["default"])
        assert phase == "Completed", message
        claims = [{"name": "data", "target": "copy"}]
        phase, message = run(made, "Restore", "copy", backup="monday", namespace="default", claims=claims)
        assert phase == "Completed", message
        start_pod(made, "copy", "copy", "log")
        assert_equal(volume_of(made, "copy"), expected)
