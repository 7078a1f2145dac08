"""Decides which code and files may be deleted when space is short."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from app.features.files.references import (
    code_of_runs,
    current_code,
    files_of_latest_result,
    files_since,
    require_history,
    runs_with,
)
from app.features.logs.recorded_runs import held_runs_among
from app.node.context import NodeContext
from engine.core.clock import MINUTE_US
from engine.core.ids import Instant, JobId
from engine.files.store import Area, ContentId, Entry
from engine.logs.store import LogId
from engine.model.workflows.workflow import jobs_run_by
from engine.state.rules.audit import HOLD
from engine.state.view import View

NEW_US: Final = 10 * MINUTE_US
"""Content is stored before the job or the result that refers to it, so it is safe for this long."""


def deletable_content(node: NodeContext) -> Iterator[Entry]:
    """Yield the content that no job, legal hold or dependent work needs, oldest first.

    Raises:
        NotReady: the history is behind, so the node cannot tell what must stay.
    """
    require_history(node)
    view = node.view
    needed = current_code(view) | code_of_runs(node.history) | _files_still_to_be_read(node)
    before_us = node.dispatch.logs.clock.now_us() - NEW_US
    for page in node.dispatch.contents.pages():
        if view.resources(HOLD):
            runs = runs_with(node.history, [each.id for each in page if each.id.area is Area.FILES])
            held = held_runs_among(node, (LogId(run, 1) for ids in runs.values() for run in ids))
            needed |= {content for content, ids in runs.items() if not held.isdisjoint(ids)}
        new = [each.id for each in page if each.used_us >= before_us]
        recorded = runs_with(node.history, new) if new else {}
        for entry in page:
            # A file is stored before its run is in the history, so a new one only seems unused.
            awaits_reference = entry.used_us >= before_us and entry.id not in recorded
            if not (awaits_reference or entry.id in needed):
                yield entry


def _files_still_to_be_read(node: NodeContext) -> set[ContentId]:
    """Return the files that open runs may read, and each upstream job's latest results."""
    view = node.view
    readers = [job for job in view.jobs() if job.spec.reads_upstream_files]
    upstream = filter(
        None, map(view.job, {name for job in readers for name in job.spec.depends_on})
    )
    latest = {content for job in upstream for content in files_of_latest_result(node.history, job)}
    since: dict[JobId, Instant] = {}
    for run in view.open_executions():
        job = view.sent_by(run)
        if job and job.spec.reads_upstream_files:
            start_us = run.full_context.fire_us - job.dates.longest_us
            own_steps = [job.id] if job.spec.is_workflow else []
            for key in _with_step_jobs(view, [*job.spec.depends_on, *own_steps]):
                since[key] = min(start_us, since.get(key, start_us))
    return latest | files_since(node.history, since)


def _with_step_jobs(view: View, refs: Iterable[str]) -> set[JobId]:
    """Return the IDs of some jobs, and of the jobs that their steps run, at any depth."""
    found, pending = set[JobId](), [*refs]
    while pending:
        job = view.job(pending.pop())
        if job and job.id not in found:
            found.add(job.id)
            pending += jobs_run_by(job.spec)
    return found
