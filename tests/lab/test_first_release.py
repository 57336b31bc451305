"""The migration of the files of a lab that 33aeb18 made. tests/e2e/test_upgrade.py runs real ones."""

import secrets

from lab import first_release
from lab.layout import Lab

SHARED = {"ca.crt", "ca.key", "sa.key", "encryption.yaml"}


def test_old_identities_are_deleted_once_and_shared_keys_stay(tmp_path_factory):
    lab = Lab(f"t{secrets.token_hex(2)}", 1, tmp_path_factory.mktemp("l"))
    lab.pki.mkdir(parents=True)
    for name in (*SHARED, "admin.crt", "admin.key", "scheduler.config", "n1.key", "proxy-n1.crt"):
        (lab.pki / name).touch()
    first_release.migrate(lab)
    assert {file.name for file in lab.pki.iterdir()} == SHARED
    # Today's labs have a file of this name too.
    (lab.pki / "scheduler.config").touch()
    first_release.migrate(lab)
    assert (lab.pki / "scheduler.config").exists()
