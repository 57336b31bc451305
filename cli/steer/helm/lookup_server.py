"""The cluster as `helm` can read it: the GET requests of Kubernetes' REST API, for `lookup` and `.Capabilities`.

The server listens on the loopback interface while a chart is rendered. Its paths begin with a secret, which only the
configuration file for `helm` has, because other users of this computer can reach the port.
"""

from __future__ import annotations

import asyncio
import json
import secrets
from collections.abc import Iterable, Iterator
from concurrent.futures import TimeoutError as FutureTimeoutError
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import Any, NamedTuple

from steersman import errors, kinds
from steersman._client.versions import KUBERNETES
from steersman.apiextensions.v1.custom_resource_definition_pb2 import CustomResourceDefinition
from steersman.client import Api
from steersman.manifests import files
from steersman.messages import codec

# Charts compare it with the `kubeVersion` that they need.
VERSION = {**dict(zip(("major", "minor"), KUBERNETES.split(".")[:2], strict=True)), "gitVersion": f"v{KUBERNETES}"}
TIMEOUT_S = 30.0
VERBS = ("get", "list")


class Resource(NamedTuple):
    """A kind, as `helm` discovers it."""

    group: str
    version: str
    kind: str
    plural: str
    namespaced: bool

    @property
    def path(self) -> tuple[str, ...]:
        """The beginning of its paths."""
        return ("apis", self.group, self.version) if self.group else ("api", self.version)


class _Server(ThreadingHTTPServer):
    """Serves one run of `helm`."""

    daemon_threads = True

    def handle_error(self, request: object, client_address: object) -> None:
        """Print no traceback: `helm` reports a request that failed, unless it was ended itself."""


class KubernetesView:
    """Answers GET requests.

    Attributes:
        namespace: the namespace of the client.
    """

    def __init__(self, api: Api) -> None:
        """Create a view in the event loop of the client; `serve` opens it."""
        self.namespace = api.namespace
        self._api = api
        self._loop = asyncio.get_running_loop()
        self._announced: list[CustomResourceDefinition] = []

    def announce(self, manifest: str) -> None:
        """Show the kinds that a manifest defines, too. There are no objects of them yet."""
        found = files.parse_all(manifest, "definitions")
        self._announced += [each.obj for each in found.manifests if isinstance(each.obj, CustomResourceDefinition)]

    @contextmanager
    def serve(self, folder: Path) -> Iterator[Path]:
        """Serve the view, from a thread other than the event loop's; yield the configuration file for `helm`."""
        secret = secrets.token_urlsafe(32)
        view = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            # Head and body are two writes, and the second would wait 40 ms for an acknowledgement.
            disable_nagle_algorithm = True

            def do_GET(self) -> None:
                prefix, *path = self.path.partition("?")[0].strip("/").split("/")
                known = secrets.compare_digest(prefix.encode(), secret.encode())
                code, answer = view.answer(tuple(path)) if known else _status(403, "Forbidden", "unknown client")
                body = json.dumps(answer).encode()
                self.send_response(code)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, format: str, *args: object) -> None:
                """Print nothing."""

        with _Server(("127.0.0.1", 0), Handler) as server:
            thread = Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
            thread.start()
            try:
                config = folder / "kubeconfig"
                config.write_text(_config(f"http://127.0.0.1:{server.server_port}/{secret}"))
                yield config
            finally:
                server.shutdown()
                thread.join()

    def answer(self, path: tuple[str, ...]) -> tuple[int, dict[str, Any]]:
        """Return the status code and the body for a path."""
        if path == ("version",):
            return 200, VERSION
        resources = list(self._resources())
        discovered = _discover(path, resources)
        if discovered is not None:
            return 200, discovered
        for resource in resources:
            size = len(resource.path)
            if path[:size] == resource.path:
                namespace, rest = "", path[size:]
                if len(rest) > 2 and rest[0] == "namespaces":
                    namespace, rest = rest[1], rest[2:]
                if rest[0] == resource.plural and len(rest) <= 2:
                    return self._read(resource, namespace, rest[1] if len(rest) == 2 else "")
        return _status(404, "NotFound", f"/{'/'.join(path)} not found")

    def _resources(self) -> Iterator[Resource]:
        for kind in kinds.every():
            yield Resource(kind.group, kind.version, kind.kind, kind.plural, kind.namespaced)
        for definition in self._announced:
            spec = definition.spec
            for version in spec.versions:
                yield Resource(spec.group, version.name, spec.names.kind, spec.names.plural, spec.scope == "Namespaced")

    def _read(self, resource: Resource, namespace: str, name: str) -> tuple[int, dict[str, Any]]:
        future = asyncio.run_coroutine_threadsafe(self._fetch(resource, namespace, name), self._loop)
        try:
            return 200, future.result(TIMEOUT_S)
        except (errors.NotFound, errors.Unsupported, kinds.UnknownKindError):
            return _status(404, "NotFound", f'{resource.plural} "{name}" not found')
        except errors.Forbidden as error:
            return _status(403, "Forbidden", error.message)
        except (errors.ApiError, FutureTimeoutError) as error:
            return _status(500, "InternalError", str(error))

    async def _fetch(self, resource: Resource, namespace: str, name: str) -> dict[str, Any]:
        api_version = f"{resource.group}/{resource.version}" if resource.group else resource.version
        client = self._api.resource(kinds.by_api(api_version, resource.kind))
        if name:
            return codec.encode_object(await client.get(name, namespace=namespace))
        items = [codec.encode_object(obj) for obj in await client.list(namespace=namespace)]
        return {"apiVersion": api_version, "kind": f"{resource.kind}List", "metadata": {}, "items": items}


def _discover(path: tuple[str, ...], resources: Iterable[Resource]) -> dict[str, Any] | None:
    """Return the answer to a request for the API groups, or for the resources of one; None for other requests."""
    if path == ("api",):
        return {"kind": "APIVersions", "versions": ["v1"]}
    if path == ("apis",):
        groups: dict[str, dict[str, None]] = {}
        for each in resources:
            if each.group:
                groups.setdefault(each.group, {})[each.version] = None
        return {
            "kind": "APIGroupList",
            "apiVersion": "v1",
            "groups": [{"name": group, **_versions(group, list(versions))} for group, versions in groups.items()],
        }
    found = {each.plural: each for each in resources if each.path == path}
    if not found:
        return None
    return {
        "kind": "APIResourceList",
        "apiVersion": "v1",
        "groupVersion": "/".join(path[1:]),
        "resources": [
            {
                "name": each.plural,
                "singularName": each.kind.lower(),
                "namespaced": each.namespaced,
                "kind": each.kind,
                "verbs": VERBS,
            }
            for each in found.values()
        ],
    }


def _versions(group: str, versions: list[str]) -> dict[str, Any]:
    listed = [{"groupVersion": f"{group}/{version}", "version": version} for version in versions]
    return {"versions": listed, "preferredVersion": listed[0]}


def _status(code: int, reason: str, message: str) -> tuple[int, dict[str, Any]]:
    status = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code}
    return code, {**status, "message": message}


def _config(server: str) -> str:
    """Return a client configuration of Kubernetes."""
    return json.dumps(
        {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "steersman", "cluster": {"server": server}}],
            "contexts": [{"name": "steersman", "context": {"cluster": "steersman", "user": ""}}],
            "current-context": "steersman",
        }
    )
