"""A query's chart covers its whole result, and local times are not marked as UTC."""

import numpy as np
import pytest

from analytics.charts.aggregation import ROWS_MAX
from app.client.errors import ApiError
from app.features.sql.calls import download_report

pytestmark = pytest.mark.slow

COUNT = 120_000
RUNS = f"""SELECT TIMESTAMPTZ '2026-01-01' + to_minutes(range) AS "at",
    if(range BETWEEN 110000 AND 110009, 'failed', 'a;\nb') AS status,
    CASE range WHEN 115000 THEN 9000 WHEN 116000 THEN -5 ELSE range % 100 END AS ms,
    range AS MS, to_seconds(range % 7) AS wait, 'r' || range // 1000 AS batch, 'r' || range AS id
FROM range({COUNT}); -- all; of them"""


def chart_of(pages, sql=RUNS, parameters=None, **chart):
    request = {"sql": sql, "chart": chart, "parameters": parameters or {}}
    (drawn,) = pages.client.sql.draw(request)["charts"]
    assert len(drawn["labels"]) <= ROWS_MAX
    series = {name: [v for v in own if v is not None] for name, own in drawn["series"].items()}
    return drawn, series


@pytest.mark.parametrize("kind", ["line", "point", "grouped_bar"])
def test_a_large_result_keeps_its_extremes_and_rare_rows(module_pages, kind):
    chart, series = chart_of(module_pages, kind=kind)
    assert series["failed"] == [*range(10)]
    assert (min(series["a;\nb"]), max(series["a;\nb"])) == (-5, 9000)
    assert "120,000" in chart["note"]


@pytest.mark.parametrize("x", ["at", "MS", "batch"])
def test_stacked_bars_keep_their_totals(module_pages, x):
    _, series = chart_of(module_pages, kind="bar", x=x, y="MS,wait")
    assert [*map(sum, series.values())] == [np.arange(COUNT).sum(), (np.arange(COUNT) % 7).sum()]


def test_a_histogram_and_an_aggregate_agree_with_numpy(module_pages):
    sql, values = "SELECT range % 2 AS odd, range ** 2 AS n FROM range($n)", np.arange(99) ** 2
    chart, series = chart_of(module_pages, sql, {"n": 99}, kind="histogram", x="n")
    assert series["Rows"] == [*np.histogram(values, chart["edges"])[0]]
    _, series = chart_of(module_pages, sql, {"n": 99}, aggregate="p95")
    assert series["n"] == pytest.approx([np.quantile(values[odd::2], 0.95) for odd in (0, 1)])


def test_values_that_are_not_finite_are_left_out(module_pages):
    sql = """SELECT unnest(['infinity', '2026-01-01', '2026-01-01', NULL])::DATE AS day,
        unnest(['1', 'nan', '2', '3'])::DOUBLE AS n"""
    assert chart_of(module_pages, sql, aggregate="max")[1] == {"n": [2]}


@pytest.mark.parametrize(("field", "column"), [("x", "id"), ("color", "batch"), ("y", "status")])
def test_an_error_names_the_column(module_pages, field, column):
    with pytest.raises(ApiError, match=f"the column '{column}'"):
        chart_of(module_pages, **{field: column})


def test_a_report_draws_all_rows_unless_it_has_a_limit_or_they_do_not_fit(module_pages):
    client, sql = module_pages.client, "SELECT 'all' AS x, range // 100 AS n FROM range(3000)"
    chart = {"kind": "bar", "x": "x", "aggregate": "count"}
    client.queries.create({"name": "few", "sql": sql, "chart": chart})
    client.queries.create({"name": "colors", "sql": sql, "chart": chart | {"color": "n"}})
    client.queries.create({"name": "many", "sql": RUNS, "chart": chart | {"x": "status"}})
    parts = ["few", {"query": "few", "limit": 7}, "colors", {"query": "many", "show": "chart"}]
    client.send("POST", "/api/v1/report_definitions", document={"name": "r", "queries": parts})
    sections = client.send("GET", "/api/v1/reports/default/r").json()["data"]["sections"]
    charts = [chart for section in sections for chart in section["charts"]]
    assert [sum(map(sum, chart["series"].values())) for chart in charts] == [3000, 7, 1000, COUNT]
    assert "first 1,000 rows are drawn: the column 'n'" in charts[2]["note"]


def test_a_released_report_still_draws_the_rows_of_its_table(module_pages):
    client, sql = module_pages.client, "SELECT 'all' AS x, 1 AS n FROM range(3000)"
    client.queries.create({"name": "ones", "sql": sql, "chart": {"kind": "bar"}})
    parts = [{"query": "ones", "limit": 1000}, {"query": "ones", "width": 12}]
    client.send("POST", "/api/v1/report_definitions", document={"name": "old", "queries": parts})
    sections = client.send("GET", "/api/v1/reports/default/old").json()["data"]["sections"]
    assert [[*section["charts"][0]["series"].values()] for section in sections] == [
        [[1000]],
        [[3000]],
    ]


@pytest.mark.parametrize("all_rows", [False, True])
def test_an_export_with_a_limit_draws_all_rows_on_request(module_pages, all_rows):
    request = {"sql": "SELECT 'job-' || range, 1 FROM range(9)", "format": "html", "limit": 2}
    report = download_report(module_pages.client, request | {"chart_all_rows": all_rows})
    assert (b"job-8" in report.data) == all_rows


def test_only_times_in_utc_end_in_z(module_pages):
    sql = """WITH times AS (
            SELECT t AT TIME ZONE 'Asia/Tokyo' AS tokyo, timezone($zone, t), t AT TIME ZONE 'UTC',
                t, coalesce((SELECT min(started_at) FROM executions WHERE false), '2026-01-01')
            FROM (SELECT TIMESTAMPTZ '2026-01-01' AS t)
        ) SELECT date_trunc('hour', tokyo), * FROM times;"""
    (row,) = module_pages.client.sql.run({"sql": sql, "parameters": {"zone": "UTC"}})["rows"]
    assert [time[11:] for time in row] == ["09:00:00"] * 2 + ["00:00:00Z"] * 4
