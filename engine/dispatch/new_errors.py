"""Compares the errors in an attempt's log with the logs of successful runs, which only a node has.

An error that a job always prints is neither the cause of a failure, nor worth a warning.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack

from msgspec import structs

from engine.core.ids import JobId
from engine.logs.cause_search import find_new_cause, usual_lines
from engine.logs.reader import LogReader
from engine.logs.store import LogId, LogStore
from engine.model.runs.cause_block import CauseBlock
from engine.model.runs.error_lines import is_exception, is_marked_error, signature
from engine.model.runs.execution import ERROR_LABELS, AttemptOutcome, AttemptResult
from engine.model.runs.log_text import plain_lines
from engine.model.runs.report import NO_REPORT, AttemptReport


def with_new_errors(job_id: JobId, result: AttemptResult, logs: LogStore) -> AttemptResult:
    """Replace a failure's cause if it is a usual line, or warn of a new error in a success."""
    if not result.may_have_error_lines:
        return result
    report = result.report or NO_REPORT
    with ExitStack() as stack:
        own = LogId(result.execution_id, result.attempt)
        log, *earlier = (
            reader and stack.enter_context(reader)
            for reader in map(logs.open, (own, *logs.successes_of(job_id)))
        )
        successes = [*filter(None, earlier)]
        if result.outcome is not AttemptOutcome.SUCCESS:
            if log and log.is_finished:
                report = _with_new_cause(report, log, successes)
        elif successes or not earlier:  # without their logs, no line is known to be new
            report = _with_error_warning(report, result.response, successes)
    return structs.replace(result, report=report)


def _with_new_cause(
    report: AttemptReport, log: LogReader, successes: Sequence[LogReader]
) -> AttemptReport:
    found = CauseBlock(report.cause_line_number, report.cause_line)
    block = find_new_cause(log, successes, found) or CauseBlock(0, "")
    return structs.replace(report, cause_line=block.text, cause_line_number=block.number)


def _with_error_warning(
    report: AttemptReport, excerpt: str, successes: Sequence[LogReader]
) -> AttemptReport:
    labelled = (
        line for line in plain_lines(excerpt) if any(label in line for label in ERROR_LABELS)
    )
    errors = [line for line in labelled if is_marked_error(line) or is_exception(line)]
    if not errors:
        return report
    usual = usual_lines(successes, [*map(signature, errors)])
    for line in errors:
        if signature(line) not in usual:
            return report.with_warnings(
                f"the run succeeded, but logged a new error: {line.strip()}"
            )
    return report
