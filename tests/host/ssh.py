"""ssh servers on simulated computers."""

from __future__ import annotations

from pathlib import Path

from host.subprocesses import run
from tests.host.computers import Computer
from tests.support.eventually import eventually_sync

SERVER = """\
ListenAddress {address}
HostKey {folder}/key
AuthorizedKeysFile {folder}/key.pub
StrictModes no
UsePAM no
PermitRootLogin yes
PidFile none
SetEnv STEERCONFIG=/etc/steersman/user.config
"""
CLIENT = """\
User root
IdentityFile {folder}/key
StrictHostKeyChecking no
UserKnownHostsFile /dev/null
LogLevel ERROR
"""


def serve_ssh(folder: Path, *reached: Computer) -> None:
    """Run an ssh server on computers; all have the key of the client."""
    if not (folder / "key").exists():
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / "key")
        (folder / "ssh").write_text(CLIENT.format(folder=folder))
    for computer in reached:
        config = folder / f"{computer.name}.sshd"
        config.write_text(SERVER.format(address=computer.address, folder=folder))
        computer.run("mkdir", "-p", "/run/sshd")
        # It goes into the background, and ends with the computer.
        done = computer.run("/usr/sbin/sshd", "-f", str(config))
        assert done.code == 0, done.err
        eventually_sync(lambda computer=computer: ":22 " in computer.run("ss", "-ltn").out, 10)
