"""The client configuration file as `steer config` reads, edits and prints it."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from steersman import config
from steersman.config import ConfigError

from steer.errors import USAGE, CommandError
from steer.selection.suggestions import did_you_mean

# Redacted unless --raw is given.
SECRETS = ("token", "client-key-data")
LONG = ("certificate-authority-data", "client-certificate-data")


def read(path: Path, *, may_be_new: bool = False) -> dict[str, Any]:
    """Load the file as plain data.

    Raises:
        ConfigError: the file is missing or invalid.
    """
    from steersman._yaml.text import SyntaxProblem, Unquoted, UnreadableText, load_file

    if may_be_new and not path.exists():
        return {"contexts": {}}
    try:
        document = load_file(path, Unquoted.TEXT)
    except FileNotFoundError as error:
        raise ConfigError(path, "no such file; `steer up` starts a cluster and creates it") from error
    except (OSError, UnreadableText) as error:
        raise ConfigError(path, str(error)) from error
    except SyntaxProblem as error:
        raise ConfigError(path, f"not YAML: {error}") from error
    config.check_format(path, document)
    document = document if document is not None else {}
    if not isinstance(document, dict) or not isinstance(document.setdefault("contexts", {}), dict):
        raise ConfigError(path, "not a client configuration")
    return document


def entry(document: Mapping[str, Any], name: str) -> dict[str, Any]:
    """Return a context of the file.

    Raises:
        CommandError: the context does not exist.
    """
    found = document["contexts"].get(name)
    if not isinstance(found, dict):
        known = ", ".join(sorted(map(str, document["contexts"]))) or "none"
        raise CommandError(
            f"no context {name!r}{did_you_mean(name, document['contexts']) or f'; available: {known}'}", USAGE
        )
    return found


def shown(document: Mapping[str, Any], *, raw: bool, only: str = "") -> dict[str, Any]:
    """Return the file for printing, with credentials redacted unless `raw` is set.

    Args:
        document: the content of the file.
        raw: include keys and tokens.
        only: print this context alone.
    """
    contexts = {}
    for name, one in document["contexts"].items():
        if only and name != only:
            continue
        contexts[name] = dict(one) if isinstance(one, dict) else one
        if not raw and isinstance(one, dict):
            contexts[name] |= {key: "REDACTED" for key in SECRETS if key in one}
            contexts[name] |= {key: "DATA+OMITTED" for key in LONG if key in one}
    return {"current-context": document.get("current-context", ""), "contexts": contexts}


def put(one: dict[str, Any], values: Mapping[str, str | None], *, embed: bool) -> None:
    """Change fields of a context in place: None keeps a value, "" removes it. Relative paths become absolute.

    Args:
        one: the context to change.
        values: new values, by field name in the file.
        embed: store the content of the files instead of their paths.

    Raises:
        CommandError: a file to embed cannot be read.
    """
    for name, value in values.items():
        if value is None:
            continue
        one.pop(name, None)
        one.pop(f"{name}-data", None)
        if name == "server":
            one.pop("servers-from", None)
            one.pop("gateway", None)
        if not value:
            continue
        if name in ("certificate-authority", "client-certificate", "client-key"):
            path = Path(value).expanduser().resolve()
            if embed:
                try:
                    one[f"{name}-data"] = base64.b64encode(path.read_bytes()).decode()
                except OSError as error:
                    raise CommandError(f"{value}: {error.strerror}") from error
                continue
            value = str(path)
        elif name == "token-file":
            value = str(Path(value).expanduser().resolve())
        one[name] = value


def save(path: Path, document: dict[str, Any]) -> None:
    """Write the file atomically."""
    config.write(path, document)
