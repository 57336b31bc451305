"""Only quarantined tests get a second run."""

import subprocess
import sys
from pathlib import Path

import pytest

TOP = Path(__file__).resolve().parents[2]
FAILS_ONCE = """
runs = []
def test_a():
    runs.append(1)
    assert len(runs) > 1
"""
ENTRY = "tests/test_it.py::test_a"


def run(project, quarantine, source=FAILS_ONCE):
    (project / "tests").mkdir()
    (project / "tests" / "quarantine.txt").write_text(quarantine)
    (project / "tests" / "test_it.py").write_text(source)
    command = [sys.executable, "-m", "pytest", "-p", "tests.support.quarantine", f"--rootdir={project}", project]
    done = subprocess.run([*command, "--import-mode=importlib"], cwd=TOP, capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def test_a_test_that_fails_once_fails_the_run(tmp_path):
    code, said = run(tmp_path, "# None.\n")
    assert code == 1 and "1 failed" in said


def test_a_quarantined_test_gets_a_second_run(tmp_path):
    code, said = run(tmp_path, f"{ENTRY}  # a race\n")
    assert code == 0 and "1 passed, 1 rerun" in said


@pytest.mark.parametrize(
    ("quarantine", "source", "error"),
    [
        (ENTRY, FAILS_ONCE, "has no cause"),
        (f"{ENTRY}b # a race", FAILS_ONCE, "there is no test"),
        (f"{ENTRY} # a race\n" * 11, FAILS_ONCE, "at most 10"),
        ("", "import pytest\n@pytest.mark.flaky\ndef test_a(): pass", "is marked flaky"),
    ],
    ids=["no cause", "no test", "too many", "marker"],
)
def test_the_rules_of_the_quarantine_are_enforced(tmp_path, quarantine, source, error):
    code, said = run(tmp_path, quarantine, source)
    assert code == pytest.ExitCode.USAGE_ERROR and error in said
