"""Charts as texts, and the renderers with which all tests of this folder run."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import pytest
from steer.helm.helm import PROGRAM

from tests.support.apiserver.server import identities, served
from tests.support.cli.charts import Chart
from tests.support.cli.write_commands import api, steer
from tests.support.controllers.manager import running

__all__ = ["api", "identities", "running", "served", "steer"]


@pytest.fixture
def real_helm(monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory) -> None:
    """Use the real program, which `./dev test-charts` installs, with files of its own."""
    for name in ("HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME"):
        monkeypatch.setenv(name, str(tmp_path_factory.mktemp("helm")))
    found = shutil.which(os.environ.get(PROGRAM) or "helm")
    assert found is not None, "Helm 4 is not installed: run ./dev test-charts"
    monkeypatch.setenv(PROGRAM, found)


@pytest.fixture(params=["plain", pytest.param("real", marks=pytest.mark.long)])
def helm(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Render with a stand-in for charts without template expressions, and with the real program."""
    if request.param == "real":
        request.getfixturevalue("real_helm")
    else:
        monkeypatch.setenv(PROGRAM, str(Path(__file__).with_name("plain_helm.sh")))


@pytest.fixture
def chart(tmp_path: Path) -> Chart:
    """Write a chart and return its folder. Each call replaces the chart of the same name."""

    def write(templates: str, *, name: str = "shop", version: str = "1.0.0", crds: str = "", **files: str) -> str:
        folder = tmp_path / name
        shutil.rmtree(folder, ignore_errors=True)
        (folder / "templates").mkdir(parents=True)
        (folder / "Chart.yaml").write_text(f"apiVersion: v2\nname: {name}\nversion: {version}\nappVersion: '7'\n")
        (folder / "templates" / "all.yaml").write_text(templates)
        if crds:
            (folder / "crds").mkdir()
            (folder / "crds" / "all.yaml").write_text(crds)
        for file, content in files.items():
            (folder / file.replace("__", "/").replace("_yaml", ".yaml").replace("_txt", ".txt")).write_text(content)
        return str(folder)

    return write
