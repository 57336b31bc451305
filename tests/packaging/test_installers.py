"""The commands of docs/client-install.md: pip and uv, from git, sdists and wheels, with the newest dependencies."""

from __future__ import annotations

import os
import shutil
import ssl
import subprocess
import sys
import venv
from pathlib import Path

import pytest

from tests.e2e.cluster import REPOSITORY, world

UV = Path(sys.executable).with_name("uv")


def run(*words: str | Path, folder: Path, environment: dict[str, str] | None = None) -> str:
    done = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    """A repository with the files of this one as they are now, and nothing generated."""
    made = tmp_path / "clone"
    for name in run("git", "ls-files", "-z", "-co", "--exclude-standard", folder=REPOSITORY).split("\0"):
        if (REPOSITORY / name).is_file():
            (made / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(REPOSITORY / name, made / name)
    for words in ("init", "add .", "-c user.name=test -c user.email=test@example.com commit -m all"):
        run("git", *words.split(), folder=made)
    return made


def requirements(source: str, clone: Path) -> tuple[str, str]:
    """Return how an installer is told of the client and of the services. Files outlive the clone."""
    if source == "git":
        return f"git+{clone.as_uri()}", f"git+{clone.as_uri()}#subdirectory=packaging/server"
    files = clone.with_name("files")
    for project in (clone, clone / "packaging" / "server"):
        run(sys.executable, "-m", "hatchling", "build", "-t", source, "-d", files, folder=project)
    shutil.rmtree(clone)
    [client], [server] = files.glob("steersman-*"), files.glob("steersman_server-*")
    return str(client), str(server)


def install(installer: str, client: str, server: str, folder: Path) -> Path:
    """Install both distributions, and return the program steer."""
    if installer == "pip":
        venv.create(folder / "venv", symlinks=True)
        pip = (sys.executable, "-m", "pip", "--python", folder / "venv/bin/python")
        run(*pip, "install", client, server, folder=folder)
        return folder / "venv/bin/steer"
    environment = {"UV_TOOL_DIR": str(folder / "tools"), "UV_TOOL_BIN_DIR": str(folder / "bin")}
    # uv reads neither pip's settings nor the system's CAs.
    if authorities := ssl.get_default_verify_paths().cafile:
        environment["SSL_CERT_FILE"] = authorities
    if index := os.environ.get("PIP_INDEX_URL"):
        environment["UV_DEFAULT_INDEX"] = index
    words = ("tool", "install", "--python", sys.executable, "--compile-bytecode", client, "--with", server)
    run(UV, *words, folder=folder, environment={**os.environ, **environment})
    return folder / "bin/steer"


@pytest.mark.root
@pytest.mark.e2e
@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("installer", "source"),
    [
        ("pip", "git"),
        ("uv", "sdist"),
        pytest.param("pip", "sdist", marks=pytest.mark.long),
        pytest.param("pip", "wheel", marks=pytest.mark.long),
        pytest.param("uv", "git", marks=pytest.mark.long),
        pytest.param("uv", "wheel", marks=pytest.mark.long),
    ],
)
def test_an_installation_outside_the_checkout_runs_the_demo(
    installer: str, source: str, clone: Path, tmp_path: Path
) -> None:
    steer = install(installer, *requirements(source, clone), tmp_path)
    with world(nodes=1) as lab:
        words = ("up", "--offline", "--demo", "--name", lab.name, "--nodes", "1")
        assert "Hello from" in run(steer, *words, folder=tmp_path, environment=lab.environment)
