"""Tests for the Replay page, with a fake client backed by the real replay logic."""

from __future__ import annotations

import json
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from analytics.replay.breakpoints import Breakpoint, parse_breakpoint
from analytics.replay.diff import compare
from analytics.replay.export import (
    read_breakpoints,
    read_cursor,
    read_session,
    session_document,
)
from analytics.replay.recording import Recording, recording_of
from analytics.replay.session import Move, Session
from app.client.errors import ApiError, Unreachable
from engine.core.errors import InvalidDocument, Problem
from pages.replay.comparison import UNCHANGED_PREFIX, side_by_side
from tests.kit.recordings import attempt, execution, failed, retried, step, succeeded

pytestmark = pytest.mark.slow

OTHER = execution(succeeded(1), id="exe_b", job_name="nightly-backup")


def validation_error(error: InvalidDocument) -> ApiError:
    details = [
        {"field": problem.field, "reason": problem.reason, "hint": problem.hint}
        for problem in error.problems
    ]
    return ApiError("VALIDATION_ERROR", str(error.problems[0]), details, 400)


def stub_replay_api(client: Any, run: dict[str, Any]) -> None:
    """Make the client respond like a node that has the given run and `OTHER`."""
    recording = recording_of(run)
    sent: dict[str, Recording] = {}

    def walked(identity: str | None, session: Any, name: str | None) -> Recording:
        if identity == "exe_b":
            return recording_of(OTHER)
        if session is not None:
            sent["rec_a"] = read_session(session).recording
        elif name is None:
            return recording
        if "rec_a" not in sent:
            raise ApiError("NOT_FOUND", "there is no recording", [], 404)
        return sent["rec_a"]

    def evaluate(
        execution_id: str | None = None,
        session: Any = None,
        recording: str | None = None,
        cursor: int = 0,
        **how: Any,
    ) -> dict[str, Any]:
        problems: list[Problem] = []
        try:
            through = walked(execution_id, session, recording)
            stops = read_breakpoints(how.get("breakpoints", []), "breakpoints", problems)
            read_cursor(cursor, len(through), "cursor", problems)
            if problems:
                raise InvalidDocument(problems)
        except InvalidDocument as error:
            raise validation_error(error) from None
        walk = Session(through, cursor, stops, tuple(how.get("watches", [])))
        moved = walk.moved(Move(how["move"]), how.get("to")) if "move" in how else walk
        return moved.document(how.get("around", 0)) | {"recording": "rec_a" if sent else None}

    client.forget_sessions = sent.clear
    client.answers |= {
        "evaluate_replay": evaluate,
        "executions": {"executions": [run, OTHER], "total": 2, "next_cursor": None},
        "compare_executions": lambda *_: {
            "left": dict(recording.execution),
            "right": dict(recording_of(OTHER).execution),
            **compare(recording, recording_of(OTHER)).document(),
        },
        "export_replay": b"{}",
    }


@pytest.fixture(autouse=True)
def node(recorder: Any) -> None:
    stub_replay_api(recorder, retried())


def exported(stops: tuple[Breakpoint, ...] = ()) -> dict[str, Any]:
    return session_document(Session(recording_of(retried(job_name="from-afar")), 0, stops))


def times_sent(client: Any) -> int:
    return sum("session" in options for _, options in client.called("evaluate_replay"))


def texts(at: AppTest) -> str:
    blocks = [*at.markdown, *at.caption, *at.error, *at.code]
    return "\n".join(str(block.value) for block in blocks)


def press(at: AppTest, key: str) -> AppTest:
    return at.button(key=key).click().run(timeout=30)


def step_of(at: AppTest) -> str:
    value = at.query_params.get("step", ["0"])
    return value if isinstance(value, str) else value[0]


def test_a_replay_starts_before_the_first_step(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a")
    assert not at.exception
    assert "Before the first step" in texts(at)
    assert at.button(key="replay_back").disabled
    assert at.button(key="replay_restart").disabled
    assert not at.button(key="replay_forward").disabled


def test_the_controls_move_the_cursor_and_update_the_url(pages: Any) -> None:
    at = press(pages.open("replay.replay", id="exe_a"), "replay_forward")
    assert step_of(at) == "1"
    at = press(press(at, "replay_forward"), "replay_back")
    assert step_of(at) == "1"
    at = press(at, "replay_continue")
    assert step_of(at) == "11"
    assert "completed" in texts(at)
    assert at.button(key="replay_forward").disabled
    assert step_of(press(at, "replay_restart")) == "0"


def test_a_link_opens_its_step(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", step="5")
    assert "HTTP 503" in texts(at)
    assert step_input(at).value == 5
    beyond = pages.open("replay.replay", id="exe_a", step="99")
    assert not beyond.exception
    assert step_of(beyond) == "11"
    assert not pages.open("replay.replay", id="exe_a", step="x").exception


def test_entering_a_step_number_moves_the_cursor_on_the_timeline(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a")
    at = step_input(at).set_value(7).run(timeout=30)
    assert step_of(at) == "7"
    (chart,) = at.get("vega_lite_chart")
    assert "the replay is positioned after step 7" in chart.proto.alt


def test_the_replay_of_a_failed_run_opens_at_the_step_that_failed(
    pages: Any, recorder: Any
) -> None:
    recorder.answers["execution"] = recorder.answers["execution"] | {"status": "failed"}
    press(pages.open("executions.execution", id="exe_a"), "open_replay")
    ((page, params),) = pages.went
    assert (page, params["id"]) == ("replay", "exe_a")
    at = pages.open("replay.replay", **params)
    assert "HTTP 503" in texts(at)


def test_continue_stops_at_a_breakpoint_that_was_added_until_it_is_removed(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a")
    at = at.text_input(key="replay_add_breakpoints").set_value("error").run(timeout=30)
    at = press(at, "replay_continue")
    assert step_of(at) == "4"
    assert "at breakpoint" in texts(at)
    at = press(at, "replay_remove_breakpoints_0")
    assert step_of(press(at, "replay_continue")) == "11"


def test_an_invalid_breakpoint_is_rejected_with_a_reason(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a")
    at = at.text_input(key="replay_add_breakpoints").set_value("step.knd").run(timeout=30)
    assert "no 'knd'" in at.error[0].value.replace("\\", "")
    assert not [button for button in at.button if button.key == "replay_remove_breakpoints_0"]


def test_a_watch_shows_its_value_or_its_error(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", step="5")
    at = at.text_input(key="replay_add_watches").set_value("state.failures").run(timeout=30)
    at = at.text_input(key="replay_add_watches").set_value("step.knd").run(timeout=30)
    assert "state\\.failures = 1" in texts(at)
    assert "at character 6" in texts(at)
    at = press(at, "replay_remove_watches_0")
    assert "state\\.failures = 1" not in texts(at)


def test_a_comparison_shows_the_first_difference(pages: Any, recorder: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", other="exe_b")
    assert recorder.called("compare_executions") == [(("exe_a", "exe_b"), {})]
    assert "First difference" in texts(at)
    assert "on the right" in texts(at)
    left, right = (block.value for block in at.code[-2:])
    assert '-   "url": "http://127.0.0.1:9/run?token=***",' in left
    assert '+   "url": "http://127.0.0.1:9/run",' in right
    assert f'{UNCHANGED_PREFIX}   "method": "POST",' in left
    press(at, "swap")
    assert pages.went == [("replay", {"id": "exe_b", "other": "exe_a"})]


def test_a_selected_row_is_shown_side_by_side(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", other="exe_b")
    at.session_state["replay_compared_exe_a_exe_b"] = {"selection": {"rows": [1]}}
    at = at.run(timeout=30)
    left, right = (block.value for block in at.code[-2:])
    assert left == right
    assert '"job_version": 3' in left
    assert "2 prepare" in texts(at)


def test_a_step_on_only_one_side_is_shown_next_to_a_placeholder(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", other="exe_b")
    rows = compare(recording_of(retried()), recording_of(OTHER)).document()["rows"]
    alone = next(index for index, row in enumerate(rows) if row["kind"] == "retry")
    at.session_state["replay_compared_exe_a_exe_b"] = {"selection": {"rows": [alone]}}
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


def test_the_state_change_of_a_step_is_shown_as_a_diff(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", step="5")
    (diff,) = [block.value for block in at.code if block.language == "diff"]
    assert diff.split("\n") == [
        *("+ error: HTTP 503", "- failures: 0", "+ failures: 1"),
        *("- outcome: running", "+ outcome: failed"),
    ]
    at = pages.open("replay.replay", id="exe_a")
    (diff,) = [block.value for block in at.code if block.language == "diff"]
    assert diff == "nothing yet"


def test_a_failed_comparison_shows_an_error(pages: Any, recorder: Any) -> None:
    recorder.refuse("compare_executions", ApiError("NOT_FOUND", "there is no execution", [], 404))
    at = pages.open("replay.replay", id="exe_a", other="exe_x")
    assert "there is no execution" in at.error[0].value


def test_a_run_without_steps_shows_a_notice(pages: Any, recorder: Any) -> None:
    stub_replay_api(recorder, execution(attempt(1, outcome="lost")))
    at = pages.open("replay.replay", id="exe_a")
    assert not at.exception
    assert "No steps were recorded" in texts(at)


def test_a_long_recording_shows_the_steps_around_the_cursor(pages: Any, recorder: Any) -> None:
    stub_replay_api(recorder, execution(attempt(1, *[step("retry", n) for n in range(500)])))
    at = pages.open("replay.replay", id="exe_a", step="250")
    assert not at.exception
    assert "steps 221 to 280 of 500" in texts(at)


def test_user_text_is_not_rendered_as_markdown(pages: Any, recorder: Any) -> None:
    hostile = "![x](http://127.0.0.1:9/beacon)"
    run = retried(job_name=hostile, status=hostile)
    run["attempts_detail"][0]["steps"][4]["detail"]["error"] = hostile
    stub_replay_api(recorder, run)
    at = pages.open("replay.replay", id="exe_a", step="5")
    marked = "\n".join(str(block.value) for block in [*at.markdown, *at.caption, *at.error])
    assert "beacon" in marked
    assert "![x](" not in marked


def test_the_replay_and_run_pages_link_to_each_other(pages: Any) -> None:
    press(pages.open("replay.replay", id="exe_a"), "open_execution")
    press(pages.open("executions.execution", id="exe_a"), "open_replay")
    assert [page for page, _ in pages.went] == ["execution", "replay"]


def test_without_an_execution_a_file_can_be_opened(pages: Any) -> None:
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


def test_a_file_is_uploaded_once_and_again_after_eviction(pages: Any, recorder: Any) -> None:
    (field,) = (at := pages.open("replay.replay")).file_uploader
    at = field.set_value(("run.json", json.dumps(exported()).encode(), "application/json"))
    at = press(at.run(timeout=30), "replay_forward")
    assert times_sent(recorder) == 1
    recorder.forget_sessions()
    at = press(at, "replay_forward")
    assert step_of(at) == "2"
    assert times_sent(recorder) == 2


@pytest.mark.parametrize(("content", "said"), [(b"{", "is not JSON"), (b"[]", "not an object")])
def test_an_invalid_file_is_rejected(pages: Any, content: bytes, said: str) -> None:
    (field,) = (at := pages.open("replay.replay")).file_uploader
    at = field.set_value(("run.json", content, "application/json")).run(timeout=30)
    assert said in at.error[0].value
    assert not at.exception


def test_a_connection_error_during_a_move_is_shown(pages: Any, recorder: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", step="3")
    evaluate = recorder.answers["evaluate_replay"]

    def silent(**options: Any) -> Any:
        if "move" in options:
            raise Unreachable("http://127.0.0.1:8080", "connection refused")
        return evaluate(**options)

    recorder.answers["evaluate_replay"] = silent
    at = press(at, "replay_forward")
    assert not at.exception
    assert "No response from the node" in at.error[0].value
    assert step_of(at) == "3"


def in_url(at: AppTest, name: str) -> list[str]:
    value = at.query_params.get(name, [])
    return [value] if isinstance(value, str) else list(value)


def test_breakpoints_and_watches_are_stored_in_the_url(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a")
    for text in ("error", "detail.status >= 500"):
        at = at.text_input(key="replay_add_breakpoints").set_value(text).run(timeout=30)
    at = at.text_input(key="replay_add_watches").set_value("state.failures").run(timeout=30)
    assert in_url(at, "breakpoint") == ["error", "detail.status >= 500"]
    assert in_url(at, "watch") == ["state.failures"]
    at = press(at, "replay_remove_breakpoints_0")
    assert in_url(at, "breakpoint") == ["detail.status >= 500"]
    at = press(press(at, "replay_remove_breakpoints_0"), "replay_remove_watches_0")
    assert in_url(at, "breakpoint") == in_url(at, "watch") == []


def test_a_link_restores_its_breakpoints_and_watches(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", breakpoint="error", watch="state.failures")
    at = press(press(at, "replay_continue"), "replay_continue")
    assert step_of(at) == "5"
    assert "stopped by" in texts(at)
    assert "state\\.failures = 1" in texts(at)


def test_a_link_with_an_invalid_breakpoint_shows_a_recoverable_error(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", step="4", breakpoint="step.knd", watch="attempt")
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


def test_playback_advances_one_step_per_tick_and_can_be_paused(pages: Any) -> None:
    at = press(pages.open("replay.replay", id="exe_a", step="1"), "replay_play")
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


def test_playback_stops_at_each_breakpoint_and_can_resume(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a")
    at = at.text_input(key="replay_add_breakpoints").set_value("response").run(timeout=30)
    stops = []
    for _ in range(3):
        at = press(at, "replay_play")
        for _ in range(12):
            at = at.run(timeout=30) if playing(at) else at
        stops.append(step_of(at))
    assert stops == ["4", "10", "11"]
    assert "completed" in texts(at)


def test_fast_playback_takes_several_steps_per_tick_and_stops_at_breakpoints(pages: Any) -> None:
    at = pages.open("replay.replay", id="exe_a", replay_speed="10×")
    at = press(at, "replay_play")
    assert cursor_of(at) == 4
    at = press(at, "replay_play")
    at = at.text_input(key="replay_add_breakpoints").set_value("6").run(timeout=30)
    at = press(at, "replay_play")
    assert step_of(at) == "6"
    assert not playing(at)


def test_a_manual_move_stops_playback(pages: Any) -> None:
    at = press(pages.open("replay.replay", id="exe_a", step="5"), "replay_play")
    cursor = cursor_of(at)
    at = press(at, "replay_back")
    assert not playing(at)
    assert cursor_of(at) == cursor - 1


def test_a_link_to_another_step_stops_playback(pages: Any) -> None:
    at = press(pages.open("replay.replay", id="exe_a", step="5"), "replay_play")
    at.query_params["step"] = "2"
    at = at.run(timeout=30)
    assert not playing(at)
    assert cursor_of(at) == 2


def test_a_tick_with_a_stale_url_does_not_move_the_cursor_back(pages: Any) -> None:
    at = press(pages.open("replay.replay", id="exe_a", step="5"), "replay_play")
    at = press(at, "replay_play")
    cursor = cursor_of(at)
    at.query_params["step"] = "5"
    assert cursor_of(at.run(timeout=30)) == cursor


def test_a_connection_error_stops_playback(pages: Any, recorder: Any) -> None:
    at = press(pages.open("replay.replay", id="exe_a", step="2"), "replay_play")
    evaluate = recorder.answers["evaluate_replay"]

    def silent(**options: Any) -> Any:
        if "move" in options:
            raise Unreachable("http://127.0.0.1:8080", "connection refused")
        return evaluate(**options)

    recorder.answers["evaluate_replay"] = silent
    at = at.run(timeout=30)
    assert not playing(at)
    assert "No response from the node" in at.error[0].value


def test_the_chart_shows_at_most_three_attempts(pages: Any, recorder: Any) -> None:
    stub_replay_api(recorder, execution(*[failed(number) for number in range(1, 9)]))
    at = pages.open("replay.replay", id="exe_a", step="23")
    (chart,) = at.get("vega_lite_chart")
    assert "attempts 4 to 6" in chart.proto.alt
