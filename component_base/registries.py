"""Registries of a cluster: mirrors, credentials and TLS settings, in the format of k3s' `registries.yaml`.

    mirrors:
      docker.io:
        endpoint: ["https://mirror.example.com"]
    configs:
      mirror.example.com:
        auth: {username: robot, password: secret}
        tls: {ca_file: /etc/ssl/example.crt}

`host.runtime.containerd.configure` applies it to a node.
"""

from __future__ import annotations

import base64
import binascii
import difflib
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import urlsplit

from steersman._yaml.text import SyntaxProblem, Unquoted, UnreadableText, load, read_file

# In `mirrors`: every registry without an entry of its own.
ALL = "*"
DOCKER_HUB, DOCKER_HUB_HOST = "docker.io", "registry-1.docker.io"

_HOST = re.compile(r"(?:[A-Za-z0-9](?:[-A-Za-z0-9.]*[A-Za-z0-9])?|\[[0-9A-Fa-f:.]+\])(?::[0-9]{1,5})?")
_PATH = re.compile(r"[-A-Za-z0-9._~/]*")

_T = TypeVar("_T")


class RegistriesError(ValueError):
    """A configuration of registries is invalid. The message names the file, the key and the remedy."""


@dataclass(frozen=True)
class Credentials:
    """Credentials of a registry: a user with a password, or an identity token."""

    username: str = ""
    password: str = field(default="", repr=False)
    identity_token: str = field(default="", repr=False)


@dataclass(frozen=True)
class Tls:
    """TLS settings of a registry.

    Attributes:
        ca_file: CA that is trusted besides the system's.
        cert_file: client certificate.
        key_file: its key.
        insecure_skip_verify: whether any certificate of the server is accepted.
    """

    ca_file: Path | None = None
    cert_file: Path | None = None
    key_file: Path | None = None
    insecure_skip_verify: bool = False


@dataclass(frozen=True)
class HostConfig:
    """Settings of one host."""

    credentials: Credentials | None = None
    tls: Tls = Tls()


@dataclass(frozen=True)
class Endpoint:
    """A server with the images of a registry.

    Attributes:
        url: its URL. A path replaces the API's root, which is /v2 otherwise.
        config: settings of its host.
    """

    url: str
    config: HostConfig

    @property
    def host(self) -> str:
        """Host name with port."""
        return urlsplit(self.url).netloc

    @property
    def api(self) -> str:
        """URL of the API's root."""
        return self.url if urlsplit(self.url).path else f"{self.url}/v2"


@dataclass(frozen=True)
class Registries:
    """Configuration of registries.

    Attributes:
        mirrors: URLs of servers by registry, first choice first. `ALL` stands for the registries without an entry.
        configs: settings by host.
    """

    mirrors: Mapping[str, Sequence[str]] = field(default_factory=dict)
    configs: Mapping[str, HostConfig] = field(default_factory=dict)

    def endpoints(self, registry: str) -> list[Endpoint]:
        """Return the servers to ask for the images of a registry, first choice first.

        The registry itself is the last one, unless the mirrors include it. A name on the loopback, "localhost:5000",
        means another server on every machine, so its mirrors are used alone.
        """
        urls = list(dict.fromkeys(self.mirrors.get(registry, self.mirrors.get(ALL, ()))))
        server = DOCKER_HUB_HOST if registry == DOCKER_HUB else registry
        if not urls or not (is_loopback(registry) or server in (urlsplit(url).netloc for url in urls)):
            urls.append(f"{'http' if is_loopback(registry) else 'https'}://{server}")
        return [self._endpoint(url) for url in urls]

    def _endpoint(self, url: str) -> Endpoint:
        return Endpoint(url, self.configs.get(urlsplit(url).netloc, HostConfig()))

    def with_mirror(self, registry: str, url: str, tls: Tls) -> Registries:
        """Return these registries with a server that is asked first for the images of one, or of `ALL`."""
        changed = {registry, *(self.mirrors if registry == ALL else ())}
        mirrors = {**self.mirrors, **{each: (url, *self.mirrors.get(each, ())) for each in changed}}
        return replace(self, mirrors=mirrors, configs={**self.configs, urlsplit(url).netloc: HostConfig(tls=tls)})


def is_loopback(registry: str) -> bool:
    """Return whether the name of a registry means the machine that uses it."""
    host = registry.rpartition(":")[0] if ":" in registry and not registry.endswith("]") else registry
    return host in ("localhost", "[::1]") or host.startswith("127.")


# -- registries.yaml -----------------------------------------------------------------------------------------------


def read(path: Path) -> Registries:
    """Read a configuration.

    Raises:
        RegistriesError: the file, or a certificate that it names, is missing, unreadable or invalid.
    """
    try:
        text = read_file(path)
    except (OSError, UnreadableText) as error:
        raise RegistriesError(f"cannot read {path}: {getattr(error, 'strerror', None) or error}") from error
    return parse_with_files(text, str(path))


def parse_with_files(text: str, source: str) -> Registries:
    """Parse a configuration for this computer, which must have the certificates that it names.

    Args:
        text: the content of the file.
        source: its name, for errors.

    Raises:
        RegistriesError: it is invalid, or a certificate is missing.
    """
    found = parse(text, source)
    for host, config in found.configs.items():
        for key in ("ca_file", "cert_file", "key_file"):
            file: Path | None = getattr(config.tls, key)
            if file is not None and not file.is_file():
                raise RegistriesError(f"{source}: configs.{host}.tls.{key}: {file} does not exist")
    return found


def parse(text: str, source: str = "registries.yaml") -> Registries:
    """Parse a configuration.

    Args:
        text: the content of the file.
        source: its name, for errors.

    Raises:
        RegistriesError: it is invalid.
    """
    try:
        document = load(text, Unquoted.PREFER_TEXT)
    except SyntaxProblem as error:
        raise RegistriesError(f"{source} is not valid YAML: {error}") from error
    top = _Section(document, f"{source}: ", ("mirrors", "configs"))
    mirrors = {
        registry if registry == ALL else _host(registry, where): _mirror(value, where)
        for registry, value, where in top.entries("mirrors")
    }
    configs = {_host(host, where): _config(value, where) for host, value, where in top.entries("configs")}
    if DOCKER_HUB in configs:
        configs.setdefault(DOCKER_HUB_HOST, configs.pop(DOCKER_HUB))
    return Registries(mirrors, configs)


class _Section:
    """A mapping of the file, whose keys are known."""

    def __init__(self, value: Any, where: str, known: Sequence[str]) -> None:
        self._where = where
        self._values: dict[str, Any] = {} if value is None else value
        if not isinstance(self._values, dict):
            raise RegistriesError(f"{where}must be a mapping with the keys {', '.join(known)}")
        for key in self._values:
            if key not in known:
                close = difflib.get_close_matches(str(key), known, n=1)
                hint = f"did you mean {close[0]!r}?" if close else f"known keys: {', '.join(known)}"
                raise RegistriesError(f"{where}unknown key {str(key)!r}; {hint}")

    def entries(self, key: str) -> list[tuple[str, Any, str]]:
        """Return the entries of a mapping with free keys, each with its position for errors."""
        entries = self.get(key, dict, {})
        return [(str(name), value, f"{self._where}{key}.{name}: ") for name, value in entries.items()]

    def get(self, key: str, kind: type[_T], default: _T) -> _T:
        value = self._values.get(key)
        if value is None:
            return default
        if not isinstance(value, kind):
            names = {str: "text; put it in quotes", bool: "true or false", list: "a list", dict: "a mapping"}
            raise RegistriesError(f"{self._where}{key} must be {names[kind]}")
        if isinstance(value, str) and not value.isprintable():
            raise RegistriesError(f"{self._where}{key} contains control characters")
        return value

    def path(self, key: str) -> Path | None:
        value = self.get(key, str, "")
        if value and not value.startswith("/"):
            raise RegistriesError(f"{self._where}{key}: {value} must be an absolute path")
        return Path(value) if value else None


def _host(text: str, where: str) -> str:
    if not _HOST.fullmatch(text):
        raise RegistriesError(f"{where}{text!r} is not a host name with an optional port, such as registry.me:5000")
    return text


def _mirror(value: Any, where: str) -> tuple[str, ...]:
    section = _Section(value, where, ("endpoint", "rewrite"))
    if section.get("rewrite", dict, {}):
        raise RegistriesError(
            f"{where}containerd cannot rewrite names; put the prefix into the endpoint: https://registry.me/v2/prefix"
        )
    return tuple(_url(url, f"{where}endpoint: ") for url in section.get("endpoint", list, []))


def _url(url: Any, where: str) -> str:
    try:
        parts = urlsplit(url if isinstance(url, str) else "")
    except ValueError:
        parts = urlsplit("")
    is_plain = not parts.query and not parts.fragment and _PATH.fullmatch(parts.path)
    if parts.scheme not in ("http", "https") or not _HOST.fullmatch(parts.netloc) or not is_plain:
        raise RegistriesError(f"{where}{url!r} is not a URL such as https://mirror.me or http://mirror.me:5000")
    return f"{parts.scheme}://{parts.netloc}{parts.path.rstrip('/')}"


def _config(value: Any, where: str) -> HostConfig:
    section = _Section(value, where, ("auth", "tls"))
    auth = section.get("auth", dict, {})
    tls = _Section(
        section.get("tls", dict, {}), f"{where}tls: ", ("ca_file", "cert_file", "key_file", "insecure_skip_verify")
    )
    found = Tls(
        tls.path("ca_file"),
        tls.path("cert_file"),
        tls.path("key_file"),
        tls.get("insecure_skip_verify", bool, False),
    )
    if (found.cert_file is None) != (found.key_file is None):
        raise RegistriesError(f"{where}tls: cert_file and key_file must be given together")
    return HostConfig(_credentials(auth, f"{where}auth: ") if auth else None, found)


def _credentials(value: Any, where: str) -> Credentials:
    section = _Section(value, where, ("username", "password", "auth", "identity_token"))
    username, password = section.get("username", str, ""), section.get("password", str, "")
    if encoded := section.get("auth", str, ""):
        try:
            username, _, password = base64.b64decode(encoded, validate=True).decode().partition(":")
        except (binascii.Error, UnicodeDecodeError):
            username = ""
        if not username or not f"{username}{password}".isprintable():
            raise RegistriesError(f"{where}auth is not 'username:password' in base64")
    token = section.get("identity_token", str, "")
    if not (username and password) and not token:
        raise RegistriesError(f"{where}needs username and password, auth, or identity_token")
    return Credentials(username, password, token)
