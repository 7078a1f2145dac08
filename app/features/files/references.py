"""Finds out which jobs and runs refer to stored content. These functions block."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import Final

from app.node.context import NodeContext
from engine.core.clock import FOREVER_US
from engine.core.errors import NotReady
from engine.core.ids import ExecutionId, Instant, JobId
from engine.files.store import Area, ContentId
from engine.history.queries.results import results_of
from engine.history.queries.run_files import files_of
from engine.history.queries.work import read_work
from engine.history.readable import Readable, fetch_all
from engine.model.jobs.job import Job
from engine.state.view import View

HISTORY_WAIT_S: Final = 30.0
RECENT_WORK: Final = 100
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
_FILES_SINCE: Final = """
SELECT DISTINCT namespace, digest FROM run_files
JOIN (SELECT unnest($jobs::VARCHAR[]) AS job, unnest($times::BIGINT[]) AS since_us)
    ON job = split_part(job_id, '.', 1)
WHERE digest IS NOT NULL AND epoch_us(recorded_at) >= since_us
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


def files_of_latest_result(history: Readable, job: Job) -> set[ContentId]:
    """Return the files of the latest of a job's recent periods that has a result."""
    everything = {job.id: (0, FOREVER_US)}
    works = read_work(history, everything, whole=everything, with_steps=True, most=RECENT_WORK)
    results = results_of(history, job, works)
    runs = [results[work.key].run for work in works if work.key in results]
    files = files_of(history, {"": runs[-1]}) if runs else []
    return {ContentId(Area.FILES, each.namespace, each.file.digest) for each in files}


def files_since(history: Readable, since: Mapping[JobId, Instant]) -> set[ContentId]:
    """Return the files that each of some jobs and its inline steps have stored since a time."""
    values = {"jobs": [*since], "times": [*since.values()]}
    rows = fetch_all(history, _FILES_SINCE, values) if since else []
    return {ContentId(Area.FILES, *row) for row in rows}
