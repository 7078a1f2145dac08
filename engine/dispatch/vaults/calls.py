"""Asynchronous HTTP client for secret stores, with limits on time and response size."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from engine.core.clock import SECOND_US, Clock, SystemClock
from engine.core.errors import ChronosError
from engine.core.lazy_imports import httpx
from engine.dispatch.credentials.grants import json_object
from engine.dispatch.egress import Route
from engine.dispatch.http.response_headers import parse_response_metadata, retry_after_wait_us
from engine.model.connection import Connection

RESPONSE_BYTES_MAX: Final = 1 << 20
CONNECTIONS_MAX: Final = 20
ERROR_LENGTH_MAX: Final = 200
RETRY_AFTER_US_MAX: Final = 600 * SECOND_US
"""The longest time for which `Retry-After` stops the requests to a host."""
BACKOFF_US_MAX: Final = 16 * SECOND_US
"""The longest pause after a 429 response without `Retry-After`. Pauses double from one second."""


class SecretUnavailable(ChronosError):
    """A secret cannot be obtained from its vault. The message gives the reason."""


class VaultUnreachable(SecretUnavailable):
    """The vault is unreachable or temporarily failing, so a cached value may still be used."""


class StoreResponse(NamedTuple):
    """HTTP response from a secret store."""

    status: int
    content: bytes
    headers: Mapping[str, str]

    @property
    def is_good(self) -> bool:
        """Whether the HTTP status indicates success."""
        return 200 <= self.status < 300

    @property
    def is_temporary_error(self) -> bool:
        """Whether the HTTP status indicates an error that a later request may not meet."""
        return self.status in (408, 429) or self.status >= 500

    @property
    def body(self) -> dict[str, Any]:
        """The response body as a JSON object, or an empty dictionary if it is not one."""
        return json_object(self.content)

    @property
    def reason(self) -> str:
        """The error message in the response, read from the fields that secret stores use.

        Those fields contain no secrets.
        """
        body = self.body
        error = body.get("error")
        message = error.get("message") if isinstance(error, dict) else None
        errors = body.get("errors")
        if isinstance(errors, list):
            message = "; ".join(str(entry).strip() for entry in errors)
        message = message or body.get("message") or body.get("Message") or ""
        return " ".join(str(message).split())[:ERROR_LENGTH_MAX]


class _Pause(NamedTuple):
    """A time without requests to a host: its monotonic end, its length and its cause."""

    until_us: int = 0
    length_us: int = 0
    reason: str = ""


class StoreHttpClient:
    """HTTP client for one secret store. It must be used from a single event loop.

    Args:
        url: the store's URL.
        ca: additional certificate authorities to trust, as PEM.
        route: the node's proxies and certificate authorities.
        most_s: the timeout for each phase of a request, in seconds.
        clock: measures the pauses that a store asks for.
    """

    def __init__(self, url: str, ca: str, route: Route, most_s: float, clock: Clock | None = None):
        from engine.dispatch.http.http_client import http_client  # imports httpx

        self._clock = clock or SystemClock()
        self._pauses: dict[str, _Pause] = {}
        self._client = http_client(
            route,
            Connection(url, ca=ca),
            limits=httpx.Limits(max_connections=CONNECTIONS_MAX),
            timeout=most_s,
        )

    async def call(
        self,
        method: str,
        url: str,
        *,
        headers: Mapping[str, str] = MappingProxyType({}),
        content: bytes = b"",
        form: Mapping[str, str] | None = None,
    ) -> StoreResponse:
        """Send an HTTP request as `send` does, but treat a temporary error like no response.

        Raises:
            VaultUnreachable: the host is paused, did not respond, or reported a temporary error.
        """
        response = await self.send(method, url, headers=headers, content=content, form=form)
        if response.is_temporary_error:
            raise VaultUnreachable(_describe_error(urlsplit(url).netloc, response))
        return response

    def remaining_pause_s(self, url: str) -> float:
        """Return the seconds until the URL's host may be called again."""
        pause = self._pauses.get(urlsplit(url).netloc)
        return max(pause.until_us - self._clock.monotonic_us(), 0) / SECOND_US if pause else 0.0

    def _start_pause(self, host: str, response: StoreResponse) -> None:
        """Stop the requests to a host for as long as its error response requires."""
        now_us, previous = self._clock.monotonic_us(), self._pauses.get(host, _Pause())
        metadata = parse_response_metadata(response.headers)
        wait_us = min(retry_after_wait_us(metadata, self._clock.now_us()), RETRY_AFTER_US_MAX)
        # Concurrent requests that are limited together lengthen the pause only once.
        if not wait_us and response.status == 429 and now_us >= previous.until_us:
            wait_us = min(max(2 * previous.length_us, SECOND_US), BACKOFF_US_MAX)
        if wait_us and now_us + wait_us > previous.until_us:
            self._pauses[host] = _Pause(now_us + wait_us, wait_us, _describe_error(host, response))

    async def send(
        self,
        method: str,
        url: str,
        *,
        headers: Mapping[str, str] = MappingProxyType({}),
        content: bytes = b"",
        form: Mapping[str, str] | None = None,
    ) -> StoreResponse:
        """Send one HTTP request and return its response, whatever the status.

        Redirects are not followed. After a host has limited the request rate, requests to it fail
        at once until the pause is over.

        Raises:
            VaultUnreachable: the host is paused, did not respond, or its response was too long.
        """
        host, body = urlsplit(url).netloc, bytearray()
        pause = self._pauses.get(host)
        if pause is not None and self._clock.monotonic_us() < pause.until_us:
            raise VaultUnreachable(pause.reason)
        payload: dict[str, Any] = {"data": dict(form)} if form is not None else {"content": content}
        try:
            async with self._client.stream(method, url, headers=dict(headers), **payload) as stream:
                async for part in stream.aiter_bytes():
                    body += part
                    if len(body) > RESPONSE_BYTES_MAX:
                        raise VaultUnreachable(
                            f"the response from {host} is longer than {RESPONSE_BYTES_MAX} bytes"
                        )
        except httpx.HTTPError as error:
            cause = str(error) or type(error).__name__
            raise VaultUnreachable(f"no answer from {host}: {cause}") from None
        response = StoreResponse(stream.status_code, bytes(body), stream.headers)
        if response.is_temporary_error:
            self._start_pause(host, response)
        elif pause is not None and self._pauses.get(host) is pause:
            del self._pauses[host]
        return response

    async def close(self) -> None:
        """Close the HTTP connections to the secret store."""
        await self._client.aclose()


def _describe_error(host: str, response: StoreResponse) -> str:
    detail = f": {response.reason}" if response.reason else ""
    return f"{host} answered HTTP {response.status}{detail}"
