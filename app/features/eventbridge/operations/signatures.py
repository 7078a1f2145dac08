"""Authenticates AWS-signed requests. One API key is both access key ID and secret.

The cluster stores only hashes of its API keys, and a hash cannot verify a signature. The key is
therefore sent with the request, as in the rest of the API, and the signature proves that the
request was not modified.
"""

from __future__ import annotations

import hmac
import re
from datetime import datetime
from hashlib import sha256
from typing import Final, NoReturn

from starlette.requests import Request

from app.api.body import body_of
from app.api.deps import actor_of, node_services
from app.api.problems import Refusal
from engine.core.clock import MINUTE_US, from_datetime
from engine.core.errors import Problem
from engine.dispatch.credentials.sigv4 import ALGORITHM, AwsCredentials, authorization
from engine.guard.caller import ANONYMOUS, Caller, address_of

REGION: Final = "us-east-1"
"""AWS region assumed for unsigned requests."""
MAX_CLOCK_SKEW_US: Final = 15 * MINUTE_US
_AUTHORIZATION: Final = re.compile(
    rf"{ALGORITHM} Credential=(.+)/(\d{{8}})/([a-z0-9-]+)/([a-z0-9-]+)/aws4_request, ?"
    r"SignedHeaders=([a-z0-9;-]+), ?Signature=[0-9a-f]{64}"
)


def region_of(request: Request) -> str:
    """Return the AWS region for which a request was signed."""
    match = _AUTHORIZATION.fullmatch(request.headers.get("authorization", ""))
    return match[3] if match else REGION


async def signer_of(request: Request) -> Caller:
    """Return the caller that signed a request.

    The signature is not checked if the caller is already authenticated or authentication is off.

    Raises:
        Refusal: UNAUTHENTICATED if the signature is missing, outdated or invalid.
    """
    services, actor = node_services(request), actor_of(request)
    if actor != ANONYMOUS or services.config.auth.type == "none":
        assert isinstance(actor, Caller)
        return actor
    header = request.headers.get("authorization", "")
    match = _AUTHORIZATION.fullmatch(header)
    if match is None:
        _refuse("is not signed")
    key, _, region, service, names = match.groups()
    caller = services.callers.by_key(key, address_of(actor))
    if caller is None:
        _refuse("has an access key id that is not an API key of this cluster")
    headers = {name: request.headers.get(name, "") for name in names.split(";")}
    if abs(services.clock.now_us() - _signing_time(headers)) > MAX_CLOCK_SKEW_US:
        _refuse("has a signing time that is missing or too far from this node's clock")
    path, query = request.scope["raw_path"].decode(), request.scope["query_string"].decode()
    digest = sha256(await body_of(request)).hexdigest()
    access = AwsCredentials(key, key, region, service)
    expected = authorization(access, request.method, path.partition("?")[0], query, headers, digest)
    if not hmac.compare_digest(expected.rpartition("=")[2], header.rpartition("=")[2]):
        _refuse("has a signature that does not match its key")
    return caller


def _signing_time(headers: dict[str, str]) -> int:
    """Return when a request was signed, or 0 if it has no valid signed date."""
    try:
        return from_datetime(datetime.strptime(headers.get("x-amz-date", ""), "%Y%m%dT%H%M%S%z"))
    except ValueError:
        return 0


def _refuse(reason: str) -> NoReturn:
    hint = (
        "create a key with chronosctl access key create, and use it as both the access key id and "
        "the secret access key"
    )
    raise Refusal(
        "UNAUTHENTICATED", f"the request {reason}: {hint}", [Problem("Authorization", reason, hint)]
    )
