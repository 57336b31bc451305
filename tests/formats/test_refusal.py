"""Commands and recoveries that change or delete files leave the files of a newer release alone."""

from __future__ import annotations

import json
import re
import subprocess
import sys

import pytest
from steersman import config
from steersman._base import formats
from steersman._base.formats import UnsupportedFormat
from steersman.config import ConfigError, Context

from lab import state_file
from lab.layout import ROOT_VARIABLE, Lab
from lab.snapshots import Snapshots
from store.data_dir import DataDir
from store.maintenance.restore import restore
from store.raft.log import snapshot
from store.raft.log.record import encode_record
from tests.support.format_samples import as_next_release, contents, refusal, sample
from tests.support.steer_command import run_steer
from tools.releases import ROOT


def recover(data):
    directory = DataDir(data)
    try:
        recovery = directory.recover()
        recovery.wal.close()
        return recovery
    finally:
        directory.close()


def check_refused(done, stored):
    assert done.code != 0 and re.fullmatch(f"error: cannot use .*: {refusal(stored)}\n", done.err), done.err


@pytest.mark.parametrize("stored", [formats.STORE_LOG, formats.STORE_SNAPSHOT], ids=lambda each: each.name)
def test_the_store_does_not_repair_what_looks_like_a_crash_in_a_newer_directory(stored):
    with sample(formats.STORE_SNAPSHOT) as folder:
        with as_next_release(stored):
            recovery = recover(folder / "data")
            head, state = recovery.snapshot.load()
            head = snapshot.make_head(state, head.cluster_id, head.term, head.previous_term)
            recovery.snapshot.write(snapshot.encode_snapshot(state.keyspace, head))
        last = max((folder / "data" / "member" / "wal").iterdir())
        last.write_bytes(last.read_bytes() + b"torn")
        last.with_name("00000000000000ff.wal-new").write_bytes(b"unfinished")
        before = contents(folder)
        with pytest.raises(UnsupportedFormat, match=refusal(stored)):
            recover(folder / "data")
        assert contents(folder) == before


def test_a_newer_snapshot_is_not_called_corrupt_whatever_follows_its_head(tmp_path):
    head = snapshot.SnapshotHead(format_version=formats.STORE_SNAPSHOT.version + 1)
    (tmp_path / "saved").write_bytes(encode_record(0, head.SerializeToString()) + b"another layout")
    with pytest.raises(UnsupportedFormat, match=refusal(formats.STORE_SNAPSHOT)):
        restore(tmp_path / "saved", tmp_path / "data", name="a", cluster={"a": ("http://127.0.0.1:2380",)}, token="t")
    assert not (tmp_path / "data").exists()


def test_a_newer_client_configuration_is_neither_edited_nor_deleted(tmp_path):
    stored, path = formats.CLIENT_CONFIGURATION, tmp_path / "config"
    with as_next_release(stored):
        config.save(path, Context("only", "127.0.0.1:1"))
    before = contents(tmp_path)
    for change in (lambda: config.save(path, Context("new", "127.0.0.1:1")), lambda: config.remove(path, "only")):
        with pytest.raises(ConfigError, match=refusal(stored)):
            change()
    for words in (("view",), ("delete-context", "only")):
        check_refused(run_steer(path, "config", *words), stored)
    assert contents(tmp_path) == before


@pytest.mark.parametrize("words", [("up", "--offline", "--name", "shop"), ("lab", "stop", "shop")], ids=" ".join)
def test_commands_do_not_take_a_newer_lab_for_a_missing_one(words):
    with sample(formats.LAB_STATE) as folder:
        with as_next_release(formats.LAB_STATE):
            state_file.write(*state_file.read(Lab("shop", base=folder)))
        before = contents(folder)
        check_refused(run_steer(folder / "config", *words, environment={ROOT_VARIABLE: str(folder)}), formats.LAB_STATE)
        assert contents(folder) == before


def test_up_does_not_take_a_damaged_lab_for_a_missing_one():
    with sample(formats.LAB_STATE) as folder:
        Lab("shop", base=folder).state.write_text('{"name": "shop", "nodes": 3,}')
        before = contents(folder)
        done = run_steer(
            folder / "config", "up", "--offline", "--name", "shop", environment={ROOT_VARIABLE: str(folder)}
        )
        assert done.code == 1 and "lab.json: it is damaged" in done.err and "steer down --name shop" in done.err
        assert contents(folder) == before


def test_a_newer_snapshot_of_a_lab_does_not_replace_the_lab():
    with sample(formats.LAB_STATE) as folder:
        lab, settings = state_file.read(Lab("shop", base=folder))
        with as_next_release(formats.LAB_STATE):
            state_file.write(lab, settings)
            Snapshots(lab.home).save("newer")
        state_file.write(lab, settings)
        before = contents(folder)
        with pytest.raises(UnsupportedFormat, match=refusal(formats.LAB_STATE)):
            Snapshots(lab.home).restore("newer")
        assert contents(folder) == before


@pytest.mark.root
def test_the_node_agent_ends_with_one_line_on_newer_files():
    with sample(formats.VOLUME_RECORDS) as folder:
        with as_next_release(formats.VOLUME_RECORDS):
            formats.mark_directory(folder, formats.VOLUME_RECORDS)
        before = contents(folder)
        flags = ["--node-ip=127.0.0.1", "--bind-address=127.0.0.1:0", f"--pod-manifest-path={folder}/manifests"]
        flags += ["--insecure", f"--container-runtime-endpoint=unix://{folder}/none.sock"]
        done = subprocess.run(
            [sys.executable, "-m", "nodeagent", "--standalone", f"--root-dir={folder}", *flags],
            cwd=ROOT,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == 1
        assert re.search(
            f"^error: cannot use {folder}/formats.json: {refusal(formats.VOLUME_RECORDS)}$", done.stderr, re.M
        )
        assert contents(folder) == before


@pytest.mark.parametrize("found", ["two", -1, 1.5, True, "", [1], "9" * 5000])
def test_a_version_that_is_not_a_number_is_refused(found):
    with pytest.raises(UnsupportedFormat, match=r"^cannot use here: the format version of the backup is .{,50}, which"):
        formats.BACKUP.check(found, "here")


@pytest.mark.parametrize("text", ["", "[]", "{"])
def test_damaged_versions_of_a_directory_are_not_overwritten(tmp_path, text):
    (tmp_path / formats.VERSIONS_FILE).write_text(text)
    with pytest.raises(UnsupportedFormat, match=r"formats\.json: it is damaged\. Delete it if"):
        formats.mark_directory(tmp_path, formats.CHECKPOINTS)
    assert (tmp_path / formats.VERSIONS_FILE).read_text() == text


def test_the_versions_of_unknown_formats_are_kept(tmp_path):
    (tmp_path / formats.VERSIONS_FILE).write_text('{"later": 7}')
    formats.mark_directory(tmp_path, formats.CHECKPOINTS)
    found = json.loads((tmp_path / formats.VERSIONS_FILE).read_text())
    assert found == {"later": 7, "checkpoints": formats.CHECKPOINTS.version}


def test_a_directory_that_cannot_be_marked_is_used_only_in_the_version_that_it_has(tmp_path):
    (tmp_path / f".{formats.VERSIONS_FILE}.new").mkdir()
    formats.mark_directory(tmp_path, formats.Format("old", formats.UNMARKED))
    with pytest.raises(IsADirectoryError):
        formats.mark_directory(tmp_path, formats.Format("new", formats.UNMARKED + 1))
