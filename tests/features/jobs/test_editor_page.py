"""Tests of the job editor."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.api.problems import failure
from app.client.errors import ApiError
from app.console.widgets.format import plain
from engine.core.errors import Problem
from tests.kit.page_node import (
    BAD_GATEWAY,
    URL,
    PageNode,
    field,
    press,
    texts,
    unescaped_texts,
)
from tests.kit.tables import tables_of

pytestmark = pytest.mark.slow

DRAFT = "Not saved yet"
WEBHOOK = {"url": URL, "auth": {"type": "bearer", "token": "stored-token"}}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def new_job_form(node: PageNode, name: str, url: str = URL) -> AppTest:
    app = node.pages.open("jobs.editor")
    field(app, "Name").set_value(name)
    field(app, "Schedule").set_value("@daily")
    return field(app, "URL").set_value(url).run()


def leave_and_return(node: PageNode, app: AppTest) -> AppTest:
    return node.pages.come_back(node.pages.leave(app))


def session_dump(app: AppTest) -> str:
    return repr(app.session_state._state._state)  # the whole session state, including hidden fields


def test_schedule_is_previewed_or_explained_before_it_is_saved(node: PageNode) -> None:
    app = node.pages.open("jobs.editor")
    field(app, "Schedule").set_value("*/5 * * * *").run()
    assert "every 5 minutes" in texts(app).lower()
    field(app, "Schedule").set_value("61 * * * *").run()
    with pytest.raises(ApiError) as refused:
        node.client.preview_schedule(schedule="61 * * * *")
    (detail,) = refused.value.details
    assert detail["reason"] in unescaped_texts(app)
    assert detail["hint"] in unescaped_texts(app)


def test_editor_offers_the_nodes_echo_url(node: PageNode) -> None:
    app = press(node.pages.open("jobs.editor"), "Use this node's echo endpoint")
    assert field(app, "URL").value == f"{node.url}/echo"


def test_rejected_job_keeps_the_input_and_shows_reasons_and_hints(node: PageNode) -> None:
    went = len(node.pages.went)
    app = press(new_job_form(node, "a b", "nowhere"), "Save")
    assert (field(app, "Name").value, field(app, "URL").value) == ("a b", "nowhere")
    assert len(node.pages.went) == went
    with pytest.raises(ApiError) as refused:
        node.create_job("a b", webhook={"url": "nowhere"})
    for detail in refused.value.details:
        assert plain(f"{detail['reason']} ({detail['hint']})") in texts(app)
    assert not app.error


def test_errors_are_shown_if_they_share_a_field_or_the_form_lacks_it(node: PageNode) -> None:
    problems = [
        Problem("webhook.url", "is not a valid URL", ""),
        Problem("webhook.url", "names no host", ""),
        Problem("dispatch.type", "is not known", ""),
    ]
    with node.overriding("POST", "jobs", failure("VALIDATION_ERROR", "not valid", problems)):
        app = press(node.pages.open("jobs.editor"), "Save")
    assert "is not a valid URL" in texts(app)
    assert "names no host" in texts(app)
    assert "dispatch" in app.error[0].value


def test_draft_survives_an_unreachable_node_and_is_cleared_after_saving(node: PageNode) -> None:
    app = new_job_form(node, "invoices")
    with node.overriding("POST", "jobs", BAD_GATEWAY):
        assert "Not saved" in press(app, "Save").error[0].value
    assert field(app, "Name").value == "invoices"
    node.pages.come_back(press(app, "Save"))
    assert field(app, "Name").value == ""
    assert DRAFT not in texts(app)

    first = node.client.jobs.delete("default/invoices")
    field(app, "Name").set_value("invoices")
    field(app, "Schedule").set_value("@daily")
    press(field(app, "URL").set_value(URL).run(), "Save")
    assert node.client.jobs.read("default/invoices")["id"] != first["id"]


def test_report_job_is_saved_with_its_report_options(node: PageNode) -> None:
    app = node.pages.open("jobs.editor")
    (target,) = (group for group in app.button_group if group.label == "Target type")
    target.set_value("More").run()  # a report is the first of the other types
    field(app, "Name").set_value("weekly")
    field(app, "Schedule").set_value("@weekly")
    press(field(app, "Period").set_value("12h").run(), "Save")
    job = node.client.jobs.read("default/weekly")
    report = job["dispatch"]["report"]
    assert not job.get("webhook")
    assert (report["kind"], report["span"], report["slo"]) == ("weekly", "12h", 0.99)


def test_draft_survives_a_visit_to_another_page_until_it_is_discarded(node: PageNode) -> None:
    app = node.pages.open("jobs.editor", id=node.create_job("discarded", webhook=WEBHOOK)["id"])
    field(app, "Description").set_value("half a thought")
    field(app, "Token").set_value("hunter2").run()
    leave_and_return(node, app)
    assert field(app, "Description").value == "half a thought"
    assert DRAFT in texts(app)
    press(app, "Discard")
    assert (field(app, "Description").value, field(app, "Token").value) == ("", "***")
    assert DRAFT not in texts(app)
    assert "half a thought" not in session_dump(app)
    assert "hunter2" not in session_dump(app)


def test_saving_a_draft_preserves_a_redacted_secret(node: PageNode) -> None:
    job = node.create_job("secret", webhook=WEBHOOK)["id"]
    app = node.pages.open("jobs.editor", id=job)
    field(app, "Description").set_value("changed").run()
    assert field(leave_and_return(node, app), "Token").value == "***"
    press(app, "Save")
    assert node.client.jobs.read(job)["description"] == "changed"
    # Setting the same token again is not a change.
    assert node.client.jobs.patch(job, {"webhook": WEBHOOK})["version"] == 2


def test_form_follows_other_edits_but_a_draft_does_not_overwrite_them(node: PageNode) -> None:
    job = node.create_job("contested")["id"]
    app = node.pages.leave(node.pages.open("jobs.editor", id=job))
    node.client.jobs.patch(job, {"description": "by another"})
    assert field(node.pages.come_back(app), "Description").value == "by another"
    assert DRAFT not in texts(app)

    field(app, "Description").set_value("mine").run()
    node.client.jobs.patch(job, {"description": "by a third"})
    assert field(leave_and_return(node, app), "Description").value == "mine"
    assert "Version 3 was saved meanwhile" in texts(app)
    assert "Not saved:" in texts(press(app, "Save"))
    assert node.client.jobs.read(job)["description"] == "by a third"


@pytest.mark.parametrize(
    ("name", "fields", "expanded"),
    [
        ("defaults", {}, []),
        ("dialect", {"dialect": "robfig"}, ["Schedule"]),
        ("inputs", {"inputs": {"shop": "north"}}, ["Inputs"]),
        ("overlapping", {"concurrency": "allow"}, ["Retries,"]),
        ("bearer", {"webhook": WEBHOOK}, ["Authentication,"]),
    ],
)
def test_editor_expands_sections_with_non_default_values(
    node: PageNode, name: str, fields: dict[str, str], expanded: list[str]
) -> None:
    job = node.create_job(name, retry_policy={"max_attempts": 3}, **fields)
    app = node.pages.open("jobs.editor", id=job["id"])
    opened = {section.label.split()[0] for section in app.expander if section.proto.expanded}
    assert opened == {"Description,", *expanded}


def test_failure_notifications_are_saved_as_a_separate_alert_rule(node: PageNode) -> None:
    node.client.channels.create({"name": "ops", "address": URL})
    app = node.pages.open("jobs.editor", id=node.create_job("watched")["id"])
    (channels,) = (widget for widget in app.multiselect if widget.label == "Channels to notify")
    press(channels.set_value(["default/ops"]).run(), "Save")
    assert node.client.rules.read("default/job.watched")["channels"] == ["default/ops"]


@pytest.mark.parametrize(
    ("kind", "options", "remedy"),
    [
        ("command", {"run": "date"}, "CHRONOS_DISPATCHER__COMMANDS__MODES=host"),
        ("command", {"run": "date", "labels": {"host": "db1"}}, "worker --labels host=db1"),
        ("container", {"image": "alpine"}, "CHRONOS_DISPATCHER__CONTAINERS__SOCKET="),
    ],
)
def test_job_that_nothing_can_run_shows_the_remedy_instead_of_run_times(
    node: PageNode, kind: str, options: dict[str, object], remedy: str
) -> None:
    job = node.create_job(f"{kind}-{len(options)}", dispatch={"type": kind, kind: options})
    for page in ("jobs.editor", "jobs.job"):
        app = node.pages.open(page, id=job["id"])
        assert "cannot run yet" in app.warning[0].value
        assert remedy in texts(app)
        assert "All policies allow" not in texts(app)
        assert "-badge[in " not in texts(app)
        assert "editor_next" not in tables_of(app)


def test_command_job_has_no_warning_where_commands_are_allowed(tmp_path: Path) -> None:
    with PageNode().serve(tmp_path, dispatcher={"commands": {"modes": ["host"]}}) as node:
        job = node.create_job("date", dispatch={"type": "command", "command": {"run": "date"}})
        app = node.pages.open("jobs.editor", id=job["id"])
        assert not app.warning
        assert "All policies allow" in texts(app)


def test_save_and_run_opens_the_run_or_reports_why_there_is_none(node: PageNode) -> None:
    press(new_job_form(node, "tried"), "Save and run now")
    page, params = node.pages.went[-1]
    job = node.client.jobs.read("default/tried")["id"]
    assert (page, node.client.executions.read(params["id"])["job_id"]) == ("execution", job)

    with node.overriding("POST", f"jobs/{job}/trigger", failure("FORBIDDEN", "not yours")):
        app = press(node.pages.open("jobs.editor", id=job), "Save and run now")
    assert node.pages.went[-1] == ("job", {"id": job})
    assert "refused" in node.pages.come_back(app).toast[0].value


def test_sentence_fills_the_form_and_names_the_words_that_were_not_used(node: PageNode) -> None:
    sentence = f"call {URL}/x every night at 2am, retry twice, and tell Ann"
    app = field(node.pages.open("jobs.editor"), "Schedule")
    app = app.set_value(sentence).run()
    assert "“tell Ann”" in app.warning[0].value
    assert "Not saved:" in texts(press(app, "Save"))
    press(press(app, "Use these values"), "Save")
    job = node.client.jobs.read("default/run-x")
    assert (job["schedule"], job["retry_policy"]["max_attempts"]) == ("0 2 * * *", 3)


def test_connection_is_created_in_place_and_selected(node: PageNode) -> None:
    job = node.create_job("boxed", dispatch={"type": "container", "container": {"image": "alpine"}})
    app = node.pages.open("jobs.editor", id=job["id"])
    press(field(app, "Description").set_value("draft").run(), "New connection")
    field(app, "Name ∗").set_value("engine")
    press(field(app, "URL ∗").set_value("docker://127.0.0.1:9").run(), "Create")
    press(app, "Save")
    saved = node.client.jobs.read(job["id"])
    assert (saved["description"], saved["dispatch"]["container"]["connection"]) == (
        "draft",
        "engine",
    )


def test_anomaly_sensitivity_is_set_and_reset(node: PageNode) -> None:
    job_id = node.create_job("noisy")["id"]
    for level in ("low", "normal"):
        app = node.pages.open("jobs.editor", id=job_id)
        (select,) = (box for box in app.selectbox if box.label == "Anomaly sensitivity")
        press(select.set_value(level).run(), "Save")
        assert node.client.jobs.read(job_id).get("anomaly_sensitivity", "normal") == level


def test_saving_the_form_keeps_the_jobs_metrics(node: PageNode) -> None:
    metrics = {"files": {"pattern": r"files: (\d+)"}, "rows": "response.json.rows"}
    job_id = node.create_job("counted", metrics=metrics)["id"]
    app = node.pages.open("jobs.editor", id=job_id)
    assert "cannot show" not in texts(app)
    press(field(app, "Schedule").set_value("@weekly").run(), "Save")
    saved = node.client.jobs.read(job_id)
    assert (saved["schedule"], saved["metrics"]) == ("@weekly", metrics)


def select(app: AppTest, label: str, value: str) -> AppTest:
    return next(box for box in app.selectbox if box.label == label).set_value(value).run()


def saved(node: PageNode, app: AppTest, name: str) -> Any:
    press(app, "Save")
    return node.client.jobs.read(f"default/{name}")


def test_saving_an_unchanged_chain_with_periods_changes_nothing(node: PageNode) -> None:
    monthly = {"schedule": "0 2 1 * *", "covers": "previous-month", "timezone": "Asia/Tokyo"}
    first = node.create_job("monthly", concurrency="forbid", latest_only=True, **monthly)
    follower = node.create_job("after-monthly", schedule=None, dependencies=["monthly"])
    for job in (first, follower):
        app = node.pages.open("jobs.editor", id=job["id"])
        assert not app.warning
        assert DRAFT not in texts(app)
        assert saved(node, app, job["name"])["version"] == 1
    copy = saved(node, node.pages.open("jobs.editor", copy=first["id"]), "monthly-copy")
    assert copy["concurrency"] == "forbid"


def test_a_job_follows_its_upstream_while_its_schedule_is_empty(node: PageNode) -> None:
    node.create_job("source", timezone="Asia/Tokyo")
    app = new_job_form(node, "sink")
    field(app, "Schedule").set_value("")
    job = saved(node, field(app, "Depends on jobs").set_value("source").run(), "sink")
    assert (job["timezone"], job["concurrency"]) == ("Asia/Tokyo", "queue")
    for schedule in ("30 2 * * *", ""):
        app = node.pages.open("jobs.editor", id=job["id"])
        job = saved(node, field(app, "Schedule").set_value(schedule).run(), "sink")
        assert job.get("follows_upstream", False) == (not schedule)


def test_covers_brings_its_defaults_unless_the_user_chooses_others(node: PageNode) -> None:
    app = select(new_job_form(node, "daily"), "Each run covers", "previous-day")
    job = saved(node, select(app, "Overlap", "forbid"), "daily")
    policies = job["concurrency"], job["missed_run_policy"]
    assert (job["covers"], *policies) == ("previous-day", "forbid", "execute_all")
    app = select(node.pages.open("jobs.editor", id=job["id"]), "Each run covers", "")
    assert "covers" not in saved(node, app, "daily")
