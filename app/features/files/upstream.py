"""Finds the files that a run gets in `CHRONOS_UPSTREAM`: the current results of the same period.

They are looked up for each attempt, so a repeat never works on files that have been replaced since.
"""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Final

from app.features.work.past_work import PastWork
from engine.core.ids import ExecutionId, Instant
from engine.dispatch.commands.order import UpstreamFile
from engine.history.queries.run_files import files_of, step_runs
from engine.history.queries.work import read_work
from engine.history.readable import Readable
from engine.model.jobs.coverage import needed_times
from engine.model.jobs.job import Job
from engine.model.jobs.requirements import required_work, work_in_period
from engine.model.runs.context import RunContext
from engine.model.runs.execution import Execution
from engine.model.runs.work import WorkRecord
from engine.model.workflows.workflow import graph_of
from engine.state.view import View

SEARCHED_WORK: Final = 100
"""How far back a run by hand looks for a success of an upstream job."""


def upstream_files(
    view: View, history: Readable, run: Execution, now_us: Instant
) -> tuple[UpstreamFile, ...]:
    """Return the files of a run's dependencies, and for a step also those of earlier steps.

    A step has the dependencies of its workflow. The history must have caught up with the view.
    """
    job, parent = view.sent_by(run), view.execution(run.part.run) if run.part else None
    if job is None:
        return ()
    files, owner = list[UpstreamFile](), run
    if run.part and parent and (workflow := view.sent_by(parent)):
        earlier = graph_of(workflow).preceding(run.part.node)
        steps = (
            step_runs(history, parent.id, parent.replay_of, parent.full_context.work)
            if earlier
            else []
        )
        folders = {s.folder: s.execution_id for s in steps if s.is_success and s.node in earlier}
        files += _files(history, folders, job.namespace)
        if workflow.namespace == job.namespace:
            job, owner = workflow, parent
    if job.spec.depends_on and (owner is parent or parent is None):
        context = owner.full_context
        spans = {job.id: [(context.fire_us, context.fire_us + 1)]}
        past = PastWork(view, history, [job], spans, (), now_us=now_us, is_complete=False)
        steps_with_files = {file.path.partition("/")[0] for file in files}
        for upstream in filter(None, map(view.job, job.spec.depends_on)):
            folders = _dependency_folders(history, past, job, context, upstream)
            found = _files(history, folders, upstream.namespace)
            files += (file for file in found if file.path.partition("/")[0] not in steps_with_files)
    return tuple(files)


def _files(
    history: Readable, folders: dict[str, ExecutionId], namespace: str
) -> list[UpstreamFile]:
    """Return the files of some runs, except for those of steps that ran in other namespaces."""
    return [
        UpstreamFile(
            path=found.path,
            namespace=namespace,
            size_bytes=found.file.size_bytes,
            digest=found.file.digest,
            problem=found.file.problem,
        )
        for found in files_of(history, folders)
        if found.namespace == namespace
    ]


def _dependency_folders(
    history: Readable, past: PastWork, job: Job, context: RunContext, upstream: Job
) -> dict[str, ExecutionId]:
    """Return the runs of an upstream job that a run builds on, by their folder."""
    name = upstream.name
    if upstream.namespace != job.namespace:
        name = f"{upstream.namespace}/{name}"
    at, timeline = context.fire_us, past.timeline(upstream)
    times = needed_times(job, at, context.original_us, upstream)
    if times is None:
        works = required_work(job, at, past.timeline(job), upstream, timeline)
        has_parts = bool(job.spec.dependencies and job.spec.dependencies.every_fire_time)
    else:
        works = work_in_period(upstream.id, timeline, times, at)
        own, other = job.dates.covers_at(at), upstream.dates.covers_at(times[0])
        has_parts = not (own and other and own.unit == other.unit)
    if job.spec.accepts_stand_ins:
        works = [work.with_stand_in() for work in works]
    if not (context.cause.has_fire_time or has_parts):
        # A run by hand follows the latest success, even by hand, unless that is of another period.
        period = {upstream.id: times or (0, at + 1)}
        works += read_work(history, period, whole=period, with_steps=True, most=SEARCHED_WORK)
    results = [work for work in works if work.has_result and work.run]
    if has_parts:
        return {f"{name}/{_part_name(upstream, work)}": work.run for work in results}
    return {name: results[-1].run} if results else {}


def _part_name(job: Job, work: WorkRecord) -> str:
    """Return the folder of one of several runs: its date, or else its time in UTC."""
    covers = job.dates.covers_at(work.fire_us)
    period = job.dates.period_of(work.fire_us, work.original_us)
    if covers and period and covers.unit != "hour":
        return str(period.date)
    at_us = period.start_us if period else work.fire_us
    return f"{datetime.fromtimestamp(at_us // 1_000_000, UTC):%Y-%m-%dT%H%M%SZ}"
