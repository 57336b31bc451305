"""Passes between two drivers make an exact copy, whatever was written between them."""

from __future__ import annotations

import os
import random
import subprocess
from collections.abc import Iterator
from pathlib import Path

import csi
import grpc
import pytest

from addons.local_volumes.transfer.extents import punch_hole
from tests.support.bad_blocks import bad_blocks
from tests.support.local_volumes import BLOCK, MIB, Driver, running_driver, send_pass

pytestmark = pytest.mark.root

PAGE = 4096


@pytest.fixture(scope="module")
def drivers() -> Iterator[tuple[Driver, Driver]]:
    with running_driver() as source, running_driver(node="n2") as target:
        yield source, target


def scribble(image: Path, chance: random.Random) -> None:
    with image.open("r+b") as file:
        for _ in range(300):
            offset, length = chance.randrange(4088) * PAGE, chance.randrange(1, 8) * PAGE
            action = chance.choice(("write", "write", "punch", "allocate"))
            if action == "write":
                os.pwrite(file.fileno(), chance.randbytes(length), offset)
            elif action == "punch":
                punch_hole(file.fileno(), offset, length)
            else:
                os.posix_fallocate(file.fileno(), offset, length)


def test_the_copy_is_exact_after_random_writes_and_interrupted_passes(drivers: tuple[Driver, Driver]) -> None:
    (source, target), chance = drivers, random.Random(1)
    volume = source.create("random", 16, BLOCK).volume_id
    for number in range(3):
        scribble(source.image(volume), chance)
        send_pass(source, target, volume, chunks=1)
        scribble(source.image(volume), chance)
        if number == 1:
            for each in drivers:
                each.kill()
                each.start()
        send_pass(source, target, volume)
    with pytest.raises(grpc.RpcError, match="does not have the complete copy"):
        target.call("VolumeReceiver", "PublishCopy", volume_id=volume, move_id="m")
    send_pass(source, target, volume, is_final=True)
    target.call("VolumeReceiver", "PublishCopy", volume_id=volume, move_id="m")
    assert target.image(volume).read_bytes() == source.image(volume).read_bytes()


def test_a_later_pass_has_only_the_difference(drivers: tuple[Driver, Driver]) -> None:
    source, target = drivers
    volume = source.create("sparse", 1024, BLOCK).volume_id
    with source.image(volume).open("r+b", buffering=0) as image:
        image.write(os.urandom(4 * MIB))
        assert send_pass(source, target, volume) == 4 * MIB
        assert send_pass(source, target, volume) == 0
        os.pwrite(image.fileno(), b"x", MIB)
    assert PAGE <= send_pass(source, target, volume, is_final=True) < MIB


def test_a_copy_stops_before_the_disk_below_the_pool_is_full(drivers: tuple[Driver, Driver], tmp_path: Path) -> None:
    source = drivers[0]
    volume = source.create("large", 16, BLOCK).volume_id
    source.image(volume).write_bytes(os.urandom(16 * MIB))
    disk, target = tmp_path / "disk", Driver(tmp_path, node="n3", registrations=source.folder / "n3")
    with disk.open("wb") as file:
        file.truncate(2048 * MIB)
    target.root.mkdir()
    subprocess.run(["mkfs.xfs", "-q", disk], check=True)
    subprocess.run(["mount", "-o", "loop", disk, target.root], check=True)
    try:
        target.start("--pool-size", "1Gi")
        send_pass(source, target, volume, chunks=2)
        free = os.statvfs(target.root)
        with (target.root / "other").open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, free.f_bavail * free.f_frsize - 100 * MIB)
        with pytest.raises(grpc.RpcError, match="the disk of node n3 is full"):
            send_pass(source, target, volume)
        (target.root / "other").unlink()
        subprocess.run(["sync", "-f", target.root], check=True)
        send_pass(source, target, volume)
        assert (target.root / "pool/incoming" / volume / "image").read_bytes() == source.image(volume).read_bytes()
    finally:
        target.clean_up()
        subprocess.run(["umount", "--lazy", target.root], check=False)


def test_a_read_error_stops_a_pass_and_leaves_no_gap(drivers: tuple[Driver, Driver]) -> None:
    target = drivers[1]
    with running_driver() as source:
        volume = source.create("bad", 16, BLOCK).volume_id
        with source.image(volume).open("r+b") as image:
            image.write(os.urandom(MIB // 2))
        sent = source.call("VolumeSender", "StartPass", volume_id=volume, is_final=True)
        snapshot = source.root / "pool/outgoing" / sent.id / "image"
        with bad_blocks(snapshot, MIB // 4), pytest.raises(grpc.RpcError, match=f"n1 cannot read .* {MIB // 4}: Input"):
            source.call("VolumeSender", "ReadChunk", transfer_pass=sent)
        send_pass(source, target, volume, is_final=True)
        target.call("VolumeReceiver", "PublishCopy", volume_id=volume, move_id="m")
        assert target.image(volume).read_bytes() == source.image(volume).read_bytes()


@pytest.mark.parametrize(
    ("volume", "chunk", "code"),
    [
        ("../../etc", {"end": MIB}, "INVALID_ARGUMENT"),
        ("1" * 32, {"end": 2 * MIB}, "INVALID_ARGUMENT"),
        ("1" * 32, {"end": 4, "ranges": [{"offset": 2, "length": 4}]}, "INVALID_ARGUMENT"),
        ("1" * 32, {"end": 4, "ranges": [{"length": 4, "data": b"x"}]}, "INVALID_ARGUMENT"),
        ("1" * 32, {"offset": PAGE, "end": MIB}, "ABORTED"),
    ],
)
def test_invalid_chunks(drivers: tuple[Driver, Driver], volume: str, chunk: dict[str, object], code: str) -> None:
    sent, transfer = csi.TransferPass(id="p", bytes=MIB), {"volume_id": volume, "move_id": "m"}
    with pytest.raises(grpc.RpcError, match=code):
        drivers[1].call("VolumeReceiver", "WriteChunk", transfer=transfer, transfer_pass=sent, chunk=chunk)
