"""Tests for the Healthchecks-compatible management API, following its documentation."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.api.middleware.paths import redacted_path
from app.config.load import load_config
from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.guard.need import target_needs
from engine.model.jobs.document import parse_job
from engine.state.messages.executions import Skip, StartExecutions
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.sizes import sampled

CHECKS = "/api/v3/checks/"
BACKUPS = {"name": "Backups", "tags": "prod www", "timeout": 3600, "grace": 60}
UNUSED_UUID = "803f680d-e89b-492b-82ef-2be7b774a92d"


async def create_check(client: httpx.AsyncClient, **asked: Any) -> Any:
    response = await client.post(CHECKS, json=asked)
    assert response.status_code == 201, response.text
    return response.json()


async def read(client: httpx.AsyncClient, check: Any) -> Any:
    return (await client.get(check["update_url"])).json()


async def test_check_is_created_as_documented(client: httpx.AsyncClient) -> None:
    check = await create_check(client, **BACKUPS)
    code = check["uuid"]
    url = f"http://127.0.0.1/api/v3/checks/{code}"
    assert check == {
        "name": "Backups",
        "slug": "backups",
        "tags": "prod www",
        "desc": "",
        "grace": 60,
        "n_pings": 0,
        "status": "new",
        "started": False,
        "last_ping": None,
        "next_ping": None,
        "manual_resume": True,
        "methods": "",
        "subject": "",
        "subject_fail": "",
        "start_kw": "",
        "success_kw": "",
        "failure_kw": "",
        "filter_subject": False,
        "filter_body": False,
        "filter_http_body": False,
        "filter_default_fail": False,
        "uuid": code,
        "ping_url": f"http://127.0.0.1/ping/{code}",
        "update_url": url,
        "pause_url": f"{url}/pause",
        "resume_url": f"{url}/resume",
        "channels": "",
        "timeout": 3600,
    }
    for path in (url, f"{url}/"):
        assert (await client.get(path)).json() == check
    assert (await client.get(CHECKS[:-1])).json() == {"checks": [check]}


async def test_check_is_stored_as_a_regular_heartbeat_job(client: httpx.AsyncClient) -> None:
    await create_check(
        client,
        name="Database Backup",
        slug="db",
        desc="Runs ~/db-backup.sh\nat night",
        tags="production db:main db:copy",
        schedule="15 5 * * *",
        tz="Europe/Riga",
        channels="*",
    )
    job = (await client.get("/api/v1/jobs/default/db")).json()["data"]
    assert job["enabled"]
    assert (job["schedule"], job["timezone"]) == ("15 5 * * *", "Europe/Riga")
    assert job["description"] == "Database Backup\nRuns ~/db-backup.sh\nat night"
    assert job["tags"] == {"production": "", "db": "main", "db:copy": ""}
    assert job["dispatch"]["heartbeat"] == {
        "grace": "1h",
        "longest": "1h",
        "shortest": "",
        "key": "",
        "resume_on_ping": False,
    }


async def test_update_keeps_omitted_fields(client: httpx.AsyncClient) -> None:
    check = await create_check(
        client, name="Backups", slug="db", desc="Nightly", schedule="15 5 * * *"
    )
    for change in (
        {"grace": 120},
        {"desc": "", "tags": "a:1 b"},
        {"name": "db"},
        {"desc": "Daily"},
        {"slug": "database"},
        {"tz": "Asia/Tokyo"},
        {},
    ):
        response = await client.post(check["update_url"], json=change)
        assert response.status_code == 200, response.text
        check |= change
        assert response.json() == check
    response = await client.post(check["update_url"], json={"timeout": 300})
    assert response.json()["timeout"] == 300
    assert "schedule" not in response.json()


async def test_heartbeat_job_is_listed_as_a_check(client: httpx.AsyncClient) -> None:
    for namespace in ("default", "ops"):
        job = {"name": "nightly", "namespace": namespace, "schedule": "@daily", "enabled": True}
        options = {"key": UNUSED_UUID} if namespace == "default" else {}
        job |= {"dispatch": {"type": "heartbeat", "heartbeat": options}}
        job |= {"tags": {"team": "data"}}
        assert (await client.post("/api/v1/jobs", json=job)).status_code == 201
        if namespace == "default":
            (check,) = (await client.get(CHECKS)).json()["checks"]
    assert (check["uuid"], check["name"], check["tags"]) == (UNUSED_UUID, "nightly", "team:data")
    assert len((await client.get(CHECKS)).json()["checks"]) == 1


async def test_checks_are_found_by_all_their_tags_and_by_slug(client: httpx.AsyncClient) -> None:
    for name, tags in (("one", "foo bar"), ("two", "foo"), ("three", "env:prod")):
        await create_check(client, name=name, tags=tags)

    async def found(query: str) -> list[str]:
        checks = (await client.get(f"{CHECKS}?{query}")).json()["checks"]
        return sorted(check["slug"] for check in checks)

    assert await found("tag=foo") == ["one", "two"]
    assert await found("tag=foo&tag=bar") == ["one"]
    assert await found("tag=env:prod") == ["three"]
    assert await found("slug=two&whatever=1") == ["two"]
    assert await found("slug=four") == []


async def test_unique_updates_an_existing_check(client: httpx.AsyncClient) -> None:
    first = await create_check(client, name="Backups", unique=["name"])
    body = {"name": "Backups", "tags": "prod", "unique": ["name"]}
    repeated = await client.post(CHECKS, json=body)
    assert (repeated.status_code, repeated.json()) == (200, first | {"tags": "prod"})
    for field, value in (
        ("slug", "backups"),
        ("tags", "prod"),
        ("timeout", 86400),
        ("grace", 3600),
    ):
        same = await client.post(CHECKS, json={field: value, "unique": [field]})
        assert same.status_code == 200, field
    distinct = await create_check(client, name="Backups", unique=["name", "slug"])
    assert distinct["slug"] == "backups-2"


async def test_equal_names_get_slugs_of_their_own(client: httpx.AsyncClient) -> None:
    checks = await asyncio.gather(*(create_check(client) for _ in range(4)))
    assert sorted(check["slug"] for check in checks) == ["check", "check-2", "check-3", "check-4"]
    conflict = await client.post(CHECKS, json={"slug": "check"})
    assert conflict.status_code == 409
    assert "taken" in conflict.json()["error"]


async def test_pings_are_counted_and_listed(client: httpx.AsyncClient) -> None:
    check = await create_check(client, **BACKUPS)
    await client.get(f"{check['ping_url']}/start")
    begun = await read(client, check)
    assert (begun["started"], begun["n_pings"], begun["status"]) == (True, 1, "new")
    await client.post(check["ping_url"], content=b"42 files")
    up = await read(client, check)
    assert (up["started"], up["n_pings"], up["status"], up["last_duration"]) == (False, 2, "up", 0)
    assert up["last_ping"].endswith("+00:00")
    assert up["next_ping"] > up["last_ping"]
    await client.get(f"{check['ping_url']}/1")
    down = await read(client, check)
    assert (down["status"], down["next_ping"], "last_duration" in down) == ("down", None, False)

    pings = (await client.get(f"{check['update_url']}/pings/")).json()["pings"]
    assert [(ping["n"], ping["type"]) for ping in pings] == [
        (3, "fail"),
        (2, "success"),
        (1, "start"),
    ]
    assert 0 < pings[1]["duration"] < 60
    assert (await client.get(pings[1]["body_url"])).text == "42 files"
    assert pings[0]["body_url"] is None
    assert (await client.get(f"{check['update_url']}/pings/1/body")).status_code == 404

    flips = (await client.get(f"{check['update_url']}/flips/")).json()["flips"]
    assert [flip["up"] for flip in flips] == [0, 1]
    for query, count in (("seconds=3600", 2), ("start=1592214380", 2), ("end=1592217980", 0)):
        response = await client.get(f"{check['update_url']}/flips/?{query}")
        assert len(response.json()["flips"]) == count, query
    assert (await client.get(f"{check['update_url']}/flips/?start=-1")).status_code == 400


async def test_check_without_a_timely_ping_is_late_and_then_down(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    check = await create_check(client, **BACKUPS)
    await client.get(check["ping_url"])
    (job,) = api_node.store.view.jobs()
    due = api_node.store.view.next_us(job.id)
    assert due is not None
    monkeypatch.setattr(api_node.clock, "now_us", lambda: due + SECOND_US)
    assert (await read(client, check))["status"] == "grace"
    miss(api_node, job.id, due)
    assert (await read(client, check))["status"] == "down"
    flips = (await client.get(f"{check['update_url']}/flips/")).json()["flips"]
    assert [flip["up"] for flip in flips] == [0, 1]
    assert len((await client.get(f"{check['update_url']}/pings/")).json()["pings"]) == 1


def miss(api_node: ApiNode, job_id: str, due: Instant) -> None:
    job = api_node.store.view.job(job_id)
    assert job is not None
    reason = "missed: no ping came within 1m"
    skip = Skip(job_id, job.generation, due, due, 1, due + 3600 * SECOND_US, reason)
    api_node.store.apply(StartExecutions(epoch=api_node.store.view.epoch, skips=(skip,)))


async def test_a_check_is_paused_resumed_and_deleted(client: httpx.AsyncClient) -> None:
    check = await create_check(client, **BACKUPS)
    assert (await client.post(check["resume_url"])).status_code == 409
    paused = await client.post(check["pause_url"], content=b"")
    assert paused.json() == check | {"status": "paused"}
    await client.get(check["ping_url"])
    assert (await read(client, check))["status"] == "paused"
    resumed = await client.post(check["resume_url"], json={"api_key": "your-api-key"})
    assert resumed.json()["status"] == "up"
    deleted = await client.delete(check["update_url"])
    assert (deleted.status_code, deleted.json()["name"]) == (200, "Backups")
    assert (await client.get(check["update_url"])).status_code == 404


@pytest.mark.parametrize(
    ("asked", "said"),
    [
        ({"timeout": 59}, "timeout: "),
        ({"timeout": "3600"}, "timeout: "),
        ({"name": None}, "name: "),
        ({"slug": "Not A Slug"}, "slug: "),
        ({"unique": ["status"]}, "unique"),
        ({"unique": "name"}, "unique"),
        ({"tz": "not-a-timezone", "schedule": "* * * * *"}, "timezone: "),
        ({"schedule": "99 * * * *"}, "schedule: "),
        ({"schedule": "*-*~1 12:00"}, "schedule: has 2 fields (five fields"),
        ({"methods": "POST"}, "methods: 'POST' is not supported"),
        ({"success_kw": "SUCCESS"}, "success_kw: 'SUCCESS' is not supported"),
        ({"filter_subject": True}, "filter_subject: True is not supported"),
        ({"channels": "Email to Alice"}, "alert rules decide who is notified"),
    ],
)
async def test_invalid_check_returns_a_one_line_error(
    client: httpx.AsyncClient, asked: dict[str, Any], said: str
) -> None:
    refused = await client.post(CHECKS, json=asked)
    assert refused.status_code == 400
    assert said in refused.json()["error"]


async def test_all_errors_have_the_same_format(client: httpx.AsyncClient) -> None:
    for method, path, status in (
        ("GET", f"{CHECKS}{UNUSED_UUID}", 404),
        ("POST", f"{CHECKS}{UNUSED_UUID}/pause", 404),
        ("GET", f"{CHECKS}not-an-uuid", 404),
        ("GET", f"{CHECKS}{UNUSED_UUID}/pause", 405),
        ("GET", "/api/v3/badges/", 404),
    ):
        response = await client.request(method, path)
        assert (response.status_code, list(response.json())) == (status, ["error"]), path
    broken = await client.post(CHECKS, content=b"this is not json")
    assert (broken.status_code, list(broken.json())) == (400, ["error"])
    assert (await client.head(f"{CHECKS}{UNUSED_UUID}")).status_code == 404


async def test_channels_are_listed(client: httpx.AsyncClient) -> None:
    assert (await client.get("/api/v3/channels/")).json() == {"channels": []}
    mail = {"name": "ops", "address": "smtp://mail.example.com?to=ops@example.com"}
    assert (await client.post("/api/v1/channels", json=mail)).status_code == 201
    (channel,) = (await client.get("/api/v3/channels")).json()["channels"]
    assert (channel["name"], channel["kind"], len(channel["id"])) == ("ops", "email", 36)


async def test_api_key_is_accepted_in_the_header_or_the_body(tmp_path: Path) -> None:
    auth = {"type": "api_key", "keys": [{"name": "ops", "key": "k" * 32}]}
    config = load_config(None, {"cluster": {"data_dir": str(tmp_path)}, "auth": auth})
    async with scratch_api_node(tmp_path, config) as (api_node, client):
        for body in (BACKUPS, BACKUPS | {"api_key": "x" * 32}, [], {"api_key": ["k" * 32]}):
            refused = await client.post(CHECKS, json=body)
            assert (refused.status_code, list(refused.json())) == (401, ["error"])
        assert (await client.get(CHECKS)).status_code == 401
        assert (await client.get("/api/v3/status/")).text == "OK"
        check = await create_check(client, **BACKUPS, api_key="k" * 32)
        response = await client.get(CHECKS, headers={"X-Api-Key": "k" * 32})
        assert response.json() == {"checks": [check]}
        assert api_node.store.view.jobs()[0].updated_by == "ops"
        api_node.store.is_ready = False
        assert (await client.get("/api/v3/status")).status_code == 503


@pytest.mark.parametrize(
    ("ending", "status", "is_started"),
    sampled(
        [
            ("", "up", False),
            (f"?rid={UNUSED_UUID.upper()}", "up", False),
            ("/fail?rid=other", "down", False),
            ("?rid=other", "up", True),
        ],
        quick=2,
    ),
)
async def test_pings_end_the_started_state_as_in_healthchecks(
    client: httpx.AsyncClient, ending: str, status: str, is_started: bool
) -> None:
    check = await create_check(client, **BACKUPS)
    await client.get(f"{check['ping_url']}/start?rid={UNUSED_UUID}")
    response = await client.get(check["ping_url"] + ending)
    assert "no-store" in response.headers["cache-control"]
    check = await read(client, check)
    assert (check["status"], check["started"]) == (status, is_started)


@pytest.mark.parametrize(("manual_resume", "status"), [(False, "up"), (True, "paused")])
async def test_manual_resume_decides_whether_a_ping_resumes_a_check(
    client: httpx.AsyncClient, manual_resume: bool, status: str
) -> None:
    check = await create_check(client, **BACKUPS, manual_resume=manual_resume)
    updated = await client.post(check["update_url"], json={"grace": 120})
    assert updated.json()["manual_resume"] is manual_resume
    await client.post(check["pause_url"])
    await client.get(f"{check['ping_url']}/log")
    assert (await read(client, check))["status"] == "paused"
    await client.get(check["ping_url"])
    assert (await read(client, check))["status"] == status


def test_resuming_on_a_ping_needs_the_permission_to_enable() -> None:
    dispatch = {"type": "heartbeat", "heartbeat": {"resume_on_ping": True}}
    spec, _ = parse_job({"name": "backup", "schedule": "@daily", "dispatch": dispatch})
    assert [need.permission for need in target_needs(spec)] == ["job:enable"]
    assert not list(target_needs(spec, before=spec))


@pytest.mark.parametrize(("version", "status"), sampled([(1, "started"), (2, "new")], quick=1))
async def test_earlier_api_versions_are_served(
    client: httpx.AsyncClient, version: int, status: str
) -> None:
    root = f"/api/v{version}"
    check = (await client.post(f"{root}/checks/", json=BACKUPS)).json()
    assert check["update_url"] == f"http://127.0.0.1{root}/checks/{check['uuid']}"
    assert check["uuid"] not in redacted_path({"path": f"{root}/checks/{check['uuid']}"})
    await client.get(f"{check['ping_url']}/start")
    (listed,) = (await client.get(f"{root}/checks/?slug=")).json()["checks"]
    assert listed["status"] == status
    assert (await client.get(f"{root}/channels/")).json() == {"channels": []}
    assert (await client.get(f"{root}/status/")).text == "OK"
    assert "data" in (await client.get("/api/v1/channels")).json(), "Chronos's own route"
