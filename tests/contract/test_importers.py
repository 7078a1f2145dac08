"""Contract tests that every registered importer must pass."""

from __future__ import annotations

import re
from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest

from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import ImportOptions, importers
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import ExistingJobs, plan_import, read_source_jobs
from engine.core import limits
from engine.core.errors import InvalidDocument
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.features.importers import DATA, create_connections, run_import, sample_of

pytestmark = pytest.mark.slow

NAMES = importers.names()
MANY = 300
VALUES = 25
NOW = 1_800_000_000_000_000


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    async with open_api_node(tmp_path) as opened:
        yield opened


@pytest.mark.parametrize("name", NAMES)
async def test_every_source_job_has_an_outcome(
    pair: tuple[ApiNode, httpx.AsyncClient], name: str
) -> None:
    api_node, client = pair
    sample = sample_of(name)
    await create_connections(client, sample)
    data = (DATA / sample.SAMPLE).read_bytes()
    dry = await run_import(client, name, data, dry_run="true")
    assert {item["name"]: item["outcome"] for item in dry["items"]} == sample.OUTCOMES
    for item in dry["items"]:
        detail = item["reason"] if item["outcome"] == "refused" else item["job"]
        assert detail
        assert bool(item["differs"]) == (item["outcome"] == "differs")
        assert item["next_there"] in ([], item["next"]) or item["differs"]
    assert len(api_node.store.view.jobs()) == 0
    first = await run_import(client, name, data)
    accepted = sum(outcome != "refused" for outcome in sample.OUTCOMES.values())
    assert first["created"] == len(api_node.store.view.jobs()) == accepted
    second = await run_import(client, name, data)
    assert [item for item in second["items"] if item["differs"]] == []


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
async def test_importing_300_jobs_is_idempotent(
    pair: tuple[ApiNode, httpx.AsyncClient], name: str
) -> None:
    api_node, client = pair
    sample = sample_of(name)
    await create_connections(client, sample)
    data = sample.many(MANY).encode()
    first = await run_import(client, name, data)
    jobs = {item["name"]: item["job"] for item in first["items"]}
    assert first["created"] == len(jobs) == len(api_node.store.view.jobs()) == MANY
    assert not any(job.enabled for job in api_node.store.view.jobs())
    written = [(job.id, job.version) for job in api_node.store.view.jobs()]
    second = await run_import(client, name, data)
    assert {item["name"]: item["job"] for item in second["items"]} == jobs
    assert {item["outcome"] for item in second["items"]} == {"known"}
    assert [item for item in second["items"] if item["differs"]] == []
    assert second["created"] == 0
    assert [(job.id, job.version) for job in api_node.store.view.jobs()] == written
    job = api_node.store.view.jobs()[7]
    await client.patch(f"/api/v1/jobs/{job.id}", json={"timeout": "77s"})
    after = await run_import(client, name, data, overwrite="true")
    assert {item["outcome"] for item in after["items"]} == {"known"}
    assert [item["differs"] for item in after["items"] if item["differs"]] == [
        ["these edits made in Chronos are kept: timeout"]
    ]


@pytest.mark.parametrize("name", NAMES)
async def test_encoding_and_line_endings_do_not_affect_the_result(
    pair: tuple[ApiNode, httpx.AsyncClient], name: str
) -> None:
    _, client = pair
    text = (DATA / sample_of(name).SAMPLE).read_text(encoding="utf-8")
    plain = await run_import(client, name, text.encode(), dry_run="true", connection="", host="")
    for ends in ("\n", "\r\n"):
        for encoding in ("utf-8-sig", "utf-16"):
            data = text.replace("\n", ends).encode(encoding)
            result = await run_import(client, name, data, dry_run="true", connection="", host="")
            assert result["items"] == plain["items"]


@pytest.mark.parametrize("name", NAMES)
async def test_malformed_input_never_causes_a_server_error(
    pair: tuple[ApiNode, httpx.AsyncClient], name: str
) -> None:
    _, client = pair
    data = (DATA / sample_of(name).SAMPLE).read_bytes()
    broken = [data[: len(data) * part // 7] for part in range(7)]
    wrong = [b"[]", b"{}", b"null", b"[1]", b'{"items": [1, {}]}', b"%PDF-1.4", b"a: [", b"hello"]
    for content in (*broken, *wrong, b"\x1f\x8b\x08", b"PK\x03\x04x"):
        response = await client.post(
            f"/api/v1/imports/{name}", content=content, params={"dry_run": "true"}
        )
        assert response.status_code in (200, 400), (content[:40], response.text)
    response = await client.post(
        f"/api/v1/imports/{name}",
        content=b" " * (limits.IMPORT_SIZE.maximum + 1),
        params={"dry_run": "true"},
    )
    assert "limit of 8 MiB" in response.json()["error"]["message"]


@pytest.mark.parametrize("name", NAMES)
def test_a_value_of_an_unexpected_type_does_not_crash_the_import(name: str) -> None:
    importer, text = importers.get(name), (DATA / sample_of(name).SAMPLE).read_text("utf-8")
    values = sorted(set(re.findall(r"(?<=[:=] )[^\s{}\[\],]+|(?<=\":)[^\s{}\[\],]+", text)))
    options = ImportOptions(place=JobPlacement(connection="x"))
    for value in values[:: len(values) // VALUES + 1]:
        for replacement in ("null", "7", "[1]", '{"a": []}'):
            data = text.replace(value, replacement, 1).encode()
            try:
                source_jobs = read_source_jobs(
                    importer, [ImportFile(sample_of(name).SAMPLE, data)], options
                )
            except InvalidDocument:
                continue
            plan_import(
                name,
                source_jobs,
                namespace="default",
                enabled=False,
                present=ExistingJobs(),
                now=NOW,
            )
