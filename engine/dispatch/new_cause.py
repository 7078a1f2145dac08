"""Keeps a line that a job also prints when it succeeds from becoming the cause of a failure."""

from __future__ import annotations

from contextlib import ExitStack

from msgspec import structs

from engine.core.ids import JobId
from engine.logs.cause_scan import find_new_cause_line
from engine.logs.store import LogId, LogStore
from engine.model.runs.error_lines import CandidateLine
from engine.model.runs.execution import AttemptResult


def with_new_cause(job_id: JobId, result: AttemptResult, logs: LogStore) -> AttemptResult:
    """Compare a failure's cause with the logs of successful runs, which only a node has."""
    report = result.report
    if not (report and report.cause_line):
        return result
    with ExitStack() as stack:
        own = LogId(result.execution_id, result.attempt)
        log, *successes = (
            reader and stack.enter_context(reader)
            for reader in map(logs.open, (own, *logs.successes_of(job_id)))
        )
        if log is None or not log.is_finished:
            return result
        found = CandidateLine(report.cause_line_number, report.cause_line)
        line = find_new_cause_line(log, filter(None, successes), found) or CandidateLine(0, "")
    report = structs.replace(report, cause_line=line.text, cause_line_number=line.number)
    return structs.replace(result, report=report)
