"""The names of the images in an archive of `docker save`, or in an OCI layout."""

from __future__ import annotations

import json
import posixpath
import tarfile
from datetime import date
from pathlib import Path

from steer.images.image import split_name

from host.errors import ClusterError

DOCUMENT_BYTES_MAX = 20 * 1024 * 1024
_INDEX, _LAYOUT, _DOCKER_MANIFEST = "index.json", "oci-layout", "manifest.json"


class ArchiveError(ClusterError):
    """A file is not an archive of images."""


def image_names(archive: Path, today: date) -> list[str]:
    """Return the names that containerd gives the images of an archive when it imports them on this day.

    Raises:
        ArchiveError: the archive cannot be read.
    """
    try:
        documents = _documents(archive)
        if _LAYOUT in documents:
            manifests = json.loads(documents[_INDEX])["manifests"]
            names = [_oci_name(each.get("annotations") or {}, today) for each in manifests]
        else:
            images = json.loads(documents[_DOCKER_MANIFEST])
            names = [str(split_name(tag)) for each in images for tag in each.get("RepoTags") or ()]
    except (OSError, EOFError, tarfile.TarError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise ArchiveError(
            "not an archive of images; make one with docker save, or pack an OCI layout with tar"
        ) from error
    return list(dict.fromkeys(filter(None, names)))


def _documents(archive: Path) -> dict[str, bytes]:
    found = {}
    with tarfile.open(archive) as tar:
        for member in tar:
            name = posixpath.normpath(member.name)
            if name in (_INDEX, _LAYOUT, _DOCKER_MANIFEST) and (file := tar.extractfile(member)) is not None:
                found[name] = file.read(DOCUMENT_BYTES_MAX)
    return found


def _oci_name(annotations: dict[str, str], today: date) -> str:
    if name := annotations.get("io.containerd.image.name"):
        return name
    reference = annotations.get("org.opencontainers.image.ref.name", "")
    is_tag = reference and not any(each in reference for each in "/:@")
    return f"import-{today.isoformat()}:{reference}" if is_tag else reference
