"""Removes each guard in a copy of its package, and checks that the simulation notices."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.faults.control_plane.command import ROOT, simulate
from tests.faults.control_plane.guards import GUARDS, Guard


def test_the_code_of_every_guard_exists() -> None:
    assert [guard.name for guard in GUARDS if (ROOT / guard.file).read_text().count(guard.code) != 1] == []


@pytest.mark.long
@pytest.mark.parametrize("guard", GUARDS, ids=lambda guard: guard.name)
def test_an_invariant_is_violated_without_a_guard(guard: Guard, tmp_path: Path) -> None:
    file = Path(guard.file.removeprefix("sdk/"))
    package = file.parts[0]
    shutil.copytree((ROOT / "sdk" if guard.file.startswith("sdk/") else ROOT) / package, tmp_path / package)
    (tmp_path / file).write_text((ROOT / guard.file).read_text().replace(guard.code, guard.without))
    done = simulate("--scenario", guard.scenario, packages=tmp_path)
    assert done.returncode == 1
    assert guard.message in done.stdout
