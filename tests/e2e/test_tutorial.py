"""The commands of docs/tutorial.md print what the page shows."""

import os
import re
import subprocess
from functools import partial

import pytest

from tests.e2e.cluster import REPOSITORY, STEER, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.timeout(600)]

# A reader is slower than this test, and finds the cluster settled. Commands that only read may therefore be repeated.
READING = ("steer get ", "steer why ", "steer tree ")


def steps(name):
    """Return the commands of the page with their lines of output, for a cluster of another name."""
    page = (REPOSITORY / "docs" / "tutorial.md").read_text()
    text = "".join(re.findall(r"^```console\n(.*?)^```$", page, re.M | re.S)).replace("tutorial", name)
    return [(command, shown) for command, *shown in map(str.splitlines, re.split(r"^\$ ", text, flags=re.M)[1:])]


def is_printed(line, printed):
    """Return whether a line of the page is among the printed ones, with any width of columns."""
    pattern = ".*".join(map(re.escape, " ".join(line.split()).split("…")))
    return any(re.fullmatch(pattern, " ".join(each.split())) for each in printed.splitlines())


def test_the_commands_of_the_tutorial_print_what_the_page_shows():
    with world(nodes=1) as made:
        environment = {**made.environment, "PATH": f"{STEER.parent}{os.pathsep}{os.environ['PATH']}"}
        functions = []

        def run(command, shown):
            done = subprocess.run(
                ["bash", "-c", "\n".join([*functions, command])],
                cwd=REPOSITORY,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                timeout=300,
            )
            missing = [line for line in shown if not is_printed(line, done.stdout)]
            print(f"$ {command}\n{done.stdout}exit code {done.returncode}, missing: {missing}")
            return not missing and bool(done.returncode) == any(line.startswith("error:") for line in shown)

        found = steps(made.name)
        assert "--offline" in found[0][0] and found[-1][0].startswith("steer down")
        for command, shown in found:
            if re.match(r"\w+\(\) ", command):
                functions.append(command)
            elif command.startswith(READING):
                eventually_sync(partial(run, command, shown), 90)
            else:
                assert run(command, shown), command
