"""Writes the profile of a context, and the entries of a kubeconfig that lead to its server."""

from __future__ import annotations

import hashlib
import os
import secrets
import socket
import sys
from datetime import UTC, datetime
from pathlib import Path

from steer.errors import CommandError
from steer.kubectl_config import Kubeconfig, one_context
from steersman._base import atomic_file
from steersman._yaml.text import SyntaxProblem, UnreadableText, dump, load_file
from steersman.config import Context
from steersman.server.pki import AUTHORITY_DAYS, Authority, write_private

from addons.kube_api.personal import credential
from addons.kube_api.personal.profile import HOST, Profile

# Below the ports that the kernel gives to outgoing connections, and below node ports.
PORTS = range(20_000, 30_000)
_SECTIONS = ("clusters", "users", "contexts")


def default_path() -> Path:
    """Return the file that kubectl writes to."""
    return Path(next(filter(None, os.environ.get("KUBECONFIG", "").split(os.pathsep)), "~/.kube/config")).expanduser()


def ensure_profile(config: Path, context: str) -> Profile:
    """Return the profile of a context. A new one is made if there is none, or if another program has its port."""
    config = config.absolute()
    directory = config.parent / "kube-api" / hashlib.sha256(f"{config}\0{context}".encode()).hexdigest()[:16]
    known = Profile.read(directory)
    is_whole = known is not None and known.identity.exists() and known.authority.exists()
    if known is not None and is_whole and (_is_free(known.port) or known.is_served()):
        return known
    port = next(each for each in iter(lambda: secrets.choice(PORTS), None) if _is_free(each))
    profile, now = Profile(directory, config, context, port, secrets.token_urlsafe(32)), datetime.now(UTC)
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    authority = Authority.create("steer kubeconfig", now=now)
    write_private(profile.identity, b"".join(authority.issue("kube-api", hosts=[HOST], now=now, days=AUTHORITY_DAYS)))
    atomic_file.write(profile.authority, authority.pem())
    atomic_file.write(*profile.settings(), mode=0o600)
    return profile


def _is_free(port: int) -> bool:
    try:
        socket.create_server((HOST, port)).close()
    except OSError:
        return False
    return True


def entries(profile: Profile, context: Context) -> Kubeconfig:
    """Return a kubeconfig with one context, named `steersman-CONTEXT`."""
    name = f"steersman-{context.name}"
    plugin = {
        "apiVersion": credential.API_VERSION,
        "command": sys.executable,
        # Without -P, a directory `addons` of the user's current one would be imported.
        "args": ["-P", "-m", credential.__name__, str(profile.directory)],
        "interactiveMode": "Never",
    }
    cluster = {"server": f"https://{HOST}:{profile.port}", "certificate-authority": str(profile.authority)}
    return one_context(name, cluster, {"exec": plugin}, context.namespace)


def merge_into(path: Path, own: Kubeconfig) -> None:
    """Add the entries to a file, in place of entries with their name; all others stay.

    Raises:
        CommandError: the file is not a kubeconfig, or cannot be written. It is unchanged.
    """
    try:
        present = (load_file(path) if path.exists() else None) or {}
        merged = {**present, **own}
        for section in _SECTIONS:
            others = [each for each in present.get(section) or () if each["name"] != own["current-context"]]
            merged[section] = [*others, *own[section]]
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        atomic_file.write(path.resolve(), dump([merged]), mode=0o600)
    except (SyntaxProblem, UnreadableText, TypeError, KeyError) as error:
        raise CommandError(f"{path} is not a kubeconfig; repair it, or name another file with --file") from error
    except OSError as error:
        raise CommandError(f"cannot write {path}: {error.strerror}; name another file with --file") from error
