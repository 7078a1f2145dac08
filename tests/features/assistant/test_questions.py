"""Tests for questions about history, whose results are compared with independently written SQL."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from itertools import product
from pathlib import Path
from random import Random
from typing import Any
from zoneinfo import ZoneInfo

import httpx
import pytest

from app.features.assistant.questions.catalog import Catalog
from app.features.assistant.questions.parts import UnclearQuestion
from app.features.assistant.questions.planner import plan_question
from app.features.assistant.questions.reading import describe
from app.features.assistant.questions.routing import topic_of
from app.node.current_jobs import CurrentJobs
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.features.questions import CATALOG, JOBS, NOW

PHRASES = Path(__file__).parents[2] / "data" / "phrases"
ERRORS = ("Disk full on /srv", "connection refused", "timed out after 30s", "can't lock 100%")
SHORT_NAMES = """WITH r AS (SELECT *, job_name AS job, namespace AS ns, scheduled_time AS t,
    scheduled_time::DATE AS day, duration_ms AS ms, status = 'failed' AS failed,
    status = 'success' AS ok FROM (SELECT * REPLACE (
        if(status = 'skipped', NULL, duration_ms) AS duration_ms,
        if(status <> 'skipped' AND trigger = 'schedule', lateness_ms, NULL) AS lateness_ms
    ) FROM executions)) """


def questions(name: str = "questions.tsv") -> list[list[str]]:
    lines = (PHRASES / name).read_text("utf-8").splitlines()
    return [line.split("\t") for line in lines if not line.startswith("#")]


def sample_runs() -> Iterator[dict[str, Any]]:
    random = Random(1)
    for name, (namespace, hours, seconds, failures) in JOBS.items():
        due = datetime(2024, 12, 1, 3, len(name), tzinfo=UTC)
        while hours and due < NOW:
            is_failed = random.random() < failures
            status = "failed" if is_failed else "success"
            if failures and not is_failed and random.random() < 0.06:
                status = random.choice(("skipped", "cancelled"))
            start = due + timedelta(seconds=random.expovariate(1 / 30))
            factor = 2 if name == "index-rebuild" and due.month == 3 else 1
            end = start + timedelta(seconds=factor * seconds * random.uniform(0.8, 1.2))
            yield {
                "job_name": name,
                "namespace": namespace,
                "scheduled_time": due.isoformat(),
                "started_at": start.isoformat(),
                "completed_at": end.isoformat(),
                "status": status,
                "attempts": random.choice((1, 1, 1, 2, 3)),
                "trigger": "manual" if random.random() < 0.1 else "schedule",
                "status_code": random.choice((500, 503)) if is_failed else 200,
                "error": random.choice(ERRORS) if is_failed else "",
            }
            due += timedelta(hours=hours)


async def load_history(
    api_node: ApiNode, client: httpx.AsyncClient, runs: list[dict[str, Any]]
) -> None:
    for name, (namespace, hours, *_) in JOBS.items():
        job = {"name": name, "namespace": namespace, "schedule": "@daily", "enabled": bool(hours)}
        tags = {"team": "data" if namespace == "default" else "web"}
        target = {"webhook": {"url": "https://example.com/run"}, "tags": tags}
        (await client.post("/api/v1/jobs", json=job | target)).raise_for_status()
    for start in range(0, len(runs), 500):
        batch = {"label": "old", "executions": runs[start : start + 500]}
        response = await client.post("/api/v1/history/import", json=batch)
        assert response.is_success, response.text
    assert api_node.history.wait_for(api_node.store.index, 60)
    api_node.history.set_jobs_source(CurrentJobs(api_node.store.view, api_node.clock))
    api_node.export()


async def rows_of(client: httpx.AsyncClient, sql: str) -> list[list[Any]]:
    response = await client.post("/api/v1/sql", json={"sql": sql, "limit": 10_000})
    assert response.status_code == 200, (sql, response.text)
    rows: list[list[Any]] = response.json()["data"]["rows"]
    return [[round(cell, 2) if isinstance(cell, float) else cell for cell in row] for row in rows]


def has_rows(actual: list[list[Any]], expected: list[list[Any]]) -> bool:
    """Return whether some of a result's columns hold exactly the expected rows."""
    if len(actual) != len(expected) or not expected:
        return False  # an empty reference would prove nothing

    def project(rows: list[list[Any]], columns: Any) -> list[tuple[Any, ...]]:
        projected = [tuple(row[column] for column in columns) for row in rows]
        return sorted(projected, key=lambda row: [(cell is None, cell) for cell in row])

    wanted = project(expected, range(len(expected[0])))
    return any(
        project(actual, columns) == [pytest.approx(row, abs=0.011) for row in wanted]
        for columns in product(range(len(actual[0])), repeat=len(expected[0]))
    )


async def test_each_question_has_the_reference_result_or_is_refused(
    api_node: ApiNode, client: httpx.AsyncClient, size
) -> None:
    await load_history(api_node, client, list(sample_runs()))
    wrong = []
    cases = [*questions(), *questions("question_logic.tsv")]
    for question, reference in cases[:: size(quick=40, full=1)]:
        try:
            sql = plan_question(question, NOW, CATALOG).sql()
        except UnclearQuestion as unclear:
            wrong += [] if reference == "?" else [f"{question}: {unclear}"]
            continue
        if reference == "?" or topic_of(question) == "job":
            wrong.append(f"{question}: {topic_of(question)}: {sql}")
        elif not has_rows(
            await rows_of(client, sql), await rows_of(client, SHORT_NAMES + reference)
        ):
            wrong.append(f"{question}: {sql}")
    assert not wrong, "\n".join(wrong)


@pytest.mark.slow
async def test_answers_count_empty_errors_local_days_and_jobs_that_no_longer_exist(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    runs = [
        {"job_name": "retired-job", "status": "failed", "error": error, "completed_at": moment}
        for error, moment in (
            ("", "2025-03-01T12:00:00Z"),
            ("Disk full", "2025-03-01T23:30:00Z"),
            ("Disk full", "2025-03-04T12:00:00Z"),
        )
    ]
    await load_history(api_node, client, runs)
    now = NOW.astimezone(ZoneInfo("Asia/Kolkata"))
    catalog = Catalog([("default", "backup"), ("default", "retired-job")])
    for question, expected in {
        "how many runs failed with no error": [[1]],
        "how many runs failed with an error": [[2]],
        "which days had no runs from 1 to 4 March": [["2025-03-03", 0]],
        "average runs per day from 1 to 6 March": [[0.5]],
        "did the last 3 runs of retired-job fail": [[True, 3, 3]],
        "did the last 4 runs of retired-job fail": [[False, 3, 3]],
        "did the last 3 runs of backup succeed": [[False, 0, 0]],
        "did all runs of backup succeed": [[False, 0]],
        "which jobs always failed in their last 4 runs": [],
        "jobs whose last 4 runs failed": [],
        "average runs per job": [[0.38]],  # seven current jobs, and the retired one
    }.items():
        assert await rows_of(client, plan_question(question, now, catalog).sql()) == expected


@pytest.mark.slow
async def test_the_route_explains_its_reading_and_knows_names_from_the_history(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    run = {"status": "failed", "error": "quota exceeded", "completed_at": "2025-03-01T23:30:00Z"}
    await load_history(api_node, client, [run | {"job_name": "retired-job"}])

    async def ask(question: str) -> Any:
        body = {"input": question, "timezone": "Asia/Tokyo"}
        response = await client.post("/api/v1/assistant/query", json=body)
        assert response.status_code == 200, response.text
        return response.json()["data"]

    statement = await ask("failures of retired-job\nwith quota exceeded per day")
    assert statement["sql"].startswith("-- failures of retired-job with quota exceeded per day\n")
    assert statement["reading"] == (
        'Number of failed runs of default/retired-job, with "quota exceeded" in the error, '
        "per day. Times are in Asia/Tokyo."
    )
    assert await rows_of(client, statement["sql"]) == [["2025-03-02", 1]]
    misspelt = await ask("how often did ledger-snyc fail?")
    assert (misspelt["sql"], misspelt["choices"]) == ("", ["ledger-sync"])
    assert (await ask("flapping jobs"))["query"] == "flapping-jobs"
    assert not (await ask("flapping jobs in 2024"))["sql"], "the saved query would ignore the year"


async def test_a_caller_learns_nothing_about_jobs_in_other_namespaces(tmp_path: Path) -> None:
    probes = (
        "did ledger-sync fail?",
        "did ledger-snyc fail?",
        "did finance/ledger-sync fail?",
        "who changed payments-sync?",
        "did retired-job fail?",
        "did feed-poll fail?",  # finance had a job with this name too
        "what failed in namespace finance?",
        "what failed in namespace finanse?",
        "how many runs failed with quota exceeded?",
    )
    run = {"status": "failed", "error": "quota exceeded", "completed_at": "2025-03-01T23:30:00Z"}
    hidden = [
        run | {"namespace": "finance", "job_name": name} for name in ("retired-job", "feed-poll")
    ]
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        client.headers.update(bearer(ADMIN))
        shop = await issue_key(client, "shop", ["viewer"], "shop")
        await load_history(api_node, client, hidden)

        async def ask(question: str, headers: dict[str, str]) -> Any:
            body = {"input": question}
            response = await client.post("/api/v1/assistant/query", json=body, headers=headers)
            return response.json()["data"]

        visible = Catalog([("shop", "report-build"), ("shop", "feed-poll")])
        for probe in probes:
            try:
                expected = describe(plan_question(probe, NOW, visible)), "", []
            except UnclearQuestion as unclear:
                expected = "", str(unclear), [*unclear.choices]
            statement = await ask(probe, shop)
            assert (statement["reading"], statement["message"], statement["choices"]) == expected
            assert not statement["message"] or statement != await ask(probe, bearer(ADMIN)), probe


async def test_an_overlong_question_is_not_also_reported_as_missing(
    client: httpx.AsyncClient,
) -> None:
    response = await client.post("/api/v1/assistant/query", json={"input": "jobs " * 2000})
    assert [problem["hint"] for problem in response.json()["error"]["details"]] == ["shorten it"]


def test_a_misspelt_name_is_compared_with_all_jobs() -> None:
    catalog = Catalog([*(("a", f"job-{number}") for number in range(10_000)), ("z", "ledger-sync")])
    assert catalog.unknown("job", "ledger-snyc").choices == ("ledger-sync",)


@pytest.mark.parametrize(
    "addition",
    ["on Tuesdays", "excluding old-export", "per trigger", "top 7", "p42", "not", "replayed"],
)
def test_an_added_phrase_changes_the_query_or_is_refused(addition: str, size) -> None:
    ignored = []
    for question, reference in list(questions())[:: size(quick=20, full=1)]:
        if reference != "?":
            before = plan_question(question, NOW, CATALOG).sql()
            with suppress(UnclearQuestion):
                if plan_question(f"{question} {addition}", NOW, CATALOG).sql() == before:
                    ignored.append(question)
    assert ignored == []


@pytest.mark.parametrize(
    ("question", "reading"),
    [
        ("the 5 longest runs of backup", "The 5 longest runs of default/backup."),
        (
            "did backup fail yesterday?",
            "Whether there are any failed runs of default/backup, finished on Tue 11 Mar 2025. "
            "Times are in UTC.",
        ),
        ("count faild runs", 'Number of failed runs. "faild" was read as "failed".'),
        (
            "average runs per week",
            "Average number of runs (except those that were skipped), per week, including weeks "
            "without runs (an incomplete one counts in full). Times are in UTC.",
        ),
        ("top 2 jobs by failures", "Number of failed runs, per job: only the 2 highest."),
        (
            "count failures excluding backup",
            "Number of failed runs (except those of default/backup).",
        ),
        ("which jobs never failed?", "Each job with no failed runs, including jobs without runs."),
        (
            "how many jobs failed more than 5 times",
            "Number of jobs where the number of failed runs is more than 5.",
        ),
        (
            "what percentage of failed runs were retried?",
            "Percentage of retried runs among failed runs.",
        ),
        ("which jobs tagged team:data are enabled?", "Enabled jobs tagged team=data."),
        (
            "how many of the last 20 runs of backup failed?",
            "Number of failed runs among the 20 most recent runs of default/backup "
            "(or as many as there are).",
        ),
        (
            "did the last 3 runs of backup succeed?",
            "Whether the 3 most recent runs of default/backup exist, and all are successful runs.",
        ),
    ],
)
def test_the_reading_is_plain_english(question: str, reading: str) -> None:
    assert describe(plan_question(question, NOW, CATALOG)) == reading


@pytest.mark.parametrize(
    ("question", "obstacle"),
    [
        ("how much did feed-poll cost last month?", "do not cover costs"),
        ("success rate per team", 'grouped by "team"'),
        ("what is the flakiest job?", "flakiness"),
        ("which jobs are flaky?", "flakiness"),
    ],
)
def test_a_refusal_names_the_obstacle(question: str, obstacle: str) -> None:
    with pytest.raises(UnclearQuestion, match=obstacle):
        plan_question(question, NOW, CATALOG)


def test_no_reading_has_a_column_name() -> None:
    for question, reference in questions():
        if reference != "?":
            assert "_" not in describe(plan_question(question, NOW, CATALOG))


def test_last_night_follows_the_clocks_of_the_callers_time_zone() -> None:
    now = datetime(2027, 3, 28, 12, tzinfo=ZoneInfo("Europe/Berlin"))
    sql = plan_question("what failed last night", now, CATALOG).sql()
    assert ">= TIMESTAMPTZ '2027-03-27 17:00:00Z'" in sql
    assert "< TIMESTAMPTZ '2027-03-28 04:00:00Z'" in sql, "the clocks went forward"
    assert "LIMIT" not in sql


@pytest.mark.parametrize(
    ("question", "name"),
    [
        ("how many runs of {} failed last week", "broken"),
        ("did the last 3 runs of {} fail", "broken"),
        ("what was the error of the last run of {}", "broken"),
        ("how many times did {} run yesterday", "hourly"),
    ],
)
def test_a_name_that_is_also_a_keyword_must_be_qualified(question: str, name: str) -> None:
    catalog = Catalog([("etl", name)])
    with pytest.raises(UnclearQuestion, match=f"write etl/{name}"):
        plan_question(question.format(name), NOW, catalog)
    for reference in (f"etl/{name}", f"job {name}"):
        assert f"= '{name}'" in plan_question(question.format(reference), NOW, catalog).sql()


def test_a_name_in_two_namespaces_must_be_qualified() -> None:
    catalog = Catalog([("a", "sync"), ("b", "sync")])
    with pytest.raises(UnclearQuestion, match="a/sync or b/sync"):
        plan_question("did sync fail", NOW, catalog)
    assert "namespace = 'b'" in plan_question("did b/sync fail", NOW, catalog).sql()


@pytest.mark.parametrize(
    ("sentence", "topic"),
    [
        ("failures per day in the last 7 days", "past"),
        ("why did orders fail last night", "past"),
        ("why does orders fail?", "failure"),
        ("run `report --errors` daily", "job"),
        ("clean up failed runs every night at 2am", "job"),
        ("pause all jobs", "job"),
        ("count-visitors runs at 3am on weekdays", "job"),
    ],
)
def test_sentences_are_routed_by_their_topic(sentence: str, topic: str) -> None:
    assert topic_of(sentence) == topic
