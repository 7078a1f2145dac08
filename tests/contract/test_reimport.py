"""Importing again applies changes at the source and preserves edits made in Chronos."""

from __future__ import annotations

import random
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from tests.kit.api_node import ApiNode, open_api_node

CRONTAB = "0 2 * * * /srv/backup.sh\n*/5 * * * * /srv/poll.sh\n30 6 * * 1 /srv/report.sh --all\n"
CALL = "0 6 * * * curl -fsS -u bob:{} https://example.org/report\n"


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    async with open_api_node(tmp_path) as opened:
        yield opened


async def run_import(client: httpx.AsyncClient, text: str, **params: Any) -> dict[str, Any]:
    location = {} if "host" in params else {"here": "true"}
    response = await client.post(
        "/api/v1/imports/crontab", content=text.encode(), params=location | params
    )
    assert response.status_code == 200, response.text
    report: dict[str, Any] = response.json()["data"]
    return report


def outcomes(report: dict[str, Any]) -> dict[str, str]:
    return {str(item["job"]).rpartition("/")[2]: item["outcome"] for item in report["items"]}


async def job(client: httpx.AsyncClient, name: str) -> dict[str, Any]:
    document: dict[str, Any] = (await client.get(f"/api/v1/jobs/default/{name}")).json()["data"]
    return document


async def edit(client: httpx.AsyncClient, name: str, **fields: Any) -> None:
    response = await client.patch(f"/api/v1/jobs/default/{name}", json=fields)
    assert response.status_code == 200, response.text


@pytest.mark.slow
async def test_source_changes_are_applied_and_local_edits_are_preserved(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    await run_import(client, CRONTAB)
    await edit(client, "backup.sh-1", timeout="2h", tags={"team": "db"})
    await edit(client, "poll.sh-2", schedule="*/10 * * * *")
    await client.post("/api/v1/jobs/default/backup.sh-1/enable")
    text = (
        "# moved down\n0 3 * * * /srv/backup.sh\n*/7 * * * * /srv/poll.sh\n0 9 * * * /srv/new.sh\n"
    )
    dry = await run_import(client, text, dry_run="true")
    assert (await job(client, "backup.sh-1"))["schedule"] == "0 2 * * *"
    done = await run_import(client, text)
    assert [item | {"job_id": None} for item in dry["items"]] == [
        item | {"job_id": None} for item in done["items"]
    ]
    assert outcomes(done) == {
        "backup.sh-1": "changed",
        "poll.sh-2": "conflict",
        "new.sh-4": "equal",
        "report.sh-3": "gone",
    }
    # the conflicting job's source line is updated too
    assert (done["created"], done["updated"]) == (1, 2)
    moved = await job(client, "backup.sh-1")
    assert (moved["schedule"], moved["timeout"], moved["enabled"]) == ("0 3 * * *", "2h", True)
    assert moved["tags"]["team"] == "db"
    (conflict,) = done["items"][1]["conflicts"]
    assert conflict == {"field": "schedule", "here": "*/10 * * * *", "there": "*/7 * * * *"}
    assert (await job(client, "poll.sh-2"))["schedule"] == "*/10 * * * *"
    assert (await job(client, "report.sh-3"))["schedule"] == "30 6 * * 1"

    repeated = await run_import(client, text)
    assert outcomes(repeated) == outcomes(done) | {"backup.sh-1": "known", "new.sh-4": "known"}
    assert (repeated["created"], repeated["updated"]) == (0, 0)
    forced = await run_import(client, text, overwrite="true")
    assert outcomes(forced)["poll.sh-2"] == "changed"
    assert (await job(client, "poll.sh-2"))["schedule"] == "*/7 * * * *"
    last = await run_import(client, text.replace("*/7", "*/8"))
    assert outcomes(last)["poll.sh-2"] == "changed"


async def test_an_identical_line_from_another_host_is_a_separate_job(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    for host, text in (("db1", CRONTAB), ("db2", CRONTAB), ("db3", CRONTAB.replace("0 2", "0 4"))):
        report = await run_import(client, text, host=host)
        assert [item["outcome"] for item in report["items"]] == ["equal"] * 3
    repeated = await run_import(client, CRONTAB.replace("0 2", "0 3"), host="db2")
    assert outcomes(repeated) == {
        "backup.sh-1-db2": "changed",
        "poll.sh-2-db2": "known",
        "report.sh-3-db2": "known",
    }
    jobs = [await job(client, f"backup.sh-1{end}") for end in ("", "-db2", "-db3")]
    assert [document["schedule"] for document in jobs] == ["0 2 * * *", "0 3 * * *", "0 4 * * *"]
    hosts = [document["dispatch"]["command"]["labels"]["host"] for document in jobs]
    assert hosts == ["db1", "db2", "db3"]


async def test_a_password_changed_at_the_source_is_applied_and_never_shown(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    await run_import(client, CALL.format("old-one"), direct=True)
    report = await run_import(client, CALL.format("new-one"), direct=True)
    assert [item["outcome"] for item in report["items"]] == ["changed"]
    assert "-one" not in str(report)
    (stored,) = api_node.store.view.jobs()
    assert stored.spec.webhook.auth is not None
    assert stored.spec.webhook.auth.password == "new-one"
    await edit(client, stored.name, timeout="1m")
    report = await run_import(client, CALL.format("third-one"), direct=True)
    assert [item["outcome"] for item in report["items"]] == ["conflict"]


async def test_a_secret_rotated_in_chronos_is_not_reverted(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    text = "PGPASSWORD=hunter2\n0 2 * * * /srv/backup.sh\n"
    await run_import(client, text)
    (secret,) = (await client.get("/api/v1/secrets")).json()["data"]["secrets"]
    name = secret["name"]
    renewed = {"name": name, "value": "renewed"}
    assert (await client.put(f"/api/v1/secrets/default/{name}", json=renewed)).status_code == 200
    report = await run_import(client, text.replace("0 2", "0 3"))
    (item,) = report["items"]
    assert [conflict["field"] for conflict in item["conflicts"]] == [f"secret.{name}"]
    document = await job(client, "backup.sh-2")
    assert document["schedule"] == "0 3 * * *"
    assert document["dispatch"]["command"]["env"] == {"PGPASSWORD": f"${{secret:{name}}}"}
    assert len((await client.get("/api/v1/secrets")).json()["data"]["secrets"]) == 1


async def test_edits_on_both_sides_lose_nothing(
    size, pair: tuple[ApiNode, httpx.AsyncClient]
) -> None:
    _, client = pair
    drawn = random.Random(7)  # seeded for reproducibility
    source, timeout = {"hour": 2, "level": 0}, "24h"
    line = "0 {hour} * * * /srv/backup.sh --level {level}\n"
    for _ in range(size(quick=4, full=40)):
        report = await run_import(client, line.format(**source))
        document = await job(client, "backup.sh-1")
        assert len(report["items"]) == 1
        assert document["schedule"] == f"0 {source['hour']} * * *"
        assert document["dispatch"]["command"]["run"] == f"/srv/backup.sh --level {source['level']}"
        assert document["timeout"] == timeout
        if drawn.random() < 0.5:
            timeout = f"{drawn.randint(1, 23)}h"
            await edit(client, "backup.sh-1", timeout=timeout)
        if drawn.random() < 0.7:
            source[drawn.choice(["hour", "level"])] = drawn.randint(0, 23)
