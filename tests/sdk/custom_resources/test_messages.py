"""Messages of custom resources take what people write, as those of built-in kinds do."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from steersman import kinds
from steersman.custom_resources import proto
from steersman.messages import codec


@pytest.fixture
def backup() -> Iterator[Any]:
    """Return the message class of a custom resource."""
    kind = proto.kind(Path(__file__).parents[3] / "examples/backups/backup.proto")
    yield kind.message
    # Other tests of this process have servers without it.
    kinds.remove(kind)


def test_custom_resources_are_written_and_shown_as_in_manifests(backup: Any) -> None:
    made = backup(metadata={"name": "nightly"})
    made.spec = {"schedule": "0 3 * * *"}
    assert codec.encode(made) == {"metadata": {"name": "nightly"}, "spec": {"schedule": "0 3 * * *"}}
    assert repr(made.spec) == "schedule: 0 3 * * *\n"
    assert [*inspect.signature(backup).parameters] == ["metadata", "spec", "status"]
    with pytest.raises(TypeError, match=r"Backup: spec.schedule: expected a string, got 3"):
        backup(spec={"schedule": 3})


def test_fields_have_the_names_of_manifests_or_of_python(backup: Any) -> None:
    assert backup(status={"lastStarted": "today"}) == backup(status={"last_started": "today"})
