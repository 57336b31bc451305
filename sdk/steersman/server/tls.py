"""TLS contexts that reload changed certificate files, and identities from client certificates."""

from __future__ import annotations

import contextlib
import os
import ssl
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any, Self

import grpc
from typing_extensions import override

from steersman._base import file_tree


class TLSFileError(Exception):
    """A certificate or key file cannot be used.

    Attributes:
        path: the file.
        reason: why, for the operator.
    """

    def __init__(self, path: Path, reason: str) -> None:
        super().__init__(f"cannot use {path}: {reason}")
        self.path = path
        self.reason = reason


@dataclass(frozen=True)
class TLSFiles:
    """PEM files of a certificate, its key, and the CA that the peer's certificate must be signed by."""

    certificate: Path
    key: Path
    authority: Path

    @classmethod
    def of(cls, identity: Path, authority: Path) -> TLSFiles:
        """Return the files of an identity in one file, as written by `pki.write_identity`."""
        return cls(identity, identity, authority)


class ReloadingContext(ssl.SSLContext):
    """Loads its files again when they have changed, so that a renewed certificate needs no restart.

    Every connection gets the latest context as a whole. Changing one context in place would let clients resume TLS
    sessions that a CA no longer trusted had authenticated.
    """

    _files: tuple[Path, ...]
    _load: Callable[[], ssl.SSLContext]
    _seen: tuple[tuple[int, int], ...]
    _latest: ssl.SSLContext

    @classmethod
    def of(cls, protocol: int, files: Sequence[Path], load: Callable[[], ssl.SSLContext]) -> Self:
        """Create a context that calls `load` now, and again whenever the files have changed.

        Raises:
            TLSFileError: the first `load` failed. If a later one fails, the last good context stays in use.
        """
        made = cls(protocol)
        made._files, made._load = tuple(files), load
        try:
            made._seen = _versions(made._files)
        except OSError:
            made._seen = ()
        made._latest = load()
        return made

    def latest(self) -> ssl.SSLContext:
        """Return the context for the present content of the files."""
        try:
            versions = _versions(self._files)
            if versions != self._seen:
                self._latest, self._seen = self._load(), versions
        except (OSError, TLSFileError):
            # The files are being replaced or are damaged. Keep the previous certificate.
            pass
        return self._latest

    @override
    def wrap_bio(self, *arguments: Any, **options: Any) -> ssl.SSLObject:
        return self.latest().wrap_bio(*arguments, **options)

    @override
    def wrap_socket(self, *arguments: Any, **options: Any) -> ssl.SSLSocket:
        return self.latest().wrap_socket(*arguments, **options)


def _versions(files: Sequence[Path]) -> tuple[tuple[int, int], ...]:
    found = [path.stat() for path in files]
    return tuple((each.st_mtime_ns, each.st_ino) for each in found)


@dataclass(frozen=True)
class Identity:
    """Identity in a certificate, as in Kubernetes: CN is the user, each O is a group."""

    user: str
    groups: tuple[str, ...]


@dataclass(frozen=True)
class CallerRule:
    """Users and groups that may call a port. One match is enough."""

    users: frozenset[str] = frozenset()
    groups: frozenset[str] = frozenset()

    def admits(self, caller: Identity | None) -> bool:
        """Return whether the caller may call. Callers without a certificate may not."""
        return caller is not None and (caller.user in self.users or not self.groups.isdisjoint(caller.groups))

    def __str__(self) -> str:
        return ", ".join((*sorted(self.users), *(f"group {group}" for group in sorted(self.groups))))


# For health, metrics and component status: Kubernetes' groups of administrators and monitoring.
OPERATORS = CallerRule(groups=frozenset({"system:masters", "system:monitoring"}))


def read_pem(path: Path) -> bytes:
    """Return the content of a PEM file. Raises TLSFileError."""
    try:
        return path.read_bytes()
    except OSError as error:
        raise TLSFileError(path, error.strerror or str(error)) from error


def channel_credentials(
    authority: Path | bytes | None, certificate: Path | bytes | None = None, key: Path | bytes | None = None
) -> grpc.ChannelCredentials:
    """Return grpcio's credentials of a client, from files or PEM bytes. Without a certificate the client is anonymous.

    Raises:
        TLSFileError: a file is missing or unreadable.
    """

    def pem(source: Path | bytes | None) -> bytes | None:
        return read_pem(source) if isinstance(source, Path) else source

    return grpc.ssl_channel_credentials(pem(authority), pem(key), pem(certificate))


class ClientContext(ReloadingContext):
    """TLS context of a client. Remembers its sources, because grpcio takes PEM instead of an `ssl.SSLContext`.

    Attributes:
        sources: CA certificates, certificate and key, each as file, PEM bytes or None.
    """

    sources: tuple[Path | bytes | None, Path | bytes | None, Path | bytes | None]


def client_context(
    authority: Path | bytes | None, certificate: Path | bytes | None = None, key: Path | bytes | None = None
) -> ClientContext:
    """Return the TLS context of a client, from files or PEM bytes. Changed files are reloaded.

    Raises:
        TLSFileError: a file is missing, unreadable or invalid.
    """
    sources = (authority, certificate, key)
    files = [source for source in sources if isinstance(source, Path)]
    made = ClientContext.of(ssl.PROTOCOL_TLS_CLIENT, files, lambda: _client_context(*sources))
    made.sources = sources
    return made


def _client_context(
    authority: Path | bytes | None, certificate: Path | bytes | None, key: Path | bytes | None
) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    # As grpcio does: the authority may also be the server's own certificate.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    context.set_alpn_protocols(["h2"])
    if authority is None:
        context.load_default_certs()
    else:
        pem = read_pem(authority) if isinstance(authority, Path) else authority
        try:
            context.load_verify_locations(cadata=pem.decode("ascii", "replace"))
        except ssl.SSLError as error:
            raise TLSFileError(_named(authority), f"not a certificate ({error.reason})") from error
    if certificate is not None and key is not None:
        try:
            with _as_file(certificate) as certificate_file, _as_file(key) as key_file:
                context.load_cert_chain(certificate_file, key_file)
        except ssl.SSLError as error:
            raise TLSFileError(_named(certificate), f"not a certificate with its key ({error.reason})") from error
    return context


def server_context(files: TLSFiles, *, require_client: bool, protocol: str = "h2") -> ssl.SSLContext:
    """Return the TLS context of a server. Changed files are reloaded.

    Without `require_client`, clients may connect without a certificate, but one that they present must be valid.
    `protocol` is the ALPN protocol.

    Raises:
        TLSFileError: a file is missing or unreadable.
    """
    paths = (files.certificate, files.key, files.authority)
    return ReloadingContext.of(ssl.PROTOCOL_TLS_SERVER, paths, lambda: _server_context(files, require_client, protocol))


def browser_context(certificate: Path, key: Path) -> ssl.SSLContext:
    """Return the TLS context of a server for browsers, which ask their users about certificates that a server requests.

    Changed files are reloaded.

    Raises:
        TLSFileError: a file is missing or unreadable.
    """
    return ReloadingContext.of(
        ssl.PROTOCOL_TLS_SERVER, (certificate, key), lambda: _identified_context(certificate, key, "http/1.1")
    )


def _identified_context(certificate: Path, key: Path, protocol: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.set_alpn_protocols([protocol])
    for path in (certificate, key):
        read_pem(path)
    try:
        context.load_cert_chain(certificate, key)
    except ssl.SSLError as error:
        raise TLSFileError(certificate, f"not a certificate with its key ({error.reason})") from error
    return context


def _server_context(files: TLSFiles, require_client: bool, protocol: str) -> ssl.SSLContext:
    context = _identified_context(files.certificate, files.key, protocol)
    context.verify_mode = ssl.CERT_REQUIRED if require_client else ssl.CERT_OPTIONAL
    read_pem(files.authority)
    try:
        context.load_verify_locations(files.authority)
    except ssl.SSLError as error:
        raise TLSFileError(files.authority, f"not a certificate ({error.reason})") from error
    return context


def _named(source: Path | bytes) -> Path:
    return source if isinstance(source, Path) else Path("what was given")


@contextlib.contextmanager
def _as_file(source: Path | bytes) -> Iterator[Path]:
    """Return a file with the source's content.

    OpenSSL reads files only, so bytes go to a file in memory. Where Python cannot make one (macOS, Windows, builds of
    conda-forge), they go to a temporary directory that only the user can enter.
    """
    if isinstance(source, Path):
        read_pem(source)
        yield source
        return
    if not hasattr(os, "memfd_create"):
        with file_tree.temporary_directory(prefix="steersman-") as directory:
            path = Path(directory, "pem")
            path.write_bytes(source)
            yield path
        return
    descriptor = os.memfd_create("pem", os.MFD_CLOEXEC)
    try:
        os.write(descriptor, source)
        yield Path(f"/proc/self/fd/{descriptor}")
    finally:
        os.close(descriptor)


def identity_of(auth_context: Mapping[str, Sequence[bytes]]) -> Identity | None:
    """Return the identity of the caller from a call's `auth_context()`; None without a client certificate."""
    pems = auth_context.get("x509_pem_cert")
    if not pems:
        return None
    if "x509_organization_name" in auth_context:
        names, groups = (auth_context[f"x509_{name}_name"] for name in ("common", "organization"))
        return Identity(names[0].decode() if names else "", tuple(group.decode() for group in groups))
    return identity_of_certificate(bytes(pems[0]))


def identity_of_client(connection: ssl.SSLSocket) -> Identity | None:
    """Return the identity in the client certificate of a connection; None without a certificate."""
    certificate: Any = connection.getpeercert()
    if not certificate:
        return None
    subject = [pair for part in certificate["subject"] for pair in part]
    names = [value for key, value in subject if key == "commonName"]
    return Identity(names[0] if names else "", tuple(value for key, value in subject if key == "organizationName"))


@lru_cache(maxsize=1024)
def identity_of_certificate(pem: bytes) -> Identity:
    """Return the identity in a PEM certificate."""
    # Slow to import, and only servers need it.
    from cryptography import x509
    from cryptography.x509.oid import NameOID

    subject = x509.load_pem_x509_certificate(pem).subject
    names = [str(attribute.value) for attribute in subject.get_attributes_for_oid(NameOID.COMMON_NAME)]
    groups = [str(attribute.value) for attribute in subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)]
    return Identity(user=names[0] if names else "", groups=tuple(groups))
