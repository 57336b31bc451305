"""Kinds that `steer` cannot look up, because the apiserver does not answer."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from pathlib import Path

import pytest

THING = '{"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {"name": "a"}}'


@pytest.mark.parametrize("words", [("get", "things"), ("create", "-f", "-")], ids=["name", "manifest"])
@pytest.mark.parametrize("is_listening", [True, False], ids=["silent", "down"])
def test_the_error_is_about_the_apiserver(tmp_path: Path, words: tuple[str, ...], is_listening: bool) -> None:
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if is_listening:
            server.listen()
        config = tmp_path / "config"
        config.write_text(f"current-context: c\ncontexts: {{c: {{server: '127.0.0.1:{server.getsockname()[1]}'}}}}")
        command = [str(Path(sys.executable).with_name("steer")), "--request-timeout=1s", *words]
        environment = {**os.environ, "STEERCONFIG": str(config)}
        done = subprocess.run(command, input=THING, capture_output=True, text=True, env=environment, check=False)
    assert done.returncode
    assert "unknown kind" not in done.stderr
    assert ("timed out" if is_listening else "custom kinds cannot be read") in done.stderr
