"""Runs tests of the suite in an offline lab, each in a process of its own."""

import hashlib
import json
import os
import re
import signal
import subprocess
import time
from contextlib import contextmanager
from dataclasses import dataclass
from enum import StrEnum

from host.addons import kube_api
from lab import network
from tests.e2e.cluster import world
from tests.support.kubernetes import kubeconfig
from tests.upstream import images
from tests.upstream.source import BUILD, PROGRAMS, TREE

NODES = 2
LOGS = BUILD / "logs"
TIMEOUT_S = 900
CLEAN_UP_S = 60


class Outcome(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    SKIPPED = "skipped"


@dataclass(frozen=True)
class Result:
    name: str
    outcome: Outcome
    duration_s: float


def log_of(name):
    return LOGS / f"{hashlib.sha256(name.encode()).hexdigest()[:10]}.log"


def outcome_of(exit_code, log):
    """Return the outcome of a process. It also exits with 0 if its test was skipped or not found."""
    if exit_code != 0:
        return Outcome.FAILED
    return Outcome.PASSED if re.search(r"^SUCCESS! -- [1-9]\d* Passed", log, re.MULTILINE) else Outcome.SKIPPED


def prepare(lab):
    """Start a lab, and give it the images and an administrator's token."""
    archives = images.build()
    lab.up("--patient", "--nodes", str(NODES), "--addons", kube_api.NAME)
    for archive in archives:
        lab.steer("image", "load", "--name", lab.name, str(archive))
    lab.steer("create", "serviceaccount", "suite")
    lab.steer("create", "clusterrolebinding", "suite", "--clusterrole=cluster-admin", "--serviceaccount=default:suite")
    token = lab.steer("create", "token", "suite", "--duration=12h").strip()
    cluster = {
        "server": f"https://{lab.lab.control.address}:{kube_api.PORT}",
        "certificate-authority": str(lab.lab.pki / "ca.crt"),
    }
    (lab.folder / "kubeconfig").write_text(json.dumps(kubeconfig(cluster, {"token": token})))


@contextmanager
def running_lab():
    with world(NODES) as lab:
        prepare(lab)
        yield lab


def run_test(lab, name):
    """Run one test in the network namespace of the control plane, which has no route out."""
    # The list of conformance tests and the suite differ in their spaces.
    focus = r"\s+".join(re.escape(word) for word in name.split())
    command = [
        *("nsenter", f"--net={network.NAMESPACES / lab.lab.control.namespace}", PROGRAMS / "e2e.test"),
        *("-provider=skeleton", f"-num-nodes={NODES}", f"-kubeconfig={lab.folder / 'kubeconfig'}"),
        *(f"-repo-root={TREE}", f"-kubectl-path={PROGRAMS / 'kubectl'}"),
        *("-dump-logs-on-failure=false", "-disable-log-dump", "-ginkgo.noColor", f"-ginkgo.focus={focus}\\s*$"),
    ]
    LOGS.mkdir(exist_ok=True)
    environment = {"PATH": os.environ["PATH"], "HOME": str(lab.folder), "TMPDIR": str(lab.folder), "GOGC": "400"}
    began_s = time.monotonic()
    with (
        log_of(name).open("w") as log,
        subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment) as process,
    ):
        # After SIGINT the suite deletes the test's namespaces.
        for patience_s, stop in ((TIMEOUT_S, signal.SIGINT), (CLEAN_UP_S, signal.SIGKILL)):
            try:
                process.wait(patience_s)
            except subprocess.TimeoutExpired:
                process.send_signal(stop)
    outcome = outcome_of(process.returncode, log_of(name).read_text(errors="replace"))
    return Result(name, outcome, time.monotonic() - began_s)
