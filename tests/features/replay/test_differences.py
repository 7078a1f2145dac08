"""Tests for the order in which the differences between two runs are listed."""

from __future__ import annotations

from typing import Any

from analytics.replay.diff import compare
from analytics.replay.recording import Recording, recording_of
from app.features.replay.differences import ranked_differences
from tests.kit.recordings import attempt, execution, failed, step, succeeded


def command(text: str, status: int, output: str, version: int = 1, **inputs: str) -> Recording:
    error = f"exit status {status}" if status else ""
    steps = (
        step("schedule", 0, trigger="manual", **({"inputs": inputs} if inputs else {})),
        step("prepare", 0, job_version=version, node="n1"),
        step("request", 0, url=f"command:///{text.split()[0]}", method="RUN", body=text),
        step("response", 5, exit_status=status, cpu_us=version),
        step("error", 5, error=error) if error else step("complete", 5),
    )
    outcome = "failed" if status else "success"
    return recording_of(
        execution(attempt(1, *steps, outcome=outcome, error=error, response=output))
    )


def workflow(**results: dict[str, Any]) -> Recording:
    steps = [step("response", 1, workflow_step=name, **detail) for name, detail in results.items()]
    return recording_of(execution(attempt(1, *steps)))


def leading(left: Recording, right: Recording) -> list[tuple[str, Any, Any]]:
    rows = ranked_differences(left, right)
    return [(row["id"], row["left"], row["right"]) for row in rows if row["group"] != "detail"]


def test_a_command_leads_with_its_text_inputs_exit_status_and_error_line() -> None:
    broken = command("dump -x", 3, "ERROR: disk full\ncleaning up", version=2, db="crm")
    working = command("copy", 0, "done")
    assert leading(broken, working) == [
        ("command", "dump -x", "copy"),
        ("inputs.db", "crm", None),
        ("exit_status", 3, 0),
        ("error_line", "ERROR: disk full", None),
    ]
    assert ranked_differences(broken, working)[-1]["id"] == "job_version"


def test_the_last_attempts_are_compared() -> None:
    broken = recording_of(execution(failed(1), failed(2), failed(3)))
    rows = ranked_differences(broken, recording_of(execution(failed(1), succeeded(2))))
    assert (rows[0]["label"], rows[0]["step"]) == ("URL", 13)
    assert "headers.Date" not in [row["id"] for row in rows]


def test_workflow_steps_are_compared_by_name() -> None:
    def result(outcome: str, url: str, **more: Any) -> dict[str, Any]:
        return {"outcome": outcome, "request": {"method": "GET", "url": url}, **more}

    good = result("success", "http://h/a", status=200)
    broken = workflow(load=result("failed", "http://h/b", status=404, error="HTTP 404"))
    assert leading(broken, workflow(load=good, publish=good)) == [
        ("load/url", "http://h/b", "http://h/a"),
        ("load/status", 404, 200),
        ("publish/outcome", None, "success"),
    ]


def test_the_order_of_parallel_steps_is_no_difference() -> None:
    first, second = ({"outcome": "success", "execution_id": run} for run in ("exe_1", "exe_2"))
    left, right = workflow(a=first, b=first), workflow(b=second, a=second)
    assert ranked_differences(left, right) == []
    assert compare(left, right).first is None


def test_unexpected_values_in_a_body_are_compared_whole() -> None:
    as_json, as_text = (
        recording_of(execution(succeeded(1, body=body))) for body in ('{"a": 1}', "text")
    )
    assert leading(as_json, as_text) == [("request_body", {"a": 1}, "text")]
    assert ranked_differences(recording_of(execution()), recording_of(execution())) == []
