"""Reports as grids: pinning and arranging tiles, their filters, and their exports."""

import io
import json
import zipfile

import msgspec
import pypdf
import pytest
from typer.testing import CliRunner

from analytics.reports.chart_values import chart_table, with_highlights
from analytics.reports.document import Report
from analytics.reports.formats import render
from analytics.reports.renderers.tables import parquet
from app.cli.main import app as cli
from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.pin import MENU, _pin
from app.features.reports.downloads import generate_report
from engine.core.clock import DAY_US, HOUR_US, SECOND_US, SystemClock, rfc3339
from engine.model.kinds import KINDS
from pages.sql.sql import REQUEST
from tests.kit.cluster import wait_for
from tests.kit.fixtures.pages import links, pages_of
from tests.kit.page_node import assert_rendered, field, press, unescaped_texts
from tests.kit.panels import panel_params, panel_texts, press_in_panel

pytestmark = pytest.mark.slow

END_US = SystemClock().now_us() // DAY_US * DAY_US
SINCE, UNTIL, ZONE = rfc3339(END_US - 5 * DAY_US), rfc3339(END_US), "Asia/Tokyo"
PERIOD = {"from": SINCE, "to": UNTIL, "zone": ZONE}
VIEWS = [
    {"jobs": ["shop/web"], "previous": True},
    {"measure": "cost", "by": "job", "previous": True},
    {"kind": "bars", "previous": True},
    {"kind": "distribution", "by": "status"},
    {"kind": "heatmap", "measure": "failure_rate"},
    {"kind": "calendar", "measure": "runs"},
    {"kind": "scatter", "against": "lateness"},
    {"measure": "memory"},  # no run has it
]


@pytest.fixture(scope="module")
def api(module_node):
    """The client of a node on which two teams' jobs each ran four times a day."""
    with pages_of(module_node.url) as pages:
        client = pages.client
        client.request("POST", "/api/v1/rates", document={"name": "calls", "call": 1})
        for team in ("web", "data"):
            document = {"name": team, "namespace": "shop", "tags": {"team": team}}
            job = client.jobs.create(
                document | {"schedule": "@yearly", "webhook": {"url": module_node.url}}
            )
            runs = [
                {
                    "job_id": job["id"],
                    "status": "success" if index % 7 else "failed",
                    "scheduled_time": rfc3339(at),
                    "started_at": rfc3339(at + index * SECOND_US),
                    "completed_at": rfc3339(at + (3 * index + len(team)) * SECOND_US),
                }
                for index, at in enumerate(range(END_US - 10 * DAY_US, END_US, 6 * HOUR_US))
            ]
            client.request(
                "POST", "/api/v1/history/import", document={"label": team, "executions": runs}
            )
        yield client


def generate(api, name, parts):
    api.report_definitions.create({"name": name, "queries": parts})
    return json.loads(generate_report(api, f"default/{name}", PERIOD, "json"))["data"]


@pytest.fixture(scope="module")
def gallery(api):
    tiles = [{"view": view, "width": 6, "title": f"Tile {i}"} for i, view in enumerate(VIEWS)]
    return generate(api, "gallery", tiles)


@pytest.mark.parametrize("index", range(len(VIEWS)))
def test_a_saved_tile_has_the_same_chart_as_explore(api, gallery, index):
    request = {"view": VIEWS[index], "since": SINCE, "until": UNTIL, "zone": ZONE}
    explored = api.request("POST", "/api/v1/explore/chart", document=request)
    assert gallery["sections"][index]["charts"] == [explored["chart"]]
    assert bool(explored["runs"]) == (VIEWS[index] != VIEWS[-1])


def test_exports_have_the_grid_and_all_layers(gallery):
    report, places = msgspec.convert(gallery, Report), {}
    pypdf.PdfReader(io.BytesIO(render(report, "pdf").data)).pages[0].extract_text(
        visitor_text=lambda text, matrix, *_: places.setdefault(text.strip(), matrix[4:])
    )
    (left, top), (right, beside), (_, below) = (places[f"Tile {i}"] for i in range(3))
    assert left < right
    assert below < top == pytest.approx(beside)
    assert {"middle 90 %", "failed", "previous period", "20 s"} <= places.keys()
    assert render(report, "html").data.count(b"--width:6;") == len(VIEWS)
    book = zipfile.ZipFile(io.BytesIO(render(report, "xlsx").data))
    assert book.read("xl/charts/chart1.xml").count(b"<c:ser>") == 8  # lines, band edges and dots
    assert b"<c:lineChart>" in book.read("xl/charts/chart2.xml")  # the previous period
    assert b"colorScale" in book.read("xl/worksheets/sheet2.xml")
    assert all(parquet(chart_table("", "", section.charts[0])) for section in report.sections)


def test_an_error_affects_only_its_tile(api):
    api.request("POST", "/api/v1/queries", document={"name": "bad", "sql": "SELECT error('oops')"})
    parts = [{"view": {"jobs": ["shop/gone"]}}, {"query": "bad", "width": 6}, "runs-by-job"]
    parts.append({"view": {"kind": "bars", "measure": "runs"}, "table": "counts"})
    report = generate(api, "broken", parts)
    gone, bad, plain, _ = report["sections"]
    assert "shop/gone" in gone["prose"][0]
    assert "oops" in bad["prose"][0]
    assert "tile" not in plain
    assert report["summary"].startswith("2 tiles could not be drawn.")
    files = zipfile.ZipFile(io.BytesIO(generate_report(api, "default/broken", PERIOD, "csv")))
    assert b"oops" in files.read("bad.csv")
    assert b"shop/web,runs,20" in files.read("counts.csv")


@pytest.mark.parametrize(
    "part", [{}, {"query": "runs-by-job", "view": {}}, {"view": {}, "show": "figures"}]
)
def test_an_invalid_part_is_refused(api, part):
    with pytest.raises(ApiError, match=r"queries\.0"):
        generate(api, "invalid", [part])


@pytest.mark.parametrize(
    "part",
    [
        {"query": "q", "show": "number"},
        {"query": "q", "ignores_period": True},
        {"query": "q"},
        {"query": "q", "width": 6},
        {"query": "", "view": {}},
    ],
)
def test_a_tile_is_stored_without_defaults(part):
    assert KINDS["report"].read({"name": "a", "queries": [part]}).body == {"queries": [part]}


def pin(pages, report, *, is_number=False, **params):
    """Pin a view of Explore to a new report."""
    return submit_pin(pages.open("explore.explore", **params), report, is_number=is_number)


def submit_pin(app, report, *, is_number):
    def run():
        app.session_state[MENU] = True
        return app.run()

    next(box for box in run().selectbox if box.label == "Report").set_value("")
    field(run(), "Report name").set_value(report)
    next(box for box in app.checkbox if "single number" in box.label).set_value(is_number)
    next(button for button in app.button if button.label == "Pin tile").click()
    return run()


def test_a_pinned_number_opens_with_its_period(api, module_pages):
    view = {"view_kind": "bars", "view_measure": "runs", "since": "90d"}
    pin(module_pages, "Quarter", is_number=True, **view)
    app = module_pages.open("reports.reports", report="default/quarter")
    assert panel_texts(app, "large") == ["80"]
    report = msgspec.convert(api.request("GET", "/api/v1/reports/default/quarter", PERIOD), Report)
    assert b"Runs: 40 (40 in the previous period)" in render(report, "html").data
    assert render(report, "pdf").data.startswith(b"%PDF")
    files = zipfile.ZipFile(io.BytesIO(generate_report(api, "default/quarter", PERIOD, "csv")))
    assert files.read(files.namelist()[0]).split()[-1] == b"40.0"


def test_a_pinned_view_and_its_links_follow_the_filter(api, module_pages):
    (link,) = links(pin(module_pages, "Night shift", view_kind="bars"), "Open report")
    link = {"report": link["report"]}
    period = {"since": SINCE, "until": UNTIL}
    app = module_pages.open("reports.reports", **link, **period, report_tag="team:web")
    assert_rendered(app)
    assert "20 runs" in unescaped_texts(app)
    assert panel_params(app, "Explore")[0].items() >= {"view_tag": "team:web", **period}.items()
    assert len(api.sql.run(panel_params(app, "Open in SQL")[0])["rows"]) == 1
    runs = module_pages.open("executions.executions", **panel_params(app, "Show runs")[0])
    press(runs, "Open in SQL")
    assert len(api.sql.run(module_pages.went[-1][1])["rows"]) == 20
    assert api.request("GET", "/api/v1/executions", period | {"tag": "team:web"})["total"] == 20


def test_a_pinned_query_gets_a_free_name_and_is_not_left_behind(api):
    console, part = Console(api, {}), {"title": "Runs by day"}  # like a built-in query
    query = {"sql": "SELECT 'a' AS x, 1 AS y", "chart": {"kind": "bar"}}
    _pin(console, "", "SQL", part, query)
    with pytest.raises(ApiError):
        _pin(console, "default/deleted", "", part, query)
    tiles = _pin(console, "default/sql", "", part, {"sql": "SELECT 1"})["queries"]
    assert [(tile["query"], tile["show"]) for tile in tiles] == [
        ("runs-by-day-2", "chart"),
        ("runs-by-day-3", "table"),
    ]


def test_tiles_are_arranged_without_overwriting_another_edit(api, module_pages):
    definitions, ref = api.report_definitions, "default/edited"
    first, second = {"query": "runs-by-job"}, {"view": {"kind": "bars"}}
    definitions.create({"name": "edited", "queries": [first, second]})
    app = module_pages.open("reports.reports", report=ref)

    def stored():
        return definitions.read(ref)["queries"]

    field(press_in_panel(app, "Edit tile", 1), "Title").set_value("Slowest")
    next(box for box in app.selectbox if box.label == "Measure").set_value("lateness")
    next(box for box in app.number_input if box.label == "Position").set_value(1)
    next(group for group in app.button_group if group.label == "Width").set_value(4)
    press(app, "Save tile")
    view = {"kind": "bars", "measure": "lateness"}
    second = {"query": "", "view": view, "title": "Slowest", "width": 4}
    assert stored() == [second, first]
    definitions.patch(ref, {"queries": [second, first, second]})
    assert press_in_panel(app, "Remove tile").toast
    assert stored() == [second, first, second]
    press_in_panel(app, "Remove tile")
    assert stored() == [first, second]
    press_in_panel(app, "Undo")
    assert stored() == [second, first, second]


def test_a_file_is_added_and_a_deleted_report_is_restored(api, module_pages):
    created = api.report_definitions.create({"name": "kept", "queries": ["runs-by-job"]})
    app = press(module_pages.open("reports.reports", report="default/kept"), "Add a job's file")
    next(box for box in app.text_input if box.label == "Job" and not box.key).set_value("shop/web")
    field(app, "File").set_value("chart.png")
    assert "has no file chart.png" in unescaped_texts(press(app, "Save tile"))
    assert "The report kept was deleted" in unescaped_texts(press(app, "Delete report"))
    with pytest.raises(ApiError):
        api.report_definitions.read("default/kept")
    assert_rendered(press_in_panel(app, "Undo"))
    first, file = api.report_definitions.read("default/kept")["queries"]
    assert ([first], file["file"]["name"]) == (created["queries"], "chart.png")


def test_the_endpoints_report_links_to_the_circuit_breakers(api, module_pages):
    app = module_pages.open("reports.reports", report="endpoints")
    assert_rendered(app)
    press(app, "Circuit breakers and limits")
    assert module_pages.went == [("targets", {})]


def test_a_period_without_runs_offers_today_and_a_month_is_scheduled_monthly(api, module_pages):
    app = press(module_pages.open("reports.reports", ns="empty"), "Include today")
    assert app.query_params["report_live"] == "true"
    press(press(app, "Previous month"), "Schedule report")
    editor = module_pages.open("jobs.editor", **module_pages.went[-1][1])
    assert {"previous-month", "0 7 1 * *"} <= {box.value for box in editor.text_input}


def test_only_days_without_a_time_start_in_the_zone_of_the_report(api):
    def ends(*options):
        command = ["--url", api.url, "report", "generate", "runs-by-job", "--format", "json"]
        report = json.loads(CliRunner().invoke(cli, [*command, *options]).stdout)
        return report["since"], report["until"]

    period = "--from", "2026-11-01", "--to", "2026-12-01 00:00"
    assert ends(*period, "--zone", "America/Los_Angeles") == (
        "2026-11-01T07:00:00Z",
        ends(*period)[1],
    )
    assert all(end.endswith("-01T00:00:00Z") for end in ends("--period", "previous-month"))


@pytest.mark.parametrize(
    ("name", "rows", "count", "has_note"),
    [
        ("runs", "runs;", 4, False),
        ("joined", "runs JOIN executions USING (id) JOIN work ON execution_id = id", 4, False),
        ("open-end", "runs WHERE completed_at >= $since", 4, False),
        ("before", "runs WHERE completed_at >= $previous", 8, False),
        ("costs", "costs", 2, False),
        ("details", "attempts, attempt_reports, steps, run_metrics, run_contexts", 0, False),
        ("events", "anomalies, findings, incidents, workflow_steps, step_runs", 0, False),
        ("dated", "runs WHERE completed_at > '2001-01-01'", 80, True),
        ("open-start", "runs WHERE completed_at < $until + INTERVAL 9 DAY", 80, True),
        ("qualified", "main.runs", 80, True),
        ("timeless", "range(7)", 7, True),
    ],
)
def test_the_period_drives_a_tile_or_it_has_a_note(api, name, rows, count, has_note):
    api.queries.create({"name": f"count-{name}", "sql": f"SELECT count(*) FROM {rows}"})
    api.report_definitions.create(
        {"name": name, "queries": [{"query": f"count-{name}", "width": 4}]}
    )
    period = {"from": rfc3339(END_US - 47 * HOUR_US), "to": rfc3339(END_US - 35 * HOUR_US)}
    (tile,) = api.request("GET", f"/api/v1/reports/default/{name}", period)["sections"]
    assert (bool(tile["prose"]), tile["tables"][0]["rows"]) == (has_note, [[count]])


def test_a_message_has_the_highest_value_of_each_chart(api):
    parts = [{"view": {"kind": "bars", "measure": "runs", "by": "namespace"}}]
    report = msgspec.convert(generate(api, "message", parts), Report)
    (table,) = with_highlights(report).excerpt(10).tables()
    assert table.rows == (("Runs of all jobs", "Runs by namespace", "40", "shop, runs"),)


def test_a_chart_does_not_displace_the_rows_of_a_message(api):
    parts = [{"view": {"kind": "bars"}}, {"query": "runs-by-job", "show": "table"}]
    report = msgspec.convert(generate(api, "mixed", parts), Report)
    assert with_highlights(report).excerpt(10) == report.excerpt(10)


def test_a_tile_with_a_date_parameter_keeps_its_own_period(api):
    sql = "SELECT count(*) FROM runs WHERE completed_at >= $first_day"
    parameter = {"name": "first_day", "type": "date", "default": "2001-01-01"}
    api.queries.create({"name": "from-day", "sql": sql, "parameters": [parameter]})
    (tile,) = generate(api, "own-period", [{"query": "from-day", "width": 4}])["sections"]
    assert "not limited to the period" in tile["prose"][0]
    assert tile["tables"][0]["rows"] == [[80]]


def test_a_tile_can_ignore_the_period(api):
    api.queries.create({"name": "ever", "sql": "SELECT count(*) FROM runs"})
    parts = [{"query": "ever", "width": 4, "ignores_period": choice} for choice in (False, True)]
    limited, whole = generate(api, "periods", parts)["sections"]
    assert (limited["tables"][0]["rows"], whole["tables"][0]["rows"]) == ([[40]], [[80]])
    assert "This query is not limited to the period." in whole["prose"]


def test_a_pinned_saved_query_is_not_copied_and_keeps_its_dates(api, module_pages):
    api.queries.create({"name": "total", "sql": "SELECT count(*) AS runs FROM runs"})
    app = module_pages.open("sql.sql", query="default/total")
    wait_for(lambda: app.run().session_state[REQUEST].get("answer"))
    submit_pin(app, "Totals", is_number=False)
    (tile,) = api.report_definitions.read("default/totals")["queries"]
    assert (tile["query"], tile["show"], tile["ignores_period"]) == ("total", "table", True)


def test_a_tile_names_an_unknown_job_outside_the_filter(api):
    api.report_definitions.create({"name": "typo", "queries": [{"view": {"jobs": ["shpo/sync"]}}]})
    (tile,) = api.request("GET", "/api/v1/reports/default/typo", {"namespace": "shop"})["sections"]
    assert "no job shpo/sync" in tile["prose"][0]
