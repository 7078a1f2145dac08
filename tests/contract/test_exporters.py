"""Round trips of jobs through every export format and its importer."""

from __future__ import annotations

import subprocess
from collections.abc import AsyncIterator, Iterable
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.config.load import load_config
from app.features.imports.exporters.exporter import exporters
from app.features.imports.importers.crontab.lines import split_percent
from engine.core.clock import SECOND_US, SystemClock, rfc3339
from tests.kit.api_node import ApiNode, open_api_node

MINUTE = len("2027-01-01T12:00")
CONNECTION = {"name": "cluster", "url": "https://127.0.0.1:1", "password": "token"}


def command(run: str, **options: Any) -> dict[str, Any]:
    return {"dispatch": {"type": "command", "command": {"run": run, "user": "root", **options}}}


IMAGE = {"connection": "cluster", "image": "busybox", "args": ["date"], "env": {"A": "1"}}
JOBS: list[dict[str, Any]] = [
    {
        "name": "dump",
        "schedule": "30 2 * * 1-5",
        "timezone": "Europe/Berlin",
        **command("pg_dump shop | gzip > /srv/$(date +%F).gz", user="postgres", env={"B": "a b"}),
    },
    {"name": "lines", "schedule": "@daily", **command("set -e\ndate\nid", directory="/srv")},
    {
        "name": "call",
        "schedule": "0 6 ? * 2-6 *",
        "dialect": "aws",
        "webhook": {"url": "https://example.org/run?a=1", "method": "POST", "body": "it's"},
    },
    {"name": "often", "schedule": "@every 15m", "webhook": {"url": "https://example.org/often"}},
    {
        "name": "pod",
        "schedule": "*/20 * * * *",
        "dialect": "kubernetes",
        "dst": "both",
        "dispatch": {"type": "kubernetes", "kubernetes": IMAGE},
    },
    {"name": "last", "schedule": "0 0 L * *", "webhook": {"url": "https://example.org/last"}},
    {
        "name": "queued",
        "schedule": "@daily",
        "concurrency": "queue",
        "webhook": {"url": "https://example.org/q"},
    },
    {
        "name": "two",
        "schedule": "0 9 * * 1; 30 7 * * 2",
        "webhook": {"url": "https://example.org/2"},
    },
    {"name": "by-hand", "schedule": "@manually", "webhook": {"url": "https://example.org/x"}},
    {"name": "boot", "schedule": "@reboot", **command("/srv/warm-cache.sh")},
]
LEFT_OUT = {
    "crontab": {"last", "by-hand", "queued", "two", "pod"},
    "kubernetes": {"last", "by-hand", "queued", "two", "dump", "lines", "boot"},
}
READ_WITH = {"crontab": {"here": "true"}, "kubernetes": {"connection": "default/cluster"}}


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    async with open_api_node(tmp_path, clock=SystemClock()) as opened:
        yield opened


@pytest.mark.slow
@pytest.mark.parametrize("form", exporters.names())
async def test_reimported_jobs_fire_at_the_same_times(
    pair: tuple[ApiNode, httpx.AsyncClient], form: str
) -> None:
    _, client = pair
    assert (await client.post("/api/v1/connections", json=CONNECTION)).status_code == 201
    created = await client.post(
        "/api/v1/jobs/batch", json={"jobs": [job | {"enabled": True} for job in JOBS]}
    )
    assert created.status_code == 201, created.text
    response = await client.get(f"/api/v1/exports/{form}")
    assert response.status_code == 200
    for job in JOBS:
        assert f"default/{job['name']}" in response.text
    assert response.text.count("is left out: ") == len(LEFT_OUT[form])

    read = await client.post(
        f"/api/v1/imports/{form}",
        content=response.content,
        params={"namespace": "back", **READ_WITH[form]},
    )
    assert read.status_code == 200, read.text
    items = read.json()["data"]["items"]
    exported = [job["name"] for job in JOBS if job["name"] not in LEFT_OUT[form]]
    assert len(items) == len(exported)
    for item in items:
        differences = [text for text in item["differs"] if "CRON_TZ" not in text]
        assert len(differences) == ("@reboot" in item["name"]), item
    expected = []
    for name in exported:
        preview = (await client.get(f"/api/v1/jobs/default/{name}/next?count=5")).json()["data"]
        expected.append([fire["utc"] for fire in preview["next"]])
    assert later_minutes(item["next"] for item in items) == later_minutes(expected)


async def test_a_distant_end_date_is_reported(tmp_path: Path) -> None:
    job = {"name": "ends", "schedule": "@daily", "ends_at": "2099-01-01T00:00:00Z"}
    job["webhook"] = {"url": "https://example.org/"}
    async with open_api_node(tmp_path) as (_, client):
        await client.post("/api/v1/jobs", json=job)
        response = await client.get("/api/v1/exports/crontab")
    assert "ends_at is not supported" in response.text


async def test_a_crontab_mails_only_a_jobs_own_output_to_its_recipients(tmp_path: Path) -> None:
    flags = {
        "cluster": {"data_dir": str(tmp_path)},
        "dispatcher": {"commands": {"modes": ["host"]}},
    }
    async with open_api_node(tmp_path, load_config(None, flags)) as (_, client):
        for name, mail in (("a", False), ("b", "ops@example.org"), ("c", False)):
            job = {"name": name, "schedule": "@daily", "mail_output": mail, **command(name)}
            (await client.post("/api/v1/jobs", json=job | {"enabled": True})).raise_for_status()
        lines = (await client.get("/api/v1/exports/crontab")).text.splitlines()
    ends = [line.split()[-1] for line in lines if line.startswith(("0 ", "@", "MAILTO"))]
    assert ends == ["a", "MAILTO=ops@example.org", "b", "MAILTO=root", "c"]


def later_minutes(fires: Iterable[list[str]]) -> list[list[str]]:
    """Return each job's next three fire times, starting after the coming minute.

    Earlier ones may differ, because these formats cannot express seconds.
    """
    soon = str(rfc3339(SystemClock().now_us() + 60 * SECOND_US))[:MINUTE]
    minutes = ([moment[:MINUTE] for moment in times] for times in fires)
    return sorted([moment for moment in times if moment > soon][:3] for times in minutes)


def output_under_cron(text: str) -> str:
    run, stdin = split_percent(text)
    return subprocess.check_output(["/bin/sh", "-c", run], input=stdin or "", text=True)


async def test_an_exported_command_keeps_its_input_and_environment(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    cases = [
        (command("cat", input="line one\nline two\n"), "line one\nline two\n"),
        (command("cat # all of it", input="100%"), "100%"),
        (command("cat", input=r"a\\b \% ${!env:A}"), r"a\\b \% ${env:A}"),
        (command('printf %s "$A"', env={"A": "one\n${two}"}), "one\n${two}"),
        (command("echo a\necho b", directory="/"), "a\nb\n"),
    ]
    jobs = [
        {"name": f"j{number}", "schedule": "0 2 * * *", "enabled": True, **target}
        for number, (target, _) in enumerate(cases)
    ]
    assert (await client.post("/api/v1/jobs/batch", json={"jobs": jobs})).status_code == 201
    export = (await client.get("/api/v1/exports/crontab")).text
    lines = [line for line in export.splitlines() if line.startswith("0 2 * * * root ")]
    for line, (_, expected) in zip(lines, cases, strict=True):
        assert output_under_cron(line.removeprefix("0 2 * * * root ")) == expected
    assert export.count("is in Base64") == len(cases) - 1


async def test_a_command_without_a_user_is_not_given_to_root(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    job = {"name": "a", "schedule": "@daily", "command": "/srv/report"}
    (await client.post("/api/v1/jobs", json=job)).raise_for_status()
    export = (await client.get("/api/v1/exports/crontab")).text
    assert "is left out: it names no user" in export
    assert "/srv/report" not in export


async def test_kubernetes_export_quotes_strings_that_a_parser_could_retype(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    texts = ["1e3", "y", "N", "0o17", "089", "0X1F", "-.5", "+1_0e3", "-_1", "2027-1-2", "~"]
    options = IMAGE | {"args": texts, "env": {"Y": "n"}}
    dispatch = {"type": "kubernetes", "kubernetes": options}
    job = {"name": "pod", "schedule": "0 2 * * *", "dispatch": dispatch}
    assert (await client.post("/api/v1/connections", json=CONNECTION)).status_code == 201
    assert (await client.post("/api/v1/jobs", json=job)).status_code == 201
    export = (await client.get("/api/v1/exports/kubernetes")).text
    expected = {*(f"- '{text}'" for text in texts), "- name: 'Y'", "value: 'n'", "image: busybox"}
    assert expected <= {line.strip() for line in export.splitlines()}


async def test_exported_curl_follows_redirects_if_the_job_does(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    cases = [
        (False, "GET", "", "-X GET"),
        (True, "GET", "", "-L -X GET"),
        (True, "POST", "", "-L --data-raw ''"),
        (True, "POST", "a", "-L --data-raw a"),
        (True, "PUT", "a", "-L --post301 --post302 -X PUT --data-raw a"),
    ]
    jobs = []
    for number, (follows, method, body, _) in enumerate(cases):
        url = f"https://example.org/{number}"
        webhook = {"url": url, "method": method, "body": body, "follow_redirects": follows}
        jobs.append({"name": f"j{number}", "schedule": "0 2 * * *", "webhook": webhook})
    assert (await client.post("/api/v1/jobs/batch", json={"jobs": jobs})).status_code == 201
    export = (await client.get("/api/v1/exports/crontab")).text
    for number, (*_, arguments) in enumerate(cases):
        assert f"curl -fsS -m 300 {arguments} https://example.org/{number} " in export


async def test_an_unknown_export_format_is_not_found(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    response = await pair[1].get("/api/v1/exports/quartz")
    assert response.status_code == 404
    assert "one of crontab, kubernetes" in response.text
