"""For how long the data of a deleted volume is kept."""

from __future__ import annotations

import csi
import pytest
from steersman.rules.volumes.local_volumes import DRIVER, KEEP_HOURS

from controllers.persistent_volume.provision_plan import persistent_volume
from controllers.persistent_volume.retention import keep_request
from tests.controllers.persistent_volume.objects import claim, storage_class


@pytest.mark.parametrize(
    ("of_class", "owner", "hours", "is_warned"),
    [
        (None, None, 24, False),
        ("0.5", None, 0.5, False),
        ("0", None, 0, False),
        ("2d", None, 24, True),
        ("-1", None, 24, True),
        ("nan", None, 24, True),
        ("48", ("v1", "Pod"), 0, False),
        (None, ("backup.steersman.io/v1", "Backup"), 0, False),
        # Its volumes become those of the restored claims.
        (None, ("backup.steersman.io/v1", "Restore"), 24, False),
    ],
)
def test_the_time(of_class: str | None, owner: tuple[str, str] | None, hours: float, is_warned: bool) -> None:
    local, wanted = storage_class("local"), claim("data")
    if of_class is not None:
        local.metadata.annotations[KEEP_HOURS] = of_class
    if owner is not None:
        wanted.metadata.owner_references.add(api_version=owner[0], kind=owner[1])
    request, warning = keep_request(persistent_volume(wanted, local, DRIVER, csi.Volume(volume_id="a")), local)
    assert (request.keep_seconds / 3600, bool(warning)) == (hours, is_warned)
