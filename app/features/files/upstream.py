"""Finds the files that a run gets in `CHRONOS_UPSTREAM`: the current results of the same period.

They are looked up for each attempt, so a repeat never works on files that have been replaced since.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Final, NamedTuple

from app.api.problems import Refusal
from app.features.work.past_work import PastWork
from app.node.services import Services
from engine.core.ids import ExecutionId, Instant
from engine.dispatch.commands.order import UpstreamFile
from engine.history.queries.results import results_of
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.run_files import RunFile, files_of, step_runs
from engine.history.queries.work import read_work
from engine.history.queries.workflow_steps import run_of
from engine.history.readable import Readable
from engine.model.jobs.coverage import needed_times
from engine.model.jobs.job import Job
from engine.model.jobs.requirements import required_work, work_in_period
from engine.model.runs.context import RunContext
from engine.model.runs.execution import Execution, Status
from engine.model.runs.reason import Reason
from engine.model.runs.report import StoredFile
from engine.model.runs.work import WorkRecord
from engine.model.workflows.workflow import graph_of
from engine.state.job_graph import upstream_of
from engine.state.view import View

SEARCHED_WORK: Final = 100
"""How far back a run by hand looks for a success of an upstream job."""
_NO_RESULT: Final = "no run of it has succeeded for this period, or it was only marked as done"
_LOST: Final = "a restore or retention has removed its run from the history"
_WRONG: Final = "its period is marked as wrong"
_MOVED: Final = "it was written before its job moved from another namespace"
_OTHER_NAMESPACE: Final = "its job is in another namespace, and must be a dependency to share it"


class _Run(NamedTuple):
    """The run of a job or workflow, and the run that it repeats."""

    job: Job
    id: ExecutionId
    replay_of: ExecutionId
    context: RunContext


class UpstreamSearch:
    """Collects what one run gets.

    Attributes:
        files: the files, by their paths in `CHRONOS_UPSTREAM`.
        absent: the reason for each folder that is left out.
        lost: the reason for each folder without which the run fails.
    """

    def __init__(self, view: View, history: Readable, now_us: Instant):
        self._view, self._history, self._now_us = view, history, now_us
        self.files: list[RunFile] = []
        self.absent: dict[str, str] = {}
        self.lost: dict[str, str] = {}
        self._foreign: dict[str, RunFile] = {}
        """A file of each folder whose step ran in another namespace."""

    def add_for(self, run: _Run, workflow: _Run | None, step: str) -> None:
        """Add the files of a run's dependencies, and for a step those of its workflow."""
        namespace = run.job.namespace
        if workflow and (earlier := graph_of(workflow.job).preceding(step)):
            steps = step_runs(self._history, workflow.id, workflow.replay_of, workflow.context.work)
            done = (each for each in steps if each.is_success and each.node in earlier)
            self._add({each.folder: each.execution_id for each in done}, namespace)
        if workflow and workflow.job.namespace == namespace:
            self._add_dependencies(workflow)
        self._add_dependencies(run)
        delivered = {(found.namespace, found.file.name) for found in self.files}
        for folder, found in self._foreign.items():
            if (found.namespace, found.file.name) not in delivered:
                self.lost[folder] = _OTHER_NAMESPACE

    def _add_dependencies(self, run: _Run) -> None:
        job, context = run.job, run.context
        taken = {file.path.partition("/")[0] for file in self.files}
        for upstream, found in _dependencies(self._view, self._history, job, context, self._now_us):
            folders = {
                name: each for name, each in found.items() if name.split("/")[0] not in taken
            }
            missing = [name for name, each in folders.items() if not each]
            if missing and (problem := self._why_files_are_lost(job, context, upstream)):
                self.lost |= dict.fromkeys(missing, problem)
            else:
                self.absent |= dict.fromkeys(missing, _NO_RESULT)
            runs = {name: each for name, each in folders.items() if each}
            self._add(runs, upstream.namespace, may_have_moved=True)

    def _why_files_are_lost(self, job: Job, context: RunContext, upstream: Job) -> str:
        """Return why a run must not succeed without an upstream job's files, or ""."""
        if not any(part.has_workspace for part in upstream.spec.parts):
            return ""
        needed = context.needs.get(upstream.id)
        at_us = min(needed[1] - 1 if needed else context.fire_us, self._now_us)
        if (work := self._view.dependency_outcome(upstream.id, at_us)) is None:
            return ""
        if not context.cause.has_fire_time:  # its empty result would replace that of its period
            return _WRONG if work.is_wrong and job.spec.covers else ""
        if not work.has_result or work.reason_code is Reason.MARKED_DONE:
            return ""
        period = {upstream.id: (work.fire_us, work.last_us + 1)}
        recorded = read_work(self._history, period, whole=period, with_steps=True)
        return "" if any(each.status is Status.SUCCESS for each in recorded) else _LOST

    def _add(
        self, folders: dict[str, ExecutionId], namespace: str, *, may_have_moved: bool = False
    ) -> None:
        """Add the files of some runs. Those of another namespace are not revealed."""
        foreign = {}
        for found in files_of(self._history, folders):
            if found.namespace == namespace:
                self.files.append(found)
            else:
                foreign[found.path.removesuffix(f"/{found.file.name}")] = found
        for folder, found in foreign.items():
            if may_have_moved and folder in folders:
                withheld = StoredFile(name="*", size_bytes=0, problem=_MOVED)
                self.files.append(found._replace(path=f"{folder}/*", file=withheld))
            else:
                self._foreign[folder] = found


def upstream_files(
    view: View, history: Readable, run: Execution, now_us: Instant
) -> tuple[UpstreamFile, ...]:
    """Return what an open run gets. The history must have caught up with the view."""
    search = UpstreamSearch(view, history, now_us)
    if own := _open_run(view, run):
        workflow = _open_run(view, view.execution(run.part.run)) if run.part else None
        search.add_for(own, workflow, run.part.node if run.part else "")
    files = (
        UpstreamFile(
            path=found.path,
            namespace=found.namespace,
            size_bytes=found.file.size_bytes,
            digest=found.file.digest,
            problem=found.file.problem,
        )
        for found in search.files
    )
    absent = (
        UpstreamFile(path=folder, namespace="", size_bytes=0, problem=reason, is_absent=True)
        for folder, reason in search.absent.items()
    )
    lost = (
        UpstreamFile(path=f"{folder}/*", namespace="", size_bytes=0, problem=problem)
        for folder, problem in search.lost.items()
    )
    return *files, *absent, *lost


def upstream_of_past_run(services: Services, execution_id: ExecutionId) -> list[RunFile]:
    """Return the files that a finished run would get now, as far as the caller may see them."""
    search = UpstreamSearch(services.view, services.history, services.context.clock.now_us())
    part = run_of(services.history, execution_id)
    workflow = _past_run(services, part.run) if part else None
    search.add_for(_past_run(services, execution_id), workflow, part.node if part else "")
    return search.files


def dependency_runs(
    services: Services, job: Job, context: RunContext
) -> list[tuple[str, ExecutionId]]:
    """Return the name and the latest current result of each job that some work depends on."""
    now_us = services.context.clock.now_us()
    return [
        (upstream.name, runs[-1])
        for upstream, folders in _dependencies(
            services.view, services.history, job, context, now_us
        )
        if (runs := [*filter(None, folders.values())])
    ]


def _dependencies(
    view: View, history: Readable, job: Job, context: RunContext, now_us: Instant
) -> Iterator[tuple[Job, dict[str, ExecutionId]]]:
    """Yield each job that some work depends on, with its runs by their folder."""
    if not job.spec.depends_on:
        return
    spans = {job.id: [(context.fire_us, context.fire_us + 1)]}
    past = PastWork(view, history, [job], spans, (), now_us=now_us, is_complete=False)
    for upstream in upstream_of(view, job):
        yield upstream, _dependency_folders(history, past, job, context, upstream)


def _open_run(view: View, run: Execution | None) -> _Run | None:
    job = view.sent_by(run) if run else None
    return _Run(job, run.id, run.replay_of, run.full_context) if run and job else None


def _past_run(services: Services, execution_id: ExecutionId) -> _Run:
    if still_open := _open_run(services.view, services.view.execution(execution_id)):
        return still_open
    row = services.queries.execution(execution_id)
    if row is None or (job := services.view.job(row["job_id"])) is None:
        raise Refusal("NOT_FOUND", "the run's job, step or workflow run has been deleted")
    context = contexts_of(services.history, [execution_id])[execution_id]
    return _Run(job, execution_id, row["replay_of"] or "", context)


def _dependency_folders(
    history: Readable, past: PastWork, job: Job, context: RunContext, upstream: Job
) -> dict[str, ExecutionId]:
    """Return the runs of an upstream job that a run builds on, by their folder; "" if none did."""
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
    results = [work for work in works if work.has_result and work.run]
    # The timeline's work names its result already, unless it was only marked as done.
    real = {work.key: work.run for work in results if work.reason_code is not Reason.MARKED_DONE}
    if not (context.cause.has_fire_time or has_parts):
        # A run by hand follows the latest success, even by hand, unless that is of another period.
        period = {upstream.id: times or (0, at + 1)}
        recent = read_work(history, period, whole=period, with_steps=True, most=SEARCHED_WORK)
        found = results_of(history, upstream, recent)
        results += [work for work in recent if work.key in found]
        real |= {key: result.run for key, result in found.items()}
    if has_parts:
        return {f"{name}/{_part_name(upstream, work)}": real.get(work.key, "") for work in results}
    return {name: real.get(results[-1].key, "") if results else ""}


def _part_name(job: Job, work: WorkRecord) -> str:
    """Return the folder of one of several runs: its date, or else its time in UTC."""
    covers = job.dates.covers_at(work.fire_us)
    period = job.dates.period_of(work.fire_us, work.original_us)
    if covers and period and covers.unit != "hour":
        return str(period.date)
    at_us = period.start_us if period else work.fire_us
    return f"{datetime.fromtimestamp(at_us // 1_000_000, UTC):%Y-%m-%dT%H%M%SZ}"
