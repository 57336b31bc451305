"""Takes behaviours out of the control plane, and checks that their conformance tests fail."""

from __future__ import annotations

import importlib
import pkgutil
import traceback

import pytest

from tests.faults.conformance.removals import REMOVALS, Removal

CASES = [
    pytest.param(each, module, name, id=f"{each.name}: {module}.{name}")
    for each in REMOVALS
    for module, names in each.tests.items()
    for name in names.split()
]


def remove(removal: Removal, monkeypatch: pytest.MonkeyPatch) -> None:
    module, _, path = removal.target.partition(":")
    parent, _, name = path.rpartition(".")
    holder = pkgutil.resolve_name(f"{module}:{parent}")
    if isinstance(holder, dict):
        monkeypatch.setitem(holder, name, removal.broken(holder[name]))
    else:
        monkeypatch.setattr(holder, name, removal.broken(getattr(holder, name)))


def find(module: str, name: str):
    return getattr(importlib.import_module(f"tests.conformance.test_{module}"), f"test_{name}")


def test_every_target_and_test_exists(monkeypatch: pytest.MonkeyPatch) -> None:
    for case in CASES:
        removal, module, name = case.values
        remove(removal, monkeypatch)
        assert callable(find(module, name))


@pytest.mark.long
@pytest.mark.parametrize(("removal", "module", "name"), CASES)
def test_a_test_fails_without_its_behaviour(
    removal: Removal, module: str, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    test = find(module, name)
    remove(removal, monkeypatch)
    with pytest.raises((Exception, pytest.fail.Exception)) as failure:
        test()
    frames = [frame.name for frame in traceback.extract_tb(failure.tb)]
    assert f"test_{name}" in frames, "the control plane did not start"
    assert "pytest-timeout" not in str(failure.value)
