"""A node whose disk is so busy that containerd stops waiting for the deletion of a task, after ten seconds."""

import os
import shutil

import pytest

from tests.nodeagent.machine import machine
from tests.support.nodeagent.manifests import manifest

pytestmark = [pytest.mark.root, pytest.mark.long]

# The shim waits for the end of the output. It can kill the runtime, but not this child, just as it cannot end a sync.
SLOW_RUNTIME = """#!/bin/sh
case " $* " in *" delete --force "*) ;; *" delete "*) sleep 11 & ;; esac
exec {real} "$@"
"""


@pytest.fixture
def node(tmp_path, monkeypatch):
    for name in ("runc", "crun"):
        if real := shutil.which(name):
            (tmp_path / name).write_text(SLOW_RUNTIME.format(real=real))
            (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    with machine() as made:
        yield made


async def test_a_deleted_pod_leaves_no_shim(cluster):
    await cluster.apply(manifest("brief"))
    await cluster.ready("brief")
    await cluster.api.pods.delete("brief", grace_period_s=0)
    await cluster.until(lambda: not cluster.containers(), 90)
    assert "context deadline exceeded" in (cluster.machine.base / "containerd.log").read_text()
    await cluster.until(lambda: not cluster.machine.pod_processes(), 10)
