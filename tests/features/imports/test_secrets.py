"""Secrets of an export are kept apart, and none of the cluster's is overwritten."""

from __future__ import annotations

from pathlib import Path

import httpx

from app.features.imports.importers.secrets import ExtractedSecrets
from tests.kit.door import open_door

LINES = "PGPASSWORD={}\n0 3 * * * pg_dump shop\n"


def test_the_same_value_is_kept_once() -> None:
    secrets = ExtractedSecrets()
    kept = [secrets.keep("PG_PASSWORD", value) for value in ("a", "b", "a")]
    assert kept == ["${secret:pg-password}", "${secret:pg-password-2}", "${secret:pg-password}"]


async def imported(client: httpx.AsyncClient, password: str) -> str:
    answer = await client.post(
        "/api/v1/imports/crontab?here=true", content=LINES.format(password).encode()
    )
    (item,) = answer.json()["data"]["items"]
    assert password not in answer.text
    return str(item["notes"])


async def test_a_secret_that_is_there_is_used_or_left_alone(tmp_path: Path) -> None:
    async with open_door(tmp_path) as (_, client):
        mine = {"name": "pgpassword", "value": "mine"}
        assert (await client.post("/api/v1/secrets", json=mine)).status_code == 201
        assert "as pgpassword-2" in await imported(client, "theirs")
        there = (await client.get("/api/v1/secrets")).json()["data"]["secrets"]
        assert [one["name"] for one in there] == ["pgpassword", "pgpassword-2"]
        job = (await client.get("/api/v1/jobs")).json()["data"]["jobs"][0]
        assert job["dispatch"]["command"]["env"] == {"PGPASSWORD": "${secret:pgpassword-2}"}
