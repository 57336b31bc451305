"""The images of the programs, from Debian, PyPI, conda-forge and Go's modules. They are kept in build/operators."""

import os
import subprocess
import sys
import tarfile
from pathlib import Path

from host.runtime import images

HERE = Path(__file__).parent
BUILD = HERE.parents[1] / "build" / "operators"
DEBIAN = "patroni postgresql-15 python3-psycopg2 rabbitmq-server"
KOPF = "kopf==1.45.*"
# Debian builds Prometheus without the discovery for Kubernetes.
CONDA = {"traefik": "3.7", "prometheus": "2.34"}


def run(*command, **options):
    subprocess.run([str(word) for word in command], check=True, **options)


def _go_programs():
    """Build the programs of go/, and those that its modules name as tools. Go's cache makes a second time quick."""
    programs = BUILD / "go"
    environment = {**os.environ, "CGO_ENABLED": "0", "GOBIN": str(programs)}
    for directory, *command in (
        ("go", "install", "-ldflags=-s", "./operator", "./csi", "tool"),
        ("go", "test", "-c", "-ldflags=-s", "-o", programs / "conformance", "./conformance"),
        ("go/reloader", "install", "-ldflags=-s", "tool"),
    ):
        run("go", *command, cwd=HERE / directory, env=environment)
    return {program.name: program for program in programs.iterdir()}


def _debian():
    """Return a layer with Debian's packages, kopf, Traefik and Prometheus."""
    layer = BUILD / "debian.tar"
    if not layer.exists():
        unfinished, python, conda = BUILD / "unfinished.tar", BUILD / "python", BUILD / "conda"
        run(sys.executable, "-m", "pip", "install", "--quiet", "--upgrade", "--target", python, KOPF)
        wanted = (f"{name}={version}" for name, version in CONDA.items())
        run("micromamba", "create", "-qy", "-p", conda, "-c", "conda-forge", "--override-channels", *wanted)
        run("mmdebstrap", "--quiet", "--variant=essential", f"--include={DEBIAN}", "bookworm", unfinished)
        with tarfile.open(unfinished, "a") as archive:
            archive.add(python, "usr/local/lib/python3.11/dist-packages")
            for name in CONDA:
                archive.add(conda / "bin" / name, f"usr/local/bin/{name}")
        unfinished.rename(layer)
    return layer.read_bytes()


def _programs_layer(programs):
    return images.layer({f"bin/{path.name}": images.File(path.read_bytes(), 0o755) for path in programs})


def build():
    """Build the images; return their archives by name. `debian` has Debian's programs, each other one a Go program."""
    BUILD.mkdir(parents=True, exist_ok=True)
    made = {"debian": ([_debian()], images.ImageConfig())}
    for name, program in _go_programs().items():
        made[name.lower()] = [_programs_layer([program])], images.ImageConfig(entrypoint=[f"/bin/{name}"])
    for name, (layers, config) in made.items():
        (BUILD / f"{name}.image").write_bytes(images.layout(f"steersman.local/{name}:1", layers, config))
    return {name: BUILD / f"{name}.image" for name in made}


if __name__ == "__main__":
    build()
