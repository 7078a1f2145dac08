"""Request signing and error handling shared by the protocols that call AWS APIs."""

from __future__ import annotations

import re
from typing import Final

from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.dispatch.api import NOT_CONNECTED, Api
from engine.dispatch.credentials.signing import aws_headers
from engine.dispatch.http.recording import PERMANENT_STATUS_CODES
from engine.dispatch.http.response_headers import parse_response_metadata, retry_after_wait_us
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.dispatch.vaults.calls import StoreResponse
from engine.model.connection import Connection

REQUEST_ID: Final = "x-amzn-requestid"
_FUNCTION_NOT_STARTED: Final = 502
"""With a named error, this status means that a Lambda function could not be started."""
_TRANSIENT_ERRORS: Final = re.compile(r"Throttl|Exceeded|OverLimit|Unavailable")
"""Names of errors that are retryable, although some services return them with a 400."""
_XML: Final = re.compile(r"<Code>([^<]*)</Code>\s*<Message>([^<]*)</Message>")


class AwsClient:
    """Client for one AWS endpoint, which signs its requests with an access key."""

    def __init__(self, api: Api, clock: Clock):
        self._api = api
        self._clock = clock

    @property
    def is_open(self) -> bool:
        """Whether the client is still usable."""
        return self._api.is_open

    async def post_signed(
        self, path: str, headers: dict[str, str], body: bytes, scope: str = ""
    ) -> StoreResponse:
        """Send a signed POST to AWS and return the response. `scope` is `region/service`.

        Raises:
            NotSent: the request was never sent.
            Refusal: AWS rejected the request, or the region and service for the signature are
                unknown.
        """
        server, url = self._api.server, self._api.server.at(path)
        server = server._replace(scope=scope or server.scope)
        try:
            signature = aws_headers(server, "POST", url, headers, body, self._clock.now_us())
        except ValueError as error:
            raise Refusal(f"the request cannot be signed: {error}", is_final=True) from None
        try:
            response = await self._api.call("POST", url, headers | signature, body)
        except NOT_CONNECTED as error:
            raise NotSent(f"could not connect to the AWS API: {error}") from None
        if not response.is_good:
            raise refusal_of(response, self._clock.now_us())
        return response

    async def close(self) -> None:
        await self._api.close()


def check_key(server: Connection) -> None:
    """Check that a connection has an access key with which to sign AWS requests.

    Raises:
        ValueError: the connection has no access key.
    """
    if server.auth not in ("aws", "password") or not (server.username and server.password):
        hint = "set auth: aws with username and password, or with node_identity"
        raise ValueError(f"the connection has no access key; {hint}")


def refusal_of(response: StoreResponse, now_us: Instant) -> Refusal:
    """Convert an AWS error response to a `Refusal` that records if it may have taken effect."""
    status, headers = response.status, response.headers
    xml_error = _XML.search(response.content.decode(errors="replace"))
    name = headers.get("x-amzn-errortype", "").partition(":")[0]
    name = (
        name
        or str(response.body.get("__type", "")).rpartition("#")[2]
        or (xml_error or [""] * 2)[1]
    )
    message = response.reason or " ".join((xml_error or [""] * 3)[2].split())
    is_doubtful = status >= 500 and not (status == _FUNCTION_NOT_STARTED and name)
    detail = {"status": status, "request_id": headers.get(REQUEST_ID, "")}
    return Refusal(
        ": ".join(filter(None, (name or f"HTTP {status}", message))),
        Reply(response.content, 0 if is_doubtful else status, detail),
        is_final=status in PERMANENT_STATUS_CODES and not _TRANSIENT_ERRORS.search(name),
        is_doubtful=is_doubtful,
        wait_us=retry_after_wait_us(parse_response_metadata(headers), now_us),
    )
