"""Requests to a cluster whose certificates this machine does not trust yet."""

from __future__ import annotations

import os
import ssl
from pathlib import Path
from typing import Any, Final

import httpx
import msgspec

from app.client.connection import connection_options
from app.features.setup.protocol import (
    PATH,
    SIGNATURE,
    JoinRequest,
    JoinResponse,
    SetupError,
    Token,
)
from app.sdk.chronos_client.course import refused
from engine.core.authorities import CA_FILE_VARIABLE
from engine.core.clock import SystemClock

TIMEOUT: Final = httpx.Timeout(60, connect=5)


def unverified_request(method: str, url: str, **arguments: Any) -> httpx.Response:
    """Send a request without verifying the server. The caller must authenticate the response."""
    options = connection_options(url)
    options["verify"].check_hostname = False
    options["verify"].verify_mode = ssl.CERT_NONE
    return httpx.request(method, url, timeout=TIMEOUT, **options, **arguments)


def request_join(token: Token, **fields: Any) -> JoinResponse:
    """Send a `JoinRequest` with these fields to the token's nodes, until one accepts it.

    Raises:
        SetupError: no node accepted the request.
    """
    failures = {}
    for url in token.urls:
        request = JoinRequest(
            role=token.role,
            cluster_id=token.cluster_id,
            token_name=token.name,
            sent_us=SystemClock().now_us(),
            **fields,
        )
        try:
            return _exchange(url, token, msgspec.json.encode(request))
        except (httpx.HTTPError, httpx.InvalidURL, ValueError, SetupError) as error:
            failures[str(error) or type(error).__name__] = url
    reasons = "".join(f"\n  {url}: {reason}" for reason, url in failures.items())
    raise SetupError(
        f"cannot join the cluster:{reasons}\nIf its nodes have changed, use a new token."
    )


def _exchange(url: str, token: Token, body: bytes) -> JoinResponse:
    signature = token.sign(body)
    response = unverified_request("POST", url + PATH, content=body, headers={SIGNATURE: signature})
    if not response.is_success:
        raise SetupError(str(refused(response)))
    if not token.verify(response.headers.get(SIGNATURE, ""), response.content, signature):
        raise SetupError("this server is not part of the cluster that issued the token")
    content = token.decrypt(response.content) if token.role == "node" else response.content
    return msgspec.json.decode(content, type=JoinResponse)


def own_authority(offer: JoinResponse) -> str:
    """Return the CA file to keep for a cluster with its own certificates, or "" if none is needed.

    Trusting the nodes' current certificates instead would exclude renewed ones and new nodes.

    Raises:
        SetupError: this machine does not trust the certificate of the node that responded.
    """
    if not offer.uses_own_certificates:
        return ""
    try:
        httpx.get(f"{offer.urls[0]}/live", **connection_options(offer.urls[0]))
    except (httpx.HTTPError, ValueError) as error:
        raise SetupError(
            f"the cluster uses its own certificates, and {offer.urls[0]} cannot be verified "
            f"({error}); set {CA_FILE_VARIABLE} to the CA that issues them"
        ) from None
    path = os.environ.get(CA_FILE_VARIABLE)
    return Path(path).read_text("utf-8") if path else ""
