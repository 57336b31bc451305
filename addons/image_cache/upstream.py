"""Client of registries: mirrors, credentials, tokens and redirects."""

from __future__ import annotations

import base64
import json
import re
import ssl
from http.client import HTTPException, HTTPResponse
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import HTTPSHandler, OpenerDirector, Request, build_opener

import structlog

from addons.image_cache.references import MANIFEST_TYPES, NotFound, Reference
from component_base.registries import Credentials, Endpoint, Registries, Tls

TIMEOUT_S = 30.0

log = structlog.get_logger("image-cache")

_PARAMETER = re.compile(r'(\w+)="([^"]*)"')


class Unreachable(NotFound):
    """The registry does not answer, or asks to try again later."""


class Upstream:
    """The registries of images. Thread-safe."""

    def __init__(self, registries: Registries) -> None:
        """Create a client that uses a configuration of registries."""
        self._registries = registries
        self._openers: dict[Tls, OpenerDirector] = {}
        # By URL and repository.
        self._authorizations: dict[tuple[str, str], str] = {}

    def open(self, wanted: Reference, method: str = "GET") -> HTTPResponse:
        """Request a manifest or blob from one server of its registry after the other until one has it.

        Raises:
            NotFound: none has it.
            Unreachable: none has it, and not all of them answered.
        """
        failure: Exception | None = None
        for endpoint in self._registries.endpoints(wanted.registry):
            try:
                return self._request(endpoint, wanted, method)
            except HTTPError as error:
                error.close()
                if error.code == 429 or error.code >= 500:
                    failure = error
            except (OSError, HTTPException, ValueError) as error:
                failure = error
        if failure is None:
            raise NotFound(wanted.path)
        log.warning("registry failed", registry=wanted.registry, path=wanted.path, error=str(failure))
        raise Unreachable(str(failure)) from failure

    def _request(self, endpoint: Endpoint, wanted: Reference, method: str) -> HTTPResponse:
        opener = self._opener(endpoint.config.tls)
        request = Request(f"{endpoint.api}/{wanted.path}", method=method)
        if wanted.kind == "manifests":
            request.add_header("Accept", ", ".join(MANIFEST_TYPES))
        key = (endpoint.url, wanted.repository)
        if known := self._authorizations.get(key):
            request.add_unredirected_header("Authorization", known)
        try:
            return _open(opener, request)
        except HTTPError as error:
            challenge = error.headers.get("WWW-Authenticate", "") if error.code == 401 else ""
            authorization = _authorization(opener, challenge, endpoint.config.credentials)
            if not authorization:
                raise
            error.close()
        self._authorizations[key] = authorization
        # A server that the registry redirects to does not get it.
        request.add_unredirected_header("Authorization", authorization)
        return _open(opener, request)

    def _opener(self, tls: Tls) -> OpenerDirector:
        if tls not in self._openers:
            context = ssl.create_default_context()
            if tls.ca_file:
                context.load_verify_locations(tls.ca_file)
            if tls.cert_file and tls.key_file:
                context.load_cert_chain(tls.cert_file, tls.key_file)
            if tls.insecure_skip_verify:
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            self._openers[tls] = build_opener(HTTPSHandler(context=context))
        return self._openers[tls]


def _open(opener: OpenerDirector, request: Request) -> HTTPResponse:
    response = opener.open(request, timeout=TIMEOUT_S)
    assert isinstance(response, HTTPResponse)
    return response


def _authorization(opener: OpenerDirector, challenge: str, credentials: Credentials | None) -> str:
    """Return the answer to a registry's `WWW-Authenticate`; empty if there is none.

    Raises:
        HTTPError: the credentials are wrong.
    """
    scheme, _, rest = challenge.partition(" ")
    basic = ""
    if credentials and credentials.username:
        basic = f"Basic {base64.b64encode(f'{credentials.username}:{credentials.password}'.encode()).decode()}"
    if scheme.lower() != "bearer":
        return basic if scheme.lower() == "basic" else ""
    parameters = dict(_PARAMETER.findall(rest))
    realm = parameters.pop("realm", "")
    if not realm.startswith(("https://", "http://")):
        return ""
    query = {key: value for key, value in parameters.items() if key in ("service", "scope")}
    if credentials and credentials.identity_token:
        form = {**query, "grant_type": "refresh_token", "refresh_token": credentials.identity_token}
        request = Request(realm, urlencode({**form, "client_id": "steersman"}).encode())
    else:
        request = Request(f"{realm}{'&' if '?' in realm else '?'}{urlencode(query)}")
        if basic:
            request.add_unredirected_header("Authorization", basic)
    with _open(opener, request) as response:
        answer = json.load(response)
    token = answer.get("token") or answer.get("access_token")
    return f"Bearer {token}" if token else ""
