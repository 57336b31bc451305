"""A computer whose Python a distribution upgrade has removed, and its repair by the real install.sh, without network.

    replaced_python.upgrade_distribution(computer)    # it has rebooted, and no service runs
    computer.run(replaced_python.STEER, "status")     # fails, and names install.sh
    replaced_python.repair(computer)                  # its node is ready

The new Python has the version of the old one, because packages for another version would have to be downloaded.
The installation lasts until the next reboot. `Computer.steer` is this checkout's command throughout.
"""

from __future__ import annotations

import hashlib
import importlib.metadata
import re
import shutil
import sys
import venv
from pathlib import Path

from tests.host.computers import ROOT, Computer

STEER = "/usr/local/bin/steer"
INSTALL = ("env", "PIP_NO_INDEX=1", f"PYTHON={Path(sys.executable).resolve()}", str(ROOT / "install.sh"))
LOCK = ROOT / "packaging" / "install.lock"


def upgrade_distribution(computer: Computer) -> None:
    """Reboot a computer, with an installation in /opt/steersman whose interpreter is gone. Once for each computer."""
    computer.cut_power()
    computer.switch_on()
    _write_installation(computer.folder / "opt-upper" / "steersman")
    script = f"""
    cd {computer.folder}
    mkdir opt-work bin-upper bin-work
    mount -t overlay overlay /opt -o lowerdir=/opt,upperdir=opt-upper,workdir=opt-work
    mount -t overlay overlay /usr/local/bin -o lowerdir=/usr/local/bin,upperdir=bin-upper,workdir=bin-work
    ln -sf /opt/steersman/bin/steer {STEER}
    ln -sf /usr/bin/python3.0 /opt/steersman/bin/python
    """
    done = computer.run("sh", "-ec", script)
    assert done.code == 0, done.err


def repair(computer: Computer) -> None:
    """Run install.sh, which must succeed. That needs a quorum of the store."""
    done = computer.run(*INSTALL, timeout_s=900)
    assert done.code == 0 and "The installation is repaired" in done.err, done.out + done.err


def _write_installation(target: Path) -> None:
    """Write the parts of an installation that a repair reads, with the packages of this environment."""
    venv.create(target, symlinks=True)
    [packages] = target.glob("lib/python3*/site-packages")
    wanted = {"pip", *re.findall(r"^([a-z][\w-]*)==", LOCK.read_text(), re.MULTILINE)}
    for distribution in importlib.metadata.distributions():
        if re.sub("[_.]", "-", distribution.name.lower()) in wanted:
            for file in distribution.files or ():
                if ".." not in file.parts and Path(file.locate()).exists():
                    (packages / file).parent.mkdir(parents=True, exist_ok=True)
                    shutil.copy2(file.locate(), packages / file)
    shutil.copy(ROOT / "packaging" / "launcher", target / "bin" / "steer")
    (target / "installed-by").write_text(f"{INSTALL[-1]}\n")
    digest = hashlib.sha256(LOCK.read_bytes()).hexdigest()
    (target / "dependencies.stamp").write_text(f"{digest}  -\n{sys.version_info[:2]} {sys.base_prefix}\n")
