"""Tests for the Replay page."""

from __future__ import annotations

import json
import re
import time
from typing import Any

import httpx
import pytest
import streamlit as st
from streamlit.testing.v1 import AppTest

from analytics.replay.breakpoints import Breakpoint, parse_breakpoint
from analytics.replay.export import (
    session_document,
)
from analytics.replay.recording import recording_of
from analytics.replay.session import Session
from app.client.api import ApiClient
from app.features.replay.downloads import download_session
from app.features.replay.recordings import recent_recordings
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.executions import RecordExecutions
from tests.kit.features.workflows import FakeLeader
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import press, unescaped_texts
from tests.kit.panels import panel_texts
from tests.kit.recordings import SECRET, attempt, failed, retried, step, succeeded
from tests.kit.served import ServedNode
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow

PAGE = "replay.replay"


def create_job(client: ApiClient, name: str, attempts: int) -> str:
    job = {
        "name": name,
        "schedule": "@yearly",
        "retry_policy": {"max_attempts": attempts},
        "webhook": {"url": f"http://{name}.example/run"},
    }
    return client.jobs.create(job)["id"]


def record(node: ServedNode, client: ApiClient, job: str, *attempts: dict[str, Any]) -> str:
    """Run a job with the steps and outcomes of sample attempts, and return the run's ID."""
    api_node, run = node.api_node, client.jobs.trigger(job)["id"]
    for sample in attempts:
        api_node.begin(run)
        started_us = api_node.store.view.execution(run).attempt_started_us
        trace = [
            [step["kind"], int(step["offset_ms"] * 1000), step["detail"]]
            for step in sample["steps"]
        ]
        result = AttemptResult(
            execution_id=run,
            attempt=sample["attempt"],
            outcome=AttemptOutcome(sample["outcome"]),
            started_us=started_us,
            finished_us=started_us + 31_000,
            status_code=sample["status_code"],
            error=sample["error"],
            response=sample["response"],
            trace=json.dumps(trace),
        )
        api_node.store.apply(RecordExecutions(results=(result,)))
    assert api_node.history.wait_for(api_node.store.view.applied_index, 60)
    return run


@pytest.fixture
def pages(module_pages: Pages) -> Pages:
    return module_pages


@pytest.fixture(scope="module")
def run(module_node: ServedNode) -> str:
    """A run that failed, waited and succeeded: 11 steps in two attempts."""
    with pages_of(module_node.url) as pages:
        job = create_job(pages.client, "backup", 2)
        return record(module_node, pages.client, job, failed(1), succeeded(2))


@pytest.fixture(autouse=True)
def step_list(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace the list of steps, which needs a browser, with a button that sends its request."""

    def draw(data: dict[str, Any], key: str, on_request_change: Any) -> None:
        st.session_state["listed"] = data
        st.button("Send", key="send", on_click=on_request_change)

    monkeypatch.setattr("pages.replay.step_list._step_list", draw)


def listed(at: AppTest) -> dict[str, Any]:
    """Return the data that the page gave to the list of steps."""
    assert not at.exception
    return dict(at.session_state["listed"])


def request(at: AppTest, **changes: Any) -> AppTest:
    """Move or set breakpoints as the list of steps does."""
    current = {name: listed(at)[name] for name in ("step", "breakpoints")}
    at.session_state["replay_steps"] = {"request": {**current, "continues": False, **changes}}
    return at.button(key="send").click().run()


def in_url(at: AppTest, name: str) -> list[str]:
    value = at.query_params.get(name, [])
    return [value] if isinstance(value, str) else list(value)


def changes(at: AppTest) -> list[str]:
    """Return the rows of what has changed, as text."""
    html = "".join(element.proto.body for element in at.get("html"))
    rows = re.findall(r"<b>(.*?)</b><span>(.*?)</span>", html)
    return [f"{label}: {re.sub('</?code>', '`', text)}" for label, text in rows]


def upload(pages: Pages, content: bytes) -> AppTest:
    at = pages.open(PAGE)
    at.session_state["replay_upload"] = True
    (field,) = at.run().file_uploader
    at.session_state["replay_upload"] = True
    return field.set_value(("run.json", content, "application/json")).run()


def exported(*stops: Breakpoint, **fields: Any) -> bytes:
    session = Session(recording_of(retried(**{"job_name": "from-afar", **fields})), 0, stops)
    return json.dumps(session_document(session)).encode()


def test_steps_are_listed_by_name(pages: Pages, run: str) -> None:
    steps = listed(pages.open(PAGE, id=run))["steps"]
    assert [(step["name"], step["summary"], step["failed"]) for step in steps[:5]] == [
        ("Schedule", "trigger: schedule", False),
        ("Preparation", "job version 3", False),
        ("Request", "POST http://127.0.0.1:9/run?token=***", False),
        ("Response", "status 503", True),
        ("Error", "HTTP 503", True),
    ]


@pytest.mark.parametrize(("text", "number"), [("5", 5), ("0", 1), ("99", 11), ("x", 1)])
def test_a_link_opens_the_nearest_step(pages: Pages, run: str, text: str, number: int) -> None:
    assert listed(pages.open(PAGE, id=run, step=text, replay_speed="5×"))["step"] == number


def test_an_error_is_shown_with_its_response_and_request(pages: Pages, run: str) -> None:
    at = request(pages.open(PAGE, id=run), step=5)
    assert in_url(at, "step") == ["5"]
    assert "HTTP 503" in unescaped_texts(at)
    shown = "\n".join(panel_texts(at))
    assert '{"token": ***' in shown
    assert "POST http://127.0.0.1:9/run?token=***" in shown
    assert SECRET not in shown


def test_continue_stops_at_each_breakpoint_and_then_at_the_end(pages: Pages, run: str) -> None:
    at = request(pages.open(PAGE, id=run), breakpoints=["3", "kind error"])
    assert in_url(at, "breakpoint") == ["3", "kind error"]
    assert [step["number"] for step in listed(at)["steps"] if step["breakpoints"]] == [3, 5]
    assert "Stopped at breakpoint 3" in unescaped_texts(request(at, continues=True))
    assert in_url(request(at, continues=True), "step") == ["5"]
    assert in_url(request(at, continues=True), "step") == ["11"]
    assert in_url(request(at, breakpoints=[]), "breakpoint") == []


def test_an_invalid_breakpoint_is_explained_and_can_be_removed(pages: Pages, run: str) -> None:
    at = pages.open(PAGE, id=run, step="4", breakpoint="step.knd", watch="attempt")
    assert "no 'knd'" in at.error[0].value.replace("\\", "")
    at = at.multiselect(key="replay_breakpoint").set_value([]).run()
    assert not at.error
    assert (listed(at)["step"], in_url(at, "watch")) == (4, ["attempt"])


def test_a_watch_shows_its_value_or_its_error(pages: Pages, run: str) -> None:
    at = pages.open(PAGE, id=run, step="5")
    at.query_params["watch"] = ["state.failures + 41", "step.knd"]
    values = str(table_of(at.run(), "replay_values").texts("Value"))
    assert "42" in values
    assert "at character 6" in values
    at = at.multiselect(key="replay_watch").unselect("step.knd").run()
    assert in_url(at, "watch") == ["state.failures + 41"]


def test_a_run_is_compared_with_the_last_success_before_it_or_a_chosen_run(
    pages: Pages, module_node: ServedNode
) -> None:
    job = create_job(pages.client, "changed", 1)
    hopeless = record(module_node, pages.client, job, failed(1))
    record(module_node, pages.client, job, succeeded(1))
    time.sleep(0.05)  # a recorded attempt ends 31 ms after its start
    pages.client.jobs.patch(job, {"timeout": "7s", "description": "<img>"})
    failure = record(module_node, pages.client, job, failed(1))
    record(module_node, pages.client, job, succeeded(1))
    edits = [
        "Definition: `timeout` is `7s` instead of `5m`.",
        "Definition: `description` was changed.",
    ]
    status = "Response: The request got status 503 instead of status 200."
    assert changes(pages.open(PAGE, id=failure)) == [edits[0], status, edits[1]]
    assert changes(pages.open(PAGE, id=failure, other=hopeless)) == edits
    assert "nothing to compare with" in unescaped_texts(pages.open(PAGE, id=hopeless))


def test_a_failed_comparison_shows_an_error_and_the_steps(pages: Pages, run: str) -> None:
    at = pages.open(PAGE, id=run, other="exe_x")
    assert "exe_x" in at.error[0].value.replace("\\", "")
    assert listed(at)["total"] == 11


def test_a_workflow_lists_its_steps_and_is_compared_by_input_and_step(
    pages: Pages, module_node: ServedNode
) -> None:
    leader = FakeLeader(module_node.api_node)
    nodes = {
        name: {
            "type": "http",
            "config": {"url": f"http://h/{name}"},
            "retry_policy": {"max_attempts": 1},
        }
        for name in ("extract", "load")
    }
    document = {"name": "nightly", "inputs": {"day": "mon"}, "edges": ["extract -> load"]}
    workflow = pages.client.workflows.create({**document, "nodes": nodes})["id"]
    for day in ("mon", "tue"):
        run = pages.client.workflows.trigger(workflow, {"inputs": {"day": day}})["id"]
        leader.finish()
        leader.broken.add("load")
    assert leader.api_node.history.wait_for(leader.api_node.store.view.applied_index, 60)
    at = pages.open(PAGE, id=run)
    names = [step["name"] for step in listed(at)["steps"]]
    assert names == ["Schedule", "Preparation", "extract", "load", "Error"]
    assert listed(at)["step"] == 4
    assert changes(at)[0] == "Inputs: `day` is `tue` instead of `mon`."
    press(at, "Replay this step")
    load = pages.client.workflows.read_run(workflow, run)["node_states"]["load"]
    assert pages.went == [("replay", {"id": load["execution_id"]})]


def test_a_waiting_workflow_is_exported_without_its_secret_input(
    pages: Pages, module_node: ServedNode
) -> None:
    leader = FakeLeader(module_node.api_node)
    document = {"name": "signed", "inputs": {"day": "mon", "password": ""}}
    nodes = {"sign": {"type": "approval", "config": {"message": "Publish?"}}}
    workflow = pages.client.workflows.create({**document, "nodes": nodes})["id"]
    run = pages.client.workflows.trigger(workflow, {"inputs": {"password": SECRET}})["id"]
    leader.finish()
    file = download_session(pages.client, run)
    assert SECRET.encode() not in file
    assert '"day": "mon"' in " ".join(panel_texts(upload(pages, file)))


def test_a_run_without_steps_shows_a_notice(pages: Pages, module_node: ServedNode) -> None:
    run = record(module_node, pages.client, create_job(pages.client, "empty", 1), attempt(1))
    assert "No steps were recorded" in unescaped_texts(pages.open(PAGE, id=run))


def test_a_long_recording_lists_the_nearby_steps(pages: Pages, module_node: ServedNode) -> None:
    steps = [step("retry", offset) for offset in range(500)]
    run = record(module_node, pages.client, create_job(pages.client, "long", 1), attempt(1, *steps))
    numbers = [step["number"] for step in listed(pages.open(PAGE, id=run, step="250"))["steps"]]
    assert numbers == list(range(151, 351))


def test_user_text_is_not_rendered_as_markdown(pages: Pages) -> None:
    hostile = "![x](http://127.0.0.1:9/beacon)"
    session = json.loads(exported(job_name=hostile, status=hostile, reason=hostile))
    session["steps"][4]["detail"] = dict.fromkeys(("error", "workflow_step", hostile), hostile)
    at = request(upload(pages, json.dumps(session).encode()), step=5)
    marked = "\n".join(str(block.value) for block in [*at.markdown, *at.caption, *at.error])
    assert "beacon" in marked
    assert "![x](" not in marked


def test_the_replay_and_run_pages_link_to_each_other(pages: Pages, run: str) -> None:
    press(pages.open(PAGE, id=run), "Open run")
    press(pages.open("executions.execution", id=run), "Replay")
    assert pages.went == [("execution", {"id": run}), ("replay", {"id": run})]


def test_the_latest_failed_run_opens_where_its_last_attempt_failed_and_stays_open(
    pages: Pages, module_node: ServedNode
) -> None:
    job = create_job(pages.client, "latest", 2)
    run = record(module_node, pages.client, job, failed(1), failed(2))
    record(module_node, pages.client, job, succeeded(1))
    at = pages.open(PAGE)
    assert "the latest failed run" in unescaped_texts(at)
    assert (listed(at)["step"], in_url(at, "id")) == (10, [])
    record(module_node, pages.client, job, failed(1), failed(2))
    assert in_url(request(at, step=9), "id") == [run]


def test_an_exported_session_opens_with_its_breakpoints(pages: Pages) -> None:
    at = upload(pages, exported(parse_breakpoint("retry")))
    assert "from-afar" in unescaped_texts(at)
    assert listed(request(at, continues=True))["step"] == 6


def test_a_file_is_uploaded_once_and_again_after_eviction(
    pages: Pages, module_node: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    sent: list[httpx.Request] = []
    pages.client.http.event_hooks["request"].append(sent.append)
    at = request(upload(pages, exported()), step=2)
    assert sum(b'"session"' in message.content for message in sent) == 1
    monkeypatch.setattr(module_node.api_node.context.get(recent_recordings), "bytes_max", 0)
    pages.client.evaluate_replay({"session": json.loads(exported(job_name="newer"))})
    sent.clear()
    assert listed(request(at, step=3))["step"] == 3
    assert sum(b'"session"' in message.content for message in sent) == 1


@pytest.mark.parametrize(("content", "error"), [(b"{", "is not JSON"), (b"[]", "not an object")])
def test_an_invalid_file_is_rejected(pages: Pages, content: bytes, error: str) -> None:
    at = upload(pages, content)
    assert error in at.error[0].value
    assert not at.exception
