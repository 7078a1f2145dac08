"""The worker's HTTP client for the cluster, which fails over from node to node."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from functools import lru_cache
from typing import Any, Final, Generic, TypeVar, cast

import httpx
import msgspec
import structlog

from app.client.connection import connection_options
from engine.core.errors import ChronosError

log = structlog.get_logger(__name__)

TIMEOUT_S: Final = 10.0
FAILOVER_STATUSES: Final = frozenset({429, 500, 502, 503, 504})
"""HTTP statuses after which the request is retried on another node."""
T = TypeVar("T")


class NoNodeAvailable(ChronosError):
    """No node could handle a worker's request. The message gives the last node's error."""


class Denied(ChronosError):
    """A node rejected a request, as any other would. `field` names the offending field."""

    def __init__(self, code: str, message: str, field: str = ""):
        super().__init__(message)
        self.code = code
        self.field = field


class _Envelope(msgspec.Struct, Generic[T]):
    data: T


class _Detail(msgspec.Struct):
    field: str


class _ErrorBody(msgspec.Struct):
    code: str
    message: str
    details: list[_Detail] = []


class _ErrorResponse(msgspec.Struct):
    error: _ErrorBody


class ClusterClient:
    """HTTP client that a worker uses to call the cluster, with failover between nodes.

    Args:
        urls: the URLs of the nodes. The first is used for as long as it responds.
        api_key: the worker's API key, if the cluster requires one.
    """

    def __init__(self, urls: Sequence[str], api_key: str | None):
        headers = {"Authorization": f"Bearer {api_key}"} if api_key else {}
        self._clients = deque(
            httpx.AsyncClient(base_url=url, headers=headers, **connection_options(url))
            for url in urls
        )

    async def close(self) -> None:
        """Close the connections to all nodes."""
        for client in self._clients:
            await client.aclose()

    async def call(
        self, method: str, path: str, body: Any, answer: type[T], *, patience_s: float = 0.0
    ) -> T:
        """Send a request to the first node that can handle it, and return the decoded data.

        Args:
            method: the HTTP method.
            path: the REST API path.
            body: the request body, sent as JSON.
            answer: the type to decode the response into.
            patience_s: seconds to add to the usual timeout.

        Raises:
            Denied: the request was rejected.
            NoNodeAvailable: no node responds, or none knows a leader.
        """
        decoder = _decoder(cast(Any, answer))
        content = b"" if body is None else msgspec.json.encode(body)
        reason = ""
        for _ in range(len(self._clients)):
            client = self._clients[0]
            try:
                response = await client.request(
                    method,
                    path,
                    content=content,
                    headers={"Content-Type": "application/json"},
                    timeout=TIMEOUT_S + patience_s,
                )
                if response.is_success:
                    data: T = decoder.decode(response.content).data
                    return data
                denied = _parse_error(response)
                if response.status_code not in FAILOVER_STATUSES:
                    raise denied
                reason = str(denied)
            except (httpx.HTTPError, msgspec.DecodeError) as error:
                reason = str(error) or type(error).__name__
            log.warning(
                "request to a node failed, trying the next one",
                url=str(client.base_url),
                reason=reason,
            )
            if self._clients[0] is client:  # a concurrent call may have moved on already
                self._clients.rotate(-1)
        raise NoNodeAvailable(reason)


@lru_cache
def _decoder(response_type: Any) -> msgspec.json.Decoder[Any]:
    return msgspec.json.Decoder(_Envelope[response_type])


def _parse_error(response: httpx.Response) -> Denied:
    try:
        error = msgspec.json.decode(response.content, type=_ErrorResponse).error
    except msgspec.DecodeError:
        return Denied(
            "", f"received an HTTP {response.status_code} response that is not from Chronos"
        )
    return Denied(error.code, error.message, error.details[0].field if error.details else "")
