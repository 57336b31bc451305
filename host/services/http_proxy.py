"""The HTTP proxies of a machine. Only services that call servers outside the cluster get them."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from urllib.parse import quote, unquote_to_bytes, urlsplit

from steersman._base import atomic_file
from steersman.server.pki import write_private

from host.errors import ClusterError
from host.services import unapplied

FILE = Path("/etc/steersman/proxy.env")
PROXIES = ("HTTP_PROXY", "HTTPS_PROXY")
NO_PROXY = "NO_PROXY"
NAMES = (*PROXIES, NO_PROXY)
_INSIDE = ("localhost", "127.0.0.0/8", "::1", ".svc", ".cluster.local", "steersman.local")
_LINE = re.compile(r"""(?:export +)?(\w+)=(["']?)(.*)\2""")


class ProxyError(ClusterError):
    """A proxy setting is invalid. The message never has the value, which may contain a password."""


def from_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the proxy settings among variables; empty if they name no proxy. Raises ProxyError."""
    given = {each: environment[each] for name in NAMES for each in (name.lower(), name) if environment.get(each)}
    if not any(name.upper() in PROXIES for name in given):
        return {}
    return {name.upper(): _normalize(name, value, "the environment") for name, value in given.items()}


def read(file: Path = FILE) -> dict[str, str]:
    """Return the settings in a file; empty if it is missing. Raises ProxyError."""
    found = {}
    lines = file.read_text(errors="replace").splitlines() if file.exists() else []
    for number, line in enumerate(map(str.strip, lines), 1):
        if line and not line.startswith("#"):
            match = _LINE.fullmatch(line)
            if match is None or match[1].upper() not in NAMES:
                raise ProxyError(f"{file}:{number}: expected NAME=VALUE with one of the names {', '.join(NAMES)}")
            found[match[1].upper()] = match[3] and _normalize(match[1], match[3], f"{file}:{number}")
    return found


def _normalize(name: str, value: str, place: str) -> str:
    """Return a value that Go, Python, systemd and sh all read alike."""
    if name.upper() == NO_PROXY:
        if not re.fullmatch(r"[-\w.:/*<>\[\],\s]*", value):
            raise ProxyError(f"{place}: invalid {name}; expected hosts, domains and networks, separated by commas")
        return ",".join(value.replace(",", " ").split())
    scheme, _, rest = (value if "://" in value else f"http://{value}").strip().partition("://")
    credentials, at, server = rest.rstrip("/").rpartition("@")
    if scheme.lower() not in ("http", "https", "socks5", "socks5h") or not _is_server(server):
        raise ProxyError(f"{place}: invalid {name}; expected http://[USER:PASSWORD@]HOST:PORT")
    encoded = ":".join(quote(unquote_to_bytes(each), safe="") for each in credentials.split(":", 1))
    return f"{scheme.lower()}://{encoded}{at}{server}"


def _is_server(text: str) -> bool:
    try:
        parts = urlsplit(f"//{text}")
        return bool(re.fullmatch(r"[-\w.:\[\]]+", text) and parts.hostname and parts.port != 0)
    except ValueError:
        return False


def adopt(environment: Mapping[str, str], file: Path = FILE) -> str:
    """Save the proxies among variables, unless the file exists; return a note for the user, if any.

    Raises:
        ProxyError: a variable or the file is invalid.
    """
    given = from_environment(environment)
    if file.exists():
        is_same = not given or given == read(file)
        return "" if is_same else f"The proxies in {file} apply, and differ from the environment's."
    if not given:
        return ""
    atomic_file.make_directory(file.parent, 0o755)
    write_private(file, _render(given).encode())
    servers = sorted({urlsplit(given[name]).netloc.rpartition("@")[2] for name in PROXIES if name in given})
    return f"Images are pulled through the proxy {' and '.join(servers)}; {file} has the setting."


def variables(given: Mapping[str, str], cluster: Iterable[str]) -> dict[str, str]:
    """Return the variables of a service, given the hosts and networks of its cluster; empty without settings."""
    if not given:
        return {}
    direct = dict.fromkeys(filter(None, ",".join((given.get(NO_PROXY, ""), *_INSIDE, *cluster)).split(",")))
    # Python knows the asterisk only if it stands alone.
    found = {**given, NO_PROXY: "*" if "*" in direct else ",".join(direct)}
    return {each: found.get(name, "") for name in NAMES for each in (name, name.lower())}


def write_environment(target: Path, cluster: Iterable[str], file: Path = FILE) -> bool:
    """Write the variables of a service to a file, or delete it if there are none; return whether they have changed.

    Raises:
        ProxyError: the settings are invalid.
    """
    if file.exists() and file.stat().st_mode & 0o077:
        file.chmod(0o600)
    text = _render(variables(read(file), cluster))
    if text == (target.read_text() if target.exists() else ""):
        return False
    unapplied.mark(target)
    if text:
        write_private(target, text.encode())
    else:
        atomic_file.remove(target)
    return True


def without(environment: Mapping[str, str]) -> dict[str, str]:
    """Return variables without the proxy settings."""
    return {name: value for name, value in environment.items() if name.upper() not in NAMES}


def _render(values: Mapping[str, str]) -> str:
    return "".join(f"{name}='{value}'\n" for name, value in values.items())
