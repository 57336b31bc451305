"""The programs in the SDK's documentation print the documented output."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.docs.programs import REPOSITORY, Program, programs, run
from tests.support.control_plane import plane_in_thread

PROGRAMS = programs("docs/sdk")


@pytest.fixture(scope="module")
def configuration() -> Iterator[Path]:
    with plane_in_thread(nodes=["n1", "n2"]) as path:
        yield path


@pytest.mark.parametrize("program", [p for p in PROGRAMS if p.needs != "cluster"], ids=str)
def test_programs_of_the_documentation_print_the_documented_output(
    program: Program, configuration: Path, tmp_path: Path
) -> None:
    printed = run(program, configuration, tmp_path)
    if program.output is not None:
        assert printed == program.output


@pytest.mark.slow
def test_programs_of_the_documentation_have_correct_types(tmp_path: Path) -> None:
    for program in PROGRAMS:
        (tmp_path / re.sub(r"\W", "_", str(program))).with_suffix(".py").write_text(program.text)
    words = [sys.executable, "-m", "mypy", "--strict", "--config-file", os.devnull, "--cache-dir", str(tmp_path), "."]
    done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout


def test_every_page_is_in_the_list_of_pages() -> None:
    index = (REPOSITORY / "docs/sdk/README.md").read_text()
    for page in (REPOSITORY / "docs/sdk").glob("*.md"):
        assert page.name == "README.md" or f"]({page.name})" in index, page.name
