"""A test that hangs fails, and the run goes on."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

TOP = Path(__file__).resolve().parents[2]
BUSY_TASK = """
async def spin():
    while True: pass
async def main():
    task = asyncio.create_task(spin())
    await asyncio.Event().wait()
@pytest.mark.timeout(3)
def test_hangs(): asyncio.run(main())
"""
ENDLESS_TEARDOWN = """
@pytest.fixture
def server():
    yield
    threading.Event().wait()
@pytest.mark.timeout(3)
def test_hangs(server): threading.Event().wait()
"""


@pytest.mark.slow
@pytest.mark.parametrize("source", [BUSY_TASK, ENDLESS_TEARDOWN], ids=["busy task", "endless teardown"])
def test_a_hanging_test_fails_and_the_next_one_runs(tmp_path, source):
    (tmp_path / "test_it.py").write_text(f"import asyncio, threading, pytest\n{source}\ndef test_next(): pass")
    command = [sys.executable, "-m", "pytest", "--tb=native", "-p", "pytest_timeout", "-p", "tests.support.timeouts"]
    environment = {**os.environ, "PYTHONPATH": str(TOP), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=60)
    assert "1 failed, 1 passed" in done.stdout and "Timeout" in done.stdout
