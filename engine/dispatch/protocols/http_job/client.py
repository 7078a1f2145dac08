"""Sends the requests of an `http_job` attempt, with its credentials and under its egress rules."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Mapping
from typing import Any, Final

import httpx

from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError
from engine.core.limits import RESPONSE
from engine.dispatch.api import Api
from engine.dispatch.credentials.logins import TOKEN_AUTH_TYPES, UNAUTHORIZED
from engine.dispatch.credentials.signing import AWS, aws_headers
from engine.dispatch.credentials.tokens import TokenCache
from engine.dispatch.dispatcher import Request
from engine.dispatch.egress import Route
from engine.dispatch.http.headers import auth_header, identity_headers
from engine.dispatch.http.outbound import HostRefused, HttpSettings
from engine.dispatch.http.recording import PERMANENT_STATUS_CODES
from engine.dispatch.http.response_headers import parse_response_metadata, retry_after_wait_us
from engine.dispatch.http.webhook_connection import static_auth_of
from engine.dispatch.remote.work import Throttled, Unreachable, connection_error
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.dispatch.secrets.substitution import renewed
from engine.dispatch.vaults.calls import StoreResponse
from engine.model.credentials.redaction import HIDDEN
from engine.model.targets.http_job import SUBMISSION_ID, HttpJob

NOT_FOUND, TOO_MANY_REQUESTS, INTERNAL_ERROR = 404, 429, 500
REASON_CHARS_MAX: Final = 500
ERROR_BYTES_MAX: Final = 4096


class ServerError(ConnectionError):
    """The server responded with a temporary error, and may or may not have acted on the request."""

    def __init__(self, reason: str, reply: Reply):
        super().__init__(reason)
        self.reply = reply


class JobApiClient:
    """Client for one server. Requests name only a path, and redirects are never followed."""

    def __init__(self, api: Api, tokens: TokenCache, clock: Clock, settings: HttpSettings):
        self._api = api
        self._tokens = tokens
        self._clock = clock
        self._settings = settings

    @property
    def is_open(self) -> bool:
        """Whether the client is still usable."""
        return self._api.is_open

    async def close(self) -> None:
        await self._api.close()

    async def call(
        self,
        request: Request,
        submission_id: str,
        line: str,
        body: str = "",
        bytes_max: int = RESPONSE.maximum,
    ) -> bytes:
        """Send a request such as `GET /jobs/7`, and return the body of a successful response.

        A body that is longer than `bytes_max` is cut somewhere beyond that length.

        Raises:
            Refusal: the server rejected the request, or the job may not call that server.
            NotSent: the request cannot be built, or there are no credentials.
            ConnectionError: the server did not respond, is unavailable or throttles.
        """
        await self._check_egress(request)
        headers = _job_headers(request, submission_id, has_body=bool(body))
        token = await self.access_token(request)
        response = await self._send(line, headers, body, token, bytes_max)
        if token and response.status == UNAUTHORIZED:  # the token was revoked before it expired
            self._tokens.refuse((self._api.server, request.reach), token)
            token = await self.access_token(request)
            response = await self._send(line, headers, body, token, bytes_max)
        if not response.is_good:
            raise self._error_of(response)
        return response.content

    async def access_token(self, request: Request) -> str:
        """Return the token for which the connection's credentials are exchanged, if they are."""
        server = self._api.server
        if server.auth not in TOKEN_AUTH_TYPES or _has_own_credentials(request):
            return ""
        if token := self._tokens.cached_token((server, request.reach)):
            return token
        fetched: asyncio.Future[tuple[str, str]] = asyncio.get_running_loop().create_future()

        def receive(text: str, error: str) -> None:
            if not fetched.done():  # otherwise the attempt has already ended
                fetched.set_result((text, error))

        self._tokens.find((server, request.reach), receive)
        token, error = await fetched
        if not token:
            raise NotSent(f"could not get an access token: {error}")
        return token

    async def _check_egress(self, request: Request) -> None:
        """Check the server's addresses, which may change while a long job is running."""
        try:
            await Route(self._settings, request.reach).check_server(self._api.server)
        except HostRefused as refusal:
            raise Refusal(str(refusal), is_final=True) from None
        except ChronosError as error:
            raise Unreachable(str(error)) from None

    async def _send(
        self, line: str, headers: Mapping[str, str], body: str, token: str, bytes_max: int
    ) -> StoreResponse:
        method, _, path = line.partition(" ")
        url, content = self._api.server.at(path), body.encode()
        try:
            if token:
                headers = {**headers, "authorization": f"Bearer {token}"}
            elif "authorization" not in headers:
                headers = {**headers, **await self._credentials(method, url, headers, content)}
        except (ChronosError, ValueError) as error:
            raise NotSent(f"the connection's credentials cannot be used: {error}") from None
        for name, value in headers.items():
            if not (value.isascii() and value.isprintable()):  # such as a secret with a line break
                raise NotSent(f"the header {name} has a character that is not printable ASCII")
        try:
            response = await self._api.call(method, url, headers, content, bytes_max)
        except httpx.HTTPError as error:
            raise connection_error(error) from None
        if token:  # it is not among the job's secrets, which are redacted later
            redacted = response.content.replace(token.encode(), HIDDEN.encode())
            return response._replace(content=redacted)
        return response

    async def _credentials(
        self, method: str, url: str, headers: Mapping[str, str], content: bytes
    ) -> dict[str, str]:
        """Return the headers for a connection whose credentials need no access token."""
        server = await renewed(self._api.server)
        if server.auth == AWS:
            return aws_headers(server, method, url, headers, content, self._clock.now_us())
        if auth := static_auth_of(server):
            name, _, value = auth_header(auth).partition(": ")
            return {name.lower(): value.strip()}
        return {}

    def _error_of(self, response: StoreResponse) -> Exception:
        status = response.status
        reason = ": ".join(filter(None, (f"HTTP {status}", _reason_of(response))))
        reply = Reply(response.content[:ERROR_BYTES_MAX], status)
        if status == TOO_MANY_REQUESTS:
            metadata = parse_response_metadata(response.headers)
            return Throttled(
                reason, retry_after_wait_us(metadata, self._clock.now_us()) / SECOND_US
            )
        if response.is_temporary_error:
            return ServerError(reason, reply)
        return Refusal(reason, reply, is_final=status in PERMANENT_STATUS_CODES)


def field_of(content: bytes, path: str) -> Any:
    """Return the value at a dotted path in a JSON response, or None if there is none.

    >>> field_of(b'{"runs": [{"id": 7}]}', "runs.0.id"), field_of(b"<html>", "id")
    (7, None)
    """
    try:
        value = json.loads(content)  # it accepts NaN, which Python servers write
    except ValueError, RecursionError:
        return None
    for name in path.split("."):
        if isinstance(value, list):
            value = {str(index): item for index, item in enumerate(value)}
        value = value.get(name) if isinstance(value, dict) else None
    return value


def _has_own_credentials(request: Request) -> bool:
    assert isinstance(request.options, HttpJob)
    return bool(request.options.token) or "authorization" in map(str.lower, request.options.headers)


def _job_headers(request: Request, submission_id: str, *, has_body: bool) -> dict[str, str]:
    """Return the headers of a request, by lower-case name, without those of its connection."""
    options = request.options
    assert isinstance(options, HttpJob)
    headers = {name.lower(): value for name, value in identity_headers(request).items()}
    # The usual key is the run's ID. With it, a server would return a failed job to every retry.
    del headers["idempotency-key"]
    if has_body:
        headers["content-type"] = "application/json"
    if options.token:
        headers["authorization"] = f"Bearer {options.token.removeprefix('Bearer ').strip()}"
    for name, value in options.headers.items():
        headers[name.lower()] = value.replace(SUBMISSION_ID, submission_id).strip()
    return headers


def _reason_of(response: StoreResponse) -> str:
    if "location" in response.headers and response.status < 400:
        return "redirects are not followed; use the final address in the job or its connection"
    if response.reason or response.content.lstrip().startswith((b"{", b"<")):
        return response.reason
    # Plain text may be a traceback, as it is from Ray, which ends with the error.
    last_line = response.content.strip().rpartition(b"\n")[2]
    return last_line.decode(errors="replace").strip()[:REASON_CHARS_MAX]
