"""The client's configuration file: clusters and identities.

    format-version: 1                                      # optional
    current-context: lab
    contexts:
      lab:
        server: unix:/run/steersman/lab/apiserver.sock     # or host:port
        server-name: apiserver                             # the name in the server's certificate
        certificate-authority: /run/steersman/lab/pki/ca.crt
        client-certificate: /run/steersman/lab/pki/admin.crt
        client-key: /run/steersman/lab/pki/admin.key
        token: ...                                         # instead of a certificate; or token-file: its path
        namespace: default
        servers-from: /etc/steersman/pki/nodeagent.config  # optional: also try the servers of this configuration
        gateway: 192.0.2.10:6443                           # optional: the address of a lab for other people

Without such a file, a program in a pod uses the pod's service account: token, CA and namespace are mounted, and
environment variables contain the apiserver's address.

Each of the three files may be given inline instead, as `certificate-authority-data` and so on (base64 of PEM).
"""

from __future__ import annotations

import base64
import binascii
import os
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from steersman._base import atomic_file, formats
from steersman._yaml.text import SyntaxProblem, Unquoted, UnreadableText, dump, load_file

ENVIRONMENT = "STEERCONFIG"
DEFAULT = Path("~/.steer/config")
ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
VERSION_KEY = "format-version"
APISERVER_NAME = "kubernetes.default.svc"


class ConfigError(Exception):
    """The configuration cannot be used.

    Attributes:
        path: the file.
        reason: the cause, for people.
    """

    def __init__(self, path: Path, reason: str) -> None:
        super().__init__(f"cannot use the configuration {path}: {reason}")
        self.path = path
        self.reason = reason


@dataclass(frozen=True)
class Context:
    """The address of a cluster and the identity to use there.

    Attributes:
        name: name of the context.
        server: "host:port" or "unix:/path"; several apiservers are separated by commas, and one that responds is used.
        server_name: expected name in the server's certificate; empty: the host of `server`.
        authority: PEM of the CA that signed the server's certificate, or its path.
        certificate: PEM of the client's certificate, or its path; None without one.
        key: PEM of the client's key, or its path; None without one.
        token: bearer token; empty without one.
        token_file: file with the bearer token, reloaded when it changes; None without one.
        scheduler: address of the scheduler, for `steer why`; empty: not configured.
        namespace: default namespace.
        servers_from: another configuration, whose servers `load` adds if it can read them; None without one.
        gateway: "host:port" at which other people reach a lab, for `steer users`; empty without one.
    """

    name: str
    server: str
    server_name: str = ""
    authority: Path | bytes | None = None
    certificate: Path | bytes | None = None
    key: Path | bytes | None = None
    token: str = ""
    namespace: str = "default"
    token_file: Path | None = None
    scheduler: str = ""
    servers_from: Path | None = None
    gateway: str = ""


def default_path() -> Path:
    """Return the path of the configuration: $STEERCONFIG or ~/.steer/config."""
    return Path(os.environ.get(ENVIRONMENT) or DEFAULT).expanduser()


def check_format(path: Path, document: object) -> None:
    """Raise ConfigError if a newer release has written the content of a file."""
    if isinstance(document, dict):
        try:
            formats.CLIENT_CONFIGURATION.check(document.get(VERSION_KEY), path)
        except formats.UnsupportedFormat as error:
            raise ConfigError(path, error.reason) from error


def _material(path: Path, entry: dict[str, Any], name: str) -> Path | bytes | None:
    inline = entry.get(f"{name}-data")
    if inline is not None:
        try:
            return base64.b64decode(str(inline), validate=True)
        except binascii.Error as error:
            raise ConfigError(path, f"{name}-data is not base64") from error
    file = entry.get(name)
    return (path.parent / str(file)) if file is not None else None


def load(path: Path | None = None, context: str | None = None) -> Context:
    """Return a context; by default the current one.

    Raises:
        ConfigError: the file is missing, unreadable or invalid, or has no such context.
    """
    return with_further_servers(_load(path, context))


def with_further_servers(context: Context) -> Context:
    """Return the context with the servers of `servers_from` after its own, and with their schedulers."""
    if context.servers_from is None:
        return context
    try:
        further = _load(context.servers_from, None).server.split(",")
    except ConfigError:
        return context
    known = context.server.split(",")
    added = [each for each in further if each not in known and not each.startswith("unix:")]
    port = context.scheduler.rpartition(":")[2]
    schedulers = [f"{each.rpartition(':')[0]}:{port}" for each in added if port.isdecimal()]
    return replace(context, server=",".join([*known, *added]), scheduler=",".join([context.scheduler, *schedulers]))


def _load(path: Path | None, context: str | None) -> Context:
    if path is None and context is None and not default_path().exists():
        inside = in_pod(os.environ, ACCOUNT)
        if inside is not None:
            return inside
    path = path or default_path()
    try:
        document = load_file(path, Unquoted.TEXT)
    except FileNotFoundError as error:
        raise ConfigError(path, "the file does not exist; `steer up` starts a cluster and writes it") from error
    except (OSError, UnreadableText) as error:
        raise ConfigError(path, str(error)) from error
    except SyntaxProblem as error:
        raise ConfigError(path, f"not YAML: {error}") from error
    check_format(path, document)
    contexts = document.get("contexts") if isinstance(document, dict) else None
    if not isinstance(contexts, dict):
        raise ConfigError(path, "the file has no contexts")
    name = context or document.get("current-context") or ""
    entry = contexts.get(name)
    if not isinstance(entry, dict):
        known = ", ".join(sorted(map(str, contexts))) or "none"
        import difflib

        close = difflib.get_close_matches(str(name), list(map(str, contexts)), n=1)
        hint = f"; did you mean {close[0]!r}?" if close else ""
        raise ConfigError(path, f"the file has no context {name!r} (contexts: {known}){hint}")
    if not isinstance(entry.get("server"), str):
        raise ConfigError(path, f"context {name!r} has no server")
    return Context(
        name=str(name),
        server=entry["server"],
        server_name=str(entry.get("server-name") or ""),
        authority=_material(path, entry, "certificate-authority"),
        certificate=_material(path, entry, "client-certificate"),
        key=_material(path, entry, "client-key"),
        token=str(entry.get("token") or ""),
        token_file=path.parent / str(entry["token-file"]) if entry.get("token-file") else None,
        servers_from=path.parent / str(entry["servers-from"]) if entry.get("servers-from") else None,
        scheduler=str(entry.get("scheduler") or ""),
        gateway=str(entry.get("gateway") or ""),
        namespace=str(entry.get("namespace") or "default"),
    )


def in_pod(environment: Mapping[str, str], account: Path) -> Context | None:
    """Return the context of a program in a pod; None outside of a pod or without a token.

    Args:
        environment: the program's environment.
        account: mount path of the service account.
    """
    host = environment.get("KUBERNETES_SERVICE_HOST", "")
    # With the addon kube-api, the Service's first port is the REST API's.
    port = environment.get("KUBERNETES_SERVICE_PORT_GRPC") or environment.get("KUBERNETES_SERVICE_PORT", "")
    token, authority = account / "token", account / "ca.crt"
    if not host or not port or not token.exists() or not authority.exists():
        return None
    namespace = account / "namespace"
    return Context(
        name="pod",
        server=f"[{host}]:{port}" if ":" in host else f"{host}:{port}",
        server_name=APISERVER_NAME,
        authority=authority,
        namespace=namespace.read_text().strip() if namespace.exists() else "default",
        token_file=token,
    )


def save(path: Path, context: Context) -> None:
    """Add or replace a context in a file and make it the current one. Only the owner can read the file.

    The file is replaced atomically.

    Raises:
        ConfigError: a file exists there that is not a configuration, or is from a newer release.
    """
    atomic_file.make_directory(path.parent, 0o700)
    with _locked(path):
        _save(path, context)


@contextmanager
def _locked(path: Path) -> Iterator[None]:
    """Keep other processes from changing a file, where its directory can be locked. The file itself is replaced."""
    with ExitStack() as stack:
        with suppress(ImportError, OSError):
            import fcntl

            directory = os.open(path.parent, os.O_RDONLY)
            stack.callback(os.close, directory)
            # Other users could hold the lock of a directory that they can read, for ever.
            if not os.fstat(directory).st_mode & 0o044:
                fcntl.flock(directory, fcntl.LOCK_EX)
        yield


def _save(path: Path, context: Context) -> None:
    document: dict[str, Any] = {}
    if path.exists():
        try:
            loaded = load_file(path, Unquoted.TEXT)
        except (SyntaxProblem, UnreadableText) as error:
            raise ConfigError(path, f"not YAML: {error}") from error
        if loaded is not None and not isinstance(loaded, dict):
            raise ConfigError(path, "not a client configuration; the file was not overwritten")
        document = loaded or {}
        check_format(path, document)
    entry: dict[str, str] = {"server": context.server}
    if context.server_name:
        entry["server-name"] = context.server_name
    for name, value in (
        ("certificate-authority", context.authority),
        ("client-certificate", context.certificate),
        ("client-key", context.key),
    ):
        if isinstance(value, Path):
            entry[name] = str(value)
        elif value is not None:
            entry[f"{name}-data"] = base64.b64encode(value).decode()
    if context.token:
        entry["token"] = context.token
    if context.token_file is not None:
        entry["token-file"] = str(context.token_file)
    if context.scheduler:
        entry["scheduler"] = context.scheduler
    if context.servers_from is not None:
        entry["servers-from"] = str(context.servers_from)
    if context.gateway:
        entry["gateway"] = context.gateway
    entry["namespace"] = context.namespace
    document.setdefault("contexts", {})[context.name] = entry
    document["current-context"] = context.name
    write(path, document)


def remove(path: Path, name: str) -> None:
    """Remove a context from a file, and the file after its last context. Idempotent.

    Raises:
        ConfigError: a newer release has written the file.
    """
    with _locked(path):
        _remove(path, name)


def _remove(path: Path, name: str) -> None:
    if not path.exists():
        return
    try:
        document = load_file(path, Unquoted.TEXT)
    except (SyntaxProblem, UnreadableText):
        return
    check_format(path, document)
    if not isinstance(document, dict) or not isinstance(document.get("contexts"), dict):
        return
    document["contexts"].pop(name, None)
    if not document["contexts"]:
        path.unlink()
        if path.parent == DEFAULT.expanduser().parent:
            # `save` created the folder. Keep it if it has other files.
            with suppress(OSError):
                path.parent.rmdir()
        return
    if document.get("current-context") == name:
        document["current-context"] = next(iter(document["contexts"]))
    write(path, document)


def write(path: Path, document: dict[str, Any]) -> None:
    """Replace a file atomically and durably; only its owner can read it.

    Raises:
        ConfigError: the document is from a newer release.
    """
    check_format(path, document)
    marked = {**document, VERSION_KEY: formats.CLIENT_CONFIGURATION.version}
    atomic_file.make_directory(path.parent, 0o700)
    atomic_file.write(path, dump([marked]), mode=atomic_file.PRIVATE)


def resolve(source: Context | Path | str | None, context: str | None = None) -> Context:
    """Return a context that is given as itself, or by its configuration file and its name there.

    Raises:
        ConfigError: the configuration cannot be used.
    """
    if not isinstance(source, Context):
        return load(Path(source) if source else None, context)
    if context is not None:
        raise TypeError("the name of a context belongs to a configuration file, not to a Context")
    return source


def with_namespace(context: Context, namespace: str | None) -> Context:
    """Return the context with another default namespace, if one is given."""
    return replace(context, namespace=namespace) if namespace else context
