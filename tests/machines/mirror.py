"""Debian's packages and Python's for machines without a way out, served inside their lab."""

import hashlib
import subprocess
import sys
from contextlib import contextmanager

from host.subprocesses import run
from lab import network
from lab.qemu import images, software
from lab.virtual.fabric import GATEWAY
from tests.e2e.cluster import REPOSITORY

CACHE = REPOSITORY / "build" / "machines"
PYTHON = "3.13"
LOCKS = [REPOSITORY / "packaging" / "install.lock", REPOSITORY / "requirements.lock"]
PORT = 8000


def settings(address=GATEWAY):
    """Return shell commands that tell a machine where its registries are."""
    url = f"http://{address}:{PORT}"
    return f"""
    rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
    echo 'deb [trusted=yes] {url}/debian ./' >/etc/apt/sources.list
    printf '[global]\\nno-index = true\\nfind-links = {url}/python/\\ntrusted-host = {address}\\n' >/etc/pip.conf
    """


def server(directory, address=GATEWAY):
    """Return the command line of a mirror's server."""
    return [sys.executable, "-m", "http.server", "--bind", str(address), "--directory", str(directory), str(PORT)]


def download():
    """Return a directory with all packages that the manual's commands, Docker and ufw need."""
    lists = '. "$1"; echo $MACHINE_PACKAGES $LAB_PACKAGES'
    own = run("sh", "-c", lists, "sh", REPOSITORY / "host" / "system_packages.sh").split()
    # With the stock packages, apt chooses the alternatives that it chooses on a machine.
    stock = [each for each in images.STOCK_PACKAGES if not each.startswith("linux-image")]
    packages = ",".join([*own, *stock, *software.ADDON_PACKAGES, "python3-venv", "docker.io", "docker-cli", "ufw"])
    digest = hashlib.sha256(packages.encode() + b"".join(lock.read_bytes() for lock in LOCKS)).hexdigest()
    directory = CACHE / f"mirror-{digest[:12]}"
    debian = directory / "debian"
    if not (debian / "Packages").exists():
        debian.mkdir(parents=True, exist_ok=True)
        keep = f'--extract-hook=cp "$1"/var/cache/apt/archives/*.deb {debian}'
        options = ("--variant=extract", f"--keyring={images.KEYRING}", f"--include={packages}", keep)
        run("mmdebstrap", "--mode=unshare", *options, images.SUITE, "/dev/null", timeout_s=1800)
        for lock in LOCKS:
            pip = (sys.executable, "-m", "pip", "download", "--no-deps", f"--python-version={PYTHON}")
            run(*pip, "--requirement", lock, "--dest", directory / "python", timeout_s=1800)
        (debian / "Packages").write_text(run("env", "--chdir", debian, "apt-ftparchive", "packages", "."))
    return directory


@contextmanager
def served(directory, lab):
    """Serve a mirror in the network of a lab."""
    inside = ("nsenter", f"--net={network.NAMESPACES / lab.control.namespace}")
    with subprocess.Popen([*inside, *server(directory)], stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.kill()
