"""Tests that imports extract secrets without overwriting existing ones."""

from __future__ import annotations

from pathlib import Path

import httpx

from app.features.imports.importers.secrets import ExtractedSecrets
from tests.kit.api_node import scratch_api_node

LINES = "PGPASSWORD={}\n0 3 * * * pg_dump shop\n"


def test_equal_values_are_stored_once() -> None:
    secrets = ExtractedSecrets()
    references = [secrets.store("PG_PASSWORD", value) for value in ("a", "b", "a")]
    assert references == [
        "${secret:pg-password}",
        "${secret:pg-password-2}",
        "${secret:pg-password}",
    ]


async def imported(client: httpx.AsyncClient, password: str) -> str:
    response = await client.post(
        "/api/v1/imports/crontab?here=true", content=LINES.format(password).encode()
    )
    (item,) = response.json()["data"]["items"]
    assert password not in response.text
    return str(item["notes"])


async def test_an_existing_secret_is_not_overwritten(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path) as (_, client):
        existing = {"name": "pgpassword", "value": "mine"}
        assert (await client.post("/api/v1/secrets", json=existing)).status_code == 201
        assert "as pgpassword-2" in await imported(client, "theirs")
        secrets = (await client.get("/api/v1/secrets")).json()["data"]["secrets"]
        assert [secret["name"] for secret in secrets] == ["pgpassword", "pgpassword-2"]
        job = (await client.get("/api/v1/jobs")).json()["data"]["jobs"][0]
        assert job["dispatch"]["command"]["env"] == {"PGPASSWORD": "${secret:pgpassword-2}"}
