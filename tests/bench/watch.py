"""From a directory to a pod: a saved change under `steer build --watch`, and `steer operator deploy`."""

from __future__ import annotations

import signal
import statistics
import subprocess
import sys
import time

from host.runtime import images
from tests.bench.figures import Figure
from tests.e2e.cluster import STEER, World, world
from tests.support.cli.cluster import INTERRUPTIBLE
from tests.support.eventually import eventually_sync

CHANGES = 10
# Runs on a node. For each line of its input, it answers when the Service returns that line.
CLIENT = """
import contextlib, http.client, sys, time
for wanted in sys.stdin:
    for _ in range(3000):
        with contextlib.suppress(OSError, http.client.HTTPException):
            connection = http.client.HTTPConnection(sys.argv[1], 8080, timeout=0.2)
            connection.request("GET", "/")
            if connection.getresponse().read().decode() == wanted:
                break
        time.sleep(0.02)
    else:
        sys.exit("not served")
    print(flush=True)
"""


def run() -> list[Figure]:
    """Measures in a lab of three nodes; needs root, takes about a minute."""
    with world() as made:
        made.up()
        served = _changes(made)
        made.steer("operator", "init", str(made.folder / "operator"))
        deploys = [_deploy(made, word) for word in ("Hello", "Hi")]
    return [
        Figure(f"file saved to the Service's new answer, median of {CHANGES}", statistics.median(served), "s", "<= 2"),
        Figure(f"file saved to the Service's new answer, slowest of {CHANGES}", max(served), "s"),
        Figure("steer operator deploy to a ready pod, first time", deploys[0], "s"),
        Figure("steer operator deploy to a ready pod, after a change", deploys[1], "s"),
    ]


def _changes(made: World) -> list[float]:
    page = made.folder / "site" / "index.html"
    page.parent.mkdir()
    page.write_text("")
    build = ("build", str(page.parent), "--base", images.BUSYBOX, "--port", "8080")
    serve = ("--", "httpd", "-f", "-p", "8080")
    made.steer(*build, "--deploy", *serve)
    address = made.json("service", "site")["spec"]["clusterIP"]
    client = made.start_inside(made.lab.nodes[0], sys.executable, "-c", CLIENT, address)
    command = [*INTERRUPTIBLE, STEER, *build, "--watch", *serve]
    took = []
    with subprocess.Popen(command, env=made.environment, stderr=subprocess.DEVNULL) as watch:
        try:
            for number in range(CHANGES + 1):
                began = time.perf_counter()
                page.write_text(f"{number}\n")
                print(number, file=client.stdin, flush=True)
                assert client.stdout.readline(), client.stderr.read()
                took.append(time.perf_counter() - began)
                eventually_sync(lambda: len(made.items("pods")) == 1, 60, poll_s=0.5)
        finally:
            watch.send_signal(signal.SIGINT)
    # The first change includes the start of the command.
    return took[1:]


def _deploy(made: World, word: str) -> float:
    program = made.folder / "operator" / "controller.py"
    program.write_text(program.read_text().replace("Hello", word))
    variables = {**made.environment, "XDG_CACHE_HOME": str(made.folder / "cache")}
    began = time.perf_counter()
    subprocess.run([STEER, "operator", "deploy", program.parent], env=variables, capture_output=True, check=True)
    return time.perf_counter() - began
