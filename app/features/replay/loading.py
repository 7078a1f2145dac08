"""Loads a run for replay, adding its inputs and its workflow steps to the recorded steps."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

from starlette.concurrency import run_in_threadpool

from analytics.replay.recording import redact_recorded_text
from app.client.run_summary import is_workflow_run
from app.features.executions.queries import find_execution
from engine.core.clock import rfc3339
from engine.history.queries.run_contexts import inputs_of
from engine.history.queries.workflow_steps import PastStep, steps_of
from engine.model.runs.sealed import shown_inputs
from engine.model.workflows.step_output import shown_output

if TYPE_CHECKING:
    from app.node.services import Services

STEP_RUNS_MAX: Final = 100
"""The number of workflow steps whose requests are loaded, with one query each."""
OUTPUT_CHARS_MAX: Final = 10_000
"""How much of the end of a workflow step's output is included."""


async def load_recorded_run(services: Services, execution_id: str) -> Mapping[str, Any]:
    """Return a run in its API format, with all the steps that a replay session shows.

    Raises:
        Refusal: NOT_FOUND if the run does not exist.
    """
    run = await find_execution(services, execution_id)
    return await run_in_threadpool(_with_all_steps, services, run)


def _with_all_steps(services: Services, run: Mapping[str, Any]) -> Mapping[str, Any]:
    attempts = run["attempts_detail"]
    if is_workflow_run(run) and run["started_at"]:
        attempts = [_workflow_attempt(services, run)]
    open_run = services.view.execution(run["id"])
    inputs = open_run.full_context.inputs if open_run else inputs_of(services.history, run["id"])
    for attempt in attempts:
        for step in attempt["steps"]:
            if inputs and step["kind"] == "schedule":
                step["detail"] = step["detail"] | {"inputs": shown_inputs(inputs)}
    return {**run, "attempts_detail": attempts}


def _workflow_attempt(services: Services, run: Mapping[str, Any]) -> dict[str, Any]:
    """Describe a workflow run, which records no attempt, by those of its steps that have ended."""
    ended = steps_of(services.history, run["id"])
    failed_first = sorted(ended, key=lambda step: step.status == "success")
    step_runs = {
        step.execution_id: services.queries.execution(step.execution_id)
        for step in failed_first[:STEP_RUNS_MAX]
        if step.execution_id
    }
    started_us = int(datetime.fromisoformat(run["started_at"]).timestamp() * 1e6)
    results = [_result(step, step_runs.get(step.execution_id), started_us) for step in ended]
    start = {"at": run["started_at"], "offset_ms": 0.0}
    steps = [
        start | {"kind": "schedule", "detail": {"trigger": run["trigger"]}},
        start | {"kind": "prepare", "detail": {"job_version": run["job_version"]}},
        *results,
    ]
    if run["completed_at"]:
        error = "" if run["status"] == "success" else run["error"] or run["reason"] or run["status"]
        end = {"at": run["completed_at"], "offset_ms": run["duration"] / 1e6}
        outcome = {"kind": "error", "detail": {"error": error}} if error else {"kind": "complete"}
        steps.append({"detail": {}} | end | outcome)
    fields = {name: run[name] for name in ("node_id", "started_at", "completed_at", "error")}
    return fields | {"attempt": 1, "outcome": run["status"], "steps": steps}


def _result(step: PastStep, run: Mapping[str, Any] | None, started_us: int) -> dict[str, Any]:
    """Describe the result of a workflow step as a recorded step.

    Its kind is `response`, because the CLIs of earlier releases reject kinds that they do not know.
    """
    attempts = run["attempts_detail"] if run else []
    recorded = {row["kind"]: row["detail"] for last in attempts[-1:] for row in last["steps"]}
    response = recorded.get("response", {})
    detail = {
        "workflow_step": step.node if step.item is None else f"{step.node}[{step.item}]",
        "outcome": step.status,
        "note" if step.mark else "error": recorded.get("error", {}).get("error") or step.error,
        "cause_line": redact_recorded_text(run["cause_line"]) if run else "",
        "status": response.get("status") or None,
        "exit_status": response.get("exit_status"),
        "attempts": step.attempts or None,
        "answered_by": step.changed_by,
        "execution_id": step.execution_id,
        "request": recorded.get("request"),
        "body": redact_recorded_text(shown_output(step.output))[-OUTPUT_CHARS_MAX:],
    }
    return {
        "kind": "response",
        "at": rfc3339(step.completed_us),
        "offset_ms": ((step.completed_us or started_us) - started_us) / 1000,
        "detail": {name: value for name, value in detail.items() if value not in (None, "")},
    }
