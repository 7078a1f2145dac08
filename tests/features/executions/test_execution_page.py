"""Tests of the pages that list runs, show one run and run it again."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.api.problems import answer
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.executions import RecordExecutions
from tests.kit.page_node import (
    URL,
    PageNode,
    buttons,
    field,
    press,
    texts,
)
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow

SETTINGS = {
    "dispatcher": {"commands": {"modes": ["host"]}},
    "traces": {"endpoint": "http://127.0.0.1:9", "link": "http://traces.example/{trace_id}"},
}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node"), **SETTINGS) as node:
        yield node


def show(node: PageNode, run: str) -> AppTest:
    app = node.pages.open("executions.execution", id=run)
    assert not app.exception
    return app


def only_replay(node: PageNode, run: str) -> Any:
    node.wait_for_history()
    (replay,) = node.client.executions.read(run)["replays"]
    assert node.pages.went[-1] == ("execution", {"id": replay["id"]})
    return node.client.executions.read(replay["id"])


def test_runs_are_filtered_by_status_and_by_a_listed_or_typed_job(node: PageNode) -> None:
    job = node.create_job("filtered")
    node.finished_run(job)
    node.finished_run(job, AttemptOutcome.SUCCESS)
    node.finished_run(node.create_job("other", namespace="ops"))
    app = node.pages.open("executions.executions", executions_job=job["id"])
    assert table_of(app, "runs")["Job"] == ["filtered"] * 2
    app.selectbox(key="executions_job").select("ops/other").run()
    assert table_of(app, "runs")["Job"] == ["other"]
    app = node.pages.open(
        "executions.executions", executions_job=job["id"], executions_status="failed"
    )
    assert table_of(app, "runs")["Status"] == ["failed"]


def test_only_an_open_run_can_be_cancelled_and_it_needs_confirmation(node: PageNode) -> None:
    job = node.create_job("cancelled")
    run = node.client.jobs.trigger(job["id"])["id"]
    assert "Cancel now" in buttons(show(node, run))
    node.api_node.begin(run)
    app = show(node, run)
    assert "is not undone" in texts(app)
    node.start_run(node.create_job("newer"))
    press(app, "Cancel now")
    assert node.client.executions.read(run)["status"] == "cancelled"


@pytest.mark.parametrize("status", ["success", "skipped", "unknown"])
def test_finished_run_cannot_be_cancelled(node: PageNode, status: str) -> None:
    run = node.finished_run(node.create_job(status), AttemptOutcome.SUCCESS)
    execution = node.client.executions.read(run) | {"status": status, "attempts_detail": []}
    with node.overriding("GET", f"executions/{run}", answer(execution)):
        assert "Cancel now" not in buttons(show(node, run))


def test_failed_run_shows_its_error_as_text_and_links_to_its_trace(node: PageNode) -> None:
    run, now_us = node.start_run(node.create_job("beacon")), node.api_node.store.now_us()
    result = AttemptResult(
        execution_id=run,
        attempt=1,
        outcome=AttemptOutcome.FAILED,
        started_us=now_us,
        finished_us=now_us,
        error="![x](http://127.0.0.1:9/pixel)",
    )
    node.api_node.store.apply(RecordExecutions(results=(result,)))
    node.wait_for_history()
    app = show(node, run)
    assert "![x](" not in texts(app)
    assert "pixel" in texts(app)
    (link,) = app.get("link_button")
    assert link.proto.label == "Trace"
    assert re.fullmatch("http://traces.example/[0-9a-f]{32}", link.proto.url)


def test_http_response_is_shown_whole_with_its_download_and_steps(node: PageNode) -> None:
    body = '{"rows": "' + "x" * 12_000 + '"}'
    app = show(node, node.finished_run(node.create_job("fetched"), response=body))
    assert app.code[0].value == body
    assert len(app.get("download_button")) == 1
    assert not app.dataframe
    app.session_state["attempt_steps"] = True
    assert app.run().dataframe[0].value["step"].tolist() == ["request", "complete"]


def test_run_again_needs_confirmation_and_opens_the_replay(node: PageNode) -> None:
    run = node.finished_run(node.create_job("again"))
    press(show(node, run), "Run again")  # a keyboard shortcut also presses this button
    node.wait_for_history()
    execution = node.client.executions.read(run)
    assert execution["replays"] == []
    dialog = node.pages.open_part("executions.run_actions", "_confirm_again", execution)
    node.finished_run({"id": execution["job_id"]})
    press(dialog, "Run")
    assert only_replay(node, run)["change"] is None


def test_run_again_sends_only_what_was_changed_and_shows_the_differences(node: PageNode) -> None:
    run = node.finished_run(node.create_job("changed"))
    app = node.pages.open("executions.again", id=run)
    app.text_area[0].set_value("X-Team data").run()
    assert "has no colon" in texts(app)
    assert not [label for label in buttons(app) if label.startswith("Run")]
    app.text_area[0].set_value("")
    field(app, "URL").set_value(f"{URL}/other").run()
    node.client.jobs.patch("default/changed", {"description": "edited meanwhile"})
    assert press(app, "Run with this change").toast
    press(app, "Run with this change")
    replay = only_replay(node, run)
    assert replay["change"] == {"url": f"{URL}/other"}
    assert f"- {URL}\n+ {URL}/other" in texts(show(node, replay["id"]))


def test_rerun_with_changes_starts_from_the_current_definition(node: PageNode) -> None:
    run = node.finished_run(node.create_job("moved"))
    app = node.pages.open("executions.again", id=run)
    node.client.jobs.patch("default/moved", {"webhook": {"url": f"{URL}/new", "method": "POST"}})
    app.run().text_area[1].set_value("again").run()
    assert f"- {URL}\n+ {URL}/new" in texts(app)
    press(app, "Run with this change")
    replay = only_replay(node, run)
    assert (replay["change"], replay["request"]["url"]) == ({"body": "again"}, f"{URL}/new")


def test_a_heartbeat_run_cannot_be_run_again(node: PageNode) -> None:
    run = node.finished_run(node.create_job("pinged"))
    ping = {"request": {"url": "", "method": "PING", "headers": {}, "body": ""}}
    with node.overriding(
        "GET", f"executions/{run}", answer(node.client.executions.read(run) | ping)
    ):
        assert "Run again" not in buttons(show(node, run))


def test_report_run_cannot_be_replayed_with_changes(node: PageNode) -> None:
    job = node.create_job("report", dispatch={"type": "report", "report": {"kind": "weekly"}})
    run = node.finished_run(job)
    assert "Run with changes" not in buttons(show(node, run))
    assert "A report run cannot be modified" in texts(node.pages.open("executions.again", id=run))
