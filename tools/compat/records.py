"""The record of each release: its surface, written once and never changed."""

from __future__ import annotations

import re
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterable, Iterator
from pathlib import Path

from tools import releases, source_version
from tools.compat import commands, metrics, protos, python_api, surface
from tools.compat.surface import Surface
from tools.releases import Release

DIRECTORY = "tools/compat/records"


def git(root: Path, *words: str) -> str:
    """Return the output of a git command.

    Raises:
        SystemExit: it failed.
    """
    done = subprocess.run(["git", "-C", root, *words], capture_output=True, text=True)
    if done.returncode != 0:
        raise SystemExit(f"git {' '.join(words)}: {done.stderr.strip()}")
    return done.stdout


def package_version(root: Path, commit: str) -> str:
    """Return the version of the packages that are built from a commit."""
    if fixed := tomllib.loads(git(root, "show", f"{commit}:./pyproject.toml"))["project"].get("version"):
        return str(fixed)
    [series] = re.findall(r'^SERIES = "(.+)"', git(root, "show", f"{commit}:./tools/source_version.py"), re.MULTILINE)
    return source_version.of_commit(git(root, "log", "-1", "--no-show-signature", "--format=%ct %H", commit), series)


def table_row(root: Path, release: Release, number: str) -> str:
    """Return the line of a release in the manual's table."""
    date = git(root, "log", "-1", "--no-show-signature", "--format=%cs", release.commit).strip()
    return f"| {number} | `{release.name}` | {date} | `{package_version(root, release.commit)}` |\n"


def path_of(root: Path, release: Release) -> Path:
    """Return the file of a release's record."""
    return root / DIRECTORY / f"{release.name}.txt"


def surface_of(tree: Path, modules: Iterable[str]) -> Surface:
    """Return the surface of a tree whose code is generated, with these Python modules."""
    return python_api.read(tree, modules) | commands.read(tree) | protos.read(tree) | metrics.read(tree)


def read(root: Path, release: Release) -> Surface:
    """Return the record of a release."""
    return surface.parse(path_of(root, release).read_text())


def modules_of(record: Surface) -> set[str]:
    """Return the public Python modules of a release."""
    return {element.removeprefix("python ") for element, forms in record.items() if forms == ["module"]}


def write(root: Path, release: Release, recorded: Surface) -> None:
    """Write the record of a release.

    Raises:
        FileExistsError: it has one.
    """
    with path_of(root, release).open("x") as file:
        file.write(f"# The surface of release {release.commit}. Written by ./dev release-api; never change it.\n")
        file.write(surface.dump(recorded))


def surface_of_commit(root: Path, commit: str, modules: Iterable[str]) -> Surface:
    """Return the surface of a commit, with the modules that it lists as public and these."""
    with tempfile.TemporaryDirectory() as folder:
        tree = Path(folder, "tree")
        git(root, "clone", "--quiet", "--shared", "--no-checkout", ".", str(tree))
        git(tree, "checkout", "--quiet", commit)
        subprocess.run([sys.executable, tree / "tools" / "generate.py"], check=True)
        listed = python_api.public_modules(tree) if (tree / python_api.PAGE).exists() else []
        return surface_of(tree, {*listed, *modules})


def rewritten(root: Path) -> Iterator[str]:
    """Yield what has changed of the releases and records that any commit in the history had."""
    listed = releases.releases(root)
    for commit in git(root, "log", "--format=%H", "--diff-filter=AM", "--", releases.LIST_NAME).split():
        earlier = releases.parse(git(root, "show", f"{commit}:./{releases.LIST_NAME}"))
        if listed[: len(earlier)] != earlier:
            yield f"{releases.LIST_NAME} no longer begins with the releases that it had in {commit[:8]}; restore them"
    for release in listed:
        path = path_of(root, release)
        name = path.relative_to(root).as_posix()
        first = git(root, "log", "--format=%H", "--diff-filter=A", "--", name).split()[-1:]
        if first and (not path.exists() or path.read_text() != git(root, "show", f"{first[0]}:./{name}")):
            yield f"the record of release {release.name} has changed; restore it: git checkout {first[0][:8]} {name}"
        elif not path.exists():
            yield f"release {release.name} has no record; remove its line, and run ./dev release-api"
    if list(releases.numbers(root)) != [release.name for release in listed]:
        yield f"{releases.PAGE} and {releases.LIST_NAME} list different releases; ./dev release-api writes both"
