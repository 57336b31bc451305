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
AUTHOR = ("-c", "user.name=test", "-c", "user.email=test@example.com")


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
    for words in ("init", "add .", "commit -m all"):
        run("git", *AUTHOR, *words.split(), folder=made)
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


def pip(folder: Path) -> tuple[str | Path, ...]:
    return (sys.executable, "-m", "pip", "--python", folder / "venv/bin/python")


def uv_environment(folder: Path) -> dict[str, str]:
    environment = {**os.environ, "UV_TOOL_DIR": str(folder / "tools"), "UV_TOOL_BIN_DIR": str(folder / "bin")}
    # uv reads neither pip's settings nor the system's CAs.
    if authorities := ssl.get_default_verify_paths().cafile:
        environment["SSL_CERT_FILE"] = authorities
    if index := os.environ.get("PIP_INDEX_URL"):
        environment["UV_DEFAULT_INDEX"] = index
    return environment


def install(installer: str, client: str, server: str, folder: Path) -> Path:
    """Install both distributions, and return the program steer."""
    if installer == "pip":
        venv.create(folder / "venv", symlinks=True)
        run(*pip(folder), "install", client, server, folder=folder)
        return folder / "venv/bin/steer"
    words = ("tool", "install", "--python", sys.executable, "--compile-bytecode", client, "--with", server)
    run(UV, *words, folder=folder, environment=uv_environment(folder))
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


@pytest.mark.long
@pytest.mark.timeout(900)
@pytest.mark.parametrize("installer", ["pip", "uv"])
def test_an_upgrade_takes_a_later_commit(installer: str, clone: Path, tmp_path: Path) -> None:
    sources = requirements("git", clone)
    steer = install(installer, *sources, tmp_path)
    run("git", *AUTHOR, "commit", "--allow-empty", "-m", "later", folder=clone)
    if installer == "pip":
        run(*pip(tmp_path), "install", "--upgrade", *sources, folder=tmp_path)
    else:
        run(UV, "tool", "upgrade", "steersman", folder=tmp_path, environment=uv_environment(tmp_path))
    commit = run("git", "rev-parse", "HEAD", folder=clone)
    assert run(steer, "version", "--client", folder=tmp_path).endswith(f"+g{commit[:8]}\n")
