"""Each test belongs to a job, and a job can be resumed."""

import os
import subprocess
import sys
from pathlib import Path

from tests.jobs.table import JOBS

TOP = Path(__file__).resolve().parents[2]
SOURCE = """
import os, pytest
def test_good(): pass
def test_unsteady(): assert not os.path.exists("build/broken")
@pytest.mark.slow
def test_of_another_job(): assert False
"""


def run(project, source, *flags):
    (project / "tests").mkdir(exist_ok=True)
    (project / "tests" / "test_it.py").write_text(source)
    (project / ".gitignore").write_text("build\n__pycache__\n")
    subprocess.run(["git", "init", "-q", project], check=True)
    command = [sys.executable, "-m", "pytest", "-p", "tests.jobs.plugin", "--rootdir=.", "--job=quick", *flags]
    environment = {**os.environ, "PYTHONPATH": str(TOP), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(command, cwd=project, env=environment, capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def test_the_paths_of_all_jobs_exist():
    assert [root for job in JOBS for root in job.roots if not (TOP / root).exists()] == []


def test_a_test_without_a_job_fails_the_quick_tests(tmp_path):
    code, said = run(tmp_path, "import pytest\n@pytest.mark.long\ndef test_a(): pass")
    assert code == 1 and "belongs to no job" in said


def test_a_resumed_job_leaves_out_the_tests_that_passed_with_the_same_code(tmp_path):
    (tmp_path / "build" / "broken").mkdir(parents=True)
    assert "1 failed, 1 passed" in run(tmp_path, SOURCE)[1]
    assert "1 failed" in run(tmp_path, SOURCE, "-k", "unsteady")[1]
    (tmp_path / "build" / "broken").rmdir()
    assert "1 passed, 2 deselected" in run(tmp_path, SOURCE, "--resume")[1]
    assert run(tmp_path, SOURCE, "--resume")[0] == 0
    assert "2 passed" in run(tmp_path, SOURCE + "# changed", "--resume")[1]


def test_a_file_of_sequential_tests_is_resumed_from_its_start(tmp_path):
    source = SOURCE + "pytestmark = pytest.mark.sequential"
    (tmp_path / "build" / "broken").mkdir(parents=True)
    assert "1 failed, 1 passed" in run(tmp_path, source)[1]
    (tmp_path / "build" / "broken").rmdir()
    assert "2 passed, 1 deselected" in run(tmp_path, source, "--resume")[1]
    assert "3 deselected" in run(tmp_path, source, "--resume")[1]
