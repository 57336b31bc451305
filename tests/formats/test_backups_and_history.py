"""The backup repositories and the history that releases wrote."""

from __future__ import annotations

import gzip
import json
from dataclasses import replace

import pytest
from steersman import testing
from steersman._base.formats import BACKUP_REPOSITORY

from addons.backup import plain_data, protocol
from addons.backup.model import Claim, ItemPhase, MoverPaths, RestoreSpec, RunStatus
from addons.backup.mover import contents, objects
from addons.backup.mover.restic import Restic
from addons.backup.mover.tasks import perform
from addons.backup.protocol import Index, Operation, Task
from tests.support.format_samples import SAMPLES, as_next_release, refusal, sample
from tests.support.saved_objects import undo
from tests.support.stored_objects import control_plane_on, storage_of
from tools.releases import releases

each_release = pytest.mark.parametrize("release", releases()[2:], ids=lambda release: release.name)


@each_release
def test_the_status_of_a_backup_is_read_and_written_whole(release):
    stored = json.loads((SAMPLES / release.name / "backup-repository" / "status.json").read_text())
    written = plain_data.encode(plain_data.decode(RunStatus, stored))
    assert written == {**stored, "claims": [{k: v for k, v in each.items() if v != {}} for each in stored["claims"]]}


@each_release
@pytest.mark.slow
async def test_a_repository_restores_whole_and_takes_backups_and_a_newer_one_is_refused(release):
    with sample(BACKUP_REPOSITORY, release) as folder:
        paths = MoverPaths(folder / "secret", folder / "repository", folder / "volumes")
        task = Task(Operation.READ_INDEX, protocol.VERSION, backup="monday")
        index = perform(task, paths)
        data = paths.of(index.claims[0])
        data.mkdir(parents=True)
        [claim] = perform(replace(task, action=Operation.RESTORE, claims=index.claims), paths).claims
        assert (claim.phase, (data / "link").read_text()) == (ItemPhase.STAGED, "committed")
        assert index.manifests.claims[0]["spec"]["resources"]["requests"] == {"storage": "50M"}
        lines = Restic(task.repository, paths).run("dump", "--no-lock", index.objects.snapshot, "/objects.jsonl")
        async with testing.control_plane("apiserver") as plane:
            saved = list(map(json.loads, lines.strip().splitlines()))
            assert (
                await objects.restore(
                    plane.api, saved, replace(task, objects="1", claims=(replace(claim, target="data"),)), print
                )
            ).failed == 0
            assert (await plane.api.secrets.get("data", namespace="shop")).data == {"password": b"second"}
            assert (await plane.api.services.get("data", namespace="shop")).spec.cluster_ip == "10.96.0.78"
        with as_next_release(BACKUP_REPOSITORY):
            assert perform(replace(task, action=Operation.WRITE_INDEX, backup="next"), paths).error == ""
        assert refusal(BACKUP_REPOSITORY) in perform(replace(task, backup="next"), paths).error


def test_a_claim_that_version_1_skipped_while_it_was_deleted_has_failed():
    skipped = Claim("shop", "data", 1, ItemPhase.SKIPPED, "the claim is being deleted")
    assert contents.describe(Index(1, (skipped,)), [], RestoreSpec()).claims[0].phase is ItemPhase.FAILED


@each_release
def test_a_deletion_in_the_history_is_undone(release):
    stored = json.loads(gzip.decompress((SAMPLES / release.name / "history" / "store.json.gz").read_bytes()))

    async def main():
        async with control_plane_on(await storage_of(stored), stored, "apiserver", "controllers") as plane:
            api = plane.api
            assert await undo(api, "namespaces", "", "shop") == {}
            assert (await api.secrets.get("data", namespace="shop")).data == {"password": b"second"}
            claims = api.persistentvolumeclaims
            await claims.wait("data", lambda it: it.spec.volume_name == "pv-1", namespace="shop", timeout_s=120)

    testing.run_virtual(main())
