"""Signs HTTP requests with Standard Webhooks signatures or AWS Signature Version 4."""

from __future__ import annotations

import hmac
import re
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping
from functools import lru_cache
from hashlib import sha256
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from msgspec import structs

from engine.core.clock import SECOND_US, to_datetime
from engine.core.ids import Instant
from engine.dispatch.credentials.sigv4 import authorization, aws_credentials_for
from engine.dispatch.dispatcher import Request, Unsendable
from engine.dispatch.http.prepared import Prepared, sends_body
from engine.model.connection import Connection

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

AWS: Final = "aws"
HMAC_KEY_PREFIX: Final = "whsec_"  # only the prefix of such secrets
ED25519_KEY_PREFIX: Final = "whsk_"
_AWS_SIGNED_HEADERS: Final = re.compile(r"(?:host|content-type)$|x-amz-")
"""Matches the headers that an AWS signature covers."""
_KEY_BYTES: Final = 32
_KEY_FORMAT_ERROR: Final = "must be whsec_ or whsk_ followed by a base64-encoded key"


def sign_request(request: Request, prepared: Prepared, now_us: Instant) -> Request:
    """Return the request with the signatures that its job or connection requires.

    Raises:
        Unsendable: a signing key is invalid, or the AWS region and service are unknown.
    """
    webhook, server = prepared.webhook, request.server
    body = prepared.body if sends_body(webhook) else b""
    lines = []
    try:
        if webhook.signing_keys:
            lines += webhook_lines(webhook.signing_keys, request.execution.id, now_us, body)
        if server is not None and server.auth == AWS and webhook.auth is None:
            headers = _parse_header_lines(prepared.lines)
            signature_headers = aws_headers(
                server, webhook.method, prepared.url, headers, body, now_us
            )
            lines += [f"{name}: {value}" for name, value in signature_headers.items()]
    except ValueError as error:
        raise Unsendable(f"signing failed: {error}", is_final=True) from error
    text = "".join(f"\r\n{line}" for line in lines)
    return request if text == request.lines else structs.replace(request, lines=text)


def webhook_lines(keys: tuple[str, ...], identity: str, now_us: Instant, body: bytes) -> list[str]:
    """Return the Standard Webhooks header lines, with one signature for each key.

    Raises:
        ValueError: a signing key is invalid.
    """
    timestamp = now_us // SECOND_US
    payload = f"{identity}.{timestamp}.".encode() + body
    signatures = " ".join(_signature(key, payload) for key in keys)
    return [
        f"webhook-id: {identity}",
        f"webhook-timestamp: {timestamp}",
        f"webhook-signature: {signatures}",
    ]


def _signature(key: str, payload: bytes) -> str:
    if key.startswith(ED25519_KEY_PREFIX):
        return f"v1a,{b64encode(_private_key(key).sign(payload)).decode()}"
    digest = hmac.digest(_decode_key(key, HMAC_KEY_PREFIX), payload, "sha256")
    return f"v1,{b64encode(digest).decode()}"


def _decode_key(key: str, begins: str) -> bytes:
    text = key.strip().removeprefix(begins)
    try:
        decoded = b64decode(text + "=" * (-len(text) % 4), validate=True)
    except ValueError:
        decoded = b""
    if not decoded:
        raise ValueError(f"a signing key {_KEY_FORMAT_ERROR}")
    return decoded


@lru_cache(maxsize=1024)
def _private_key(key: str) -> Ed25519PrivateKey:
    """Parse an Ed25519 private key, which may be followed by its public key."""
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    seed = _decode_key(key, ED25519_KEY_PREFIX)
    if len(seed) not in (_KEY_BYTES, 2 * _KEY_BYTES):
        raise ValueError(
            f"a signing key {_KEY_FORMAT_ERROR}: an ed25519 key has {_KEY_BYTES} bytes"
        )
    return Ed25519PrivateKey.from_private_bytes(seed[:_KEY_BYTES])


def aws_headers(
    server: Connection,
    method: str,
    url: str,
    headers: Mapping[str, str],
    body: bytes,
    now_us: Instant,
) -> dict[str, str]:
    """Return the headers that authenticate an HTTP request to AWS.

    Args:
        server: the connection that holds the access key.
        method: the HTTP method.
        url: the URL exactly as it is sent.
        headers: the request's headers, by lower-case name.
        body: the request's body.
        now_us: the time of sending. The signature is valid for a few minutes.

    Raises:
        ValueError: the AWS region and service cannot be determined.
    """
    if not server.session_token.isprintable():
        raise ValueError("the session token contains a line break or another control character")
    parts = urlsplit(url)
    host = parts.hostname or ""
    usual = {"http": 80, "https": 443}[parts.scheme]
    named = f"[{host}]" if ":" in host else host
    digest = sha256(body).hexdigest()
    amz_headers = {
        "x-amz-date": to_datetime(now_us).strftime("%Y%m%dT%H%M%SZ"),
        "x-amz-content-sha256": digest,
    }
    if server.session_token:
        amz_headers["x-amz-security-token"] = server.session_token
    signed = {
        "host": named if parts.port in (None, usual) else f"{named}:{parts.port}",
        **{name: value for name, value in headers.items() if _AWS_SIGNED_HEADERS.match(name)},
        **amz_headers,
    }
    access = aws_credentials_for(server.username, server.password, server.scope, host)
    path, query = parts.path or "/", parts.query
    return amz_headers | {
        "Authorization": authorization(access, method, path, query, signed, digest)
    }


def _parse_header_lines(lines: Iterable[bytes]) -> dict[str, str]:
    """Parse HTTP header lines into a dictionary keyed by lower-case name."""
    pairs = (line.decode().partition(":") for line in lines)
    # libcurl needs a trailing semicolon on a header that has no value.
    return {name.removesuffix(";").lower(): value.strip() for name, _, value in pairs}
