"""Join tokens: everything that a machine needs to join a cluster, in one word.

    abcdef.0123456789abcdef.A8Jk...            a node
    abcdef.0123456789abcdef.A8Jk....x9Qf...    a control plane

The first two parts are one of Kubernetes' bootstrap tokens, which authenticates the machine to the cluster. The third
is the public key of the cluster's CA, which authenticates the cluster to the machine. The last decrypts the keys that
control planes share; the cluster stores them encrypted, and does not know this part.
"""

from __future__ import annotations

import base64
import binascii
import re
from dataclasses import dataclass, field

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from host.errors import ClusterError

_BOOTSTRAP = re.compile(r"([a-z0-9]{6})\.([a-z0-9]{16})")
POINT_BYTES, ENCRYPTION_BYTES = 33, 32


class InvalidJoinToken(ClusterError, ValueError):
    """The text is not a join token; the message says why."""

    heading = "this is not a join token: "


@dataclass(frozen=True)
class JoinToken:
    """A join token.

    Attributes:
        bootstrap: the bootstrap token, "id.secret".
        authority: public key of the cluster's CA, as a compressed point of P-256.
        encryption: key of the control planes' keys; None: the token is for nodes only.
    """

    bootstrap: str = field(repr=False)
    authority: bytes
    encryption: bytes | None = field(default=None, repr=False)

    @classmethod
    def parse(cls, text: str) -> JoinToken:
        """Parse a join token.

        Raises:
            InvalidJoinToken: the text is none, or a part is missing.
        """
        identifier, _, rest = text.strip().partition(".")
        secret, _, rest = rest.partition(".")
        bootstrap = f"{identifier}.{secret}"
        if not _BOOTSTRAP.fullmatch(bootstrap):
            raise InvalidJoinToken("it does not begin with an ID and a secret, such as abcdef.0123456789abcdef")
        if not rest:
            raise InvalidJoinToken(
                "it ends after the bootstrap token; copy the whole token that steer token create printed"
            )
        authority, _, encryption = rest.partition(".")
        made = cls(
            bootstrap, _decode(authority, POINT_BYTES), _decode(encryption, ENCRYPTION_BYTES) if encryption else None
        )
        try:
            made.authority_key()
        except ValueError as error:
            raise InvalidJoinToken("its third part is not a public key") from error
        return made

    def __str__(self) -> str:
        parts = [self.bootstrap, _encode(self.authority), *([_encode(self.encryption)] if self.encryption else [])]
        return ".".join(parts)

    @property
    def identifier(self) -> str:
        """The public part, by which the token is listed and deleted."""
        return self.bootstrap.partition(".")[0]

    def authority_key(self) -> ec.EllipticCurvePublicKey:
        """Return the public key of the cluster's CA. Raises ValueError."""
        return ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), self.authority)


def point(authority: x509.Certificate) -> bytes:
    """Return the public key of a CA as a join token has it.

    Raises:
        ValueError: the key is not an ECDSA key on P-256.
    """
    key = authority.public_key()
    if not isinstance(key, ec.EllipticCurvePublicKey) or not isinstance(key.curve, ec.SECP256R1):
        raise ValueError("join tokens need a CA with an ECDSA key on P-256")
    return key.public_bytes(Encoding.X962, PublicFormat.CompressedPoint)


def _encode(content: bytes) -> str:
    return base64.urlsafe_b64encode(content).decode().rstrip("=")


def _decode(text: str, size: int) -> bytes:
    try:
        content = base64.b64decode(text + "=" * (-len(text) % 4), altchars=b"-_", validate=True)
    except (binascii.Error, ValueError) as error:
        raise InvalidJoinToken(f"{text[:12]!r}... is not base64") from error
    if len(content) != size:
        raise InvalidJoinToken("it is not complete; copy the whole token that steer token create printed")
    return content
