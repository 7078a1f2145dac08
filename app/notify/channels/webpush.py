"""Phones and browsers that asked on the page `/phone`, by the push service of their maker.

`webpush+https://ENDPOINT#p256dh=...&auth=...&key=...&from=https://chronos.example.org`: the page
writes it. `key` is the private half of the pair by which the push service knows the sender (RFC
8292). Each subscription has a pair of its own, in its sealed address: so every node has it that can
open the address, and there is none to be made, kept or lost apart from that.
"""

from __future__ import annotations

import hashlib
import os
import time
from base64 import urlsafe_b64decode, urlsafe_b64encode
from typing import Final
from urllib.parse import parse_qsl, urldefrag, urlsplit

import orjson
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from app.notify.posting import deliver
from app.notify.sending import CARRIERS, Note, Undelivered
from engine.model.incident import News

KEPT_S: Final = 86_400
"""How long the push service waits for a phone that is off."""
VALID_S: Final = 43_200
"""Of a sender's token; services refuse more than a day."""
RECORD_BYTES: Final = 4_096
"""What a push service takes; title and text fit into it in any language."""
TITLE_MAX: Final = 100
TEXT_MAX: Final = 400
GONE: Final = frozenset({404, 410})
_CURVE: Final = ec.SECP256R1()


@CARRIERS.register("webpush+http")
@CARRIERS.register("webpush+https")
def send(address: str, note: Note) -> None:
    """Hand one message to the push service; a newer one of an incident replaces the older."""
    url, asked = urldefrag(address.partition("+")[2])
    given = dict(parse_qsl(asked))
    is_over = note.news is News.RESOLVED
    cause, total = note.document["cause"], note.document["jobs_total"]
    jobs = f"\n{total} jobs: {', '.join(note.document['jobs'])}" if total > 1 else ""
    last_line = "\n" + note.output.rpartition("\n")[2] if note.output else ""
    message = {
        "id": note.thread,
        "title": note.title[:TITLE_MAX],
        "text": (cause + jobs + last_line)[:TEXT_MAX],
        "answer": note.answer,
        "is_over": is_over,
    }
    try:
        body = encrypted(orjson.dumps(message), _bytes(given["p256dh"]), _bytes(given["auth"]))
        sender = sender_of(url, _bytes(given["key"]), given["from"])
    except (KeyError, ValueError) as error:
        reason = "the address is not what the page /phone writes"
        raise Undelivered(f"{reason}: {error}", is_final=True) from error
    headers = {
        "Authorization": sender,
        "Content-Encoding": "aes128gcm",
        "Content-Type": "application/octet-stream",
        "TTL": str(KEPT_S),
        "Topic": _text(hashlib.sha256(note.thread.encode()).digest()[:24]),
        "Urgency": "normal" if is_over else "high",
    }
    deliver(url, body, headers, gone=GONE)


def encrypted(text: bytes, receiver: bytes, secret: bytes) -> bytes:
    """A message that only a browser can read (RFC 8291).

    Args:
        text: what it says.
        receiver: the browser's public key.
        secret: what it shares with us besides.
    """
    own, salt = ec.generate_private_key(_CURVE), os.urandom(16)
    public = _public(own)
    shared = own.exchange(ec.ECDH(), ec.EllipticCurvePublicKey.from_encoded_point(_CURVE, receiver))
    seed = _derived(shared, secret, b"WebPush: info\0" + receiver + public, 32)
    key = _derived(seed, salt, b"Content-Encoding: aes128gcm\0", 16)
    nonce = _derived(seed, salt, b"Content-Encoding: nonce\0", 12)
    head = salt + RECORD_BYTES.to_bytes(4, "big") + bytes([len(public)]) + public
    return head + AESGCM(key).encrypt(nonce, text + b"\2", None)  # 2 ends the last record


def sender_of(url: str, key: bytes, contact: str) -> str:
    """What tells a push service who sends (RFC 8292).

    Args:
        url: the endpoint.
        key: the private key whose public half the browser subscribed with.
        contact: where the service finds who is responsible; Apple's wants a public name.
    """
    own = ec.derive_private_key(int.from_bytes(key, "big"), _CURVE)
    parts = urlsplit(url)
    claims = {
        "aud": f"{parts.scheme}://{parts.netloc}",
        "exp": int(time.time()) + VALID_S,
        "sub": contact,
    }
    said = ".".join(_text(orjson.dumps(one)) for one in ({"typ": "JWT", "alg": "ES256"}, claims))
    pair = decode_dss_signature(own.sign(said.encode(), ec.ECDSA(SHA256())))
    signature = b"".join(number.to_bytes(32, "big") for number in pair)
    return f"vapid t={said}.{_text(signature)}, k={_text(_public(own))}"


def _derived(secret: bytes, salt: bytes, info: bytes, length: int) -> bytes:
    return HKDF(SHA256(), length, salt, info).derive(secret)


def _public(key: ec.EllipticCurvePrivateKey) -> bytes:
    return key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)


def _text(data: bytes) -> str:
    return urlsafe_b64encode(data).rstrip(b"=").decode()


def _bytes(text: str) -> bytes:
    return urlsafe_b64decode(text + "=" * (-len(text) % 4))
