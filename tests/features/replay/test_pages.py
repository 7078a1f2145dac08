"""Tests for the Replay page."""

from __future__ import annotations

import json
from typing import Any

import httpx
import pytest
from streamlit.testing.v1 import AppTest

from analytics.replay.breakpoints import Breakpoint, parse_breakpoint
from analytics.replay.export import (
    session_document,
)
from analytics.replay.recording import recording_of
from analytics.replay.session import Session
from app.client.api import ApiClient
from app.features.replay.recordings import recent_recordings
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.executions import RecordExecutions
from pages.replay.axis import axis
from pages.replay.comparison import UNCHANGED_PREFIX, side_by_side
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.recordings import attempt, failed, retried, step, succeeded
from tests.kit.served import ServedNode

pytestmark = pytest.mark.slow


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
    door, run = node.door, client.jobs.trigger(job)["id"]
    for sample in attempts:
        door.begin(run)
        started_us = door.store.view.execution(run).attempt_started_us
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
        door.store.apply(RecordExecutions(results=(result,)))
    assert door.history.wait_for(door.store.view.applied_index, 60)
    return run


@pytest.fixture
def pages(module_pages: Pages) -> Pages:
    return module_pages


@pytest.fixture(scope="module")
def runs(module_node: ServedNode) -> tuple[str, str]:
    with pages_of(module_node.url) as pages:
        job = create_job(pages.client, "backup", 2)
        return (
            record(module_node, pages.client, job, failed(1), succeeded(2)),
            record(module_node, pages.client, job, succeeded(1)),
        )


@pytest.fixture
def run(runs: tuple[str, str]) -> str:
    """A run that failed, waited and succeeded: 11 steps in two attempts."""
    return runs[0]


@pytest.fixture
def other(runs: tuple[str, str]) -> str:
    """Another run of the same job, which succeeded at once."""
    return runs[1]


def disconnect_moves(pages: Pages) -> None:
    """Make the connection fail for each request that moves the cursor."""

    def refuse(request: httpx.Request) -> None:
        if b'"move"' in request.content:
            raise httpx.ConnectError("connection refused")

    pages.client.http.event_hooks["request"].append(refuse)


def upload(pages: Pages, content: bytes) -> AppTest:
    (field,) = pages.open("replay.replay").file_uploader
    return field.set_value(("run.json", content, "application/json")).run(timeout=30)


def exported(stops: tuple[Breakpoint, ...] = ()) -> dict[str, Any]:
    return session_document(Session(recording_of(retried(job_name="from-afar")), 0, stops))


def texts(at: AppTest) -> str:
    blocks = [*at.markdown, *at.caption, *at.error, *at.code]
    return "\n".join(str(block.value) for block in blocks)


def press(at: AppTest, key: str) -> AppTest:
    return at.button(key=key).click().run(timeout=30)


def step_of(at: AppTest) -> str:
    value = at.query_params.get("step", ["0"])
    return value if isinstance(value, str) else value[0]


def test_a_replay_starts_before_the_first_step(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run)
    assert not at.exception
    assert "Before the first step" in texts(at)
    assert at.button(key="replay_back").disabled
    assert at.button(key="replay_restart").disabled
    assert not at.button(key="replay_forward").disabled


def test_the_controls_move_the_cursor_and_update_the_url(pages: Pages, run: str) -> None:
    at = press(pages.open("replay.replay", id=run), "replay_forward")
    assert step_of(at) == "1"
    at = press(press(at, "replay_forward"), "replay_back")
    assert step_of(at) == "1"
    at = press(at, "replay_continue")
    assert step_of(at) == "11"
    assert "completed" in texts(at)
    assert at.button(key="replay_forward").disabled
    assert step_of(press(at, "replay_restart")) == "0"


def test_a_link_opens_its_step(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run, step="5")
    assert "HTTP 503" in texts(at)
    assert step_input(at).value == 5
    beyond = pages.open("replay.replay", id=run, step="99")
    assert not beyond.exception
    assert step_of(beyond) == "11"
    assert not pages.open("replay.replay", id=run, step="x").exception


def test_entering_a_step_number_moves_the_cursor_on_the_timeline(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run)
    at = step_input(at).set_value(7).run(timeout=30)
    assert step_of(at) == "7"
    (chart,) = at.get("vega_lite_chart")
    assert "the replay is positioned after step 7" in chart.proto.alt


def test_the_replay_of_a_failed_run_opens_at_the_step_that_failed(
    pages: Pages, module_node: ServedNode
) -> None:
    run = record(module_node, pages.client, create_job(pages.client, "failing", 1), failed(1))
    press(pages.open("executions.execution", id=run), "open_replay")
    ((page, params),) = pages.went
    assert (page, params) == ("replay", {"id": run, "step": "5"})
    at = pages.open("replay.replay", **params)
    assert "HTTP 503" in texts(at)


def test_continue_stops_at_a_breakpoint_that_was_added_until_it_is_removed(
    pages: Pages, run: str
) -> None:
    at = pages.open("replay.replay", id=run)
    at = at.text_input(key="replay_add_breakpoints").set_value("error").run(timeout=30)
    at = press(at, "replay_continue")
    assert step_of(at) == "4"
    assert "at breakpoint" in texts(at)
    at = press(at, "replay_remove_breakpoints_0")
    assert step_of(press(at, "replay_continue")) == "11"


def test_an_invalid_breakpoint_is_rejected_with_a_reason(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run)
    at = at.text_input(key="replay_add_breakpoints").set_value("step.knd").run(timeout=30)
    assert "no 'knd'" in at.error[0].value.replace("\\", "")
    assert not [button for button in at.button if button.key == "replay_remove_breakpoints_0"]


def test_a_watch_shows_its_value_or_its_error(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run, step="5")
    at = at.text_input(key="replay_add_watches").set_value("state.failures").run(timeout=30)
    at = at.text_input(key="replay_add_watches").set_value("step.knd").run(timeout=30)
    assert "state\\.failures = 1" in texts(at)
    assert "at character 6" in texts(at)
    at = press(at, "replay_remove_watches_0")
    assert "state\\.failures = 1" not in texts(at)


def test_a_comparison_shows_the_first_difference(pages: Pages, run: str, other: str) -> None:
    at = pages.open("replay.replay", id=run, other=other)
    assert "First difference" in texts(at)
    assert "on the right" in texts(at)
    left, right = (block.value for block in at.code[-2:])
    assert '-   "url": "http://127.0.0.1:9/run?token=***",' in left
    assert '+   "url": "http://127.0.0.1:9/run",' in right
    assert f'{UNCHANGED_PREFIX}   "method": "POST",' in left
    press(at, "swap")
    assert pages.went == [("replay", {"id": other, "other": run})]


def test_a_selected_row_is_shown_side_by_side(pages: Pages, run: str, other: str) -> None:
    at = pages.open("replay.replay", id=run, other=other)
    at.session_state[f"replay_compared_{run}_{other}"] = {"selection": {"rows": [1]}}
    at = at.run(timeout=30)
    left, right = (block.value for block in at.code[-2:])
    assert left == right
    assert '"job_version": 3' in left
    assert "2 prepare" in texts(at)


def test_a_step_on_only_one_side_is_shown_next_to_a_placeholder(
    pages: Pages, run: str, other: str
) -> None:
    at = pages.open("replay.replay", id=run, other=other)
    rows = pages.client.executions.compare(run, other)["rows"]
    alone = next(index for index, row in enumerate(rows) if row["kind"] == "retry")
    at.session_state[f"replay_compared_{run}_{other}"] = {"selection": {"rows": [alone]}}
    at = at.run(timeout=30)
    assert at.code[-1].value == "+ nothing on this side"
    assert '"next_attempt": 2' in at.code[-2].value


def test_differing_lines_are_marked() -> None:
    left, right = side_by_side({"a": 1, "b": 2}, {"a": 1, "b": 3})
    assert left == [
        f"{UNCHANGED_PREFIX} {{",
        f'{UNCHANGED_PREFIX}   "a": 1,',
        '-   "b": 2',
        f"{UNCHANGED_PREFIX} }}",
    ]
    assert right == [
        f"{UNCHANGED_PREFIX} {{",
        f'{UNCHANGED_PREFIX}   "a": 1,',
        '+   "b": 3',
        f"{UNCHANGED_PREFIX} }}",
    ]


def test_the_state_change_of_a_step_is_shown_as_a_diff(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run, step="5")
    (diff,) = [block.value for block in at.code if block.language == "diff"]
    assert diff.split("\n") == [
        *("+ error: HTTP 503", "- failures: 0", "+ failures: 1"),
        *("- outcome: running", "+ outcome: failed"),
    ]
    at = pages.open("replay.replay", id=run)
    (diff,) = [block.value for block in at.code if block.language == "diff"]
    assert diff == "nothing yet"


def test_a_failed_comparison_shows_an_error(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run, other="exe_x")
    assert "there is no execution" in at.error[0].value


def test_a_run_without_steps_shows_a_notice(pages: Pages, module_node: ServedNode) -> None:
    run = record(module_node, pages.client, create_job(pages.client, "empty", 1), attempt(1))
    at = pages.open("replay.replay", id=run)
    assert not at.exception
    assert "No steps were recorded" in texts(at)


def test_a_long_recording_shows_the_steps_around_the_cursor(
    pages: Pages, module_node: ServedNode
) -> None:
    steps = [step("retry", offset) for offset in range(500)]
    run = record(module_node, pages.client, create_job(pages.client, "long", 1), attempt(1, *steps))
    at = pages.open("replay.replay", id=run, step="250")
    assert not at.exception
    assert "steps 221 to 280 of 500" in texts(at)


def test_user_text_is_not_rendered_as_markdown(pages: Pages) -> None:
    hostile = "![x](http://127.0.0.1:9/beacon)"
    run = retried(job_name=hostile, status=hostile)
    run["attempts_detail"][0]["steps"][4]["detail"]["error"] = hostile
    session = session_document(Session(recording_of(run), 0, ()))
    at = step_input(upload(pages, json.dumps(session).encode())).set_value(5).run(timeout=30)
    marked = "\n".join(str(block.value) for block in [*at.markdown, *at.caption, *at.error])
    assert "beacon" in marked
    assert "![x](" not in marked


def test_the_replay_and_run_pages_link_to_each_other(pages: Pages, run: str) -> None:
    press(pages.open("replay.replay", id=run), "open_execution")
    press(pages.open("executions.execution", id=run), "open_replay")
    assert [page for page, _ in pages.went] == ["execution", "replay"]


def test_the_latest_failed_run_opens_at_its_red_step(pages: Pages, module_node: ServedNode) -> None:
    job = create_job(pages.client, "latest", 1)
    run = record(module_node, pages.client, job, failed(1))
    record(module_node, pages.client, job, succeeded(1))
    at = pages.open("replay.replay")
    assert "the latest failed run" in texts(at)
    assert "id" not in at.query_params
    at = press(at, "replay_back")
    assert (at.query_params["id"], step_of(at)) == (run, "4")
    steps = pages.client.evaluate_replay({"execution_id": run, "around": 9})["around"]
    states = [point["state"] for point in axis(steps, 5)["data"]["values"]]
    assert states == ["taken"] * 3 + ["failed"] * 2


def test_without_an_execution_a_file_can_be_opened(pages: Pages) -> None:
    at = pages.open("replay.replay")
    assert not at.exception
    assert "Open an exported session" in texts(at)
    stops = (parse_breakpoint("retry"),)
    document = exported(stops)
    (field,) = at.file_uploader
    at = field.set_value(("run.json", json.dumps(document).encode(), "application/json")).run(
        timeout=30
    )
    assert "from\\-afar" in texts(at)
    at = press(at, "replay_forward")
    assert step_of(at) == "1"
    assert step_of(press(at, "replay_continue")) == "6"  # the breakpoint stored in the file


def test_a_file_is_uploaded_once_and_again_after_eviction(
    pages: Pages, module_node: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    requests: list[httpx.Request] = []
    pages.client.http.event_hooks["request"].append(requests.append)
    at = press(upload(pages, json.dumps(exported()).encode()), "replay_forward")
    assert sum(b'"session"' in request.content for request in requests) == 1
    monkeypatch.setattr(module_node.door.context.get(recent_recordings), "bytes_max", 0)
    newer = session_document(Session(recording_of(retried(job_name="newer")), 0, ()))
    pages.client.evaluate_replay({"session": newer})
    requests.clear()
    at = press(at, "replay_forward")
    assert step_of(at) == "2"
    assert sum(b'"session"' in request.content for request in requests) == 1


@pytest.mark.parametrize(("content", "said"), [(b"{", "is not JSON"), (b"[]", "not an object")])
def test_an_invalid_file_is_rejected(pages: Pages, content: bytes, said: str) -> None:
    at = upload(pages, content)
    assert said in at.error[0].value
    assert not at.exception


def test_a_connection_error_during_a_move_is_shown(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run, step="3")
    disconnect_moves(pages)
    at = press(at, "replay_forward")
    assert not at.exception
    assert "No response from the node" in at.error[0].value
    assert step_of(at) == "3"


def in_url(at: AppTest, name: str) -> list[str]:
    value = at.query_params.get(name, [])
    return [value] if isinstance(value, str) else list(value)


def test_breakpoints_and_watches_are_stored_in_the_url(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run)
    for text in ("error", "detail.status >= 500"):
        at = at.text_input(key="replay_add_breakpoints").set_value(text).run(timeout=30)
    at = at.text_input(key="replay_add_watches").set_value("state.failures").run(timeout=30)
    assert in_url(at, "breakpoint") == ["error", "detail.status >= 500"]
    assert in_url(at, "watch") == ["state.failures"]
    at = press(at, "replay_remove_breakpoints_0")
    assert in_url(at, "breakpoint") == ["detail.status >= 500"]
    at = press(press(at, "replay_remove_breakpoints_0"), "replay_remove_watches_0")
    assert in_url(at, "breakpoint") == in_url(at, "watch") == []


def test_a_link_restores_its_breakpoints_and_watches(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run, breakpoint="error", watch="state.failures")
    at = press(press(at, "replay_continue"), "replay_continue")
    assert step_of(at) == "5"
    assert "stopped by" in texts(at)
    assert "state\\.failures = 1" in texts(at)


def test_a_link_with_an_invalid_breakpoint_shows_a_recoverable_error(
    pages: Pages, run: str
) -> None:
    at = pages.open("replay.replay", id=run, step="4", breakpoint="step.knd", watch="attempt")
    assert not at.exception
    assert "no 'knd'" in at.error[0].value.replace("\\", "")
    at = press(at, "replay_without_breakpoints")
    assert not at.error
    assert cursor_of(at) == 4
    assert in_url(at, "watch") == ["attempt"]


def playing(at: AppTest) -> bool:
    return bool(at.button(key="replay_play").label == "Pause")


def step_input(at: AppTest) -> Any:
    return next(widget for widget in at.number_input if widget.label == "Step")


def cursor_of(at: AppTest) -> int:
    return int(step_input(at).value)


def test_playback_advances_one_step_per_tick_and_can_be_paused(pages: Pages, run: str) -> None:
    at = press(pages.open("replay.replay", id=run, step="1"), "replay_play")
    assert playing(at)
    assert "running" in texts(at)
    first = cursor_of(at)
    at = at.run(timeout=30)  # simulate a timer tick
    assert cursor_of(at) == first + 1
    assert step_of(at) == "1"  # the URL is updated only when playback stops
    at = press(at, "replay_play")
    assert not playing(at)
    assert cursor_of(at) == first + 1
    assert step_of(at) == str(first + 1)


def test_playback_stops_at_each_breakpoint_and_can_resume(pages: Pages, run: str) -> None:
    at = pages.open("replay.replay", id=run)
    at = at.text_input(key="replay_add_breakpoints").set_value("response").run(timeout=30)
    stops = []
    for _ in range(3):
        at = press(at, "replay_play")
        for _ in range(12):
            at = at.run(timeout=30) if playing(at) else at
        stops.append(step_of(at))
    assert stops == ["4", "10", "11"]
    assert "completed" in texts(at)


def test_fast_playback_takes_several_steps_per_tick_and_stops_at_breakpoints(
    pages: Pages, run: str
) -> None:
    at = pages.open("replay.replay", id=run, replay_speed="10×")
    at = press(at, "replay_play")
    assert cursor_of(at) == 4
    at = press(at, "replay_play")
    at = at.text_input(key="replay_add_breakpoints").set_value("6").run(timeout=30)
    at = press(at, "replay_play")
    assert step_of(at) == "6"
    assert not playing(at)


def test_a_manual_move_stops_playback(pages: Pages, run: str) -> None:
    at = press(pages.open("replay.replay", id=run, step="5"), "replay_play")
    cursor = cursor_of(at)
    at = press(at, "replay_back")
    assert not playing(at)
    assert cursor_of(at) == cursor - 1


def test_a_link_to_another_step_stops_playback(pages: Pages, run: str) -> None:
    at = press(pages.open("replay.replay", id=run, step="5"), "replay_play")
    at.query_params["step"] = "2"
    at = at.run(timeout=30)
    assert not playing(at)
    assert cursor_of(at) == 2


def test_a_tick_with_a_stale_url_does_not_move_the_cursor_back(pages: Pages, run: str) -> None:
    at = press(pages.open("replay.replay", id=run, step="5"), "replay_play")
    at = press(at, "replay_play")
    cursor = cursor_of(at)
    at.query_params["step"] = "5"
    assert cursor_of(at.run(timeout=30)) == cursor


def test_a_connection_error_stops_playback(pages: Pages, run: str) -> None:
    at = press(pages.open("replay.replay", id=run, step="2"), "replay_play")
    disconnect_moves(pages)
    at = at.run(timeout=30)
    assert not playing(at)
    assert "No response from the node" in at.error[0].value


def test_the_chart_shows_at_most_three_attempts(pages: Pages, module_node: ServedNode) -> None:
    attempts = [failed(number) for number in range(1, 9)]
    run = record(module_node, pages.client, create_job(pages.client, "retried", 8), *attempts)
    at = pages.open("replay.replay", id=run, step="27")
    (chart,) = at.get("vega_lite_chart")
    assert "attempts 4 to 6" in chart.proto.alt
