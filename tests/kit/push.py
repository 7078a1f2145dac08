"""The browser side of web push: subscribing, and decrypting and verifying messages."""

from __future__ import annotations

import json
import os
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlencode

import http_ece
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat


class Subscription:
    """The keys that a browser stores for a push subscription."""

    def __init__(self) -> None:
        self._key = ec.generate_private_key(ec.SECP256R1())
        self._secret = os.urandom(16)
        public = self._key.public_key()
        point = public.public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
        self.keys = {"p256dh": text(point), "auth": text(self._secret)}

    def address(self, endpoint: str) -> str:
        """Return the channel address that the console page would create."""
        sender_key = ec.generate_private_key(ec.SECP256R1()).private_numbers().private_value
        sender = {
            "key": text(sender_key.to_bytes(32, "big")),
            "from": "https://chronos.example.org",
        }
        return f"webpush+{endpoint}#{urlencode(self.keys | sender)}"

    def read(self, body: bytes) -> Any:
        """Decrypt a message, using an implementation independent of the sender's."""
        plaintext = http_ece.decrypt(body, private_key=self._key, auth_secret=self._secret)
        return json.loads(plaintext)


def claims(headers: Mapping[str, str]) -> Any:
    """Return a sender's VAPID claims, or raise InvalidSignature if they do not verify."""
    scheme, _, rest = headers["Authorization"].partition(" ")
    assert scheme == "vapid"
    parameters = dict(part.strip().split("=", 1) for part in rest.split(","))
    signed, _, signature = parameters["t"].rpartition(".")
    numbers = [int.from_bytes(data(signature)[offset : offset + 32], "big") for offset in (0, 32)]
    key = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), data(parameters["k"]))
    key.verify(encode_dss_signature(*numbers), signed.encode(), ec.ECDSA(SHA256()))
    head, _, body = signed.partition(".")
    assert json.loads(data(head))["alg"] == "ES256"
    return json.loads(data(body))


def text(given: bytes) -> str:
    """Encode bytes as unpadded URL-safe base64."""
    return urlsafe_b64encode(given).rstrip(b"=").decode()


def data(given: str) -> bytes:
    """Decode unpadded URL-safe base64."""
    return urlsafe_b64decode(given + "=" * (-len(given) % 4))
