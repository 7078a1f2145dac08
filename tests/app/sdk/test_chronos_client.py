"""The client of a cluster: which node it asks, when again, and what it says of refusals."""

from __future__ import annotations

import asyncio
import pickle
from collections.abc import Callable
from typing import Any

import httpx
import pytest

from chronos_client import AsyncClient, Client, Conflict, NoLeader, NotFound, Unreachable, errors
from tests.kit import client_calls

NODES = ["http://one", "http://two", "http://three"]
Answers = Callable[[httpx.Request], httpx.Response]


@pytest.fixture(autouse=True)
def waits(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """How long calls waited; they need not."""
    found: list[float] = []

    async def pause(seconds: float) -> None:
        found.append(seconds)

    monkeypatch.setattr("chronos_client.sending.time.sleep", found.append)
    monkeypatch.setattr("chronos_client.sending.asyncio.sleep", pause)
    return found


def well(data: Any) -> httpx.Response:
    return httpx.Response(200, json={"success": True, "data": data, "error": None})


def refusal(status: int, code: str, **headers: str) -> httpx.Response:
    error = {"code": code, "message": "no", "details": [{"field": "a", "hint": "b"}]}
    return httpx.Response(status, json={"data": None, "error": error}, headers=headers)


def client(answer: Answers, **how: Any) -> Client:
    return Client(NODES, http=httpx.Client(transport=httpx.MockTransport(answer)), **how)


def test_a_write_goes_to_the_next_node_under_the_same_key(waits: list[float]) -> None:
    seen: list[httpx.Request] = []

    def answer(request: httpx.Request) -> httpx.Response:
        seen.append(request)
        if request.url.host == "one":
            raise httpx.ReadError("cut off")
        return well({"id": "exe_1"}) if len(seen) > 2 else refusal(503, "NO_LEADER")

    chronos = client(answer)
    assert chronos.jobs.trigger("a/b") == {"id": "exe_1"}
    chronos.jobs.read("a/b")
    assert [one.url.host for one in seen] == ["one", "two", "three", "three"]
    assert len({one.headers["Idempotency-Key"] for one in seen[:3]}) == 1
    assert waits == []


def test_a_cluster_without_a_leader_is_asked_again_for_a_while(waits: list[float]) -> None:
    chronos = client(lambda _: refusal(503, "NO_LEADER", **{"Retry-After": "1"}), retries=3)
    with pytest.raises(NoLeader):
        chronos.jobs.list().first()
    assert waits == [1, 1, 1]


def test_a_cluster_that_is_gone_is_named(waits: list[float]) -> None:
    def answer(_: httpx.Request) -> httpx.Response:
        raise httpx.ConnectError("refused")

    with pytest.raises(Unreachable, match=r"no node answers at http:.*: refused"):
        client(answer).health()
    assert len(waits) == 3
    assert sum(waits) < 3


@pytest.mark.parametrize(
    ("status", "code", "kind"), [(404, "NOT_FOUND", NotFound), (409, "CONFLICT", Conflict)]
)
def test_a_refusal_is_an_exception_of_its_kind(
    status: int, code: str, kind: type[errors.ApiError]
) -> None:
    asked = []

    def answer(request: httpx.Request) -> httpx.Response:
        asked.append(request)
        return refusal(status, code)

    with pytest.raises(kind) as raised:
        client(answer).secrets.delete("a")
    again = pickle.loads(pickle.dumps(raised.value))
    assert (type(again), str(again), again.code, again.remedy) == (kind, "no", code, "b")
    assert len(asked) == 1


def paged(request: httpx.Request) -> httpx.Response:
    """Five jobs, two a page."""
    start = int(request.url.params.get("cursor", 0))
    assert request.url.params["enabled"] == "true"
    rows = [{"name": str(number)} for number in range(start, min(start + 2, 5))]
    more = str(start + 2) if start + 2 < 5 else None
    return well({"jobs": rows, "total": 5, "next_cursor": more})


def test_pages_are_read_as_one_list() -> None:
    found = client(paged).jobs.list(enabled=True)
    assert [job["name"] for job in found] == list("01234")
    assert [len(page["jobs"]) for page in found.pages()] == [2, 2, 1]
    assert found.first()["total"] == 5


def test_awaited_calls_do_the_same(waits: list[float]) -> None:
    async def story() -> None:
        http = httpx.AsyncClient(transport=httpx.MockTransport(paged))
        async with AsyncClient(NODES, http=http) as chronos:
            found = chronos.jobs.list(enabled=True)
            assert [job["name"] async for job in found] == list("01234")
            assert (await found.first())["total"] == 5
        unsure = iter([refusal(503, "NO_LEADER"), well({"status": "healthy"})])
        http = httpx.AsyncClient(transport=httpx.MockTransport(lambda _: next(unsure)))
        async with AsyncClient(NODES[0], http=http) as chronos:
            assert (await chronos.health())["status"] == "healthy"

    asyncio.run(story())
    assert len(waits) == 1


def test_an_edit_names_the_version_it_began_from_and_waits_as_long_as_asked() -> None:
    seen: list[httpx.Request] = []

    def answer(request: httpx.Request) -> httpx.Response:
        seen.append(request)
        return well({})

    chronos = client(answer, timeout_s=5, api_key="k", is_confirmed=True)
    chronos.jobs.patch("a", {"timeout": "5m"}, if_match=3)
    chronos.jobs.trigger("a", wait="1m30s")
    chronos.jobs.read("a b?")
    assert (seen[0].headers["If-Match"], seen[0].headers["Authorization"]) == ('"3"', "Bearer k")
    assert seen[1].extensions["timeout"]["read"] == 95
    assert str(seen[2].url) == "http://one/api/v1/jobs/a%20b%3F?consistency=linearizable"


def test_the_calls_are_those_of_the_api() -> None:
    for path, text in client_calls.modules():
        assert path.read_text(encoding="utf-8") == text, "run: python -m tests.kit.reference"
