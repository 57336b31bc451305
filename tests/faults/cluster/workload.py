"""Clients during the faults: they write without a pause, and change a Deployment."""

from __future__ import annotations

import json
import random
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager

from tests.e2e.cluster import REPOSITORY, World
from tests.support.eventually import eventually_sync

WRITER = REPOSITORY / "tests" / "e2e" / "writer.py"


@contextmanager
def writes(cluster: World, prefix: str) -> Iterator[subprocess.Popen[str]]:
    """Write continuously to the API. No other run on this cluster may have the prefix: its writes are still there."""
    writer = subprocess.Popen(
        [sys.executable, str(WRITER), str(cluster.config), cluster.name, prefix],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    try:
        assert writer.stdout is not None and writer.stdout.readline() == "started\n"
        yield writer
    finally:
        if writer.poll() is None:
            writer.kill()
        writer.communicate()


def change_deployment(cluster: World, chance: random.Random) -> None:
    """Scale or restart the Deployment, which may fail during a fault."""
    change = chance.choice(
        [("scale", "deploy/web", "--replicas", str(chance.randint(1, 8))), ("rollout", "restart", "deploy/web")]
    )
    done = cluster.run("--request-timeout", "5s", *change)
    print(f"    steer {' '.join(change)}: {done.code} {done.err.strip()[:200]}", flush=True)


def start_deployment(cluster: World, namespace: str, name: str, timeout_s: float) -> Future[float]:
    """Create a Deployment in the background, and delete it when it runs; the result is the seconds until it ran."""

    def insist(*words: str, unless: str = "\0") -> None:
        def is_done() -> bool:
            done = cluster.run("--request-timeout", "5s", "-n", namespace, *words)
            return done.code == 0 or unless in done.err

        eventually_sync(is_done, timeout_s)

    def deploy() -> float:
        began = time.monotonic()
        image = ("--image", "steersman.local/busybox:1", "--", "sleep", "1000000")
        insist("create", "deployment", name, *image, unless="already exists")
        insist("wait", f"deploy/{name}", "--for", "jsonpath={.status.readyReplicas}=1", "--timeout", "5s")
        took_s = time.monotonic() - began
        insist("delete", f"deploy/{name}", "--ignore-not-found", "--wait=false")
        return took_s

    thread = ThreadPoolExecutor(1)
    try:
        return thread.submit(deploy)
    finally:
        thread.shutdown(wait=False)


def assert_nothing_is_lost(writer: subprocess.Popen[str], timeout_s: float) -> None:
    """End the writer, and look for its acknowledged writes."""
    out, err = writer.communicate("", timeout=timeout_s)
    assert writer.returncode == 0, err
    seen = json.loads(out)
    print(f"  {seen['count']} writes, {len(seen['failures'])} failed, longest pause {seen['longest_s']:.1f} s")
    assert seen["count"] and not seen["lost"], f"acknowledged writes are lost: {seen['lost']}"
