"""The images that every node has."""

import shutil
from pathlib import Path

import pytest

from host.runtime import images
from tests.support.prerequisites import need


def test_a_program_that_needs_libraries_is_refused():
    with pytest.raises(images.ImageSourceError, match=r"/bin/ls: it needs libraries.*install\.sh"):
        images.busybox(Path("/bin/ls"))


def test_the_static_busybox_of_install_sh_comes_before_that_of_the_machine(tmp_path, monkeypatch):
    need("busybox-static")
    own = Path(shutil.copy(images.STATIC_BUSYBOX if images.STATIC_BUSYBOX.exists() else "/bin/busybox", tmp_path))
    with own.open("ab") as file:
        file.write(b"the copy of install.sh")
    monkeypatch.setattr(images, "STATIC_BUSYBOX", own)
    assert b"the copy of install.sh" in images.busybox()
