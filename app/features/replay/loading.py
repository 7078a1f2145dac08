"""Loads a run for replay, adding its inputs, workflow steps, files and frames to its steps."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

from starlette.concurrency import run_in_threadpool

from analytics.replay.recording import redact_recorded_text
from app.client.run_summary import is_workflow_run, runs_a_command
from app.features.executions.queries import find_execution
from app.features.replay.file_steps import FileSteps, Row
from engine.core.clock import rfc3339
from engine.history.queries.run_contexts import inputs_of
from engine.history.queries.run_files import step_folder
from engine.history.queries.workflow_steps import PastStep, steps_of
from engine.model.runs.sealed import shown_inputs
from engine.model.workflows.step_output import shown_output
from engine.model.workflows.workflow import workflow_id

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
    may_have_files = runs_a_command(run) or is_workflow_run(run)
    files = await FileSteps.load(services, execution_id) if may_have_files else FileSteps((), {})
    return await run_in_threadpool(_with_all_steps, services, run, files)


def _with_all_steps(
    services: Services, run: Mapping[str, Any], files: FileSteps
) -> Mapping[str, Any]:
    attempts = run["attempts_detail"]
    version = services.queries.version(workflow_id(run["job_id"]), run["job_version"])
    config = version["config"] if version else {}
    if is_workflow_run(run) and run["started_at"]:
        names = (config.get("dispatch") or {}).get("workflow", {}).get("nodes", ())
        attempts = [_workflow_attempt(services, run, files, names)]
    elif attempts and (steps := attempts[-1]["steps"]):  # only the last attempt's files are kept
        rows = files.take("", has_failed=run["status"] != "success")
        steps[-1:-1] = _at_time_of(steps[-1], rows)
    code = config.get("code")
    open_run = services.view.execution(run["id"])
    inputs = open_run.full_context.inputs if open_run else inputs_of(services.history, run["id"])
    for attempt in attempts:
        for step in attempt["steps"]:
            if inputs and step["kind"] == "schedule":
                step["detail"] = step["detail"] | {"inputs": shown_inputs(inputs)}
            if code and step["kind"] == "prepare":
                step["detail"] = step["detail"] | {"code": code["digest"][:12]}
    return {**run, "attempts_detail": attempts}


def _at_time_of(step: Mapping[str, Any], rows: Iterable[Row]) -> list[Row]:
    return [{"at": step["at"], "offset_ms": step["offset_ms"], **row} for row in rows]


def _workflow_attempt(
    services: Services, run: Mapping[str, Any], files: FileSteps, step_names: Iterable[str]
) -> dict[str, Any]:
    """Describe a workflow run, which records no attempt, by those of its steps that have ended."""
    ended = steps_of(services.history, run["id"])
    failed_first = sorted(ended, key=lambda step: step.status == "success")
    step_runs = {
        step.execution_id: services.queries.execution(step.execution_id)
        for step in failed_first[:STEP_RUNS_MAX]
        if step.execution_id
    }
    started_us = int(datetime.fromisoformat(run["started_at"]).timestamp() * 1e6)
    start = {"at": run["started_at"], "offset_ms": 0.0}
    steps = [
        start | {"kind": "schedule", "detail": {"trigger": run["trigger"]}},
        start | {"kind": "prepare", "detail": {"job_version": run["job_version"]}},
        *_at_time_of(start, files.take_reused({step.node for step in ended})),
    ]
    for step in ended:
        result = _result(step, step_runs.get(step.execution_id), started_us)
        rows = files.take(step_folder(step.node, step.item), has_failed=step.status != "success")
        steps += [result, *_at_time_of(result, rows)]
    if run["completed_at"]:
        error = "" if run["status"] == "success" else run["error"] or run["reason"] or run["status"]
        end = {"at": run["completed_at"], "offset_ms": run["duration"] / 1e6}
        detail = {"error": error} if error else {}
        started = {step.node for step in ended}
        others = ", ".join(name for name in step_names if name not in started)
        if error and others and not run["replay_of"]:  # a resumed run may have reused them
            detail["not_started"] = others
        steps.append(end | {"kind": "error" if error else "complete", "detail": detail})
    fields = {name: run[name] for name in ("node_id", "started_at", "completed_at", "error")}
    return fields | {"attempt": 1, "outcome": run["status"], "steps": steps}


def _result(step: PastStep, run: Mapping[str, Any] | None, started_us: int) -> dict[str, Any]:
    """Describe the result of a workflow step as a recorded step of the kind `response`."""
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
