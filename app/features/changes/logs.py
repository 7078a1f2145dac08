"""Finds the lines that are new in the logs of a run's steps."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from app.features.changes.ranking import Change, Weight
from app.features.changes.records import RunRecord
from app.features.changes.schemas import ChangedLine
from app.features.changes.wording import quoted
from app.features.executions.schemas import Execution
from app.features.logs.new_lines import LogComparison, find_new_lines
from app.node.services import Services
from engine.logs.store import COMPARED_RUNS
from engine.model.runs.cause import LOG_METHODS
from engine.model.runs.cause_block import is_in_block
from engine.model.runs.log_text import plain_line

LOGS_MAX: Final = 20
"""How many logs of a run are compared."""
_TRACEBACK: Final = "Traceback (most recent call last)"


class StepLog(NamedTuple):
    """The new lines in the log of a step's run. `total` includes those that `lines` leaves out."""

    name: str
    run: Execution
    lines: list[ChangedLine]
    total: int
    is_whole: bool


def comparable_logs(record: RunRecord, last: RunRecord) -> list[tuple[str, Execution]]:
    """Return the runs of the steps that have a log in both runs, each after its step's name.

    Failures come first, and then the latest others. Of a fan-out, all entries but one come last.
    """
    steps = {
        name: step
        for name, step in record.steps.items()
        if name in last.steps
        if (request := step.main_run["request"]) and request["method"] in LOG_METHODS
    }
    main_runs = {name: step.main_run for name, step in steps.items()}
    latest_first = sorted(steps, key=lambda name: main_runs[name]["completed_at"] or "")[::-1]
    names = sorted(latest_first, key=lambda name: steps[name].has_succeeded)
    others = [
        (name, run) for name in names for run in steps[name].runs if run is not main_runs[name]
    ]
    return [(name, main_runs[name]) for name in names] + others


async def read_step_log(
    services: Services,
    name: str,
    run: Execution,
    earlier: Sequence[RunRecord],
    comparison: LogComparison,
) -> StepLog:
    """Compare the log of a step's run with those that the step had in the latest successes."""
    steps = [each.steps[name] for each in earlier[:COMPARED_RUNS] if name in each.steps]
    usual = [each["id"] for step in steps for each in step.runs]
    if run["id"] in usual:  # a repair has reused the step
        return StepLog(name, run, [], 0, is_whole=True)
    found = await find_new_lines(services, run["id"], None, usual[:LOGS_MAX], comparison)
    lines: list[ChangedLine] = [
        {**line, "execution_id": run["id"], "attempt": found["attempt"]} for line in found["lines"]
    ]
    is_whole = bool(found["compared_with"]) and not (found["is_partial"] or found["notice"])
    return StepLog(name, run, lines, found["total"], is_whole)


def log_change(log: StepLog) -> Iterator[Change]:
    """Yield a change if a log has new lines, other than the error and traceback that end it."""
    texts = [plain_line(line["text"]) for line in log.lines]
    cause = log.run.get("cause_line", "")
    end = len(texts)
    if log.run["status"] != "success":  # chained exceptions and messages of several lines follow
        end = next((index for index, text in enumerate(texts) if text.startswith(_TRACEBACK)), end)
    lines = [
        line
        for line, text in zip(log.lines[:end], texts, strict=False)
        if not is_in_block(text, cause)
    ]
    if not lines:
        return
    # The lines that `log.lines` leaves out are in its middle.
    count = len(lines) + (log.total - len(texts) if end > len(texts) // 2 else 0)
    place, first = f" in {quoted(log.name)}" if log.name else "", plain_line(lines[0]["text"])
    if count == 1:
        text = f"One new line{place}: {quoted(first)}"
    else:
        text = f"{count:,} new lines{place}, starting with {quoted(first)}"
    yield Change("log", text, Weight.SYMPTOM - 0.25, lines=lines)
