"""The extraction of archives on Windows, whose rules for names hold wherever it runs."""

from __future__ import annotations

from pathlib import Path

import pytest
from steersman.streams.path_extract import PathExtractor
from steersman.streams.safe_extract import UnpackError, parts_of
from steersman.streams.tar_stream import FILE, HARDLINK, SYMLINK, TarEntry


def extract(folder: Path, entry: TarEntry) -> list[str]:
    warnings: list[str] = []
    with PathExtractor(folder, "top", warn=warnings.append) as extractor:
        extractor.begin(entry, parts_of(entry.name)[1:])
        extractor.write(b"x")
        extractor.finish()
    return warnings


@pytest.mark.parametrize("name", ["..\\out", "C:out", "file:stream", ".. /out", "dot.", "NUL", "com1.txt", "a/con /b"])
def test_names_with_a_meaning_on_windows_are_left_out(tmp_path: Path, name: str) -> None:
    warnings = extract(tmp_path, TarEntry(f"top/{name}", FILE))
    assert warnings == [f"top/{name}: left out, not a valid file name on Windows"]
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("kind", [SYMLINK, HARDLINK])
def test_links_are_left_out(tmp_path: Path, kind: str) -> None:
    assert "left out" in extract(tmp_path, TarEntry("top/link", kind, link="other"))[0]
    assert not list(tmp_path.iterdir())


def test_a_file_keeps_its_time(tmp_path: Path) -> None:
    assert not extract(tmp_path, TarEntry("top/console.log", FILE, mtime=1_700_000_000))
    assert (tmp_path / "top" / "console.log").stat().st_mtime == 1_700_000_000


def test_nothing_is_written_through_existing_links(tmp_path: Path) -> None:
    outside, top = tmp_path / "outside", tmp_path / "top"
    outside.mkdir()
    top.mkdir()
    (outside / "kept").write_text("kept")
    (top / "way").symlink_to(outside)
    (top / "file").symlink_to(outside / "kept")
    with pytest.raises(UnpackError, match="nothing is written through it"):
        extract(tmp_path, TarEntry("top/way/kept", FILE))
    extract(tmp_path, TarEntry("top/file", FILE))
    assert ((outside / "kept").read_text(), (top / "file").read_text()) == ("kept", "x")
