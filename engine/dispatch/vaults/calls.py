"""Calls of stores: HTTP that waits for nobody but itself, within bounds."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

import httpx
import msgspec

from engine.core.errors import ChronosError
from engine.dispatch.egress import Route
from engine.dispatch.http_client import http_client
from engine.model.connection import Connection

ANSWER_MAX: Final = 1 << 20
AT_ONCE: Final = 20
SHOWN: Final = 200


class NoSecret(ChronosError):
    """There is none to be had; the message says why."""


class Silent(NoSecret):
    """The store does not answer, or cannot now: what it said last may go on to serve."""


class Answer(NamedTuple):
    """What a store answered."""

    status: int
    content: bytes
    headers: Mapping[str, str]

    @property
    def is_good(self) -> bool:
        """Whether it did what was asked."""
        return 200 <= self.status < 300

    @property
    def body(self) -> dict[str, Any]:
        """The object of JSON that it holds; empty where it holds none."""
        try:
            said = msgspec.json.decode(self.content)
        except msgspec.DecodeError:
            return {}
        return said if isinstance(said, dict) else {}

    @property
    def reason(self) -> str:
        """What it says is wrong, in the forms that stores have for it; no secret is in them."""
        said = self.body
        error = said.get("error")
        found = error.get("message") if isinstance(error, dict) else None
        errors = said.get("errors")
        if isinstance(errors, list):
            found = "; ".join(str(one).strip() for one in errors)
        found = found or said.get("message") or said.get("Message") or ""
        return " ".join(str(found).split())[:SHOWN]


class Calls:
    """Of one store; lives on one event loop.

    Args:
        url: of the store.
        ca: authorities that are trusted besides, as PEM.
        route: the node's proxies and authorities.
        most_s: so long each step of a call may take.
    """

    def __init__(self, url: str, ca: str, route: Route, most_s: float):
        self._client = http_client(
            route,
            Connection(url, ca=ca),
            limits=httpx.Limits(max_connections=AT_ONCE),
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
    ) -> Answer:
        """Ask, and give the whole answer; redirects are one.

        Raises:
            Silent: none came, or one that may be another soon.
        """
        host, answer = urlsplit(url).netloc, bytearray()
        how: dict[str, Any] = {"data": dict(form)} if form is not None else {"content": content}
        try:
            async with self._client.stream(method, url, headers=dict(headers), **how) as got:
                async for part in got.aiter_bytes():
                    answer += part
                    if len(answer) > ANSWER_MAX:
                        raise Silent(f"the answer of {host} is longer than {ANSWER_MAX} bytes")
        except httpx.HTTPError as error:
            said = str(error) or type(error).__name__
            raise Silent(f"no answer from {host}: {said}") from None
        found = Answer(got.status_code, bytes(answer), got.headers)
        if found.status == 429 or found.status >= 500:
            why = f": {found.reason}" if found.reason else ""
            raise Silent(f"{host} answered HTTP {found.status}{why}")
        return found

    async def close(self) -> None:
        """Give its connections back."""
        await self._client.aclose()
