"""Tests of the pages that analyse run history. They share a node with the demo's history."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta

import msgspec
import pytest
from streamlit.testing.v1 import AppTest

from analytics.demo import facts
from app.api.problems import answer
from app.features.forecasts.trainer_worker import train
from app.features.reports.scheduled import ReportRecord, parameters_of
from app.node.current_jobs import CurrentJobs
from app.node.worker_tasks import TrainingRequest
from engine.core.clock import DAY_US
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.findings import RecordFindings
from engine.state.messages.models import RecordModels
from tests.engine.history.events import make_finding
from tests.kit.charts import charts_of
from tests.kit.cluster import wait_for
from tests.kit.fixtures.pages import links
from tests.kit.page_node import (
    PageNode,
    assert_rendered,
    buttons,
    press,
    texts,
    unescaped_texts,
)
from tests.kit.panels import panel_texts, press_in_panel
from tests.kit.tables import table_of, tables_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("waits_for_analysis")]

JOB = f"{facts.NAMESPACE}/{facts.BEST_HOUR.name}"
ZONE = "Asia/Tokyo"
SAVED_QUERY = "lateness-by-minute"
EVIDENCE = "usual is 0.5 to 2 s"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        api_node = node.api_node
        node.client.demo.load(history="40d")
        job = node.client.jobs.patch(JOB, {"timezone": ZONE})["id"]
        at_us = api_node.clock.now_us() - 5 * DAY_US
        finding = make_finding(job_id=job, first_us=at_us, last_us=at_us)
        api_node.store.apply(RecordFindings(findings=(finding,)))
        api_node.history.set_jobs_source(CurrentJobs(api_node.store.view, api_node.clock))
        node.wait_for_history()
        api_node.export()
        request = TrainingRequest(
            now_us=api_node.clock.now_us(), jobs=[job], zones={job: ZONE}, only=[]
        )
        cards = train(api_node.history.data_dir / "export", request)
        api_node.store.apply(RecordModels(models=tuple(cards)))
        yield node


@pytest.mark.parametrize(
    ("name", "params"),
    [
        ("reports.reports", {}),
        ("anomalies.anomalies", {}),
        ("anomalies.anomalies", {"job": JOB, "detector": "level_shift"}),
        ("advice.schedules", {}),
        ("advice.schedules", {"schedules_view": "Crowded minutes", "schedules_off": "true"}),
    ],
)
def test_page_renders(node: PageNode, name: str, params: dict[str, str]) -> None:
    assert_rendered(node.pages.open(name, **params))


@pytest.mark.parametrize(
    ("name", "params"),
    [
        ("anomalies.anomalies", {"job": JOB}),
        ("anomalies.anomalies", {"finding": "fin_1"}),
        ("forecasts.forecasts", {"job": JOB}),
        ("jobs.job", {"id": JOB, "job_tab": "Runs", "runs_view": "Statistics"}),
    ],
)
def test_job_charts_use_the_chosen_time_zone(
    node: PageNode, name: str, params: dict[str, str]
) -> None:
    def first_time(clock: str, zone: str) -> datetime:
        app = node.pages.open(name, zone=clock, **params)
        assert_rendered(app)
        assert f"times in {zone}" in texts(app)
        spec = charts_of(app)[0].spec
        return datetime.fromisoformat(re.findall(r"\d{4}-\d\d-\d\d.\d\d:\d\d", spec)[0])

    # An hourly run can enter or leave the chart between the two pages.
    offset = first_time("job", ZONE) - first_time("UTC", "UTC")
    assert timedelta(hours=8) <= offset <= timedelta(hours=9)


def test_query_of_the_load_forecast_returns_the_drawn_values(node: PageNode) -> None:
    app = node.pages.open("forecasts.forecasts", forecast_measure="runs")
    (chart,) = (chart for chart in charts_of(app) if chart.alt.startswith("Load"))
    traces = chart.traces
    (drawn,) = (trace["y"] for trace in traces if trace.get("name") == "expected")
    rows = node.client.sql.run({"sql": links(app, "Open in SQL")[0]["sql"]})["rows"]
    assert drawn[-24:] == pytest.approx([row[1] for row in rows[-24:]], abs=0.01)


def test_slowdown_chart_shows_the_runs_beside_their_level(node: PageNode) -> None:
    app = node.pages.open("anomalies.anomalies", job=JOB, detector="lasting_change")
    traces = charts_of(app)[0].traces
    points = [y for trace in traces if "usual" in trace.get("name", "") for y in trace["y"]]
    (level,) = (trace["y"] for trace in traces if trace.get("name") == "level")
    assert len(points) == len(level)
    assert min(points) < min(level) <= max(level) < max(points)


def test_statistics_are_loaded_only_when_their_tab_is_open(node: PageNode) -> None:
    assert " automatic runs, " not in texts(node.pages.open("jobs.job", id=JOB))
    app = node.pages.open("jobs.job", id=JOB, job_tab="Runs", runs_view="Statistics")
    assert f"**{40 * 24}** automatic runs" in texts(app)
    assert charts_of(app)[2].alt.startswith("Duration (median) by weekday and hour")


def test_imported_run_is_shown_as_the_last_run_if_there_is_no_other(node: PageNode) -> None:
    assert node.client.jobs.read(JOB)["last_run"] is None
    table = table_of(node.pages.open("jobs.jobs", jobs_q=facts.BEST_HOUR.name), "jobs")
    assert "of the last 20 runs succeeded" in table["Recent runs"][0]
    assert table["Last run"] != [""]


def test_linked_anomaly_is_selected_and_its_detector_is_stored_in_the_url(node: PageNode) -> None:
    job = node.client.jobs.read(JOB)["id"]
    app = node.pages.open("anomalies.anomalies", anomalies_finding="fin_1", detector="")
    assert EVIDENCE in panel_texts(app, "selected")[0]
    assert EVIDENCE in unescaped_texts(app)
    assert app.selectbox(key=f"detector_{job}").value == "duration_outlier"
    app.selectbox(key=f"detector_{job}").set_value("lasting_change").run()
    assert app.query_params["detector"] == "lasting_change"
    assert app.selectbox(key=f"detector_{job}").value == "lasting_change"


def test_an_anomalys_menu_shows_its_runs_detector_and_comments(node: PageNode) -> None:
    app = node.pages.open("anomalies.anomalies", finding="fin_1")
    assert not app.selectbox
    assert not app.text_area
    assert press(app, "Show the detection method").selectbox
    assert press(app, "Add a comment").text_area
    assert not app.selectbox
    assert_rendered(press(app, "Show the runs"))
    assert app.query_params["anomalies_show"] == "runs"


def test_muted_anomaly_keeps_its_note_and_is_hidden_by_the_state_filter(node: PageNode) -> None:
    app = node.pages.open("anomalies.anomalies", anomalies_finding="fin_1")
    app.text_input(key="note_fin_1").input("known")
    press(app, "Mute")
    muted = node.client.findings.read("fin_1")
    assert (muted["state"], muted["note"]) == ("muted", "known")
    assert "in other states" in texts(app)
    assert EVIDENCE in unescaped_texts(app)  # the link still shows it
    press(app, "Show all")
    assert "muted" in panel_texts(app, "item")[0]
    node.client.findings.update_status("fin_1", "reopen")


def test_a_selected_anomaly_is_acknowledged_and_not_one_that_came_later(node: PageNode) -> None:
    listed = node.client.findings.list().first()["findings"]
    dialog = node.pages.open_part("anomalies.responses", "change_several", listed)
    later = make_finding(id="fin_later", job_id=node.create_job("later")["id"])
    node.api_node.store.apply(RecordFindings(findings=(later,)))
    press(dialog.checkbox("several_fin_1").check().run(), "Acknowledge 1 anomaly")
    states = [node.client.findings.read(name)["state"] for name in ("fin_1", later.id)]
    assert states == ["acknowledged", "open"]
    node.client.findings.update_status("fin_1", "reopen")
    node.client.jobs.delete(later.job_id)


def test_anomaly_type_comes_from_the_url(node: PageNode) -> None:
    app = node.pages.open("anomalies.anomalies", type="slowdown")
    assert "No anomalies match" in texts(app)
    app.button_group(key="anomalies_type").set_value("outlier").run()
    assert app.query_params["type"] == "outlier"
    assert EVIDENCE in panel_texts(app, "selected")[0]


def test_unknown_anomaly_type_is_reported(node: PageNode) -> None:
    app = node.pages.open("anomalies.anomalies", type="slow")
    assert "There is no anomaly type “slow”" in app.warning[0].value


def test_feedback_is_given_and_undone(node: PageNode) -> None:
    app = node.pages.open("anomalies.anomalies", anomalies_finding="fin_1")
    for _ in range(2):
        press(app, "Expected every week at this time")
        assert node.client.findings.read("fin_1")["repeats"] == "weekly"
        assert "expected weekly" in texts(app)
        press(app, "Undo feedback")
        assert node.client.findings.read("fin_1")["feedback"] is None


@pytest.mark.parametrize("params", [{}, {"job": JOB}])
def test_past_forecasts_are_shown_with_their_coverage(
    node: PageNode, params: dict[str, str]
) -> None:
    app = node.pages.open("forecasts.forecasts", accuracy="true", **params)
    assert_rendered(app)
    assert "actual values. The forecasts are recomputed" in unescaped_texts(app)


def test_failures_at_one_hour_are_charted_by_hour(node: PageNode) -> None:
    app = node.pages.open("anomalies.anomalies", job=JOB, detector="failing_hour")
    assert f"% ({facts.BAD_HOUR + 9:02}:00)" in charts_of(app)[0].alt


def test_job_with_too_few_runs_shows_a_notice(node: PageNode) -> None:
    app = node.pages.open("anomalies.anomalies", job=node.create_job("new")["id"])
    assert re.search(r"Not enough data: it needs \d+ runs, there are 0\.", texts(app))


def test_a_linked_risk_and_a_linked_model_are_shown(node: PageNode) -> None:
    store, other = node.api_node.store, node.client.jobs.read("demo/cache-warm")["id"]
    trained = next(iter(node.client.list_risks()))
    card = store.view.model(trained["outcome"], trained["job_id"])
    store.apply(RecordModels(models=(replace(card, id="mdl_other", job_id=other),)))
    first, *others = node.client.list_risks()
    linked = next(risk for risk in others if risk["job_id"] != first["job_id"])
    link = f"{linked['job_id']}:{linked['outcome']}"
    app = node.pages.open("forecasts.forecasts", forecast_risk=link, model=linked["card"]["id"])
    assert_rendered(app)
    assert f"**{linked['job_name']}: risk of" in unescaped_texts(app)
    assert "Model card" in texts(app)
    unknown = node.pages.open("forecasts.forecasts", forecast_risk="job_c:x")
    assert f"**{first['job_name']}: risk of" in unescaped_texts(unknown)


def test_advice_has_one_chart_and_is_undone_in_a_later_session(
    node: PageNode,
) -> None:
    app = node.pages.open("advice.schedules", job=JOB)
    assert_rendered(app)
    assert "Undo" not in buttons(app)
    (chart,) = charts_of(app)
    assert f"T{facts.BAD_HOUR + 9}:30:00" in chart.spec  # in the job's time zone
    node.client.jobs.apply_recommendations(JOB)
    node.wait_for_history()
    press(node.pages.open("advice.schedules", job=JOB), "Undo")
    assert node.client.jobs.read(JOB)["schedule"] == facts.BEST_HOUR.schedule


def test_ranked_recommendation_is_applied_and_undone_in_its_row(node: PageNode) -> None:
    app = node.pages.open("advice.schedules")
    assert f"run at {facts.BAD_HOUR + 9}:30 instead of" in panel_texts(app, "item")[0]
    node.client.jobs.patch(JOB, {"description": "edited meanwhile"})
    press_in_panel(app, "Apply")
    assert node.client.jobs.read(JOB)["schedule"] == facts.BEST_HOUR.schedule
    press_in_panel(app, "Apply")
    assert node.client.jobs.read(JOB)["schedule"] != facts.BEST_HOUR.schedule
    assert "Predicted: saves" in texts(app)
    assert "Applied recommendations" in texts(node.pages.open("advice.schedules"))
    press_in_panel(app, "Undo")
    assert node.client.jobs.read(JOB)["schedule"] == facts.BEST_HOUR.schedule


def test_dismissed_recommendation_is_counted_and_comes_back(node: PageNode) -> None:
    app = press_in_panel(node.pages.open("advice.schedules"), "Dismiss")
    assert "1 dismissed" in texts(app)
    assert "1 dismissed" not in texts(press_in_panel(app, "Undo"))
    press_in_panel(app, "Dismiss")
    later = node.pages.open("advice.schedules", advice_dismissed="true")
    assert "1 dismissed" not in texts(press_in_panel(later, "Restore"))


def test_report_filters_come_from_the_url(node: PageNode) -> None:
    app = node.pages.open(
        "reports.reports",
        report="Reliability",
        since="2026-11-20",
        until="2026-11-23",
        ns="demo",
        report_job=JOB,
        report_tag="team:data",
        report_slo="99.9",
    )
    assert_rendered(app)
    (request,) = node.requests("GET", "reports/reliability")
    params = dict(request.query_params)
    assert float(params["slo"]) == pytest.approx(0.999)
    filters = {
        "from": "2026-11-20T00:00:00+00:00",
        "to": "2026-11-23T00:00:00+00:00",
        "zone": "UTC",
        "namespace": "demo",
        "job": JOB,
        "tag": "team:data",
    }
    assert {name: params[name] for name in filters} == filters


def write_report(node: PageNode, name: str, zone: str) -> str:
    """Run a new job that writes the weekly report, and return the ID of the run."""
    dispatch = {"type": "report", "report": {"kind": "weekly"}}
    job, store = node.create_job(name, timezone=zone, dispatch=dispatch), node.api_node.store
    spec = store.view.job(job["id"]).spec
    asked = parameters_of(spec.report, zone, store.now_us())
    record = ReportRecord(kind="weekly", asked=asked, title="Weekly operations", summary="")
    return node.finished_run(job, AttemptOutcome.SUCCESS, msgspec.json.encode(record).decode())


def test_linked_stored_report_is_shown_in_its_own_time_zone(node: PageNode) -> None:
    older = write_report(node, "older-report", ZONE)
    write_report(node, "newer-report", "UTC")
    app = node.pages.open("reports.reports", reports_tab="Scheduled", report_written=older)
    assert_rendered(app)
    assert f", {ZONE}" in unescaped_texts(app)


def run_query(app: AppTest, sql: str | None = None) -> AppTest:
    """Run a query on the SQL page, and wait for its result."""
    if sql is not None:
        app.session_state["sql_text"] = sql
    press(app, "Run")
    if "Cancel" in buttons(app):
        wait_for(lambda: "Cancel" not in buttons(app.run()), what="the query has ended")
    return app


def test_query_shows_its_rows_until_the_next_query_and_a_bad_one_its_reason(node: PageNode) -> None:
    app = node.pages.open("sql.sql")
    run_query(app, "SELECT TIMESTAMP '2026-11-25 14:30:00' AS moment, 3 AS runs")
    assert_rendered(app)
    assert re.search(r"1 row in \d+ ms", texts(app))
    assert re.search(r"as of [^.]*\d:\d\d[^.]* UTC", texts(app))
    assert "Times in the history are in UTC" in texts(app)
    sent = len(node.requests("POST", "sql"))
    assert table_of(app.run(), "sql_table")["runs"] == ["3"]
    assert len(node.requests("POST", "sql")) == sent
    run_query(app, "SELECT * FROM nowhere")
    assert "nowhere" in app.error[0].value
    assert not tables_of(app)


def test_query_before_the_first_export_reports_missing_history(node: PageNode) -> None:
    result = node.client.sql.run({"sql": "SELECT 1 WHERE false"})
    with node.overriding("POST", "sql", answer(result | {"as_of": None})):
        assert "not exported any history yet" in texts(
            run_query(node.pages.open("sql.sql"), "SELECT 1")
        )


def test_query_is_saved_to_and_restored_from_the_url(node: PageNode) -> None:
    app = node.pages.open("sql.sql")
    app.session_state["sql_text"] = "SELECT $n AS n"
    app.run()
    assert "sql" not in app.query_params
    assert run_query(app).query_params["sql"] == "SELECT $n AS n"
    reopened = node.pages.open("sql.sql", sql="SELECT $n AS n", p_n="7", t_n="text")
    assert table_of(run_query(reopened), "sql_table")["n"] == ["7"]


def test_sql_in_the_url_overrides_the_saved_query_and_is_removed_if_unchanged_or_overlong(
    node: PageNode,
) -> None:
    app = node.pages.open("sql.sql", query=SAVED_QUERY, sql="SELECT 1")
    assert app.session_state["sql_text"] == "SELECT 1"
    for sql in (node.client.queries.read(SAVED_QUERY)["sql"], "SELECT 1 -- " + "x" * 2_000):
        assert run_query(app, "SELECT 2").query_params["sql"] == "SELECT 2"
        assert "sql" not in run_query(app, sql).query_params


def test_a_link_to_a_saved_query_fills_it_in(node: PageNode) -> None:
    app = node.pages.open("sql.sql", query=SAVED_QUERY)
    assert_rendered(app)
    assert "lateness_ms" in app.session_state["sql_text"]
    app.session_state["sql_text"] = "SELECT 1"
    assert node.pages.come_back(node.pages.leave(app.run())).session_state["sql_text"] == "SELECT 1"
