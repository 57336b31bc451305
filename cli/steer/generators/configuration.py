"""ConfigMaps and Secrets. Files are read by the caller."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Mapping, Sequence
from pathlib import PurePath

from steer.errors import USAGE, CommandError
from steer.generators import Data, base

_KEY = re.compile(r"[-._a-zA-Z0-9]{1,253}")
_VARIABLE = re.compile(r"[-._a-zA-Z][-._a-zA-Z0-9]*")


class Entries(dict[str, bytes]):
    """The entries of a ConfigMap or Secret; keys are unique."""

    def put(self, key: str, value: bytes, source: str) -> None:
        """Add an entry.

        Raises:
            CommandError: the key is invalid or already exists.
        """
        if not _KEY.fullmatch(key) or key in (".", ".."):
            raise CommandError(
                f"{source}: invalid key {key!r}: use at most 253 letters, digits, '-', '_' or '.'", USAGE
            )
        if key in self:
            raise CommandError(f"{source}: duplicate key {key!r}", USAGE)
        self[key] = value


def literal(word: str) -> tuple[str, bytes]:
    """Parse `--from-literal KEY=VALUE`.

    Raises:
        CommandError: the argument has another form.
    """
    key, equals, value = word.partition("=")
    if not equals or not key:
        raise CommandError(f"--from-literal {word!r} is not KEY=VALUE", USAGE)
    if len(value) > 1 and value[0] == value[-1] and value[0] in "'\"":
        value = value[1:-1]
    return key, value.encode()


def named_file(word: str) -> tuple[str, str]:
    """Parse `--from-file [KEY=]PATH` to key and path; an empty key means the name of the file.

    Raises:
        CommandError: the key or the path is missing.
    """
    key, equals, path = word.partition("=")
    if not equals:
        return "", word
    if not key or not path or "=" in path:
        raise CommandError(f"--from-file {word!r} is not [KEY=]PATH", USAGE)
    return key, path


def key_of_file(path: str) -> str:
    """Return the default key for a file."""
    return PurePath(path).name


def variables(content: str, source: str, environment: Mapping[str, str]) -> list[tuple[str, str]]:
    """Parse an env file: `KEY=VALUE`, `KEY` alone (value taken from `environment`), blank lines and comments.

    Raises:
        CommandError: a line has another form.
    """
    found: list[tuple[str, str]] = []
    for number, line in enumerate(content.removeprefix("\ufeff").splitlines(), start=1):
        stripped = line.lstrip()
        if not stripped or stripped.startswith("#"):
            continue
        key, equals, value = stripped.partition("=")
        if not _VARIABLE.fullmatch(key):
            raise CommandError(f"{source}:{number}: {key!r} is not a valid variable name")
        if equals:
            found.append((key, value))
        elif key in environment:
            found.append((key, environment[key]))
    return found


def config_map(name: str, entries: Mapping[str, bytes]) -> Data:
    """Return a ConfigMap; values that are not UTF-8 go to binaryData."""
    made = base("v1", "ConfigMap", name)
    for key, value in sorted(entries.items()):
        try:
            made.setdefault("data", {})[key] = value.decode()
        except UnicodeDecodeError:
            made.setdefault("binaryData", {})[key] = base64.b64encode(value).decode()
    return made


def secret(name: str, entries: Mapping[str, bytes], type: str) -> Data:
    """Return a Secret."""
    made = base("v1", "Secret", name)
    made["type"] = type or "Opaque"
    if entries:
        made["data"] = {key: base64.b64encode(value).decode() for key, value in sorted(entries.items())}
    return made


def tls_secret(name: str, certificate: bytes, key: bytes) -> Data:
    """Return a TLS Secret.

    Raises:
        CommandError: certificate or key is not PEM, or they do not match.
    """
    from cryptography import x509
    from cryptography.hazmat.primitives import serialization

    try:
        public = x509.load_pem_x509_certificate(certificate).public_key()
    except ValueError as error:
        raise CommandError("--cert does not contain a PEM certificate") from error
    try:
        private = serialization.load_pem_private_key(key, password=None)
    except (ValueError, TypeError) as error:
        raise CommandError("--key does not contain an unencrypted PEM private key") from error
    form = (serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    if public.public_bytes(*form) != private.public_key().public_bytes(*form):
        raise CommandError("--key does not match the certificate in --cert")
    return secret(name, {"tls.crt": certificate, "tls.key": key}, "kubernetes.io/tls")


def registry_secret(name: str, server: str, user: str, password: str, email: str) -> Data:
    """Return a Secret with the credentials of an image registry."""
    auth = base64.b64encode(f"{user}:{password}".encode()).decode()
    entry = {"username": user, "password": password, **({"email": email} if email else {}), "auth": auth}
    config = json.dumps({"auths": {server: entry}}, separators=(",", ":")).encode()
    return secret(name, {".dockerconfigjson": config}, "kubernetes.io/dockerconfigjson")


def merged(groups: Sequence[tuple[str, Sequence[tuple[str, bytes]]]]) -> Entries:
    """Merge the entries of several sources.

    Raises:
        CommandError: a key is repeated.
    """
    entries = Entries()
    for source, group in groups:
        for key, value in group:
            entries.put(key, value, source)
    return entries


def with_hash(made: Data) -> Data:
    """Return a ConfigMap or Secret whose name ends with the hash that kubectl gives to the same content."""
    import hashlib

    name = made["metadata"]["name"]
    content = {"kind": made["kind"], "name": name, "data": made.get("data", {})}
    if made["kind"] == "Secret":
        # kubectl leaves the default type to the server.
        content["type"] = "" if made.get("type", "Opaque") == "Opaque" else made["type"]
    elif made.get("binaryData"):
        content["binaryData"] = made["binaryData"]
    text = json.dumps(content, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    # Go escapes these characters in JSON.
    text = text.translate({ord(letter): f"\\u{ord(letter):04x}" for letter in "<>&\u2028\u2029"})
    # Without vowels and the digits that look like them, the hash spells no words.
    suffix = hashlib.sha256(text.encode()).hexdigest()[:10].translate(str.maketrans("013ae", "ghkmt"))
    return {**made, "metadata": {**made["metadata"], "name": f"{name}-{suffix}"}}
