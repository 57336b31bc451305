"""Writes the samples of a release to tests/support/samples/, by running the code of that release.

    build/venv/bin/python tools/write_samples.py COMMIT

Run it once for a new line of releases.txt, and commit the result. Existing samples are never rewritten.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from releases import ROOT, releases

SAMPLES = ROOT / "tests" / "support" / "samples"


def check_out(commit: str, folder: Path) -> None:
    """Put the files of a commit into a folder, with its generated code."""
    archive = subprocess.run(["git", "-C", ROOT, "archive", commit], check=True, stdout=subprocess.PIPE).stdout
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    subprocess.run([sys.executable, folder / "tools" / "generate.py"], check=True)


def write(checkout: Path, target: Path) -> None:
    """Run the writers with the code in a checkout."""
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(str(checkout / each) for each in ("", "sdk", "cli"))}
    target.mkdir(exist_ok=True)
    subprocess.run([sys.executable, SAMPLES / "write_files.py", target], cwd=checkout, env=environment, check=True)


def main() -> None:
    """Write the samples of the release on the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", help="a commit of releases.txt, or its beginning")
    parser.add_argument("--checkout", type=Path, help="an existing checkout of it, with generated code")
    given = parser.parse_args()
    found = [each for each in releases() if each.commit.startswith(given.commit)]
    if len(found) != 1:
        parser.error(f"{given.commit!r} is not one release of releases.txt; add its line first")
    with tempfile.TemporaryDirectory() as folder:
        if given.checkout is None:
            check_out(found[0].commit, Path(folder))
        write((given.checkout or Path(folder)).resolve(), SAMPLES / found[0].name)


if __name__ == "__main__":
    main()
