"""Tests of rate limits, errors and redirects in the APIs of Git hosting servers."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path

import httpx
import pytest

from app.features.gitops.drift import Drift
from app.features.gitops.drift_proposals import DriftProposer
from app.features.gitops.fetcher import Fetcher
from app.features.gitops.forges import FAILURE, FORGES, Forge, ForgeBlocked, ForgeError, Pull
from app.features.gitops.pulls import REJECTION_RETRY_US, Forges, PullPlans
from app.features.gitops.rate_limit import RateLimit
from app.features.gitops.wiring import planner
from engine.dispatch.egress import Route
from engine.model.connection import Connection
from engine.model.jobs.defaults import Defaults
from tests.kit.api_node import open_api_node
from tests.kit.certificates import Authority
from tests.kit.clocks import EPOCH, SetClock
from tests.kit.forges import MERGE, OURS, PULL, SHA
from tests.kit.jobs import SECOND
from tests.kit.repositories import GitOpsNode
from tests.kit.scripted_api import ApiRequest, ApiResponse, ScriptedApi, scripted_api

OPEN_PULL = Pull(7, "refs/pull/7/head", SHA, "new", "http://forge/7")
RESET = str(EPOCH // SECOND + 90)


@pytest.fixture(autouse=True)
def _without_write_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Forge, "WRITE_INTERVAL_US", 0)


def client(name: str, api: ScriptedApi, ca: str = "") -> Forge:
    return FORGES[name](Connection(api.url, password="t0ken", ca=ca), "ops/jobs", Route())


def thirty_pulls_and(response: ApiResponse) -> Callable[[ApiRequest], ApiResponse]:
    pulls = ApiResponse(body=[PULL | {"number": number} for number in range(30)])
    return lambda request: pulls if request.method == "GET" else response


@asynccontextmanager
async def poller(
    folder: Path, api: ScriptedApi, clock: SetClock
) -> AsyncIterator[Callable[[], Awaitable[tuple[int, str]]]]:
    """Yield a function that polls a repository, and returns the request count and the alarm."""
    async with open_api_node(folder) as (api_node, http):
        node = GitOpsNode(api_node, http, folder / "fetched")
        await node.post("connections", {"name": "hub", "url": api.url, "password": "t0ken"})
        repository = {"name": "ops", "url": "/ops/jobs.git", "connection": "hub"}
        await node.post("repositories", repository | {"forge": "github"})
        view, fetcher = api_node.store.view, Fetcher(api_node.opener.egress, folder / "plans")
        proposer = DriftProposer(view, Drift(view, api_node.history), Defaults(), fetcher)
        forges = Forges(api_node.opener.egress, fetcher, clock)
        plans = PullPlans(view, clock, api_node.context.get(planner), forges, proposer, "")

        async def poll() -> tuple[int, str]:
            api.requests.clear()
            await plans.update_pull_requests(node.resource)
            return len(api.requests), "".join(alarm.message for alarm in plans.alarms())

        yield poll


async def test_no_request_is_sent_until_a_rate_limit_has_passed(tmp_path: Path) -> None:
    limited, clock = ApiResponse(403, {"message": "slow"}, {"Retry-After": "60"}), SetClock()
    with scripted_api(thirty_pulls_and(limited)) as api:
        async with poller(tmp_path, api, clock) as poll:
            assert (await poll())[0] == 2
            clock.pass_(59 * SECOND)
            count, alarm = await poll()
            assert count == 0
            assert "requests resume in 1 s" in alarm
            clock.pass_(SECOND)
            assert (await poll())[0] == 2


@pytest.mark.slow
async def test_a_rejected_plan_is_not_repeated_at_every_poll(tmp_path: Path) -> None:
    clock = SetClock()
    with scripted_api(thirty_pulls_and(ApiResponse(422))) as api:
        async with poller(tmp_path, api, clock) as poll:
            count, alarm = await poll()
            assert (count, "422" in alarm) == (31, True)
            assert await poll() == (1, alarm)
            clock.pass_(REJECTION_RETRY_US)
            api.respond = thirty_pulls_and(ApiResponse(401))
            assert (await poll())[0] == 2, "an invalid token ends the poll"
            api.respond = thirty_pulls_and(ApiResponse(409))
            assert [(await poll())[0] for _ in range(2)] == [31, 31], "a conflict is temporary"


@pytest.mark.parametrize(
    ("status", "headers", "text", "waits_s"),
    [
        (403, {"x-ratelimit-remaining": "0", "x-ratelimit-reset": RESET}, "", [90]),
        (200, {"x-ratelimit-remaining": "0", "x-ratelimit-reset": RESET}, "", [90]),
        (429, {"RateLimit-Remaining": "0", "RateLimit-Reset": RESET}, "", [90]),
        (200, {"x-ratelimit-remaining": "1", "x-ratelimit-reset": RESET}, "", [0]),
        (503, {"Retry-After": "99999"}, "", [3600]),
        (403, {}, "You have exceeded a secondary rate limit", [60, 120, 240]),
        (429, {"Retry-After": "soon"}, "", [60, 120]),
        (403, {}, "Resource not accessible", [0]),
    ],
)
def test_the_wait_follows_the_response(
    status: int, headers: dict[str, str], text: str, waits_s: list[int]
) -> None:
    clock, request = SetClock(), httpx.Request("POST", "http://forge")
    limit = RateLimit(clock)
    for wait_s in waits_s:
        limit.record(httpx.Response(status, headers=headers, text=text, request=request))
        assert limit.remaining_wait_us == wait_s * SECOND
        clock.pass_(wait_s * SECOND)


async def test_writes_are_spaced_out(monkeypatch: pytest.MonkeyPatch) -> None:
    waits_s: list[float] = []

    async def sleep(seconds: float) -> None:
        waits_s.append(seconds)

    limit = RateLimit(SetClock())
    with monkeypatch.context() as patch:
        patch.setattr(asyncio, "sleep", sleep)
        for _ in range(3):
            await limit.pace_write(SECOND)
    assert waits_s == [0, 1, 2]


@pytest.mark.parametrize("status", [301, 302, 307, 308])
async def test_a_redirect_keeps_the_method_the_body_and_the_token(status: int) -> None:
    def respond(request: ApiRequest) -> ApiResponse:
        moved = request.path.replace("/repos/ops/jobs", "/repositories/5")
        if moved != request.path:
            return ApiResponse(status, headers={"Location": moved})
        return ApiResponse(201, PULL)

    with scripted_api(respond) as api:
        async with client("github", api) as forge:
            assert (await forge.propose("new", "main", "title", "text")).number == 7
            first, second = api.requests
            assert second == first._replace(path="/api/v3/repositories/5/pulls")
            await forge.close(OPEN_PULL)
            assert len(api.requests) == (3 if status in (301, 308) else 4)


async def test_a_moved_gitlab_project_is_changed_through_its_new_path() -> None:
    def respond(request: ApiRequest) -> ApiResponse:
        moved = request.path.replace("ops%2Fjobs", "3")
        if moved == request.path:
            return ApiResponse(body=[] if request.method == "GET" else MERGE)
        is_read = request.method == "GET"
        return ApiResponse(301, headers={"Location": moved}) if is_read else ApiResponse(405)

    with scripted_api(respond) as api:
        async with client("gitlab", api) as forge:
            assert await forge.pulls("main", "new") == []
            assert "source_branch=new" in api.requests[-1].path
            assert (await forge.propose("new", "main", "title", "text")).number == 7


async def test_the_token_is_not_sent_to_another_server_or_without_tls(tmp_path: Path) -> None:
    authority, location = Authority(tmp_path), {}
    certificate = authority.issue("forge")
    with (
        scripted_api(lambda _: ApiResponse(301, headers=location), certificate) as api,
        scripted_api(lambda _: ApiResponse(body=[]), certificate) as other,
    ):
        for target, reason in (
            (other.url, "token is not sent"),
            (api.url.replace("https", "http"), "token is not sent"),
            (api.url, "too many times"),
        ):
            location["Location"] = f"{target}/loop"
            async with client("github", api, authority.file.read_text()) as forge:
                with pytest.raises(ForgeError, match=reason):
                    await forge.pulls("main")
        assert not other.requests


async def test_a_status_description_has_no_four_byte_characters() -> None:
    with scripted_api(lambda _: ApiResponse(201, {"creator": OURS})) as api:
        async with client("github", api) as forge:
            await forge.set_status(OPEN_PULL, FAILURE, "chronos/ops", "'é€\N{ROCKET}' is wrong", "")
        assert json.loads(api.requests[0].body)["description"] == "'é€\ufffd' is wrong"


async def test_a_merge_request_from_a_deleted_fork_is_listed() -> None:
    with scripted_api(lambda _: ApiResponse(body=[MERGE | {"source_project_id": None}])) as api:
        async with client("gitlab", api) as forge:
            (pull,) = await forge.pulls("main")
        assert pull.is_fork


async def test_a_rate_limit_is_not_mistaken_for_a_forks_missing_permission() -> None:
    with scripted_api(lambda _: ApiResponse(429)) as api:
        async with client("gitlab", api) as forge:
            with pytest.raises(ForgeBlocked, match="429"):
                await forge.set_status(OPEN_PULL._replace(is_fork=True), FAILURE, "c", "text", "")
