"""install.sh repairs a machine of a cluster whose Python has been replaced."""

import os
import sys
from pathlib import Path

import pytest

from host.subprocesses import run
from tests.host.computers import ROOT, computers
from tests.support import replaced_python
from tests.support.eventually import eventually_sync
from tests.support.replaced_python import INSTALL, LOCK, STEER

pytestmark = [pytest.mark.root, pytest.mark.long, pytest.mark.timeout(1800)]

OTHER_PYTHON = os.environ.get("OTHER_PYTHON", "")
KEEPER = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: keeper}
spec:
  containers:
  - {name: c, image: "steersman.local/kept:1", command: [sleep, "9999"], volumeMounts: [{name: data, mountPath: /data}]}
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
"""
CTR = "ctr --address /var/lib/steersman/machine/containerd.sock --namespace k8s.io"


def sh(computer, script):
    done = computer.run("sh", "-ec", script, timeout_s=900)
    assert done.code == 0, done.out + done.err
    return done.out


@pytest.fixture
def computer(tmp_path):
    with computers(tmp_path, "repaired") as (made,):
        made.steer("init", "--patient")
        sh(made, f"{CTR} images tag steersman.local/busybox:1 steersman.local/kept:1")
        sh(made, f"echo '{KEEPER}' | {made.steer_path} apply -f -")
        made.steer("wait", "pod/keeper", "--for=condition=Ready", "--timeout=170s")
        made.steer("exec", "keeper", "--", "sh", "-c", "echo precious >/data/word; sync /data/word /data")
        replaced_python.upgrade_distribution(made)
        yield made


def check_that_steer_names_the_remedy(computer):
    for words in (["status"], ["get", "pods"], ["--help"]):
        done = computer.run(STEER, *words)
        assert done.code == 1 and f"{ROOT}/install.sh" in done.err and "Traceback" not in done.err


def check_that_all_is_kept(computer):
    eventually_sync(lambda: "precious" in computer.run(STEER, "exec", "keeper", "--", "cat", "/data/word").out, 180)


def test_a_repair_is_continued_after_a_kill_before_within_and_after_the_switch(computer):
    check_that_steer_names_the_remedy(computer)
    for program, words in (("sync", "-f *.next"), ("mv", "-T *.next *"), ("mkdir", "-p /usr/local/bin")):
        killer = computer.folder / f"kill-at-{program}" / program
        killer.parent.mkdir()
        pattern = words.replace(" ", "?")
        killer.write_text(f'#!/bin/sh\ncase "$*" in {pattern}) kill -9 $PPID ;; *) exec /bin/{program} "$@" ;; esac\n')
        killer.chmod(0o755)
        path = f"PATH={killer.parent}:{os.environ['PATH']}"
        assert computer.run("env", path, f"TMPDIR={killer.parent}", *INSTALL, timeout_s=900).code in (-9, 137)
    replaced_python.repair(computer)
    check_that_all_is_kept(computer)


@pytest.mark.skipif(not OTHER_PYTHON, reason="OTHER_PYTHON=PROGRAM names a Python of another minor version")
def test_running_services_move_to_another_version_of_python(computer, tmp_path):
    run(OTHER_PYTHON, "-m", "pip", "download", "--no-deps", "-r", LOCK, "-d", tmp_path / "wheels", timeout_s=900)
    python = "/usr/local/bin/python3"
    install = f"PIP_NO_INDEX=1 PIP_FIND_LINKS={tmp_path}/wheels PYTHON={python} {ROOT}/install.sh"
    sh(computer, f"ln -sf {OTHER_PYTHON} {python}; {install}")
    check_that_all_is_kept(computer)

    new = Path(sys.executable).resolve()
    run(sys.executable, "-m", "pip", "download", "--no-deps", "-r", LOCK, "-d", tmp_path / "wheels", timeout_s=900)
    sh(computer, f"ln -sf {new} {python}")
    check_that_steer_names_the_remedy(computer)
    sh(computer, install)
    check_that_all_is_kept(computer)
    services = "pgrep -f '^/opt/steersman/bin/python -m (store|apiserver|scheduler|controllers|nodeagent|netproxy) '"
    assert set(sh(computer, f"for pid in $({services}); do readlink /proc/$pid/exe; done").split()) == {str(new)}
