"""Tests for the SDK client's node failover, retries and errors."""

from __future__ import annotations

import asyncio
import pickle
from collections.abc import Callable
from typing import Any, NotRequired, get_args, get_origin, get_type_hints

import httpx
import pytest

from chronos_client import (
    AsyncClient,
    Client,
    Conflict,
    NoLeader,
    NotFound,
    Unreachable,
    errors,
    types,
)
from tests.generators import client_calls

NODES = ["http://one", "http://two", "http://three"]
Answers = Callable[[httpx.Request], httpx.Response]


@pytest.fixture(autouse=True)
def waits(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """The delays that calls requested, recorded instead of slept."""
    delays: list[float] = []

    async def pause(seconds: float) -> None:
        delays.append(seconds)

    monkeypatch.setattr("chronos_client.sending.time.sleep", delays.append)
    monkeypatch.setattr("asyncio.sleep", pause)
    return delays


def ok_response(data: Any) -> httpx.Response:
    return httpx.Response(200, json={"success": True, "data": data, "error": None})


def error_response(status: int, code: str, **headers: str) -> httpx.Response:
    error = {"code": code, "message": "no", "details": [{"field": "a", "hint": "b"}]}
    return httpx.Response(status, json={"data": None, "error": error}, headers=headers)


def client(answer: Answers, **how: Any) -> Client:
    return Client(NODES, http=httpx.Client(transport=httpx.MockTransport(answer)), **how)


def test_write_fails_over_to_the_next_node_with_the_same_idempotency_key(
    waits: list[float],
) -> None:
    requests: list[httpx.Request] = []

    def answer(request: httpx.Request) -> httpx.Response:
        requests.append(request)
        if request.url.host == "one":
            raise httpx.ReadError("cut off")
        return (
            ok_response({"id": "exe_1"}) if len(requests) > 2 else error_response(503, "NO_LEADER")
        )

    chronos = client(answer)
    assert chronos.jobs.trigger("a/b") == {"id": "exe_1"}
    chronos.jobs.read("a/b")
    assert [request.url.host for request in requests] == ["one", "two", "three", "three"]
    assert len({request.headers["Idempotency-Key"] for request in requests[:3]}) == 1
    assert waits == []


def test_leaderless_cluster_is_retried_a_limited_number_of_times(waits: list[float]) -> None:
    chronos = client(lambda _: error_response(503, "NO_LEADER", **{"Retry-After": "1"}), retries=3)
    with pytest.raises(NoLeader):
        chronos.jobs.list().first()
    assert waits == [1, 1, 1]


def test_unreachable_cluster_is_named_in_the_error(waits: list[float]) -> None:
    def answer(_: httpx.Request) -> httpx.Response:
        raise httpx.ConnectError("refused")

    with pytest.raises(Unreachable, match=r"no node answers at http:.*: refused"):
        client(answer).health()
    assert len(waits) == 3
    assert sum(waits) < 3


@pytest.mark.parametrize(
    ("status", "code", "kind"), [(404, "NOT_FOUND", NotFound), (409, "CONFLICT", Conflict)]
)
def test_error_response_raises_the_matching_exception(
    status: int, code: str, kind: type[errors.ApiError]
) -> None:
    requests = []

    def answer(request: httpx.Request) -> httpx.Response:
        requests.append(request)
        return error_response(status, code)

    with pytest.raises(kind) as raised:
        client(answer).secrets.delete("a")
    unpickled = pickle.loads(pickle.dumps(raised.value))
    assert (type(unpickled), str(unpickled), unpickled.code, unpickled.remedy) == (
        kind,
        "no",
        code,
        "b",
    )
    assert len(requests) == 1


def paged(request: httpx.Request) -> httpx.Response:
    """Serve five jobs, two per page."""
    start = int(request.url.params.get("cursor", 0))
    assert request.url.params["enabled"] == "true"
    rows = [{"name": str(number)} for number in range(start, min(start + 2, 5))]
    next_cursor = str(start + 2) if start + 2 < 5 else None
    return ok_response({"jobs": rows, "total": 5, "next_cursor": next_cursor})


def test_pages_are_read_as_one_list() -> None:
    listing = client(paged).jobs.list(enabled=True)
    assert [job["name"] for job in listing] == list("01234")
    assert [len(page["jobs"]) for page in listing.pages()] == [2, 2, 1]
    assert listing.first()["total"] == 5


def test_async_client_pages_and_retries_too(waits: list[float]) -> None:
    async def story() -> None:
        http = httpx.AsyncClient(transport=httpx.MockTransport(paged))
        async with AsyncClient(NODES, http=http) as chronos:
            listing = chronos.jobs.list(enabled=True)
            assert [job["name"] async for job in listing] == list("01234")
            assert (await listing.first())["total"] == 5
        unsure = iter([error_response(503, "NO_LEADER"), ok_response({"status": "healthy"})])
        http = httpx.AsyncClient(transport=httpx.MockTransport(lambda _: next(unsure)))
        async with AsyncClient(NODES[0], http=http) as chronos:
            assert (await chronos.health())["status"] == "healthy"

    asyncio.run(story())
    assert len(waits) == 1


def test_request_options_set_if_match_timeout_and_consistency() -> None:
    requests: list[httpx.Request] = []

    def answer(request: httpx.Request) -> httpx.Response:
        requests.append(request)
        return ok_response({})

    chronos = client(answer, timeout_s=5, api_key="k", is_confirmed=True)
    chronos.jobs.patch("a", {"timeout": "5m"}, if_match=3)
    chronos.jobs.trigger("a", wait="1m30s")
    chronos.jobs.read("a b?")
    assert (requests[0].headers["If-Match"], requests[0].headers["Authorization"]) == (
        '"3"',
        "Bearer k",
    )
    assert requests[1].extensions["timeout"]["read"] == 95
    assert (
        str(requests[2].url) == "http://one/api/v1/jobs/default/a%20b%3F?consistency=linearizable"
    )


def test_files_are_sent_unchanged() -> None:
    def echo(request: httpx.Request) -> httpx.Response:
        assert request.headers["Content-Type"] == "application/octet-stream"
        return ok_response(list(request.content))

    assert bytes(client(echo).plugins.upload_module(b"\0asm\xff")) == b"\0asm\xff"
    assert bytes(client(echo).imports.jobs("crontab", "@daily é\n")) == "@daily é\n".encode()


def test_lists_without_a_cursor_take_an_offset() -> None:
    chronos = client(lambda request: ok_response(dict(request.url.params)))
    for call in (chronos.workflows.list, chronos.regions.placed_jobs, chronos.regions.conflicts):
        assert call(offset=2) == {"offset": "2"}


def test_only_a_new_key_is_typed_as_having_a_secret() -> None:
    keys = type(client(paged).keys)
    assert get_args(keys.__orig_bases__[0])[-1].__forward_arg__ == "types.Key"
    assert keys.create.__annotations__["return"] == "types.KeySecret"


def test_the_type_of_a_query_parameter_is_optional_only_in_requests() -> None:
    for document, is_optional in ((types.QueryRequest, True), (types.Query, False)):
        (parameter,) = get_args(get_type_hints(document)["parameters"])
        hint = get_type_hints(parameter, include_extras=True)["type"]
        assert (get_origin(hint) is NotRequired) == is_optional


@pytest.mark.convention
def test_generated_calls_match_the_api() -> None:
    for path, text in client_calls.modules():
        assert path.read_text(encoding="utf-8") == text, "run: make generate"
