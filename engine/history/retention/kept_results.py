"""Finds the runs that retention must leave, because their files are a period's current result."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from typing import Final

from engine.core.clock import DAY_US
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.queries.current_results import current_results
from engine.history.queries.run_files import owners_of_files, runs_with_files, with_steps
from engine.history.readable import Readable, fetch_all
from engine.history.retention.policy import LegalHoldScope, Retention
from engine.model.jobs.job import Job

_RECORDED_SINCE: Final = """
SELECT id FROM executions
WHERE id IN (SELECT unnest(string_split($ids, ','))) AND recorded_at >= make_timestamp($since)
"""
_WITH_REPEATED: Final = """
WITH RECURSIVE kept(run) AS (
    SELECT unnest(string_split($ids, ','))
    UNION
    SELECT replay_of FROM executions JOIN kept ON id = run WHERE replay_of <> ''
)
FROM kept
"""


def kept_results(
    history: Readable,
    find_job: Callable[[JobId], Job | None],
    retention: Retention,
    now_us: Instant,
) -> LegalHoldScope:
    """Return the current results that no rule for results has expired. It blocks.

    The files of a job that `find_job` does not find follow the retention of its runs.
    """
    jobs = filter(None, map(find_job, owners_of_files(history)))
    runs = frozenset(run for job in jobs for run in _kept_runs(history, job, retention, now_us))
    return LegalHoldScope(open_runs=runs)


def _kept_runs(
    history: Readable, job: Job, retention: Retention, now_us: Instant
) -> Iterator[ExecutionId]:
    results = current_results(history, job, sys.maxsize)
    runs = runs_with_files(history, [each.execution_id for each in results if each.succeeded])
    if (days := retention.result_days_of(job.id, job.namespace, job.name)) is not None:
        values = {"ids": ",".join(runs), "since": max(0, (now_us // DAY_US - days) * DAY_US)}
        runs = {run for (run,) in fetch_all(history, _RECORDED_SINCE, values)}
    if job.spec.is_workflow and runs:
        # A step may have been repaired by a run of its own, outside any run of the workflow.
        yield from with_steps(history, {run: run for run in runs}).values()
        # A resumed run has the files of the steps that it reused from the runs before it.
        runs = {run for (run,) in fetch_all(history, _WITH_REPEATED, {"ids": ",".join(runs)})}
    yield from runs
