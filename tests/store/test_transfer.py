"""All keys move from this store to etcd, and back."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner

from operations.commands.store import store as commands
from tests.store.client import Client, Refused
from tests.store.process import StoreProcess, free_port
from tests.support.eventually import eventually
from tests.support.prerequisites import need


def steer_store(target: str, *arguments: str) -> str:
    done = CliRunner().invoke(commands, ["--endpoint", f"http://{target}", *arguments])
    return done.output if done.exit_code == 0 else f"error: {done.exception}"


@pytest.fixture
def etcd(tmp_path: Path) -> Iterator[str]:
    """The address of an etcd."""
    need("etcd-server")
    client, peer = f"127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"
    command = ["etcd", "--log-level=error", f"--data-dir={tmp_path / 'etcd'}", f"--listen-client-urls=http://{client}"]
    command += [f"--advertise-client-urls=http://{client}", f"--listen-peer-urls={peer}"]
    process = subprocess.Popen([*command, f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}"])
    try:
        yield client
    finally:
        process.kill()
        process.wait()


async def test_keys_move_to_etcd_and_back(etcd: str, tmp_path: Path) -> None:
    old, new = StoreProcess(tmp_path / "old").start(), StoreProcess(tmp_path / "new").start()
    try:
        client, other = Client(old.target), Client(etcd)
        for number in range(700):
            await client.put(b"k%03d" % number, b"%d" % number)
        await client.delete(b"k000")
        last = (await client.put(b"k001", b"\x00\xff" * 1000)).header.revision
        assert steer_store(old.target, "export", str(tmp_path / "one")).endswith("one: 699 keys\n")

        async def answers() -> bool:
            try:
                return (await other.range(b"k")).header.revision > 0
            except Refused:
                return False

        await eventually(answers, 20)
        assert steer_store(etcd, "import", str(tmp_path / "one")) == "imported 699 keys\n"
        assert "has 699 keys already" in steer_store(etcd, "import", str(tmp_path / "one"))
        assert steer_store(etcd, "export", str(tmp_path / "two")).endswith("two: 699 keys\n")
        assert steer_store(new.target, "import", str(tmp_path / "two")) == "imported 699 keys\n"
        wanted = [(pair.key, pair.value) for pair in (await client.range(b"k", b"l")).kvs]
        for each in (other, Client(new.target)):
            found = (await each.range(b"k", b"l")).kvs
            assert [(pair.key, pair.value) for pair in found] == wanted
            # Objects have versions of their own, newer than all old ones, which are forgotten.
            revisions = [pair.mod_revision for pair in found]
            assert len(set(revisions)) == 699 and min(revisions) > last
            with pytest.raises(Refused, match="compacted"):
                await each.range(b"k001", revision=last)
    finally:
        old.kill()
        new.kill()


async def test_a_damaged_file_is_refused_before_anything_is_written(tmp_path: Path) -> None:
    store = StoreProcess(tmp_path / "store").start()
    try:
        client = Client(store.target)
        await client.put(b"a", b"1")
        file = tmp_path / "keys"
        steer_store(store.target, "export", str(file))
        assert "exists" in steer_store(store.target, "export", str(file))
        await client.delete(b"a")
        content = file.read_bytes()
        for damaged in (b"", b"other", content[:-1], content[:-40], content.replace(b"1", b"2"), content + b"x"):
            file.write_bytes(damaged)
            assert str(file) in steer_store(store.target, "import", str(file))
        assert not (await client.range(b"a")).kvs
        await client.put(b"leased", b"1", lease=(await client.grant(100)).ID)
        assert "has a lease" in steer_store(store.target, "export", str(tmp_path / "other"))
        assert not (tmp_path / "other").exists()
    finally:
        store.kill()
