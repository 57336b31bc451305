"""Runs `steer` commands in forks of one process that has imported them, which saves Python's start for each.

`python -m tests.parity.steer_server SOCKET`. A request is a line of JSON with `words`, `environment`, `directory` and
`stdin`; the answer is a list of exit code, standard output and standard error.
"""

from __future__ import annotations

import gc
import importlib
import json
import os
import pkgutil
import signal
import socketserver
import sys
import tempfile
from contextlib import ExitStack

import steer
from steer.main import main
from steersman import kinds

PACKAGES = ("args", "columns", "commands", "generators", "inspect", "ops", "output")
TIMEOUT_S = 60


class _Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        request = json.loads(self.rfile.readline())
        signal.alarm(TIMEOUT_S)
        os.chdir(request["directory"])
        os.environ.update(request["environment"])
        with ExitStack() as stack:
            files = [stack.enter_context(tempfile.TemporaryFile("w+")) for _ in range(3)]
            files[0].write(request["stdin"])
            files[0].seek(0)
            for number, file in enumerate(files):
                os.dup2(file.fileno(), number)
            code = 0
            try:
                main(request["words"])
            except SystemExit as ended:
                code = ended.code or 0
            sys.stdout.flush()
            sys.stderr.flush()
            for file in files:
                file.seek(0)
            self.wfile.write(json.dumps([code, files[1].read(), files[2].read()]).encode())


class _Server(socketserver.ForkingMixIn, socketserver.UnixStreamServer):
    request_queue_size = 128


def _import_all() -> None:
    for package in PACKAGES:
        for module in pkgutil.iter_modules([f"{steer.__path__[0]}/{package}"], f"steer.{package}."):
            importlib.import_module(module.name)
    for name in ("steer.command_group", "steersman.manifests.files", "steersman.custom_resources.discovery"):
        importlib.import_module(name)
    for kind in kinds.built_in():
        importlib.import_module(kind.module)
    gc.freeze()


if __name__ == "__main__":
    _import_all()
    _Server(sys.argv[1], _Handler).serve_forever()
