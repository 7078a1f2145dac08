"""Finds out which jobs and runs refer to stored content. These functions block."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import Final

from app.node.context import NodeContext
from engine.core.errors import NotReady
from engine.core.ids import ExecutionId, Instant
from engine.files.store import Area, ContentId
from engine.history.readable import Readable, fetch_all
from engine.model.jobs.job import Job
from engine.state.view import View

HISTORY_WAIT_S: Final = 30.0
_CODE_OF_VERSIONS: Final = """
SELECT DISTINCT job_id, version, namespace, config ->> '$.code.digest' AS digest
FROM job_versions WHERE contains(config, '"digest"') AND digest IS NOT NULL
"""
_CODE_OF_RUNS: Final = f"""
SELECT DISTINCT v.namespace, digest FROM ({_CODE_OF_VERSIONS}) AS v
SEMI JOIN executions AS e ON e.job_id = v.job_id AND e.job_version = v.version
"""  # noqa: S608  # constants
_RUNS_WITH_FILES: Final = """
SELECT DISTINCT namespace, digest, execution_id FROM run_files
WHERE digest IN (SELECT unnest(string_split($digests, ',')))
"""
_FILES_AFTER: Final = """
SELECT namespace, digest, any_value(size_bytes) FROM run_files
WHERE digest IS NOT NULL AND raft_index > $after
GROUP BY ALL ORDER BY max(raft_index) DESC
"""
_LATEST_TIMES: Final = """
SELECT f.namespace, digest, epoch_us(max(coalesce(scheduled_time, f.recorded_at)))
FROM run_files AS f LEFT JOIN executions ON id = execution_id
WHERE digest IN (SELECT unnest(string_split($digests, ',')))
GROUP BY ALL
"""


def require_history(node: NodeContext) -> None:
    """Wait until the history has all that the node has applied, or raise `NotReady`."""
    if not node.history.wait_for(node.view.applied_index, HISTORY_WAIT_S):
        raise NotReady("the history has not caught up")


def code_of(jobs: Iterable[Job | None]) -> set[ContentId]:
    return {
        ContentId(Area.CODE, job.namespace, job.spec.code.digest)
        for job in jobs
        if job and job.spec.code
    }


def code_of_templates(view: View) -> set[ContentId]:
    return {
        ContentId(Area.CODE, template.namespace, template.code)
        for versions in view.templates()
        for template in versions
        if template.code
    }


def current_code(view: View) -> set[ContentId]:
    """Return the code that can still run: of current jobs, canaries, open runs and templates."""
    jobs = [job for job in view.jobs() if job.spec.code or view.canary(job.id)]
    stable = map(view.requested_version, jobs)
    running = map(view.sent_by, view.open_executions())
    return code_of([*jobs, *stable, *running]) | code_of_templates(view)


def code_of_runs(history: Readable) -> set[ContentId]:
    """Return the code with which the retained runs ran."""
    return {ContentId(Area.CODE, *row) for row in fetch_all(history, _CODE_OF_RUNS, {})}


def content_in_use(view: View, history: Readable) -> set[ContentId]:
    """Return the content besides results that every node and every backup must have."""
    return current_code(view) | code_of_runs(history)


def code_of_versions(history: Readable) -> set[ContentId]:
    """Return the code of every version that any job has had."""
    return {ContentId(Area.CODE, *row[2:]) for row in fetch_all(history, _CODE_OF_VERSIONS, {})}


def runs_with(
    history: Readable, files: Collection[ContentId]
) -> dict[ContentId, list[ExecutionId]]:
    """Return the retained runs that have left each of some files. Files of no run are absent."""
    runs = defaultdict[ContentId, list[ExecutionId]](list)
    digests = ",".join(file.digest for file in files)
    for namespace, digest, run in fetch_all(history, _RUNS_WITH_FILES, {"digests": digests}):
        runs[ContentId(Area.FILES, namespace, digest)].append(run)
    return dict(runs)


def files_after(history: Readable, log_index: int) -> dict[ContentId, int]:
    """Return the size of each file that was recorded after a log entry, newest first."""
    rows = fetch_all(history, _FILES_AFTER, {"after": log_index})
    return {ContentId(Area.FILES, namespace, digest): size for namespace, digest, size in rows}


def latest_fire_times(history: Readable, files: Collection[ContentId]) -> dict[ContentId, Instant]:
    """Return the latest fire time of the runs that have left each file. Others are absent."""
    digests = ",".join(file.digest for file in files)
    rows = fetch_all(history, _LATEST_TIMES, {"digests": digests}) if files else []
    return {ContentId(Area.FILES, namespace, digest): at_us for namespace, digest, at_us in rows}
