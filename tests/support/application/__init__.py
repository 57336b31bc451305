"""An application that needs all of a cluster: DNS, Services on both sides of a node, a claim and a NetworkPolicy."""

import re
import shutil
from pathlib import Path

from host.runtime import images
from host.settings import HOME
from host.subprocesses import run

DIRECTORY = Path(__file__).parent
IMPORT = f"ctr --address {HOME}/containerd.sock --namespace k8s.io images import"


def write_database_image(archive):
    """Write an image with this machine's etcd, for `IMPORT`."""
    program = shutil.which("etcd")
    files = [program, *re.findall(r"(/\S+) \(0x", run("ldd", program))]
    layer = images.layer({file[1:]: images.File(Path(file).read_bytes(), 0o755) for file in files})
    archive.write_bytes(images.layout("steersman.local/database:1", [layer], images.ImageConfig(entrypoint=[program])))
