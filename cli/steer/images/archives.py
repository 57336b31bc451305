"""Tar files of layers and of whole images. No layer is held in memory."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import stat
import tarfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO

from steer.errors import CommandError
from steer.images.image import LAYER_TYPE, MANIFEST_TYPE, Image, Layer, digest_of, to_document

PART_BYTES = 256 * 1024
_COMPRESSIONS = {b"\x1f\x8b": "+gzip", b"\x28\xb5": "+zstd"}


def write_layer(entries: Mapping[str, Path | str], output: Path, *, keeps_times: bool = True) -> Layer:
    """Write a layer whose files belong to root, and which every user can read.

    Args:
        entries: by path in the image: a file, link or directory of this machine, or the target of a new link.
        output: the file to write.
        keeps_times: keep the times of files. Web servers and Python's bytecode detect changes by them.

    Raises:
        CommandError: a file cannot be part of an image.
        OSError: a file cannot be read.
    """
    with tarfile.open(output, "w", format=tarfile.PAX_FORMAT) as archive:
        for name in sorted(entries):
            _add(archive, tarfile.TarInfo(name.lstrip("/")), entries[name], keeps_times)
    return read_layer(output)


def _add(archive: tarfile.TarFile, info: tarfile.TarInfo, source: Path | str, keeps_times: bool) -> None:
    if info.name.rpartition("/")[2].startswith(".wh."):
        raise CommandError(f"{source}: in an image, a name with .wh. marks a deletion; rename or ignore the file")
    info.mode = 0o755
    if isinstance(source, str) or source.is_symlink():
        info.type = tarfile.SYMTYPE
        info.linkname = source if isinstance(source, str) else source.readlink().as_posix()
        archive.addfile(info)
    elif source.is_dir():
        info.type = tarfile.DIRTYPE
        archive.addfile(info)
    elif stat.S_ISREG(source.stat().st_mode):
        with source.open("rb") as file:
            status = os.fstat(file.fileno())
            info.size = status.st_size
            info.mtime = int(status.st_mtime) if keeps_times else 0
            # Windows does not mark programs.
            info.mode = 0o755 if status.st_mode & 0o111 or os.name == "nt" else 0o644
            archive.addfile(info, file)
    else:
        raise CommandError(f"{source} is a socket, pipe or device; add it to .dockerignore")


def read_layer(path: Path) -> Layer:
    """Return the layer in a file."""
    with path.open("rb") as file:
        compression = _COMPRESSIONS.get(file.read(2), "")
        file.seek(0)
        digest = hashlib.file_digest(file, "sha256").hexdigest()
    return Layer(f"sha256:{digest}", path.stat().st_size, path, LAYER_TYPE + compression)


def read_image(path: Path, directory: Path) -> Image:
    """Return the image in an archive of `docker save`, with its layers as files in a directory."""

    def member(name: str) -> IO[bytes]:
        file = archive.extractfile(name)
        if file is None:
            raise KeyError(name)
        return file

    try:
        with tarfile.open(path) as archive:
            [listed] = json.load(member("manifest.json"))
            layers = []
            for index, name in enumerate(listed["Layers"] or ()):
                copy = directory / f"layer-{index}"
                with copy.open("wb") as output:
                    shutil.copyfileobj(member(name), output)
                layers.append(read_layer(copy))
            return Image(member(listed["Config"]).read(), tuple(layers))
    except (tarfile.TarError, KeyError, ValueError) as error:
        raise CommandError(f"the builder did not export one image: {error}") from error


def stream_image(image: Image, names: Sequence[str], files: Mapping[str, Path]) -> Iterator[bytes]:
    """Yield an archive that is both an OCI layout and one of `docker save`, with the layers in `files` by digest."""

    def blob(digest: str) -> str:
        return f"blobs/{digest.replace(':', '/')}"

    manifest = image.manifest
    described = {"mediaType": MANIFEST_TYPE, "digest": digest_of(manifest), "size": len(manifest)}
    named = [{**described, "annotations": {"io.containerd.image.name": name}} for name in names]
    config = blob(digest_of(image.config))
    listed = {"Config": config, "RepoTags": names, "Layers": [blob(each.digest) for each in image.layers]}
    members: dict[str, Path | bytes] = {blob(digest): path for digest, path in files.items()}
    # The names come last, so an interrupted import leaves no image.
    members |= {
        config: image.config,
        blob(digest_of(manifest)): manifest,
        "oci-layout": to_document({"imageLayoutVersion": "1.0.0"}),
        "manifest.json": to_document([listed]),
        "index.json": to_document({"schemaVersion": 2, "manifests": named}),
    }
    for name, content in members.items():
        info = tarfile.TarInfo(name)
        info.size = len(content) if isinstance(content, bytes) else content.stat().st_size
        yield info.tobuf()
        yield from [content] if isinstance(content, bytes) else stream_file(content)
        yield bytes(-info.size % tarfile.BLOCKSIZE)
    yield bytes(2 * tarfile.BLOCKSIZE)


def stream_file(path: Path) -> Iterator[bytes]:
    """Yield a file in parts."""
    with path.open("rb") as file:
        while part := file.read(PART_BYTES):
            yield part
