"""Services as forks of a process that has imported their modules."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

import pytest

SERVICE = """\
import os
import sys
from pathlib import Path

import shared

if __name__ == "__main__":
    shown = Path("/proc/self/cmdline").read_text().split("\\0")
    is_shown = shown[1:-1] == ["-m", "service", *sys.argv[1:]]
    print(os.getpid(), shared.LOADED_BY, os.environ["COLOUR"], os.nice(0), is_shown)
    sys.exit("error: it has ended")
"""
PARENT = """\
import os
import sys

from host.services import preload

changes = dict(each.split("=") for each in sys.argv[2:])
words = ["nice", "--adjustment=3", sys.executable, "-m", "service", "--flag=a b"]
if sys.argv[1] in ("supervise", "upgrade"):
    preload.SERVICES["service"] = "shared"
    preload.load({"first": "other"})
    if sys.argv[1] == "upgrade":
        os.utime("other.py", (2**33, 2**33))
    preload.load_service(words)
else:
    preload.load({"service": "shared"})
if sys.argv[1] == "touch":
    os.utime("shared.py", (2**33, 2**33))
print(os.getpid(), flush=True)
preload.run(words, {**os.environ, **changes})
print("needs a new interpreter")
"""


def run(folder: Path, *words: str, environment: Mapping[str, str]) -> subprocess.CompletedProcess[str]:
    (folder / "service.py").write_text(SERVICE)
    (folder / "shared.py").write_text("import os\n\nLOADED_BY = os.getpid()\n")
    (folder / "other.py").write_text("")
    (folder / "parent.py").write_text(PARENT)
    paths = os.pathsep.join([str(folder), str(Path.cwd())])
    return subprocess.run(
        [sys.executable, "-m", "parent", *words],
        cwd=folder,
        env={**os.environ, **environment, "PYTHONPATH": paths},
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
    )


@pytest.mark.parametrize("load", ["run", "supervise"])
def test_a_service_runs_in_the_process_that_has_its_modules(tmp_path: Path, load: str) -> None:
    done = run(tmp_path, load, "COLOUR=red", environment={"COLOUR": "blue"})
    own, service = done.stdout.splitlines()
    assert service == f"{own} {own} red {min(os.nice(0) + 3, 19)} True"
    assert (done.returncode, done.stderr) == (1, "error: it has ended\n")


@pytest.mark.parametrize(
    "words", [("touch",), ("upgrade",), ("run", "LD_PRELOAD=/lib/other.so"), ("run", "STEERSMAN_BUILD=0.0.1")]
)
def test_changed_code_and_other_libraries_need_a_new_interpreter(tmp_path: Path, words: tuple[str, ...]) -> None:
    done = run(tmp_path, *words, environment={})
    assert done.stdout.splitlines()[1:] == ["needs a new interpreter"]


FORK = """\
import os
import time
from pathlib import Path

from host.services import preload


def copied_kb():
    return int(Path("/proc/self/smaps_rollup").read_text().partition("Private_Dirty:")[2].split()[0])


preload.load({"apiserver": preload.SERVICES["apiserver"]})
if os.fork() == 0:
    before = copied_kb()
    assert not preload._has_changed(time.time())
    print(copied_kb() - before, flush=True)
    os._exit(0)
os.wait()
"""


def test_the_check_for_changed_code_leaves_the_memory_of_the_modules_shared() -> None:
    assert int(subprocess.run([sys.executable, "-c", FORK], capture_output=True, check=True).stdout) < 2000
