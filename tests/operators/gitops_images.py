"""The programs of test_gitops.py, their images and their stock manifests. They are kept in build/operators."""

import os
import subprocess
from pathlib import Path

from host.runtime import images
from host.runtime.images import File, ImageConfig, SymbolicLink
from tests.operators.images import BUILD, CONDA, HERE, run

MODULE = HERE / "go" / "gitops"
PROGRAMS = BUILD / "gitops"
# Without optimization, which takes most of the compiler's time.
FLAGS = ("-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w")
# CloudNativePG runs PostgreSQL as the user 26.
PASSWD = b"root:x:0:0::/root:/bin/sh\npostgres:x:26:26::/var/lib/postgresql:/bin/sh\n"


def _go(*words):
    environment = {**os.environ, "CGO_ENABLED": "0", "GOBIN": str(PROGRAMS)}
    return subprocess.check_output(["go", *words], cwd=MODULE, env=environment, text=True).strip()


def directory_of(module):
    """Return the directory of a module that was built, which has its manifests. Its name ends with `@VERSION`."""
    return Path(_go("list", "-m", "-f={{.Dir}}", module))


def build_check(name):
    """Build the tests of a package of go/gitops; return the program."""
    _go("test", "-c", "-vet=off", *FLAGS, "-o", PROGRAMS / name, f"./{name}")
    return PROGRAMS / name


def _postgresql():
    """Return the layers and the configuration of an image with PostgreSQL, git, busybox and Prometheus."""
    debian = BUILD / "postgres.tar"
    conda = BUILD / "prometheus"
    if not debian.exists():
        unfinished = BUILD / "unfinished.tar"
        run(
            "mmdebstrap",
            "--quiet",
            "--variant=essential",
            "--include=postgresql-15 git busybox",
            "bookworm",
            unfinished,
        )
        unfinished.rename(debian)
    if not (conda / "bin/prometheus").exists():
        wanted = f"prometheus={CONDA['prometheus']}"
        run("micromamba", "create", "-qy", "-p", conda, "-c", "conda-forge", "--override-channels", wanted)
    files = {"etc/passwd": File(PASSWD), "usr/bin/prometheus": File((conda / "bin/prometheus").read_bytes(), 0o755)}
    config = ImageConfig(environment={"PATH": "/usr/lib/postgresql/15/bin:/usr/bin"})
    return [debian.read_bytes(), images.layer(files)], config


def _program(name):
    """Return the layers and the configuration of a Go program's image. CloudNativePG expects these paths."""
    path = f"operator/manager_{_go('env', 'GOARCH')}"
    files = {path: File((PROGRAMS / name).read_bytes(), 0o755), "manager": SymbolicLink(path)}
    return [images.layer(files)], ImageConfig(entrypoint=["/manager"], user="65534:65534")


def _write(reference, layers, config):
    archive = BUILD / f"{reference.partition(':')[0]}.image"
    archive.write_bytes(images.layout(f"steersman.local/{reference}", layers, config))
    return archive


def build():
    """Build the images, and return their archives."""
    BUILD.mkdir(parents=True, exist_ok=True)
    _go("install", *FLAGS, "tool")
    names = ("source-controller", "kustomize-controller", "kube-state-metrics")
    return [
        _write("postgresql:15", *_postgresql()),
        _write("cloudnative-pg:1", *_program("manager")),
        *(_write(f"{name}:1", *_program(name)) for name in names),
    ]
