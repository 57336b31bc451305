"""Claims that an undo has made, when they are saved or deleted again."""

import pytest
from steer.undo.restoration import restored
from steersman.rules.recreation.fields import Origin, creatable
from steersman.rules.volumes.persistent_volumes import BIND_COMPLETED, UNDO_OF


def claim(annotations):
    metadata = {"name": "data", "uid": "second", "annotations": {UNDO_OF: "first", **annotations}}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": {}}


def test_in_a_backup_it_does_not_wait_for_data_of_the_old_cluster():
    assert creatable(claim({BIND_COMPLETED: "yes"}), Origin.BACKUP)["metadata"]["annotations"] == {}


@pytest.mark.parametrize(("annotations", "owner"), [({BIND_COMPLETED: "yes"}, "second"), ({}, "first")])
def test_another_undo_asks_for_the_claim_that_last_had_the_data(annotations, owner):
    again = restored(claim(annotations))
    assert again["metadata"]["annotations"][UNDO_OF] == owner
