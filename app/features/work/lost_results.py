"""Finds the work whose current result has lost a file. The functions block."""

from __future__ import annotations

import sys
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from app.node.run_content import content_of
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId
from engine.files.store import Area, ContentId
from engine.history.queries.current_results import current_results
from engine.history.queries.run_files import files_of, owners_of_files
from engine.history.readable import Readable, fetch_all
from engine.model.jobs.job import Job
from engine.state.view import View
from engine.timing.schedule import Span

_FILES_SINCE: Final = """
SELECT DISTINCT namespace, digest FROM run_files
WHERE digest IS NOT NULL AND recorded_at >= make_timestamp($since) AND (
    split_part(job_id, '.', 1) IN (SELECT unnest($jobs::VARCHAR[]))
    OR execution_id IN (
        SELECT execution_id FROM workflow_steps WHERE run_id IN (
            SELECT id FROM executions WHERE job_id IN (SELECT unnest($jobs::VARCHAR[]))
        )
    )
)
"""


def files_in_spans(
    history: Readable, jobs: Sequence[Job], spans: Mapping[JobId, Sequence[Span]]
) -> list[ContentId]:
    """Return the files that some jobs and their steps have stored since the earliest span began."""
    start_us = min((start for each in spans.values() for start, _ in each), default=0)
    # A period's result may come from a run by hand before its fire time.
    margin_us = max((job.dates.longest_us for job in jobs), default=0) + DAY_US
    values = {"jobs": [job.id for job in jobs], "since": max(0, start_us - margin_us)}
    return [ContentId(Area.FILES, *row) for row in fetch_all(history, _FILES_SINCE, values)]


def results_with_lost_files(
    view: View, history: Readable, jobs: Collection[JobId], lost: Collection[ContentId]
) -> dict[JobId, set[Instant]]:
    """Return the fire times of the work whose result has a lost file, for each of some jobs."""
    owners = owners_of_files(history, {file.digest for file in lost}) if lost else []
    found = {}
    for job in filter(None, (view.job(key) for key in owners if key in jobs)):
        results = current_results(history, job, sys.maxsize)
        times = {each.execution_id: each.fire_us for each in results if each.succeeded}
        files = files_of(history, {run: run for run in times})
        if runs := {file.path.partition("/")[0] for file in files if content_of(file) in lost}:
            found[job.id] = {times[run] for run in runs}
    return found
