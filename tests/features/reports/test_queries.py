"""A saved query gives the same result on its own and in a report."""

import io

import openpyxl
import pytest

from engine.core.clock import DAY_US, rfc3339

pytestmark = pytest.mark.slow


@pytest.fixture
async def api(api_node, client):
    """Calls the API of a node that has one priced run on each of the last 30 days."""

    async def call(path, document=None, **params):
        method = "GET" if document is None else "POST"
        response = await client.request(method, f"/api/v1/{path}", json=document, params=params)
        assert response.is_success, response.text
        return response.content if "format" in params else response.json()["data"]

    call.noon = lambda days: rfc3339(
        (api_node.clock.now_us() // DAY_US - days) * DAY_US + DAY_US // 2
    )
    ends = map(call.noon, range(1, 31))
    runs = [
        {"job_name": "a", "status": "success", "started_at": at, "completed_at": at} for at in ends
    ]
    await call("rates", {"name": "calls", "call": 1})
    await call("history/import", {"label": "old", "executions": runs})
    return call


async def rows_in_report(api, sql, parameters=(), **params):
    await api("queries", {"name": "q", "sql": sql, "parameters": parameters})
    return (await api("reports/default/q", **params))["sections"][0]["tables"][0]["rows"]


async def test_costs_do_not_end_with_the_period_of_the_report(api):
    assert await rows_in_report(api, "SELECT sum(runs) FROM costs") == [[30]]


async def test_a_local_time_is_not_converted_again(api):
    sql = """SELECT max(r.completed_at AT TIME ZONE $zone), max(r.completed_at)
        FROM runs r JOIN executions USING (id)"""
    (times,) = await rows_in_report(api, sql, zone="Asia/Tokyo")
    assert [time[11:16] for time in times] == ["21:00", "21:00"]


async def test_a_period_as_dates_includes_its_last_day(api):
    sql = "SELECT count(*) FROM runs WHERE completed_at >= $since AND completed_at < $until"
    dates = [{"name": name, "type": "date"} for name in ("since", "until")]
    period = {"from": api.noon(2).replace("T12", "T08"), "to": api.noon(2).replace("T12", "T20")}
    assert await rows_in_report(api, sql, dates, **period) == [[1]]


async def test_a_workbook_has_all_rows_and_a_page_counts_them(api, client):
    assert len(await rows_in_report(api, "FROM range(1500)")) == 1_000
    assert (await api("reports/default/q"))["summary"] == "Q: 1,500 rows."
    book = openpyxl.load_workbook(io.BytesIO(await api("reports/default/q", format="xlsx")))
    assert book["q"].max_row == 1_501
    await api("queries", {"name": "huge", "sql": "FROM range(100001)"})
    assert "add a LIMIT" in (await client.get("/api/v1/reports/default/huge?format=csv")).text


@pytest.mark.main_path
async def test_built_in_totals_follow_the_given_period(api):
    period = {"since": api.noon(20), "until": api.noon(10)}
    result = await api("queries/weekly-totals/run", {"parameters": period})
    assert [row[0] for row in result["rows"]] == [10, 10]


async def test_a_team_cannot_replace_a_built_in_query_for_others(api):
    mine = {"kind": "query", "name": "slowest-jobs", "namespace": "web", "sql": "SELECT 1"}
    await api("apply", {"documents": [mine]})
    assert (await api("queries/slowest-jobs"))["built_in"]
    assert (await api("queries/web/slowest-jobs"))["sql"] == "SELECT 1"


async def test_a_report_on_a_job_includes_the_runs_under_its_former_name(api, client):
    job = {"name": "old", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}
    identity = (await api("jobs", job))["id"]
    run = {"job_id": identity, "status": "failed", "completed_at": api.noon(1)}
    await api("history/import", {"label": "renamed", "executions": [run]})
    assert (await client.patch(f"/api/v1/jobs/{identity}", json={"name": "new"})).is_success
    assert (await api("reports/failures", job="default/new"))["figures"][0]["value"] == 1


async def test_an_infinite_time_is_the_first_or_last_time_and_is_not_drawn(api):
    sql = """SELECT t::TIMESTAMPTZ AS at, t::DATE AS day, 1 AS n
        FROM (VALUES ('-infinity'), ('2027-01-01'), (NULL), ('infinity')) times (t)"""
    await api("queries", {"name": "q", "sql": sql, "chart": {"kind": "line", "x": "at", "y": "n"}})
    (section,) = (await api("reports/default/q", zone="Asia/Tokyo"))["sections"]
    assert [row[:2] for row in section["tables"][0]["rows"]] == [
        ["0001-01-01 00:00:00", "0001-01-01"],
        ["2027-01-01 09:00:00", "2027-01-01"],
        [None, None],
        ["9999-12-31 23:59:59", "9999-12-31"],
    ]
    assert section["charts"][0]["labels"] == ["2027-01-01T09:00:00"]
    for form in ("pdf", "xlsx", "html"):
        await api("reports/default/q", format=form)
