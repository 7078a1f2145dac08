"""Finds successful work that is out of date. The functions block while they read the history.

Work is out of date if a user has marked it as wrong, if a file of its result is lost, if a result
that it needs was replaced after its run took it, or if it needs work that is out of date. The
search starts from the lost files, and from the repeats and manual runs that can replace a result,
and usually ends there.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from msgspec import structs
from starlette.requests import Request

from app.api.deps import actor_of, node_services
from app.features.work.candidates import Candidate, all_candidates, is_latest
from app.features.work.lost_results import results_with_lost_files
from app.features.work.past_work import PastWork
from app.features.work.selection import chains_of
from engine.core.clock import DAY_US, FOREVER_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, JobId
from engine.files.store import ContentId
from engine.guard.caller import access_of
from engine.guard.need import needs_on_job
from engine.history.queries.results import CurrentResult
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.workflow_records import resumed_among
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Job
from engine.model.runs.context import RunContext
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord
from engine.state.job_graph import with_downstream, with_upstream
from engine.state.view import View
from engine.timing.schedule import Span

UPSTREAM_AGE_US: Final = 64 * DAY_US
"""How much older than some work its upstream work can be: a monthly run may be a month late."""


class OutOfDate(NamedTuple):
    """Successful work, and why it is out of date."""

    work: WorkRecord
    reason: str


class _InputTimes(NamedTuple):
    """A run lacks upstream results that are later than `taken_us`, or `by_hand_us` if manual."""

    taken_us: Instant
    by_hand_us: Instant


class Findings(NamedTuple):
    """The out-of-date work by its key, and the jobs whose chain has too much work to check."""

    work: dict[str, OutOfDate]
    unchecked: list[Job]

    @property
    def unchecked_names(self) -> list[str]:
        """The unchecked jobs as `namespace/name`."""
        return [f"{job.namespace}/{job.name}" for job in self.unchecked]


def visible_out_of_date(request: Request, periods: Mapping[JobId, Span]) -> Findings:
    """Return the out-of-date work of those jobs whose runs a request's caller may read."""
    node, access = node_services(request), access_of(actor_of(request))
    lost = node.context.hooks.lost_files().known()
    found, unchecked = find_out_of_date(node.view, node.history, periods, node.clock.now_us(), lost)
    jobs = [*filter(None, map(node.view.job, {each.work.job_id for each in found.values()}))]
    readable = {
        job.id
        for job in jobs + unchecked
        if all(map(access.permits, needs_on_job("execution:read", job)))
    }
    return Findings(
        {key: each for key, each in found.items() if each.work.job_id in readable},
        [job for job in unchecked if job.id in readable],
    )


def find_out_of_date(
    view: View,
    history: Readable,
    periods: Mapping[JobId, Span],
    now_us: Instant,
    lost_files: Collection[ContentId] = (),
) -> Findings:
    """Return the out-of-date work in each job's period. `view` must not be scoped."""
    if not periods:
        return Findings({}, [])
    jobs = {job.id: job for job in with_upstream(view, filter(None, map(view.job, periods)))}
    replaced = _replaced_times(view, history, jobs, min(start for start, _ in periods.values()))
    lost = results_with_lost_files(view, history, jobs, lost_files)
    for key, times in lost.items():
        start_us, end_us = replaced.get(key, (FOREVER_US, 0))
        replaced[key] = min(start_us, *times), max(end_us, max(times) + 1)
    affected = with_downstream(view, [jobs[key] for key in replaced], lambda job: job.id in jobs)
    found: dict[str, OutOfDate] = {}
    unchecked: list[Job] = []
    for chain in chains_of(affected):
        try:
            past = PastWork(
                view,
                history,
                chain,
                {job.id: [replaced[job.id]] for job in chain if job.id in replaced},
                view.open_executions(),
                now_us=now_us,
                is_complete=False,
                with_successes=lost,
            )
        except InvalidDocument:  # the chain has too much work
            unchecked += [job for job in chain if job.id in periods]
            continue
        candidates = [
            each
            for each in all_candidates(view, past, chain)
            if not each.job.spec.latest_only or is_latest(view, each.job, each.work, now_us)
        ]
        involved = with_upstream(view, chain)
        results = {key: result for job in involved for key, result in past.results(job).items()}
        found |= _judge(history, candidates, results, lost)
    in_periods = {key: each for key, each in found.items() if _is_in(each.work, periods)}
    return Findings(in_periods, unchecked)


def _is_in(work: WorkRecord, periods: Mapping[JobId, Span]) -> bool:
    start_us, end_us = periods.get(work.job_id, (0, 0))
    return start_us <= work.fire_us < end_us


def _replaced_times(
    view: View, history: Readable, jobs: Mapping[JobId, Job], since_us: Instant
) -> dict[JobId, Span]:
    names = {name for job in jobs.values() for name in job.spec.depends_on}
    upstream = [job.id for job in map(view.job, names) if job]
    upstream += [
        job.id
        for job in jobs.values()
        if (waits := job.spec.dependencies) and waits.wait_for_previous
    ]
    parameters = {
        "since": max(0, since_us - (UPSTREAM_AGE_US if upstream else 0)),
        "upstream": upstream,
        "covering": [key for key in upstream if key in jobs and jobs[key].spec.covers],
        "done": Reason.MARKED_DONE.value,
        "wrong": Reason.MARKED_WRONG.value,
    }
    rows = fetch_all(history, sql("replaced_results"), parameters)
    return {key: (first_us, last_us + 1) for key, first_us, last_us in rows if key in jobs}


def _judge(
    history: Readable,
    candidates: Sequence[Candidate],
    results: Mapping[str, CurrentResult],
    lost: Mapping[JobId, Collection[Instant]],
) -> dict[str, OutOfDate]:
    """Return the out-of-date work among candidates that come after the work that they need."""
    successes = [each for each in candidates if each.work.outcome is Outcome.SUCCEEDED]
    judged = [_with_latest_run(each, results.get(each.work.key)) for each in successes]
    times = _input_times(history, [each for each in judged if any(_changes(each, results))])
    found: dict[str, OutOfDate] = {}
    for listed, candidate in zip(successes, judged, strict=True):
        reason = _reason(candidate, results, times, found)
        if not reason and listed.work.fire_us in lost.get(listed.job.id, ()):
            reason = "a file of its result is lost"
        if reason:
            found[listed.work.key] = OutOfDate(listed.work, reason)
    return found


def _with_latest_run(candidate: Candidate, result: CurrentResult | None) -> Candidate:
    """Return work with the run that has since replaced its result, as one by hand can."""
    work = candidate.work
    if result is None or work.is_wrong or result.decided_index <= work.decided_index:
        return candidate
    times = {"decided_index": result.decided_index, "decided_us": result.decided_us}
    return candidate._replace(work=structs.replace(work, run=result.run, reason_code=None, **times))


def _reason(
    candidate: Candidate,
    results: Mapping[str, CurrentResult],
    times: Mapping[str, _InputTimes],
    found: Mapping[str, OutOfDate],
) -> str:
    job, work, required = candidate
    if work.is_wrong:
        return work.reason
    is_accepted = work.reason_code is Reason.MARKED_DONE
    for name, change in _changes(candidate, results):
        taken_us = times[work.run].by_hand_us if change.is_by_hand else times[work.run].taken_us
        if change.decided_index > work.decided_index or change.decided_us > taken_us:
            event = "was marked as wrong" if change.is_withdrawn else "has run again"
            return f"{_shown(job, name)} {event}"
    for name, works in () if is_accepted else required.items():
        if any(other.key in found for other in works):
            return f"{_shown(job, name)} is out of date"
    return ""


def _shown(job: Job, upstream: str) -> str:
    if upstream == f"{job.namespace}/{job.name}":  # it waits for its own previous work
        return "its previous work"
    return upstream.removeprefix(f"{job.namespace}/")


def _changes(
    candidate: Candidate, results: Mapping[str, CurrentResult]
) -> Iterator[tuple[str, CurrentResult]]:
    """Yield the needed results that are not those of a first run, each with its job's name."""
    for name, works in candidate.required.items():
        for result in (results.get(work.key) for work in works):
            if result and not result.is_first:
                yield name, result


def _input_times(history: Readable, candidates: Sequence[Candidate]) -> dict[str, _InputTimes]:
    """Return when each run took the results of its upstream work, by the run's ID."""
    if not candidates:
        return {}
    runs = [work.run for _, work, _ in candidates]
    contexts, resumed = contexts_of(history, runs), resumed_among(history, runs)
    parameters = {
        "ids": runs + [context.first_run for context in contexts.values() if context.first_run],
        "since": min(min(work.fire_us, work.decided_us) for _, work, _ in candidates),
    }
    starts: dict[str, Instant] = dict(fetch_all(history, sql("run_starts"), parameters))
    times = {}
    for job, work, _ in candidates:
        context = contexts.get(work.run, RunContext())
        taken_us = starts.get(work.run, work.decided_us)
        if work.reason_code is Reason.MARKED_DONE:  # a user has accepted the results as they were
            times[work.run] = _InputTimes(taken_us, taken_us)
            continue
        # A rerun keeps the upstream's outputs, and a resume what its first steps made of them.
        if context.first_run and (job.spec.reads_upstream or work.run in resumed):
            taken_us = context.checked_us or starts.get(context.first_run, taken_us)
        # Files are always current, but only a repair passes on the outputs of a manual run.
        times[work.run] = _InputTimes(
            taken_us, context.checked_us if job.spec.reads_upstream else taken_us
        )
    return times
