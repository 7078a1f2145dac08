"""The nodes as a worker calls them: whichever answers, one after the other."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from functools import lru_cache
from typing import Any, Final, Generic, TypeVar, cast

import httpx
import msgspec
import structlog

from app.client.reaching import reaching
from engine.core.errors import ChronosError

log = structlog.get_logger(__name__)

TIMEOUT_S: Final = 10.0
PASSED_OVER: Final = frozenset({429, 500, 502, 503, 504})
"""Another node may do better."""
T = TypeVar("T")


class NoNode(ChronosError):
    """None of the nodes could be asked; the message says why the last one was not."""


class Denied(ChronosError):
    """A node said no, and so would the others; `field` is what it was about."""

    def __init__(self, code: str, message: str, field: str = ""):
        super().__init__(message)
        self.code = code
        self.field = field


class _Envelope(msgspec.Struct, Generic[T]):
    data: T


class _Detail(msgspec.Struct):
    field: str


class _Fault(msgspec.Struct):
    code: str
    message: str
    details: list[_Detail] = []


class _Refusal(msgspec.Struct):
    error: _Fault


class Link:
    """See the module.

    Args:
        urls: of the nodes; the first one is asked while it answers.
        api_key: that the worker shows, if the cluster asks for one.
    """

    def __init__(self, urls: Sequence[str], api_key: str | None):
        headers = {"Authorization": f"Bearer {api_key}"} if api_key else {}
        self._clients = deque(
            httpx.AsyncClient(base_url=url, headers=headers, **reaching(url)) for url in urls
        )

    async def close(self) -> None:
        """Close all connections."""
        for client in self._clients:
            await client.aclose()

    async def call(
        self, method: str, path: str, body: Any, answer: type[T], *, patience_s: float = 0.0
    ) -> T:
        """What a node answers.

        Args:
            method: of HTTP.
            path: at the REST API.
            body: sent as JSON.
            answer: how it is read.
            patience_s: how much longer than usual the answer may take.

        Raises:
            Denied: it was refused.
            NoNode: no node answers, or none knows a leader.
        """
        decoder = _decoder(cast(Any, answer))
        content = b"" if body is None else msgspec.json.encode(body)
        reason = ""
        for _ in range(len(self._clients)):
            client = self._clients[0]
            try:
                got = await client.request(
                    method,
                    path,
                    content=content,
                    headers={"Content-Type": "application/json"},
                    timeout=TIMEOUT_S + patience_s,
                )
                if got.is_success:
                    data: T = decoder.decode(got.content).data
                    return data
                denied = _denied(got)
                if got.status_code not in PASSED_OVER:
                    raise denied
                reason = str(denied)
            except (httpx.HTTPError, msgspec.DecodeError) as error:
                reason = str(error) or type(error).__name__
            log.warning("a node is passed over", url=str(client.base_url), reason=reason)
            if self._clients[0] is client:  # a concurrent call may have moved on already
                self._clients.rotate(-1)
        raise NoNode(reason)


@lru_cache
def _decoder(answer: Any) -> msgspec.json.Decoder[Any]:
    return msgspec.json.Decoder(_Envelope[answer])


def _denied(got: httpx.Response) -> Denied:
    try:
        fault = msgspec.json.decode(got.content, type=_Refusal).error
    except msgspec.DecodeError:
        return Denied("", f"HTTP {got.status_code} is not an answer of Chronos")
    return Denied(fault.code, fault.message, fault.details[0].field if fault.details else "")
