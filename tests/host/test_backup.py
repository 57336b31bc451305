"""Backups that are incomplete, damaged, or written where others can write."""

from __future__ import annotations

import os
from datetime import UTC, datetime
from pathlib import Path

import pytest

from host import archive, backup, certificates, settings
from host.archive import BackupError
from host.membership.shared_keys import FILES
from host.settings import MachineSettings

NOW = datetime(2026, 5, 1, tzinfo=UTC)


@pytest.fixture
def parts(tmp_path: Path) -> dict[str, Path]:
    """The parts of a backup, whose store is not read."""
    pki = tmp_path / "pki"
    pki.mkdir()
    certificates.shared_keys(pki, "shop", NOW)
    (tmp_path / "any").write_text("{}")
    return {
        "machine.json": tmp_path / "any",
        **{f"pki/{name}": pki / name for name in FILES},
        "store": tmp_path / "any",
    }


@pytest.mark.parametrize("missing", ["pki/ca.key", "store"])
def test_nothing_is_written_from_an_incomplete_backup(
    parts: dict[str, Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch, missing: str
) -> None:
    monkeypatch.setattr(backup, "PKI", tmp_path / "restored")
    monkeypatch.setattr(backup, "RESTORING", tmp_path / "restoring")
    del parts[missing]
    file = tmp_path / "monday.backup"
    archive.write(file, parts, lambda _: None)
    with pytest.raises(BackupError, match=f"monday.backup is not a complete backup: {missing} is missing"):
        backup.unpack(file, MachineSettings("a", "10.0.0.1"))
    assert not (tmp_path / "restored").exists() and not (tmp_path / "restoring").exists()


def test_an_interrupted_restore_can_be_repeated(
    parts: dict[str, Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    home = tmp_path / "home"
    for name, path in (("RESTORING", "restoring"), ("PKI", "restored"), ("REGISTRIES", "registries.yaml")):
        monkeypatch.setattr(backup, name, tmp_path / path)
    monkeypatch.setattr(settings, "HOME", home)
    monkeypatch.setattr(archive, "restore_store", lambda _snapshot, data, *_: data.mkdir())
    # SIGKILL left this.
    (tmp_path / "restoring" / "pki").mkdir(parents=True)
    (tmp_path / "restoring" / "machine.json").touch()
    file = tmp_path / "monday.backup"
    archive.write(file, parts, lambda _: None)
    backup.unpack(file, MachineSettings("a", "10.0.0.1"))
    assert (home / "store").is_dir() and (tmp_path / "restored" / "ca.key").exists()
    assert not (tmp_path / "restoring").exists()


def test_keys_of_another_authority_are_refused(
    parts: dict[str, Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(backup, "RESTORING", tmp_path / "restoring")
    parts["pki/ca.key"] = parts["pki/store-ca.key"]
    file = tmp_path / "monday.backup"
    archive.write(file, parts, lambda _: None)
    with pytest.raises(BackupError, match=r"monday.backup is damaged: .*ca.key: the key is not the ECDSA key"):
        backup.unpack(file, MachineSettings("a", "10.0.0.1"))


def test_the_keys_are_not_written_to_a_file_that_somebody_prepared(parts: dict[str, Path], tmp_path: Path) -> None:
    file, stolen = tmp_path / "monday.backup", tmp_path / "stolen"
    stolen.touch(0o666)
    (tmp_path / ".monday.backup.new").symlink_to(stolen)
    archive.write(file, parts, lambda _: None)
    assert stolen.read_bytes() == b"" and not file.is_symlink()
    assert file.stat().st_mode & 0o077 == 0


def test_a_disk_without_hard_links_can_have_backups(
    parts: dict[str, Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object) -> None:
        raise PermissionError(1, "Operation not permitted")

    monkeypatch.setattr(os, "link", refuse)
    archive.write(tmp_path / "monday.backup", parts, lambda _: None)
    assert [path.name for path in tmp_path.glob("monday*")] == ["monday.backup"]
