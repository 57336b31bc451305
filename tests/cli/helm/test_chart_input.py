"""Values files for `helm`, and the size of a release."""

from __future__ import annotations

import random
from pathlib import Path

import pytest
from steer.errors import CommandError
from steer.helm import release, values_files


def test_helm_gets_local_values_as_utf_8_without_surrogates(tmp_path: Path) -> None:
    (tmp_path / "v.json").write_text('{"a": "\\ud83d\\ude00", "b": "y"}', encoding="utf-16")
    copy, other = values_files.with_copies([f"--values={tmp_path / 'v.json'}", "--set=c=1"], tmp_path)
    assert Path(copy.removeprefix("--values=")).read_text() == "a: \"\\U0001F600\"\nb: 'y'\n"
    assert other == "--set=c=1"


def test_the_size_of_a_release_counts_after_compression() -> None:
    def revision(manifest: str) -> release.Release:
        return release.Release("web", "default", 1, release.PENDING, "web-1", manifest)

    release.check_size(revision("x" * 2**21))
    with pytest.raises(CommandError, match=r"web-1 is too large.*1 MiB"):
        release.check_size(revision(random.Random(1).randbytes(2**20).hex()))
