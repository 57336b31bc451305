"""The mover with the real restic. Each call of restic derives a key for half a second, so the tests are few."""

from __future__ import annotations

import getpass
import re
import shutil
import socket
import subprocess
from pathlib import Path
from typing import Any

import pytest

from addons.backup.model import MoverPaths
from addons.backup.mover.restic import Restic
from addons.backup.mover.tasks import perform
from addons.backup.plain_data import decode, encode
from addons.backup.protocol import VERSION, Task
from tests.support.eventually import eventually_sync
from tests.support.free_port import free_port

CLAIM: Any = {"namespace": "shop", "name": "data", "group": 1, "phase": "Completed"}


@pytest.fixture
def paths(tmp_path: Path) -> MoverPaths:
    made = MoverPaths(tmp_path / "secret", tmp_path / "repository", tmp_path / "volumes")
    for directory in (made.secret, made.repository, made.volumes / "shop" / "data"):
        directory.mkdir(parents=True)
    (made.secret / "password").write_text("sesame")
    (made.volumes / "shop" / "data" / "rows").write_text("committed")
    return made


def move(paths: MoverPaths, action: str, show=print, **fields: Any) -> Any:
    repository = {"secretName": "restic", "directory": "/mnt/backups"}
    task = {"action": action, "version": VERSION, "repository": repository, "backup": "monday", "uid": "1", **fields}
    result = encode(perform(decode(Task, task), paths, show))
    assert result.pop("version") == VERSION
    return result


def init(paths: MoverPaths, repository: Any = None) -> None:
    Restic(repository or {"secretName": "restic"}, paths).run("init")


def files(directory: Path) -> dict[Path, bytes]:
    return {each: each.read_bytes() for each in directory.rglob("*") if each.is_file()}


def test_missing_restic_is_named(paths: MoverPaths, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(paths.secret))
    assert "apt install restic" in move(paths, "save-objects")["error"]


@pytest.mark.slow
def test_a_missing_password_and_a_directory_with_other_files_are_refused(paths: MoverPaths) -> None:
    (paths.repository / "photo").touch()
    assert "/mnt/backups has files but is not a repository" in move(paths, "save-objects")["error"]
    assert [each.name for each in paths.repository.iterdir()] == ["photo"]
    (paths.secret / "password").unlink()
    assert "kube-system/restic is missing or lacks the key password" in move(paths, "save-objects")["error"]


@pytest.mark.slow
def test_another_repository_and_a_wrong_password_are_refused_before_any_write(paths: MoverPaths) -> None:
    init(paths)
    before = files(paths.repository)
    assert "instead of 0123" in move(paths, "backup", claims=[CLAIM], repositoryId="0123")["error"]
    (paths.secret / "password").write_text("barley")
    assert "wrong password" in move(paths, "save-objects")["error"]
    assert files(paths.repository) == before


@pytest.mark.long
def test_a_backup_that_builds_on_damaged_data_fails(paths: MoverPaths) -> None:
    (paths.volumes / "shop" / "data" / "big").write_bytes(Path("/bin/sh").read_bytes())
    init(paths)
    assert move(paths, "backup", claims=[CLAIM])["claims"][0]["phase"] == "Completed"
    pack, content = max(files(paths.repository / "data").items(), key=lambda each: len(each[1]))
    pack.chmod(0o600)
    pack.write_bytes(bytes(100) + content[100:])
    assert "cannot be read back" in move(paths, "backup", claims=[CLAIM])["claims"][0]["message"]


@pytest.mark.slow
def test_a_backup_reports_its_bytes_and_goes_on_after_a_bad_claim(paths: MoverPaths) -> None:
    init(paths)
    shown: list[str] = []
    missing, saved = move(paths, "backup", shown.append, claims=[{**CLAIM, "name": "missing"}, CLAIM])["claims"]
    assert (missing["phase"], saved["phase"], saved["bytes"]) == ("Failed", "Completed", len("committed"))
    assert any(re.fullmatch(r"reading back shop/data: \dB of 9B", each) for each in shown), shown


def check_round_trip(paths: MoverPaths, **fields: Any) -> None:
    data = paths.volumes / "shop" / "data"
    init(paths, fields["repository"])
    saved = move(paths, "backup", claims=[CLAIM], **fields)["claims"]
    assert "has no backup monday" in move(paths, "read-index", **fields)["error"]
    assert move(paths, "write-index", claims=saved, **fields) == {}
    assert move(paths, "read-index", **fields) == {"claims": saved}
    assert "is not empty" in move(paths, "restore", claims=saved, **fields)["claims"][0]["message"]
    shutil.rmtree(data)
    data.mkdir()
    assert move(paths, "restore", claims=saved, **fields)["claims"][0]["phase"] == "Staged"
    assert files(data) == {data / "rows": b"committed"}
    assert move(paths, "forget", **fields) == {}
    assert not files(paths.repository / "data")


@pytest.mark.long
@pytest.mark.root
def test_data_is_saved_restored_and_deleted_over_sftp(paths: MoverPaths, tmp_path: Path) -> None:
    client, server, port = paths.secret / "ssh-privatekey", tmp_path / "host", free_port()
    for key in (client, server):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    known = paths.secret / "known_hosts"
    options = [f"ListenAddress=127.0.0.1:{port}", f"AuthorizedKeysFile={client}.pub", "StrictModes=no", "PidFile=none"]
    command = ["/usr/sbin/sshd", "-D", "-f", "/dev/null", "-h", str(server), "-oSubsystem=sftp internal-sftp"]
    Path("/run/sshd").mkdir(exist_ok=True)
    sftp = {"host": "127.0.0.1", "port": port, "user": getpass.getuser(), "path": str(paths.repository)}
    repository = {"secretName": "restic", "sftp": sftp}

    def is_listening() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with subprocess.Popen([*command, *(f"-o{each}" for each in options)]) as daemon:
        try:
            eventually_sync(is_listening)
            known.write_text(f"[127.0.0.1]:{port} {Path(f'{client}.pub').read_text()}")
            assert "error" in move(paths, "save-objects", repository=repository)
            known.write_text(f"[127.0.0.1]:{port} {Path(f'{server}.pub').read_text()}")
            check_round_trip(paths, repository=repository)
        finally:
            daemon.terminate()
