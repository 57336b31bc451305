"""The objects that releases stored (`samples/write_objects.py`), and today's control plane on them."""

import base64
import gzip
import json
from contextlib import asynccontextmanager
from datetime import datetime
from pathlib import Path
from unittest import mock

import pytest
from steersman import testing

from apiserver.storage.memory import MemoryStorage
from tools.releases import releases

SAMPLES = Path(__file__).parent / "samples"

each_release = pytest.mark.parametrize("release", [release.name for release in releases()])


def sample_of(release):
    return json.loads(gzip.decompress((SAMPLES / release / "objects.json.gz").read_bytes()))


async def storage_of(sample):
    storage = MemoryStorage(progress_s=30)
    for key, value in sample["store"].items():
        await storage.create(key, base64.b64decode(value))
    return storage


@asynccontextmanager
async def control_plane_on(storage, sample, *services):
    """Run a control plane on a storage, from the moment at which a sample was written. Its nodes do not run."""
    with mock.patch("apiserver.testing.MemoryStorage", lambda **_: storage):
        async with testing.control_plane(*services, start=datetime.fromisoformat(sample["time"])) as plane:
            yield plane
