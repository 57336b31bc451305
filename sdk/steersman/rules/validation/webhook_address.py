"""Rules of the addresses of webhooks."""

from __future__ import annotations

import ssl
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.names import violation

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import WebhookClientConfig
    from steersman.apiextensions.v1 import WebhookClientConfig as ConversionClientConfig


def violations(field: str, config: WebhookClientConfig | ConversionClientConfig) -> list[FieldViolation]:
    """Return the violations of a `WebhookClientConfig`."""
    found: list[FieldViolation] = []
    if config.HasField("url") == config.HasField("service"):
        found += violation(field, "either url or service is required")
    if config.HasField("url"):
        found += _url(f"{field}.url", config.url)
    if config.HasField("service"):
        service = config.service
        found += names.required(f"{field}.service.namespace", service.namespace)
        found += names.required(f"{field}.service.name", service.name)
        found += names.port_number(f"{field}.service.port", service.port)
        if service.path and (not service.path.startswith("/") or "?" in service.path or "#" in service.path):
            found += violation(f"{field}.service.path", f"{names.show(service.path)} is not a path")
    return found


def is_pem(data: bytes) -> bool:
    """Return whether a `caBundle` has certificates. Charts ship a placeholder, which an injector replaces."""
    if not data or not data.isascii():
        return False
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=data.decode())
    except ssl.SSLError:
        return False
    return True


def _url(field: str, text: str) -> list[FieldViolation]:
    try:
        parts = urlsplit(text)
        _ = parts.port
    except ValueError as error:
        return violation(field, f"{names.show(text)} is not a URL: {error}")
    if parts.scheme != "https" or not parts.hostname:
        return violation(field, f"{names.show(text)} must begin with https:// and a host")
    if parts.username is not None or parts.query or parts.fragment:
        return violation(field, f"{names.show(text)} must have no user, query or fragment")
    return []
