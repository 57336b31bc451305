"""The paths that name no resource: version, discovery, OpenAPI, and the keys of service account tokens."""

from __future__ import annotations

import platform
from collections.abc import Sequence

import grpc
import orjson
import steersman
from aiohttp import web
from steersman import errors
from steersman._client.versions import KUBERNETES
from steersman.authentication.v1 import TokenIssuer

from addons.kube_api.callers import Caller
from addons.kube_api.encoding.bodies import JSON
from addons.kube_api.encoding.json_form import Document
from addons.kube_api.openapi import v2, v3
from addons.kube_api.rest import aggregated, discovery, monitoring
from addons.kube_api.rest.call import CALL_TIMEOUT_S
from addons.kube_api.rest.resources import Groups

_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
VERSION = {
    **dict(zip(("major", "minor"), KUBERNETES.split(".")[:2], strict=True)),
    "gitVersion": f"v{KUBERNETES}+steersman",
    "gitCommit": steersman.__version__.partition("+g")[2].partition(".")[0],
    **dict.fromkeys(("gitTreeState", "buildDate", "goVersion"), ""),
    "compiler": "python",
    "platform": f"linux/{_ARCHITECTURES.get(platform.machine(), platform.machine())}",
}


async def answer(
    request: web.BaseRequest, path: Sequence[str], groups: Groups, caller: Caller, openapi: v2.DocumentCache
) -> web.Response | None:
    """Return the response to a GET; None if the path is not one of these."""
    accept = request.headers.get("Accept", "").replace(" ", "")
    lists_groups = (path[0] == "apis" and len(path) <= 2) or list(path) == ["openapi", "v3"]
    others = await aggregated.discover(caller) if lists_groups else []
    match path:
        case ["version"]:
            return _json(VERSION)
        case [""]:
            return _json({"paths": ["/api", "/apis", "/healthz", "/openapi/v2", "/openapi/v3", "/version"]})
        case ["api" | "apis" as root] if discovery.AGGREGATED in accept:
            return _json(discovery.aggregated(groups, others, is_core=root == "api"), f"{JSON};{discovery.AGGREGATED}")
        case ["openapi", "v2"]:
            encoded = await openapi.get(groups, is_protobuf="protobuf" in accept)
            headers = {
                "Content-Type": v2.PROTOBUF if "protobuf" in accept else JSON,
                "ETag": encoded.etag,
                "Vary": "Accept",
            }
            is_known = request.headers.get("If-None-Match") == encoded.etag
            return (
                web.Response(status=304, headers=headers)
                if is_known
                else web.Response(body=encoded.body, headers=headers)
            )
        case ["openapi", "v3"]:
            return _json(v3.index(groups, others))
        case ["openapi", "v3", "api", "v1"]:
            return _json(v3.document(groups[""]["v1"].values()))
        case ["openapi", "v3", "apis", group, version] if group and version in groups.get(group, ()):
            return _json(v3.document(groups[group][version].values()))
        case ["openid", "v1", "jwks"]:
            return _json(orjson.loads((await _issuer(caller)).json_web_key_set), "application/jwk-set+json")
        case [".well-known", "openid-configuration"]:
            return _json(_openid_configuration(await _issuer(caller), request.host))
    document = discovery.document(groups, path, request.host, others)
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
