from __future__ import annotations

from typing import Any

from analytics.replay.diff import Comparison, compare
from analytics.replay.recording import assemble, recording_of
from tests.kit.recordings import attempt, execution, failed, retried, step, succeeded


def compare_executions(left: dict[str, Any], right: dict[str, Any]) -> Comparison:
    return compare(recording_of(left), recording_of(right))


def test_the_same_run_twice_has_no_difference() -> None:
    comparison = compare_executions(retried(), retried(id="exe_b"))
    assert comparison.first is None
    assert comparison.document()["differing"] == 0
    assert [row.kind for row in comparison.rows if row.attempt == 2][-1] == "outcome"


def test_timing_and_context_are_reported_but_are_not_differences() -> None:
    later = succeeded(1, trigger="replay")
    later["steps"][2]["detail"]["dns_us"] = 9000
    later["steps"][3] = step(
        "response", 500.0, status=200, headers={"Date": "Fri"} | {"Content-Type": "text/plain"}
    )
    comparison = compare_executions(execution(succeeded(1)), execution(later))
    assert comparison.first is None
    assert comparison.rows[0].context_differences[0].field == "trigger"
    assert comparison.rows[3].slower_ms == 488.0
    assert [change.field for change in comparison.rows[3].context_differences] == ["headers.Date"]


def test_the_first_difference_is_named_with_its_field() -> None:
    first = compare_executions(
        execution(succeeded(1)), execution(succeeded(1, headers={"X-Team": "data"}))
    ).document()["first_difference"]
    assert (first["row"], first["kind"], first["field"]) == (2, "request", "headers")
    assert first["words"].startswith("attempt 1, request, headers: nothing on the left")


def test_json_body_is_compared_by_value() -> None:
    changed = succeeded(1) | {"response": '{"rows": 5}'}
    first = compare_executions(execution(succeeded(1)), execution(changed)).document()[
        "first_difference"
    ]
    assert (first["kind"], first["field"], first["left"], first["right"]) == (
        *("response", "body.rows"),
        *(4, 5),
    )


def test_one_sided_steps_do_not_misalign_the_others() -> None:
    plain = succeeded(1)
    with_auth = succeeded(1)
    with_auth["steps"].insert(2, step("auth", 0.1, type="bearer"))
    comparison = compare_executions(execution(with_auth), execution(plain))
    pairs = [(row.kind, row.left is None, row.right is None) for row in comparison.rows[:-1]]
    assert pairs == [
        ("schedule", False, False),
        ("prepare", False, False),
        ("auth", False, True),
        ("request", False, False),
        ("response", False, False),
        ("complete", False, False),
    ]
    assert comparison.first == 2
    summary = comparison.document()["first_difference"]["words"]
    assert summary == "attempt 1 has an auth step on the left side only"


def test_one_sided_attempt_is_reported() -> None:
    comparison = compare_executions(execution(failed(1)), execution(failed(1), succeeded(2)))
    summary = comparison.document()["first_difference"]["words"]
    assert summary == "attempt 2 is on the right side only"


def test_attempts_without_steps_are_compared_by_outcome() -> None:
    comparison = compare_executions(
        execution(attempt(1, outcome="lost")), execution(attempt(1, outcome="timeout"))
    )
    first = comparison.document()["first_difference"]
    assert (first["field"], first["left"], first["right"]) == ("outcome", "lost", "timeout")


def test_comparison_with_an_empty_recording_is_all_one_sided() -> None:
    assert compare_executions(execution(), execution()).rows == ()
    comparison = compare_executions(execution(), execution(succeeded(1)))
    assert comparison.first == 0
    assert all(row.left is None for row in comparison.rows)


def test_long_recordings_that_share_nothing_are_aligned() -> None:
    def made(kind: str) -> Any:
        row = {"attempt": 1, "kind": kind, "at": None, "offset_ms": 0, "detail": {}}
        return assemble({"id": "x"}, [], [row] * 5000)

    assert len(compare(made("request"), made("response")).rows) == 10_001


def test_the_order_of_parallel_steps_is_no_difference() -> None:
    def workflow(run: str, *names: str) -> dict[str, Any]:
        steps = (step("response", 1, workflow_step=name, execution_id=run) for name in names)
        return execution(attempt(1, *steps))

    assert (
        compare_executions(workflow("exe_1", "a", "b"), workflow("exe_2", "b", "a")).first is None
    )
