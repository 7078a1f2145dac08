"""Join tokens, and the messages with which a machine joins a cluster.

A token's secret never crosses the network. Both sides sign their messages with it, so the exchange
does not depend on TLS, for which the newcomer has no trust anchor yet. Only a node receives
secrets, and they are encrypted. A worker generates its own API key and sends the hash, so it can
join from the base installation, which has no cipher library.
"""

from __future__ import annotations

import hashlib
import hmac
import os
import ssl
from base64 import urlsafe_b64decode, urlsafe_b64encode
from typing import Any, Final, Literal

import msgspec

from engine.core.errors import ChronosError

PATH: Final = "/internal/join"
LOCAL_PATH: Final = "/internal/local"
LOCAL_PREFIX: Final = "local-request-"
SIGNATURE: Final = "X-Chronos-Join-Signature"
NONCE_BYTES: Final = 12
Role = Literal["node", "worker"]


class SetupError(ChronosError):
    """A cluster cannot be created or joined. The message says what to do."""


class Token(msgspec.Struct, frozen=True, array_like=True):
    """The content of a join token. The cluster relies only on its own copy."""

    role: Role
    cluster_id: str
    name: str
    urls: list[str]
    secret: bytes

    def text(self) -> str:
        data = urlsafe_b64encode(msgspec.msgpack.encode(self)).decode().rstrip("=")
        return f"{self.role}.{data}"

    @classmethod
    def parse(cls, text: str) -> Token:
        try:
            data = urlsafe_b64decode(text.strip().partition(".")[2] + "==")
            return msgspec.msgpack.decode(data, type=cls)
        except ValueError, msgspec.DecodeError:
            raise SetupError(
                "this is not a complete join token; copy all of it, or create one with "
                "chronosctl cluster token create"
            ) from None

    def sign(self, message: bytes, request_signature: str = "") -> str:
        """Sign a request, or the response to the request that has the given signature."""
        return hmac.digest(self._key(f"sign {request_signature}"), message, "sha256").hex()

    def verify(self, signature: str, message: bytes, request_signature: str = "") -> bool:
        expected = self.sign(message, request_signature)
        return hmac.compare_digest(signature.encode(), expected.encode())

    def encrypt(self, data: bytes) -> bytes:
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM

        nonce = os.urandom(NONCE_BYTES)
        return nonce + AESGCM(self._key("encrypt")).encrypt(nonce, data, None)

    def decrypt(self, data: bytes) -> bytes:
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM

        return AESGCM(self._key("encrypt")).decrypt(data[:NONCE_BYTES], data[NONCE_BYTES:], None)

    def _key(self, purpose: str) -> bytes:
        return hmac.digest(self.secret, purpose.encode(), "sha256")


class JoinRequest(msgspec.Struct, frozen=True, kw_only=True):
    """A request to join. The first one has no `raft_address` or `key_hash`, and changes nothing.

    Attributes:
        sent_us: the sender's time, which limits how long a recorded request can be replayed.
        key_hash: the hash of the API key that a worker has generated.
        awaits_third: see `Member`.
        promotes: whether the member `name` is to stop waiting for a third node.
    """

    role: Role
    cluster_id: str
    token_name: str
    sent_us: int
    name: str = ""
    raft_address: str = ""
    key_hash: str = ""
    replace: bool = False
    awaits_third: bool = False
    promotes: bool = False


class JoinResponse(msgspec.Struct, frozen=True, kw_only=True):
    """The response to a join. A worker gets only the first three fields.

    Attributes:
        ca_certificate: the generated CA, if the cluster uses one.
        uses_own_certificates: whether it serves HTTPS with the user's certificates instead.
        caller_host: the address from which the request came.
        keyring: the key file, without which a new node would reject sessions at first.
        membership: the cluster's `Membership`, whose module a worker does not import.
        settings: the settings that a node inherits, with dotted keys.
        local_settings: the keys of the responding node's settings that are not inherited.
    """

    urls: list[str]
    ca_certificate: str
    uses_own_certificates: bool
    caller_host: str = ""
    ca_key: str = ""
    keyring: str = ""
    membership: Any = None
    settings: dict[str, Any] = {}
    local_settings: list[str] = []


def fingerprint(certificate: str) -> str:
    """Return the SHA-256 fingerprint of a PEM certificate."""
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(certificate)).hexdigest()
