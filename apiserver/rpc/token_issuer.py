"""TokenIssuers: the issuer of service account tokens and its public keys."""

from __future__ import annotations

import grpc
from steersman.authentication.v1.token_issuer_pb2 import TokenIssuer, TokenIssuerRequest

from apiserver.rpc.context import HandlerContext

SERVICE = "steersman.authentication.v1.TokenIssuers"


def handler(issuer: str, key_set: str) -> grpc.GenericRpcHandler:
    """Return the handler of the service.

    Args:
        issuer: the claim `iss` of the tokens.
        key_set: the public keys as a JSON Web Key Set.
    """
    response = TokenIssuer(issuer=issuer, json_web_key_set=key_set)

    async def get(_request: TokenIssuerRequest, _context: HandlerContext) -> TokenIssuer:
        return response

    return grpc.method_handlers_generic_handler(
        SERVICE,
        {
            "Get": grpc.unary_unary_rpc_method_handler(
                get,
                request_deserializer=TokenIssuerRequest.FromString,
                response_serializer=TokenIssuer.SerializeToString,
            )
        },
    )
