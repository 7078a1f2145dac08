"""Tests the failover and the limits of the client for other clusters."""

from __future__ import annotations

from collections.abc import Callable

import httpx
import pytest

from app.node import remote_clusters
from app.node.remote_clusters import ClusterClient, ClusterRequestError
from engine.dispatch.egress import Route
from engine.model.connection import Connection


def cluster(respond: Callable[[httpx.Request], httpx.Response]) -> ClusterClient:
    client = ClusterClient(Connection("http://one:1,two:2"), Route())
    client._http = httpx.AsyncClient(transport=httpx.MockTransport(respond))
    return client


async def test_the_error_names_each_node_that_does_not_respond() -> None:
    tries = []

    def respond(request: httpx.Request) -> httpx.Response:
        tries.append((request.url.host, request.headers["Idempotency-Key"]))
        raise httpx.ReadTimeout("") if request.url.host == "one" else httpx.ConnectError("refused")

    async with cluster(respond) as client:
        with pytest.raises(ClusterRequestError) as raised:
            await client.request("POST", "/", {}, key="k")
    assert str(raised.value) == "http://one:1: no response within 5 s; http://two:2: refused"
    assert tries == [("one", "k"), ("two", "k"), ("one", "k")]


async def test_an_unavailable_node_is_skipped() -> None:
    def respond(request: httpx.Request) -> httpx.Response:
        host = request.url.host
        return httpx.Response(503 if host == "one" else 200, json={"data": host})

    async with cluster(respond) as client:
        assert await client.request("GET", "/") == "two"


@pytest.mark.parametrize(
    ("status", "body", "message"),
    [
        (403, {"error": {"message": "no role"}}, "http://one:1 returned HTTP 403: no role"),
        (307, "moved", "HTTP 307 with a body that is not a Chronos response"),
        (200, {"data": "x" * 100}, "is larger than"),
    ],
)
async def test_a_bad_response_is_not_retried(
    status: int, body: object, message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(remote_clusters, "RESPONSE_BYTES_MAX", 100)
    responses = [httpx.Response(status, json=body, headers={"Location": "/"})]
    async with cluster(lambda _: responses.pop()) as client:
        with pytest.raises(ClusterRequestError, match=message):
            await client.request("GET", "/")
