"""The configuration of a store for tests."""

from __future__ import annotations

from pathlib import Path

from store.config import StoreConfig


def config(folder: Path, quota: int = 2**31) -> StoreConfig:
    peers = ("http://127.0.0.1:2380",)
    return StoreConfig(
        name="one",
        data_dir=folder,
        client_urls=("http://127.0.0.1:0",),
        advertise_client_urls=("http://127.0.0.1:2379",),
        peer_urls=peers,
        advertise_peer_urls=peers,
        initial_cluster={"one": peers},
        progress_interval_s=0.2,
        quota_bytes=quota,
    )
