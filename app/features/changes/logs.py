"""Finds the lines that are new in the logs of a run's steps."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from app.features.changes.ranking import Change, Weight
from app.features.changes.records import RunRecord, StepRecord
from app.features.changes.schemas import ChangedLine
from app.features.changes.wording import quoted
from app.features.logs.new_lines import find_new_lines
from app.node.services import Services
from engine.logs.store import COMPARED_RUNS
from engine.model.runs.cause import LOG_METHODS
from engine.model.runs.log_text import plain_line

STEPS_MAX: Final = 12
"""How many logs of a run are compared: those of failed steps, and then of the latest others."""
_TRACEBACK: Final = "Traceback (most recent call last)"


class StepLog(NamedTuple):
    """The new lines of a step's log. `total` includes those that `lines` leaves out."""

    name: str
    step: StepRecord
    lines: list[ChangedLine]
    total: int
    is_whole: bool


def steps_with_logs(record: RunRecord, last: RunRecord) -> list[str]:
    """Return the steps that have a log in both runs, the most interesting first."""
    steps = {
        name: step
        for name, step in record.steps.items()
        if name in last.steps
        if (request := step.main_run["request"]) and request["method"] in LOG_METHODS
    }
    latest_first = sorted(steps, key=lambda name: steps[name].main_run["completed_at"] or "")[::-1]
    return sorted(latest_first, key=lambda name: steps[name].has_succeeded)


async def read_step_log(
    services: Services, name: str, record: RunRecord, earlier: Sequence[RunRecord]
) -> StepLog:
    """Compare a step's log with those that it had in the latest successes."""
    step = record.steps[name]
    run_id = step.main_run["id"]
    usual = [each.steps[name].main_run["id"] for each in earlier if name in each.steps]
    if run_id in usual:  # a repair has reused the step
        return StepLog(name, step, [], 0, is_whole=True)
    found = await find_new_lines(services, run_id, usual_runs=usual[:COMPARED_RUNS])
    lines: list[ChangedLine] = [
        {**line, "execution_id": run_id, "attempt": found["attempt"]} for line in found["lines"]
    ]
    is_whole = not found["is_partial"] and not found["notice"]
    return StepLog(name, step, lines, found["total"], is_whole)


def log_change(log: StepLog) -> Iterator[Change]:
    """Yield a change if a log has new lines, other than the error and traceback that end it."""
    cause = log.step.main_run.get("cause_line", "")
    lines, is_in_traceback = [], False
    for line in log.lines:
        text = plain_line(line["text"])
        is_in_traceback = text.startswith(_TRACEBACK) or (is_in_traceback and text[:1].isspace())
        if not is_in_traceback and not (cause and text.strip().startswith(cause.rstrip("…"))):
            lines.append(line)
    if not lines:
        return
    count = log.total - (len(log.lines) - len(lines))
    place, first = f" in {quoted(log.name)}" if log.name else "", plain_line(lines[0]["text"])
    if count == 1:
        text = f"One new line{place}: {quoted(first)}"
    else:
        text = f"{count:,} new lines{place}, starting with {quoted(first)}"
    yield Change("log", text, Weight.SYMPTOM - 0.25, lines=lines)
