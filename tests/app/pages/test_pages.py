"""Tests that console pages act on exactly what the user selected."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.client.errors import ApiError, Unreachable
from app.console.widgets.format import plain
from pages.jobs.bulk import ACTIONS
from pages.jobs.jobs import SORTS
from tests.kit.fixtures.responses.findings import ANOMALIES
from tests.kit.fixtures.responses.jobs import EXECUTION, JOB
from tests.kit.fixtures.responses.timestamps import AT

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
CONTRACT = ROOT / "docs" / "reference" / "openapi.json"
HANDOVER = "Hand over leadership"
CLEAR = "Clear the demo"
FEATURE_OF_PAGE = {"schedules": "advice"}
DRAFT = "Unsaved draft from before"


def texts(app: AppTest) -> str:
    blocks = [*app.markdown, *app.caption, *app.error, *app.code]
    return "\n".join(str(block.value) for block in blocks)


def unescaped_texts(app: AppTest) -> str:
    """Return the page's text without the backslashes that escape Markdown."""
    return texts(app).replace("\\", "")


def press(app: AppTest, label: str) -> AppTest:
    (button,) = (button for button in app.button if button.label == label)
    return button.click().run(timeout=30)


def test_statistics_are_loaded_only_when_their_tab_is_open(pages: Any) -> None:
    assert "scheduled runs" not in texts(pages.open("jobs.job", id="job_a"))
    opened = pages.open("jobs.job", id="job_a", job_tab="Statistics")
    assert "**40** scheduled runs" in texts(opened)


@pytest.mark.parametrize(
    ("name", "params"),
    [
        ("anomalies.anomalies", {"job": "job_a"}),
        ("anomalies.anomalies", {"finding": "fin_a"}),
        ("forecasts.forecasts", {"job": "job_a"}),
        ("jobs.job", {"id": "job_a", "job_tab": "Statistics"}),
    ],
)
@pytest.mark.parametrize(
    ("clock", "zone", "shown"), [("job", "Europe/Berlin", "15:30:0"), ("UTC", "UTC", "14:30:0")]
)
def test_job_charts_use_the_chosen_time_zone(
    pages: Any, name: str, params: dict[str, str], clock: str, zone: str, shown: str
) -> None:
    app = pages.open(name, zone=clock, **params)
    assert f"times in {zone}" in texts(app)
    assert shown in app.get("plotly_chart")[0].proto.spec


def test_axis_shared_by_several_jobs_uses_the_viewers_time_zone(pages: Any) -> None:
    assert "one axis, in UTC" in texts(pages.open("overview.overview", zone="job"))


def test_report_names_its_own_time_zone(pages: Any, recorder: Any) -> None:
    recorder.answers["report"] = {**recorder.answers["report"], "zone": "Asia/Tokyo"}
    app = pages.open("reports.reports")
    assert (
        "2026-11-25 23:30:00 to 2026-11-25 23:30:01, with days and hours in Asia/Tokyo"
        in unescaped_texts(app)
    )


def test_query_chart_names_its_time_zone(pages: Any, recorder: Any) -> None:
    recorder.answers["sql"] = {
        **recorder.answers["sql"],
        "columns": [{"name": "at", "type": "TIMESTAMP"}, {"name": "runs", "type": "BIGINT"}],
        "rows": [["2026-11-25T14:30:00Z", 3]],
    }
    app = press(pages.open("sql.sql"), "Run")
    assert "Times in the history are in UTC" in texts(app)


def test_selected_anomaly_is_muted_with_its_note(pages: Any, recorder: Any) -> None:
    app = pages.open("anomalies.anomalies", anomalies_finding="fin_a")
    assert "usual is 500 ms" in texts(app)
    app.text_input(key="note_fin_a").input("known").run(timeout=30)
    press(app, "Mute")
    assert ("judge_finding", ("fin_a", "mute", "known")) in [call[:2] for call in recorder.calls]


def test_linked_anomaly_is_selected_and_shown(pages: Any) -> None:
    app = pages.open("anomalies.anomalies", anomalies_finding="fin_a")
    assert app.session_state[f"findings_{hash('fin_a')}"] == {"selection": {"rows": [0]}}
    assert "usual is 500 ms" in texts(app)


def test_linked_anomaly_is_shown_even_if_no_longer_listed(pages: Any, recorder: Any) -> None:
    recorder.answers["findings"] = {"findings": [], "total": 0}
    app = pages.open("anomalies.anomalies", anomalies_finding="fin_a")
    assert "Nothing unusual" in texts(app)
    assert "usual is 500 ms" in texts(app)


def test_selected_detector_is_stored_in_the_url(pages: Any, recorder: Any) -> None:
    app = pages.open("anomalies.anomalies", anomalies_finding="fin_a")
    assert recorder.called("anomalies")[-1][0] == ("job_a", "duration_outlier")
    recorder.answers["anomalies"] = lambda _, name: {**ANOMALIES, "detector": name}
    app = app.selectbox(key="detector_job_a").set_value("level_shift").run(timeout=30)
    assert app.query_params["detector"] == "level_shift"
    assert recorder.called("anomalies")[-1][0] == ("job_a", "level_shift")
    assert app.selectbox(key="detector_job_a").value == "level_shift"


def test_a_linked_risk_and_a_linked_model_are_shown(pages: Any, recorder: Any) -> None:
    risks = recorder.answers["risks"]
    other_risk = {**risks["risks"][0], "job_id": "job_b", "job_name": "other"}
    recorder.answers["risks"] = {**risks, "risks": [*risks["risks"], other_risk]}
    app = pages.open("forecasts.forecasts", forecast_risk="job_b:fails", model="mdl_a")
    assert "**other: risk of failure**" in texts(app)
    assert "Model card" in texts(app)
    assert "other: fails" not in texts(pages.open("forecasts.forecasts", forecast_risk="job_c:x"))


def test_report_filters_come_from_the_url(pages: Any, recorder: Any) -> None:
    weekly = recorder.answers["reports"]["reports"][0]
    reliability = {**weekly, "kind": "reliability", "title": "Reliability"}
    recorder.answers["reports"] = {"reports": [weekly, reliability]}
    pages.open(
        "reports.reports",
        report="Reliability",
        report_span="Chosen days",
        report_days=["2026-11-20", "2026-11-22"],
        report_namespace="ops",
        report_job="ops/a",
        report_tag="team:data",
        report_slo="99.9",
    )
    ((kind, params), _) = recorder.called("report")[-1]
    assert kind == "reliability"
    assert params == {
        "from": "2026-11-20T00:00:00+00:00",
        "to": "2026-11-23T00:00:00+00:00",
        "zone": "UTC",
        "namespace": "ops",
        "job": "ops/a",
        "tag": "team:data",
        "slo": pytest.approx(0.999),
    }


def test_linked_stored_report_is_loaded(pages: Any, recorder: Any) -> None:
    written = recorder.answers["written_reports"]["reports"]
    older = {**written[0], "execution_id": "exe_old"}
    recorder.answers["written_reports"] = {"reports": [*written, older]}
    pages.open("reports.reports", reports_view="Written by jobs", report_written="exe_old")
    assert recorder.called("written_report")[-1][0] == ("exe_old", "json")


def test_week_heatmap_measure_comes_from_the_url(pages: Any) -> None:
    params = {"id": "job_a", "job_tab": "Statistics", "job_week_show": "Lateness"}
    chart = pages.open("jobs.job", **params).get("echarts_chart")[0]
    assert chart.proto.alt.startswith("Lateness by hour of the week")


def test_query_is_saved_to_and_restored_from_the_url(pages: Any, recorder: Any) -> None:
    app = pages.open("sql.sql")
    app.text_area(key="sql_text").set_value("SELECT $n").run(timeout=30)
    assert "sql" not in app.query_params
    press(app, "Run")
    assert app.query_params["sql"] == "SELECT $n"
    reopened = pages.open("sql.sql", sql="SELECT $n", p_n="7", t_n="text")
    assert reopened.text_area(key="sql_text").value == "SELECT $n"
    press(reopened, "Run")
    assert recorder.called("sql")[-1][1]["parameters"] == {"n": {"type": "text", "value": "7"}}


def test_sql_in_the_url_overrides_the_saved_query(pages: Any) -> None:
    app = pages.open("sql.sql", query="lateness-by-minute", sql="SELECT 1")
    assert app.text_area(key="sql_text").value == "SELECT 1"
    app.text_area(key="sql_text").set_value("SELECT 2").run(timeout=30)
    assert app.text_area(key="sql_text").value == "SELECT 2"


@pytest.mark.parametrize("text", ["its own", "-- " + "x" * 2_000])
def test_unchanged_or_overlong_sql_is_not_stored_in_the_url(
    pages: Any, recorder: Any, text: str
) -> None:
    app = pages.open("sql.sql", query="lateness-by-minute", sql="SELECT 1")
    saved_sql = recorder.answers["saved_queries"]["queries"][0]["sql"]
    app.text_area(key="sql_text").set_value(saved_sql if text == "its own" else text).run(
        timeout=30
    )
    press(app, "Run")
    assert "sql" not in app.query_params


def test_job_with_too_few_runs_shows_a_notice(pages: Any, recorder: Any) -> None:
    recorder.answers["anomalies"] = {
        **recorder.answers["anomalies"],
        "enough": False,
        "runs": [],
        "back_tests": [],
    }
    app = pages.open("anomalies.anomalies", job="job_a")
    assert "Not enough data: it needs 20 runs, there are 0." in texts(app)


@pytest.mark.parametrize("status", ["running", "pending", "success", "skipped", "unknown"])
def test_execution_page_renders_in_every_status(pages: Any, recorder: Any, status: str) -> None:
    still = status in ("running", "pending")
    recorder.answers["execution"] = {
        **recorder.answers["execution"],
        "status": status,
        "completed_at": None if still else "2026-11-25T14:30:01Z",
        "attempts_detail": [],
    }
    app = pages.open("executions.execution", id="exe_a")
    assert not app.exception
    assert ("Cancel now" in [button.label for button in app.button]) is still


@pytest.mark.parametrize("name", ["jobs.job", "executions.execution"])
def test_detail_page_without_an_id_points_to_the_list(pages: Any, name: str) -> None:
    app = pages.open(name)
    assert not app.exception
    assert "Open one from" in texts(app)


def test_empty_overview_offers_a_first_job_and_the_demo(pages: Any, recorder: Any) -> None:
    recorder.answers["cluster_status"] = {**recorder.answers["cluster_status"], "jobs_total": 0}
    app = pages.open("overview.overview")
    press(app, "Load the demo workspace")
    assert len(recorder.called("load_demo")) == 1
    press(pages.open("overview.overview"), "Create your first job")
    press(pages.open("overview.overview"), "Import a crontab")
    assert pages.went == [("editor", {}), ("import_crontab", {})]


@pytest.mark.parametrize(
    ("label", "page", "params"),
    [
        ("Failed executions", "executions", {"executions_status": "failed"}),
        ("Executions", "executions", {}),
        ("Running executions", "executions", {"executions_status": "running"}),
        ("By minute", "sql", {"query": "lateness-by-minute"}),
        ("Jobs", "jobs", {}),
        ("What did not run, and why?", "executions", {"executions_status": "skipped"}),
        ("What got slower, since when?", "anomalies", {}),
        ("When is tonight's batch over?", "forecasts", {}),
        ("Look", "anomalies", {"finding": "fin_a"}),
    ],
)
def test_overview_number_links_to_its_details(
    pages: Any, recorder: Any, label: str, page: str, params: dict[str, str]
) -> None:
    press(pages.open("overview.overview"), label)
    assert pages.went == [(page, params)]
    assert not pages.open(f"{FEATURE_OF_PAGE.get(page, page)}.{page}", **params).exception


def test_failed_executions_link_filters_by_status(pages: Any, recorder: Any) -> None:
    pages.open("executions.executions", executions_status="failed")
    (_, kwargs) = recorder.called("executions")[-1]
    assert kwargs["status"] == "failed"


def test_a_link_to_a_saved_query_fills_it_in(pages: Any) -> None:
    app = pages.open("sql.sql", query="lateness-by-minute")
    assert "lateness_ms" in app.text_area[0].value
    app.text_area[0].set_value("SELECT 1").run(timeout=30)
    app = pages.come_back(pages.leave(app))
    assert app.text_area[0].value == "SELECT 1"


def test_target_response_is_not_rendered_as_markdown(pages: Any) -> None:
    text = texts(pages.open("executions.execution", id="exe_a"))
    assert "![x](" not in text
    assert "beacon" in text


def test_run_again_opens_the_replay(pages: Any, recorder: Any) -> None:
    press(pages.open("executions.execution", id="exe_a"), "Run again")
    assert recorder.called("replay_execution") == []  # a keyboard shortcut also presses this button
    press(pages.open_part("executions.execution", "_confirm_again", EXECUTION), "Run")
    ((args, kwargs),) = recorder.called("replay_execution")
    assert args == ("job_a", "exe_a")
    assert kwargs["idempotency_key"]
    assert pages.went == [("execution", {"id": "exe_b"})]


def test_run_now_needs_confirmation(pages: Any, recorder: Any) -> None:
    press(pages.open("jobs.job", id="job_a"), "Run now")
    assert recorder.called("trigger_job") == []
    press(pages.open_part("jobs.job", "_confirm_run", JOB), "Run")
    assert len(recorder.called("trigger_job")) == 1


def test_the_overview_merges_the_runs_of_busy_jobs(pages: Any, recorder: Any) -> None:
    pages.open("overview.overview")
    ((_, kwargs),) = recorder.called("timeline")
    assert kwargs["lanes"] == 14
    assert recorder.called("overview") == [(("1h",), {"timeline": False})]


def test_run_again_sends_only_what_was_changed(pages: Any, recorder: Any) -> None:
    app = pages.open("executions.again", id="exe_a")
    (url,) = (field for field in app.text_input if field.label == "URL")
    url.set_value("http://127.0.0.1:9/other").run(timeout=30)
    press(app, "Run again")
    (_, kwargs) = recorder.called("replay_execution")[-1]
    assert kwargs["change"] == {"url": "http://127.0.0.1:9/other"}
    assert kwargs["idempotency_key"]
    assert pages.went == [("execution", {"id": "exe_b"})]


def test_header_without_a_colon_is_reported_and_nothing_runs(pages: Any, recorder: Any) -> None:
    app = pages.open("executions.again", id="exe_a")
    (headers,) = (field for field in app.text_area if field.label.startswith("Headers"))
    headers.set_value("X-Team data").run(timeout=30)
    assert "has no colon" in texts(app)
    assert not [button for button in app.button if button.label.startswith("Run")]


def test_report_run_cannot_be_replayed_with_changes(pages: Any, recorder: Any) -> None:
    recorder.answers["execution"] = recorder.answers["execution"] | {
        "request": {"url": "report:weekly", "method": "WRITE", "headers": {}, "body": ""}
    }
    app = pages.open("executions.execution", id="exe_a")
    assert "With a change" not in [button.label for button in app.button]
    assert "A report run cannot be modified" in texts(pages.open("executions.again", id="exe_a"))


def test_replay_shows_its_differences(pages: Any, recorder: Any) -> None:
    recorder.answers["execution"] = recorder.answers["execution"] | {
        "replay_of": "exe_0",
        "change": {"method": "PUT"},
        "differences": [{"field": "method", "before": "POST", "after": "PUT"}],
    }
    assert "- POST\n+ PUT" in texts(pages.open("executions.execution", id="exe_a"))


def test_applied_advice_can_be_undone_in_a_later_session(pages: Any, recorder: Any) -> None:
    new, old = recorder.answers["job_versions"]["versions"]
    labels = [button.label for button in pages.open("advice.schedules", job="job_a").button]
    assert "Undo" not in labels
    recorder.answers["job_versions"] = {"versions": [{**new, "comment": "advice: 14:00"}, old]}
    press(pages.open("advice.schedules", job="job_a"), "Undo")
    ((args, _),) = recorder.called("rollback_job")
    assert args == ("job_a", old["version"])


def test_anomalies_hidden_by_the_state_filter_can_be_shown(pages: Any, recorder: Any) -> None:
    anomalies = recorder.answers["findings"]
    recorder.answers["findings"] = lambda state=None, **_: (
        anomalies
        if state is None or "resolved" in state
        else {**anomalies, "findings": [], "total": 0}
    )
    app = pages.open("anomalies.anomalies")
    assert "in other states" in texts(app)
    press(app, "Show all")
    assert len(app.dataframe[0].value) == len(anomalies["findings"])


def test_what_if_lists_the_changed_fire_times(pages: Any) -> None:
    app = pages.open("advice.schedules", job="job_a")
    tables = [frame.value for frame in app.dataframe]
    assert any("removed" in str(table) and "2026-11-24 14:00" in str(table) for table in tables)


def test_cancel_needs_confirmation(pages: Any, recorder: Any) -> None:
    recorder.answers["execution"] = recorder.answers["execution"] | {"status": "running"}
    app = pages.open("executions.execution", id="exe_a")
    assert "is not undone" in texts(app)
    press(app, "Cancel now")
    assert len(recorder.called("cancel_execution")) == 1


def test_rejected_write_shows_its_reason(pages: Any, recorder: Any) -> None:
    recorder.refuse("disable_job", ApiError("FORBIDDEN", "not yours", [], 403))
    app = press(pages.open("jobs.job", id="job_a"), "Disable")
    assert "not yours" in app.error[0].value


def test_click_after_a_response_uses_a_new_idempotency_key(pages: Any, recorder: Any) -> None:
    recorder.refuse("disable_job", ApiError("FORBIDDEN", "not yours", [], 403))
    app = press(pages.open("jobs.job", id="job_a"), "Disable")
    press(app, "Disable")
    first, second = (kwargs["idempotency_key"] for _, kwargs in recorder.called("disable_job"))
    assert first != second


def test_click_after_no_response_reuses_the_idempotency_key(
    pages: Any, recorder: Any, silence: Unreachable
) -> None:
    recorder.refuse("disable_job", silence)
    app = press(pages.open("jobs.job", id="job_a"), "Disable")
    press(app, "Disable")
    first, second = (kwargs["idempotency_key"] for _, kwargs in recorder.called("disable_job"))
    assert first == second


def test_bulk_action_needs_confirmation(pages: Any, recorder: Any) -> None:
    other_job = {**recorder.answers["job"], "id": "job_b", "name": "invoices"}
    recorder.answers["jobs"] = {
        "jobs": [recorder.answers["job"], other_job],
        "total": 2,
        "next_cursor": None,
    }
    app = pages.open("jobs.jobs")
    assert all(button.disabled for button in app.button if button.label == "Delete")
    app.session_state[_table_key("job_a", "job_b")] = {"selection": {"rows": [1], "columns": []}}
    app.run(timeout=30)
    assert "**1** selected" in texts(app)
    app = press(app, "Delete")
    assert not recorder.called("delete_job")
    assert "**invoices**" in texts(app)
    assert "**nightly" not in texts(app)


def test_bulk_change_is_previewed_applied_and_undone(pages: Any, recorder: Any) -> None:
    app = pages.open_part("jobs.jobs", "confirm_bulk_action", ACTIONS[1], [JOB])
    app.text_input(key="bulk_timezone").set_value("Asia/Tokyo").run(timeout=30)
    assert app.dataframe[0].value["then"].tolist() == ["Asia/Tokyo"]
    request = {"do": "change", "jobs": ["job_a"], "change": {"timezone": "Asia/Tokyo"}}
    assert recorder.called("act_on_jobs") == [((request,), {"dry_run": True})]
    press(app, "Change · 1 job")
    assert recorder.called("act_on_jobs")[1][0] == (request,)

    app = pages.open("jobs.jobs")
    app.session_state["bulk_done"] = ("changed", recorder.answers["act_on_jobs"])
    press(app.run(timeout=30), "Undo")
    assert recorder.called("act_on_jobs")[-1][0] == ({"do": "undo", "batch": "bulk_0"},)


def test_selection_does_not_move_to_another_job_when_the_list_changes(
    pages: Any, recorder: Any
) -> None:
    app = pages.open("jobs.jobs")
    app.session_state[_table_key("job_a")] = {"selection": {"rows": [0], "columns": []}}
    app.run(timeout=30)
    assert "**1** selected" in texts(app)
    recorder.answers["jobs"] = {
        "jobs": [{**recorder.answers["job"], "id": "job_0", "name": "another"}],
        "total": 1,
        "next_cursor": None,
    }
    app = press(app, "Delete")
    assert "**another**" not in texts(app)
    assert not recorder.called("delete_job")


def test_imported_run_is_shown_as_the_last_run_if_there_is_no_other(
    pages: Any, recorder: Any
) -> None:
    job = {**recorder.answers["job"], "last_run": None, "last_status": None}
    recorder.answers["jobs"] = {"jobs": [job], "total": 1, "next_cursor": None}
    table = pages.open("jobs.jobs").dataframe[0].value
    assert table["last"].tolist() == [["failed"]]
    assert table["last run"].tolist() != ["–"]


def test_jobs_are_filtered_by_tag_and_sorted(pages: Any, recorder: Any) -> None:
    app = pages.open("jobs.jobs", jobs_tag="team:data, tier:1", jobs_sort="Last run")
    assert not app.exception
    (_, kwargs) = recorder.called("jobs")[-1]
    assert kwargs["tag"] == ["team:data", "tier:1"]
    assert kwargs["sort"] == "-last_run"
    assert app.dataframe[0].value["tags"].tolist() == [["team:data"]]


def test_every_offered_sort_order_exists_in_the_api() -> None:
    parameters = json.loads(CONTRACT.read_text())["paths"]["/api/v1/jobs"]["get"]["parameters"]
    (sort,) = (parameter["schema"] for parameter in parameters if parameter["name"] == "sort")
    assert set(SORTS) <= set(sort["enum"])


def test_changing_a_filter_resets_pagination(pages: Any, recorder: Any) -> None:
    recorder.answers["jobs"] = {**recorder.answers["jobs"], "next_cursor": "there"}
    app = press(pages.open("jobs.jobs"), "More")
    assert recorder.called("jobs")[-1][1]["cursor"] == "there"
    app = field(app, "Tag").set_value("team:data").run(timeout=30)
    assert recorder.called("jobs")[-1][1]["cursor"] is None
    app.selectbox[0].set_value("next_run").run(timeout=30)
    assert recorder.called("jobs")[-1][1]["cursor"] is None


def test_a_tag_without_a_colon_is_explained_beside_the_filter(pages: Any) -> None:
    text = texts(pages.open("jobs.jobs", jobs_tag="team"))
    assert "**Tag:** team has no colon" in text


def test_a_filter_that_the_server_refuses_names_its_field(pages: Any, recorder: Any) -> None:
    detail = {"field": "tag", "reason": "has no key", "hint": "tag=team:payments"}
    error = ApiError("VALIDATION_ERROR", "tag: has no key (tag=team:payments)", [detail], 400)
    listing = recorder.answers["jobs"]

    def jobs(tag: Any = None, **_: Any) -> Any:
        if tag == [":x"]:
            raise error
        return listing

    recorder.answers["jobs"] = jobs
    app = pages.open("jobs.jobs", jobs_tag=":x")
    assert not app.exception
    assert app.error[0].value.count("has no key") == 1
    assert field(app, "Tag").value == ":x"


def test_pasted_crontab_is_previewed_and_imported(pages: Any, recorder: Any) -> None:
    app = pages.open("imports.import_crontab")
    assert recorder.called("jobs") == []
    lines = "30 2 * * * curl -fsS https://example.org/backup\n0 3 * * * /srv/dump.sh\n"
    app.text_area(key="crontab_text").set_value(lines).run(timeout=30)
    app.text_input(key="crontab_zone").set_value("Asia/Tokyo").run(timeout=30)
    assert len(recorder.called("jobs")) == 1
    assert app.dataframe[0].value["becomes"].tolist() == [["new job"], ["refused"]]
    assert recorder.called("create_jobs") == []
    app = press(app, "Create 1 job")
    (((document,),), _) = recorder.called("create_jobs")[0]
    assert document["webhook"]["url"] == "https://example.org/backup"
    assert "1 job created. Run one now" in app.success[0].value
    assert len(recorder.called("jobs")) == 2


def test_crontab_commands_run_on_the_chosen_host(pages: Any, recorder: Any) -> None:
    app = pages.open("imports.import_crontab")
    app.text_area(key="crontab_text").set_value("0 3 * * * /srv/dump.sh\n").run(timeout=30)
    app = app.segmented_control(key="crontab_runner").set_value("host").run(timeout=30)
    assert app.dataframe[0].value["becomes"].tolist() == [["refused"]]
    app = app.text_input(key="crontab_host").set_value("db1").run(timeout=30)
    assert "chronos worker --labels host=db1" in texts(app)
    press(app, "Create 1 job")
    (((document,),), _) = recorder.called("create_jobs")[0]
    command = document["dispatch"]["command"]
    assert (command["run"], command["labels"]) == ("/srv/dump.sh", {"host": "db1"})


def test_the_commands_of_a_crontab_run_over_ssh(pages: Any, recorder: Any) -> None:
    app = pages.open("imports.import_crontab")
    app.text_area(key="crontab_text").set_value("0 3 * * * /srv/dump.sh\n").run(timeout=30)
    recorder.answers["resources"] = []
    app = app.segmented_control(key="crontab_runner").set_value("ssh").run(timeout=30)
    assert "no connection to an ssh:// server yet" in texts(app)
    servers = {"db1": "ssh://db1", "mq": "nats://mq"}
    recorder.answers["resources"] = [
        {"namespace": "default", "name": name, "url": url, "username": "ann"}
        for name, url in servers.items()
    ]
    app = app.run(timeout=30)
    assert app.selectbox(key="crontab_connection").options == ["default/db1"]
    press(app, "Create 1 job")
    (((document,),), _) = recorder.called("create_jobs")[0]
    options = {"connection": "default/db1", "run": "/srv/dump.sh"}
    assert document["dispatch"] == {"type": "ssh", "ssh": options}


def test_running_command_shows_its_output(pages: Any, recorder: Any) -> None:
    execution = recorder.answers["execution"]
    step = {"kind": "response", "at": None, "offset_ms": 1.0, "detail": {"exit_status": 3}}
    recorder.answers["execution"] = execution | {
        "status": "running",
        "attempts_detail": [execution["attempts_detail"][0] | {"steps": [step]}],
        "request": {"url": "command:///dump", "method": "RUN", "headers": {}, "body": ""},
    }
    recorder.answers["execution_output"] = {"text": "42 % of <b>all</b>", "node_id": "chronos-1"}
    app = pages.open("executions.execution", id="exe_a")
    assert "42 % of <b>all</b>" in [block.value for block in app.code]
    assert "exit status 3" in unescaped_texts(app)


def test_crontab_encoding_can_be_selected(pages: Any, recorder: Any) -> None:
    app = pages.open("imports.import_crontab")
    data = "# für Köln\n0 1 * * * curl https://e.org/a -d Köln\n".encode("cp1252")
    app = app.file_uploader[0].set_value(("tab", data, "text/plain")).run(timeout=30)
    assert app.dataframe[0].value["becomes"].tolist() == [["refused"]]
    (encoding,) = [box for box in app.selectbox if box.label == "Encoding"]
    app = encoding.set_value("cp1252").run(timeout=30)
    assert app.dataframe[0].value["becomes"].tolist() == [["new job"]]


def test_cluster_page_shows_node_alarms(pages: Any, recorder: Any) -> None:
    ails = "chronos-1 writes nothing: DiskFault: raft.journal: No space left on device"
    recorder.answers["cluster_status"] = {**recorder.answers["cluster_status"], "alarms": [ails]}
    text = texts(pages.open("cluster.cluster"))
    assert "No space left on device" in text


def test_cluster_page_shows_workers_and_runs_without_a_worker(pages: Any, recorder: Any) -> None:
    worker = {
        "name": "db1",
        "labels": {"host": "db1", "note": "*a*"},
        "state": "silent",
        "version": "0.1.0",
        "places": 16,
        "running": 2,
        "runs": [],
        "since": "2026-12-01T00:00:00Z",
        "last_heard": "2026-12-01T00:00:00Z",
    }
    missing = {"labels": "host=web", "runs": 3, "since": "2026-12-01T00:00:00Z"}
    recorder.answers["workers"] = {"workers": [worker], "missing": [missing]}
    app = pages.open("cluster.cluster")
    assert "host=web" in app.warning[0].value
    assert app.dataframe[1].value["running"].tolist() == ["2 of 16"]
    recorder.refuse("workers", ApiError("NOT_FOUND", "an older node", [], 404))
    assert not pages.open("cluster.cluster").exception


def test_single_node_offers_no_leadership_transfer(pages: Any) -> None:
    app = pages.open("cluster.cluster")
    assert HANDOVER not in [button.label for button in app.button]
    assert "no other node to hand leadership over to" in texts(app)


def test_leadership_transfer_offers_reachable_nodes_and_needs_confirmation(
    pages: Any, recorder: Any
) -> None:
    recorder.answers["cluster_status"] = _three_nodes(recorder)
    app = press(pages.open("cluster.cluster"), HANDOVER)
    assert app.selectbox(key="handover_to").options == ["the most current node", "chronos-2"]
    assert not recorder.called("transfer")


def test_standby_node_is_released_with_the_chosen_option(pages: Any, recorder: Any) -> None:
    assert "Release" not in [button.label for button in pages.open("cluster.cluster").button]
    recorder.answers["cluster_status"] = {**recorder.answers["cluster_status"], "held": True}
    recorder.answers["release"] = {"held": False, "cancelled": 0}
    app = pages.open("cluster.cluster")
    assert "Release" in [button.label for button in app.button]
    app = pages.open_part("cluster.cluster", "release")
    app.radio(key="release_from_now").set_value(False)
    press(app, "Release")
    assert recorder.called("release") == [((), {"from_now": False})]


def test_clock_offset_and_clock_steps_are_shown(pages: Any, recorder: Any) -> None:
    app = pages.open("cluster.cluster")
    assert not app.error
    assert not app.warning
    status = _three_nodes(recorder)
    status["nodes"][1] |= {"clock_offset_us": -1_500_000, "clock_agrees": False}
    status["alarms"] = ["the clock of chronos-2 is -1.500 s off the cluster's time"]
    status["clock_steps"] = [{"at": AT, "seconds": -90.0}]
    recorder.answers["cluster_status"] = status
    app = pages.open("cluster.cluster")
    assert plain("is -1.500 s off the cluster's time") in app.error[0].value
    assert "The clock was adjusted by -90 s while this node was the leader" in app.warning[0].value
    assert list(app.dataframe[0].value["clock"]) == ["+0.000 s", "-1.500 s", "–"]


def test_leadership_is_transferred_to_the_chosen_node(pages: Any, recorder: Any) -> None:
    status = recorder.answers["cluster_status"]

    def transfer(to: str) -> dict[str, Any]:
        recorder.answers["cluster_status"] = {**status, "leader": to}
        return {"requested": to, "leader": "chronos-1"}

    recorder.answers["transfer"] = transfer
    app = pages.open_part("cluster.cluster", "hand_over", "chronos-1", ["chronos-2", "chronos-3"])
    app.selectbox(key="handover_to").set_value("chronos-2")
    app = press(app, "Hand over")
    assert recorder.called("transfer") == [(("chronos-2",), {})]
    assert "chronos-2 leads now" in app.toast[0].value


def test_failed_leadership_transfer_is_reported(
    pages: Any, recorder: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("pages.cluster.cluster.HANDOVER_POLL_S", 0)
    app = pages.open_part("cluster.cluster", "hand_over", "chronos-1", ["chronos-2"])
    app = press(app, "Hand over")
    assert recorder.called("transfer") == [((None,), {})]
    assert "is still the leader" in app.warning[0].value


def _three_nodes(client: Any) -> dict[str, Any]:
    status: dict[str, Any] = client.answers["cluster_status"]
    (leader,) = status["nodes"]
    followers = [
        {**leader, "node_id": "chronos-2", "role": "follower"},
        {
            **leader,
            "node_id": "chronos-3",
            "role": "unreachable",
            "connected": False,
            "clock_offset_us": None,
            "clock_agrees": None,
        },
    ]
    return {**status, "nodes": [leader, *followers]}


def test_the_demo_is_cleared_only_when_it_is_confirmed(pages: Any, recorder: Any) -> None:
    app = press(pages.open("jobs.jobs"), CLEAR)
    assert not app.exception
    assert ((), {"tag": "chronos-demo:true", "limit": 1}) in recorder.called("jobs")
    assert "**1** job with the tag" in texts(app)
    assert not recorder.called("clear_demo")
    recorder.answers["clear_demo"] = {"deleted": 8}
    app = press(pages.open_part("jobs.jobs", "clear_demo", 8), "Delete the demo jobs")
    ((_, kwargs),) = recorder.called("clear_demo")
    assert kwargs["idempotency_key"]
    assert "8 deleted" in app.toast[0].value


def test_without_a_demo_there_is_nothing_to_clear(pages: Any, recorder: Any) -> None:
    job = recorder.answers["jobs"]
    recorder.answers["jobs"] = lambda tag=None, **_: {**job, "total": 0} if tag else job
    app = pages.open("jobs.jobs")
    assert CLEAR not in [button.label for button in app.button]


def _table_key(*ids: str) -> str:
    return f"jobs_table_{hash(''.join(ids))}"


def test_server_errors_are_shown_beside_their_fields(
    pages: Any, recorder: Any, refusal: ApiError
) -> None:
    recorder.refuse("create_job", refusal)
    app = press(pages.open("jobs.editor"), "Save")
    assert any("is not a name" in element.value for element in app.markdown)
    # the form has no such field, so the error is shown above it
    assert "dispatch" in app.error[0].value
    assert not pages.went


def test_the_same_job_can_be_created_again(pages: Any, recorder: Any) -> None:
    app = press(pages.open("jobs.editor"), "Save")
    press(pages.come_back(app), "Save")
    first, second = (kwargs["idempotency_key"] for _, kwargs in recorder.called("create_job"))
    assert first != second


def test_draft_survives_an_unreachable_node(
    pages: Any, recorder: Any, silence: Unreachable
) -> None:
    recorder.refuse("create_job", silence)
    app = pages.open("jobs.editor")
    (name,) = (field for field in app.text_input if field.label == "Name")
    name.set_value("invoices").run(timeout=30)
    app = press(app, "Save")
    assert "Not saved" in app.error[0].value
    (name,) = (field for field in app.text_input if field.label == "Name")
    assert name.value == "invoices"


def test_edit_preserves_a_redacted_secret(pages: Any, recorder: Any) -> None:
    press(pages.open("jobs.editor", id="job_a"), "Save")
    ((args, kwargs),) = recorder.called("update_job")
    assert args[1]["webhook"]["auth"] == {"type": "bearer", "token": "***"}
    assert kwargs["if_match"] == '"2"'


def test_rollback_requests_the_displayed_version(pages: Any, recorder: Any) -> None:
    press(pages.open("jobs.job", id="job_a", job_tab="Versions"), "Roll back to version 1")
    ((args, _),) = recorder.called("rollback_job")
    assert args == ("job_a", 1)


def test_a_query_shows_its_rows_and_a_bad_one_its_reason(pages: Any, recorder: Any) -> None:
    app = press(pages.open("sql.sql"), "Run")
    assert "1 row in 4 ms" in texts(app)
    assert "as of 2026-11-25 14:30:00 UTC" in texts(app)
    recorder.refuse("sql", ApiError("VALIDATION_ERROR", "no such table", [], 400))
    app = press(app, "Run")
    assert "no such table" in app.error[0].value


def field(app: AppTest, label: str) -> Any:
    (match,) = (widget for widget in app.text_input if widget.label == label)
    return match


def test_a_draft_survives_a_visit_to_another_page_until_it_is_discarded(pages: Any) -> None:
    app = pages.open("jobs.editor", id="job_a")
    app = field(app, "Description").set_value("half a thought").run(timeout=30)
    assert DRAFT not in texts(app)  # the user has not left the page yet
    app = pages.come_back(pages.leave(app))
    assert field(app, "Description").value == "half a thought"
    assert DRAFT in texts(app)
    app = press(app, "Discard")
    assert field(app, "Description").value == ""
    assert DRAFT not in texts(app)
    assert "half a thought" not in _session_dump(app)


def test_draft_is_cleared_after_saving(pages: Any, recorder: Any) -> None:
    app = pages.open("jobs.editor")
    field(app, "Name").set_value("invoices").run(timeout=30)
    app = press(app, "Save")
    assert recorder.called("create_job")
    app = pages.come_back(app)
    assert field(app, "Name").value == ""
    assert DRAFT not in texts(app)


def test_unchanged_form_is_not_a_draft_and_shows_the_current_version(
    pages: Any, recorder: Any
) -> None:
    app = pages.leave(pages.open("jobs.editor", id="job_a"))
    recorder.answers["job"] = {**recorder.answers["job"], "description": "by another", "version": 3}
    app = pages.come_back(app)
    assert field(app, "Description").value == "by another"
    assert DRAFT not in texts(app)


def test_outdated_draft_warns_and_does_not_overwrite_a_newer_version(
    pages: Any, recorder: Any
) -> None:
    app = pages.open("jobs.editor", id="job_a")
    field(app, "Description").set_value("mine").run(timeout=30)
    recorder.answers["job"] = {**recorder.answers["job"], "description": "by another", "version": 3}
    app = pages.come_back(pages.leave(app))
    assert field(app, "Description").value == "mine"
    assert "version 3 was saved meanwhile" in texts(app)
    press(app, "Save")
    ((_, kwargs),) = recorder.called("update_job")
    assert kwargs["if_match"] == '"2"'


def test_draft_keeps_an_untouched_secret_redacted(pages: Any, recorder: Any) -> None:
    app = pages.open("jobs.editor", id="job_a")
    field(app, "Description").set_value("changed").run(timeout=30)
    app = pages.come_back(pages.leave(app))
    assert field(app, "Token").value == "***"
    press(app, "Save")
    ((args, _),) = recorder.called("update_job")
    assert args[1]["webhook"]["auth"] == {"type": "bearer", "token": "***"}


def test_typed_secret_is_discarded_with_its_draft(pages: Any) -> None:
    app = pages.open("jobs.editor", id="job_a")
    field(app, "Token").set_value("hunter2").run(timeout=30)
    app = pages.come_back(pages.leave(app))
    app = press(app, "Discard")
    assert field(app, "Token").value == "***"
    assert "hunter2" not in _session_dump(app)


def _session_dump(app: AppTest) -> str:
    return repr(app.session_state._state._state)  # the whole session state, including hidden fields


def test_query_before_the_first_export_reports_missing_history(pages: Any, recorder: Any) -> None:
    recorder.answers["sql"] = {**recorder.answers["sql"], "rows": [], "row_count": 0, "as_of": None}
    assert "not exported any history yet" in texts(press(pages.open("sql.sql"), "Run"))


def test_editor_offers_the_nodes_echo_url(pages: Any) -> None:
    app = press(pages.open("jobs.editor"), "Only trying? Use this node's own echo")
    (url,) = (field for field in app.text_input if field.label == "URL")
    assert url.value == "http://127.0.0.1:8080/echo"


def test_editor_expands_sections_with_non_default_values(pages: Any, recorder: Any) -> None:
    def opened(**fields: Any) -> list[bool]:
        recorder.answers["job"] = {**JOB, **fields}
        return [
            expander.proto.expanded for expander in pages.open("jobs.editor", id="job_a").expander
        ]

    assert opened() == [False, False]
    assert opened(dialect="aws") == [True, False]
    assert opened(concurrency="allow") == [False, True]


def test_job_filter_accepts_a_listed_or_typed_job(pages: Any, recorder: Any) -> None:
    app = pages.open("executions.executions", executions_job="ops/other")
    assert recorder.called("executions")[-1][1]["job_id"] == "ops/other"
    app.selectbox(key="executions_job").select("default/nightly-backup").run(timeout=30)
    assert recorder.called("executions")[-1][1]["job_id"] == "default/nightly-backup"


def test_failure_notifications_are_saved_as_a_separate_alert_rule(
    pages: Any, recorder: Any
) -> None:
    app = pages.open("jobs.editor", id="job_a")
    channels = next(widget for widget in app.multiselect if widget.label == "Tell")
    press(channels.set_value(["default/ops"]).run(timeout=30), "Save")
    ((plural, rule), _) = recorder.called("save_resource")[0]
    (_, job), _ = recorder.called("update_job")[0]
    assert (plural, rule["name"]) == ("rules", f"job.{job['name']}")
    assert rule["channels"] == ["default/ops"]


def test_execution_page_links_to_its_trace(pages: Any, recorder: Any) -> None:
    recorder.answers["execution"] = EXECUTION | {"trace_url": "http://traces.example/1"}
    app = pages.open("executions.execution", id="exe_a")
    (link,) = app.get("link_button")
    assert (link.proto.label, link.proto.url) == ("Trace", "http://traces.example/1")
