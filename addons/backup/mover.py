"""`python -m addons.backup.mover`: runs restic for one task, and prints the result as one line of JSON.

A backup in the repository is one snapshot of restic for each claim, and an index that lists the claims. All have the
tag `uid=UID`. The index is written last, so an interrupted backup cannot be restored by mistake.
"""

from __future__ import annotations

import json
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from addons.backup.model import NAMESPACE, Claim, MoverResult, RepositorySpec, StepFailed, Task

TASK_VARIABLE = "BACKUP_TASK"
INDEX_TAG, INDEX_FILE, INDEX_VERSION = "steersman-index", "index.json", 1
# restic looks for the parent of an incremental backup by host name and path.
HOST = "steersman"
MESSAGE_CHARACTERS_MAX, NAMES_SHOWN_MAX = 500, 20


@dataclass(frozen=True)
class MoverPaths:
    """Mount paths: of the Secret, of a repository in a directory, and of the claims as NAMESPACE/NAME."""

    secret: Path = Path("/secret")
    repository: Path = Path("/repository")
    volumes: Path = Path("/volumes")


class Restic:
    """The program restic with one repository. All methods raise StepFailed."""

    def __init__(self, spec: RepositorySpec, paths: MoverPaths) -> None:
        program = shutil.which("restic")
        if program is None:
            raise StepFailed("restic is not installed on the node; on Debian: apt install restic")
        self._spec, self._paths = spec, paths
        self._environment = {"PATH": os.environ.get("PATH", os.defpath)}
        # Without a cache, every read proves that the repository has the data.
        self._command = [program, "--no-cache", f"--password-file={self._secret('password')}"]
        if sftp := spec.get("sftp"):
            ssh = ["ssh", "-F", "none", "-i", str(self._secret("ssh-privatekey")), "-p", str(sftp.get("port", 22))]
            options = ["BatchMode=yes", "StrictHostKeyChecking=yes", "ServerAliveInterval=60", "ConnectTimeout=60"]
            ssh += [f"-o{each}" for each in (*options, f"UserKnownHostsFile={self._secret('known_hosts')}")]
            ssh += ["-l", sftp["user"], "-s", "--", sftp["host"], "sftp"]
            self._command += [f"--repo=sftp:server:{sftp['path']}", f"--option=sftp.command={shlex.join(ssh)}"]
        elif s3 := spec.get("s3"):
            self._command.append(f"--repo=s3:{s3['url']}")
            self._environment["AWS_ACCESS_KEY_ID"] = self._secret("access-key-id").read_text().strip()
            self._environment["AWS_SECRET_ACCESS_KEY"] = self._secret("secret-access-key").read_text().strip()
        else:
            self._command.append(f"--repo={paths.repository}")

    def _secret(self, key: str) -> Path:
        file = self._paths.secret / key
        if not file.is_file() or not file.read_bytes().strip():
            raise StepFailed(f"the Secret {NAMESPACE}/{self._spec['secretName']} is missing or lacks the key {key}")
        return file

    def run(self, *words: str, directory: Path | None = None, stdin: str = "", is_discarded: bool = False) -> str:
        """Run a command of restic; return its output, unless that `is_discarded`."""
        done = subprocess.run(
            [*self._command, *words],
            input=stdin,
            stdout=subprocess.DEVNULL if is_discarded else subprocess.PIPE,
            stderr=subprocess.PIPE,
            cwd=directory,
            env=self._environment,
            encoding="utf-8",
            errors="replace",
        )
        if done.returncode == 0:
            return done.stdout or ""
        if "wrong password" in done.stderr:
            raise StepFailed(
                f"wrong password for the repository; check the Secret {NAMESPACE}/{self._spec['secretName']}"
            )
        cause = " ".join(done.stderr.split())[-MESSAGE_CHARACTERS_MAX:] or f"exit code {done.returncode}"
        raise StepFailed(f"restic {words[0]} failed: {cause}")

    def repository_id(self) -> str:
        """Return the ID of the repository."""
        return str(json.loads(self.run("cat", "config", "--no-lock"))["id"])

    def store(self, tags: Sequence[str], *words: str, directory: Path | None = None, stdin: str = "") -> str:
        """Make a snapshot; return its ID."""
        flags = ["--json", "--quiet", f"--host={HOST}", *(f"--tag={tag}" for tag in tags)]
        output = self.run("backup", *flags, *words, directory=directory, stdin=stdin)
        short = json.loads(output.splitlines()[-1])["snapshot_id"]
        # restic 0.14 prints eight digits, which a later snapshot may share.
        [found] = json.loads(self.run("snapshots", "--json", "--no-lock", short))
        return str(found["id"])

    def snapshots(self, tag: str) -> list[tuple[str, list[str]]]:
        """Return the ID and the tags of each snapshot with a tag, the newest first."""
        found = json.loads(self.run("snapshots", "--json", "--no-lock", f"--tag={tag}")) or []
        found.sort(key=lambda each: datetime.fromisoformat(each["time"]), reverse=True)
        return [(each["id"], each["tags"]) for each in found]


def perform(task: Task, paths: MoverPaths) -> MoverResult:
    """Perform a task. A failure is the `error` of the result."""
    try:
        restic = Restic(task["repository"], paths)
        if task["action"] == "init":
            return {"repositoryId": _init(restic, task, paths)}
        expected = task.get("repositoryId", "")
        if (found := restic.repository_id()) != expected and expected:
            raise StepFailed(
                f"found the repository {found[:10]} instead of {expected[:10]}; mount the right one on every node, "
                "or create the BackupRepository again to accept this one"
            )
        if task["action"] == "read-index":
            return {"claims": _read_index(restic, task["backup"])}
        if task["action"] == "restore":
            for claim in task["claims"]:
                _restore(restic, claim, paths)
            return {}
        # This removes only stale locks, which killed movers leave.
        restic.run("unlock")
        if task["action"] == "backup":
            return {"claims": [_back_up(restic, task, claim, paths) for claim in task["claims"]]}
        if task["action"] == "write-index":
            _write_index(restic, task)
        else:
            _forget(restic, task["uid"])
        return {}
    except (StepFailed, OSError) as error:
        return {"error": str(error)}


def _init(restic: Restic, task: Task, paths: MoverPaths) -> str:
    """Create the repository if it is missing; return its ID."""
    try:
        return restic.repository_id()
    except StepFailed as error:
        if "Is there a repository at" not in str(error):
            raise
    if "directory" in task["repository"] and _has_files(paths.repository):
        raise StepFailed(f"{task['repository']['directory']} has files but is not a repository; use an empty directory")
    restic.run("init")
    return restic.repository_id()


def _back_up(restic: Restic, task: Task, claim: Claim, paths: MoverPaths) -> Claim:
    tags = [f"uid={task['uid']}", f"backup={task['backup']}", f"claim={claim['namespace']}/{claim['name']}"]
    snapshot = restic.store(tags, "--", claim["name"], directory=paths.volumes / claim["namespace"])
    try:
        # restic checks the hash of each blob that it loads, including those that earlier backups stored.
        restic.run("dump", snapshot, "/", is_discarded=True)
    except StepFailed as error:
        raise StepFailed(f"the backup cannot be read back; run restic check --read-data: {error}") from error
    return {**claim, "snapshot": snapshot}


def _write_index(restic: Restic, task: Task) -> None:
    text = json.dumps({"version": INDEX_VERSION, "claims": task["claims"]})
    tags = [INDEX_TAG, f"uid={task['uid']}", f"backup={task['backup']}"]
    snapshot = restic.store(tags, "--stdin", f"--stdin-filename={INDEX_FILE}", stdin=text)
    if restic.run("dump", snapshot, f"/{INDEX_FILE}") != text:
        raise StepFailed("the index of the backup cannot be read back; run restic check --read-data")


def _read_index(restic: Restic, backup: str) -> list[Claim]:
    """Return the claims of the newest backup with a name."""
    indexes = restic.snapshots(INDEX_TAG)
    snapshot = next((each for each, tags in indexes if f"backup={backup}" in tags), None)
    if snapshot is None:
        names = [tag.removeprefix("backup=") for _, tags in indexes for tag in tags if tag.startswith("backup=")]
        known = f"its newest are {', '.join(names[:NAMES_SHOWN_MAX])}" if names else "it has no backups of Steersman"
        raise StepFailed(f"the repository has no backup {backup}; {known}")
    index = json.loads(restic.run("dump", "--no-lock", snapshot, f"/{INDEX_FILE}"))
    if index["version"] != INDEX_VERSION:
        raise StepFailed(f"the backup {backup} has the format {index['version']}; upgrade Steersman to restore it")
    claims: list[Claim] = index["claims"]
    return claims


def _restore(restic: Restic, claim: Claim, paths: MoverPaths) -> None:
    parent = paths.volumes / claim["namespace"]
    # A new claim may be bound to an existing volume with another owner's data.
    if _has_files(parent / claim["name"]):
        raise StepFailed(
            f"the new volume for {claim['name']} is not empty: it existed before, or a restore was interrupted; "
            "create the Restore again"
        )
    restic.run("restore", "--no-lock", "--verify", f"--target={parent}", claim["snapshot"])


def _forget(restic: Restic, uid: str) -> None:
    # The index is the newest snapshot, so it goes first, and an interruption leaves no incomplete backup on offer.
    snapshots = [each for each, _ in restic.snapshots(f"uid={uid}")]
    for batch in (snapshots[:1], snapshots[1:]):
        if batch:
            restic.run("forget", *batch)
    restic.run("prune")


def _has_files(directory: Path) -> bool:
    return any(each.name != "lost+found" for each in directory.iterdir())


if __name__ == "__main__":
    sys.stdout.write(json.dumps(perform(json.loads(os.environ[TASK_VARIABLE]), MoverPaths())) + "\n")
