"""The samples of stored formats that releases wrote; `tools/write_samples.py` makes them."""

from __future__ import annotations

import shutil
import tempfile
from contextlib import contextmanager
from pathlib import Path
from unittest import mock

from tools.releases import releases

SAMPLES = Path(__file__).resolve().parent / "samples"


@contextmanager
def sample(stored, release=None):
    """Yield a copy of the sample of a format, by default the last release's. Its path is short enough for a lab."""
    release = release or releases()[-1]
    source = SAMPLES / release.name / stored.name.replace(" ", "-")
    assert source.is_dir(), f"{source} is missing: run tools/write_samples.py {release.name}"
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        yield shutil.copytree(source, Path(folder, "s"), copy_function=shutil.copy)


def as_next_release(stored):
    """Return a context in which this process writes the next version of a format."""
    return mock.patch.dict(vars(stored), version=stored.version + 1)


def refusal(stored):
    """Return a pattern for the message about the next version of a format."""
    return (
        f"a newer release of Steersman wrote the {stored.name} in format version {stored.version + 1}, "
        f"and this release reads versions up to {stored.version}. It was left unchanged: use the newer release"
    )


def contents(folder):
    """Return all files below a folder, without the lock files that a refused program has taken."""
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file() and path.name != "lock"}
