"""The paths that name no resource: version, discovery, OpenAPI, and the keys of service account tokens."""

from __future__ import annotations

import platform
from collections.abc import Sequence

import grpc
import orjson
from aiohttp import web
from steersman import errors
from steersman._client.versions import KUBERNETES
from steersman.authentication.v1 import TokenIssuer

from addons.kube_api.callers import Caller
from addons.kube_api.encoding.bodies import JSON
from addons.kube_api.encoding.json_form import Document
from addons.kube_api.rest import discovery, monitoring, openapi
from addons.kube_api.rest.call import CALL_TIMEOUT_S
from addons.kube_api.rest.resources import Groups

_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
VERSION = {
    **dict(zip(("major", "minor"), KUBERNETES.split(".")[:2], strict=True)),
    "gitVersion": f"v{KUBERNETES}+steersman",
    **dict.fromkeys(("gitCommit", "gitTreeState", "buildDate", "goVersion"), ""),
    "compiler": "python",
    "platform": f"linux/{_ARCHITECTURES.get(platform.machine(), platform.machine())}",
}


async def answer(request: web.BaseRequest, path: Sequence[str], groups: Groups, caller: Caller) -> web.Response | None:
    """Return the response to a GET; None if the path is not one of these."""
    accept = request.headers.get("Accept", "").replace(" ", "")
    match path:
        case ["version"]:
            return _json(VERSION)
        case [""]:
            return _json({"paths": ["/api", "/apis", "/healthz", "/openapi/v3", "/version"]})
        case ["api" | "apis" as root] if discovery.AGGREGATED in accept:
            return _json(discovery.aggregated(groups, is_core=root == "api"), f"{JSON};{discovery.AGGREGATED}")
        case ["openapi", "v2"] if "protobuf" in accept:
            return web.Response(body=openapi.EMPTY_V2, headers={"Content-Type": openapi.V2_PROTOBUF})
        case ["openapi", "v3"]:
            return _json(openapi.index(groups))
        case ["openapi", "v3", "api", "v1"]:
            return _json(openapi.document(groups[""]["v1"].values()))
        case ["openapi", "v3", "apis", group, version] if group and version in groups.get(group, ()):
            return _json(openapi.document(groups[group][version].values()))
        case ["openid", "v1", "jwks"]:
            return _json(orjson.loads((await _issuer(caller)).json_web_key_set), "application/jwk-set+json")
        case [".well-known", "openid-configuration"]:
            return _json(_openid_configuration(await _issuer(caller), request.host))
    document = discovery.document(groups, path, request.host)
    return _json(document) if document is not None else await monitoring.answer(path, caller)


def _json(document: Document, media_type: str = JSON) -> web.Response:
    return web.Response(body=orjson.dumps(document), headers={"Content-Type": media_type})


async def _issuer(caller: Caller) -> TokenIssuer:
    method = caller.session.channel.unary_unary("/steersman.authentication.v1.TokenIssuers/Get")
    try:
        return TokenIssuer.FromString(await method(b"", metadata=caller.metadata, timeout=CALL_TIMEOUT_S))
    except grpc.aio.AioRpcError as error:
        raise errors.from_rpc(error) from None


def _openid_configuration(issuer: TokenIssuer, host: str) -> Document:
    keys = orjson.loads(issuer.json_web_key_set)["keys"]
    return {
        "issuer": issuer.issuer,
        "jwks_uri": f"https://{host}/openid/v1/jwks",
        "response_types_supported": ["id_token"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": sorted({key["alg"] for key in keys if "alg" in key}),
    }
