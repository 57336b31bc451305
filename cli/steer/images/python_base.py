"""A base image with this machine's Python and the SDK, for clusters that reach no registry.

The interpreter and its libraries keep their paths, by which they find each other. Packages go to one directory.
"""

from __future__ import annotations

import hashlib
import os
import platform
import re
import shutil
import ssl
import subprocess
import sys
import sysconfig
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from importlib import metadata
from pathlib import Path

import grpcwire
import steersman
from steersman._base import atomic_file

from steer.errors import CommandError
from steer.images import archives, ignore_rules
from steer.images.directory import list_tree
from steer.images.image import BUILT_IN, Image, Layer

NAME = f"{BUILT_IN}python:3"
BUSYBOX = f"{BUILT_IN}busybox:1"
PACKAGES = "/opt/python/sdk"
REQUIREMENTS = "/opt/python/requirements"
# The SDK's dependencies. A test compares them with pyproject.toml; an SDK that runs from source has no metadata.
DISTRIBUTIONS = (
    *("cryptography", "googleapis-common-protos", "grpcio", "grpcio-status", "hpack", "prometheus-client"),
    *("protobuf", "pyyaml", "structlog", "typing-extensions", "websockets"),
)
_UNUSED = (
    *("site-packages", "dist-packages", "config-*", "test", "ensurepip", "idlelib", "lib2to3", "tkinter", "turtledemo"),
    *("sitecustomize.py", "lib-dynload/_tkinter*", "**/*.opt-?.pyc", "**/*.pyi"),
)
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def add_python(busybox: Image, scratch: Path) -> Image:
    """Return the image. Raises CommandError if this machine's programs cannot run on the nodes."""
    architecture = _ARCHITECTURES.get(platform.machine(), platform.machine())
    if (platform.system(), architecture) != ("Linux", busybox.architecture):
        raise CommandError(
            f"{NAME} is made of this machine's Python ({platform.system()}, {architecture}), which does not run on "
            f"the nodes (Linux, {busybox.architecture}); write a Dockerfile, or give another --base"
        )
    interpreter = Path(sys.executable).resolve()
    files = {str(interpreter): interpreter, **dict(_distribution_files(DISTRIBUTIONS))}
    for library in {sysconfig.get_path("stdlib"), sysconfig.get_config_var("DESTSHARED")}:
        if library and Path(library).is_dir():
            files |= _tree(Path(library), str(Path(library).resolve()))
    libraries = _shared_libraries([interpreter, *(each for each in files.values() if ".so" in each.suffixes)])
    variables = [
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        f"PYTHONPATH={REQUIREMENTS}:{PACKAGES}",
        "PYTHONUNBUFFERED=1",
        f"LD_LIBRARY_PATH={':'.join(sorted({str(Path(each).parent) for each in libraries}))}",
    ]
    if authorities := ssl.get_default_verify_paths().cafile:
        files["/etc/ssl/cert.pem"] = Path(authorities).resolve()
        variables.append("SSL_CERT_FILE=/etc/ssl/cert.pem")
    entries: dict[str, Path | str] = {f"/usr/local/bin/{name}": str(interpreter) for name in ("python", "python3")}
    entries |= files | libraries
    # busybox keeps /root private, and pyenv and uv install below it.
    entries |= {str(each): each for each in interpreter.parents[:-1] if each == Path("/root")}
    sdk: dict[str, Path] = {}
    for package in (steersman, grpcwire):
        sdk |= _tree(Path(package.__path__[0]), f"{PACKAGES}/{package.__name__}")
    layers = [_cached_layer("python", entries, scratch), _cached_layer("sdk", sdk, scratch)]
    return busybox.extend(layers, {"Env": variables, "Cmd": ["python"]})


def _tree(top: Path, target: str) -> dict[str, Path]:
    found = list_tree(top, ignore_rules.parse(_UNUSED))
    return {f"{target}/{name}": _followed(path) for name, path in found.items() if path.is_file()}


def _followed(path: Path) -> Path:
    return path.resolve() if path.is_symlink() else path


def _distribution_files(names: Iterable[str]) -> Iterator[tuple[str, Path]]:
    """Yield the files of installed distributions and of their dependencies, with the bytecode that exists."""
    waiting = [*names]
    for name in waiting:
        try:
            distribution = metadata.distribution(name)
        except metadata.PackageNotFoundError:
            # A dependency for another platform or Python.
            continue
        if distribution.files is None:
            raise CommandError(f"the Python package {name} does not list its files; install steer with pip or uv")
        needed = (re.split(r"[^\w.-]", each)[0] for each in distribution.requires or () if "extra ==" not in each)
        waiting += [each for each in needed if each not in waiting]
        top = Path(str(distribution.locate_file("")))
        for file in distribution.files:
            for each in (file, file.parent / "__pycache__" / f"{file.stem}.{sys.implementation.cache_tag}.pyc"):
                if ".." not in each.parts and (top / each).is_file():
                    yield f"{PACKAGES}/{each}", _followed(top / each)


def _shared_libraries(programs: list[Path]) -> dict[str, Path]:
    """Return the libraries that programs load, by the paths under which they are found."""
    if shutil.which("ldd") is None:
        raise CommandError(f"{NAME} needs the program ldd to find Python's libraries; install it, or give --base")
    # Its exit code also reports static programs.
    listed = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=False).stdout
    paths = {os.path.normpath(each) for each in re.findall(r"^\s+(?:\S+ => )?(/.*) \(0x", listed, re.MULTILINE)}
    return {each: Path(each).resolve() for each in paths if Path(each) not in programs}


def _cached_layer(name: str, entries: Mapping[str, Path | str], scratch: Path) -> Layer:
    """Return the last layer of the same sources. Each new bytecode file would otherwise send it to the nodes again."""
    state = hashlib.sha256()
    for path, source in sorted(entries.items()):
        if isinstance(source, Path) and source.suffix != ".pyc" and source.is_file():
            state.update(repr((path, source.stat().st_size, source.stat().st_mtime_ns)).encode())
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "steersman" / "layers"
    cached = cache / f"{name}-{state.hexdigest()[:16]}.tar"
    # A copy, because another installation may replace the cached file during a watch.
    own = scratch / cached.name
    with suppress(OSError):
        return archives.read_layer(shutil.copyfile(cached, own))
    layer = archives.write_layer(entries, own)
    # The home directory may be read-only.
    with suppress(OSError):
        cache.mkdir(parents=True, exist_ok=True)
        for old in cache.glob(f"{name}-*.tar"):
            old.unlink()
        with own.open("rb") as content, atomic_file.writing(cached) as file:
            shutil.copyfileobj(content, file)
    return layer
