"""Loads the work that a repair may select or depend on, with one record for each fire time."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any

import orjson
from msgspec import structs

from app.api.problems import invalid
from app.features.work.past_schedules import JobChange, PastSchedules
from engine.core import limits
from engine.core.clock import DAY_US, FOREVER_US
from engine.core.ids import Instant, JobId
from engine.history.queries.results import CurrentResult, results_with_withdrawn
from engine.history.queries.work import read_work
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.coverage import needed_times
from engine.model.jobs.job import Job, JobSpec
from engine.model.runs.context import fire_time_key
from engine.model.runs.execution import Execution, Status
from engine.model.runs.work import WorkRecord, open_work, unscheduled_work
from engine.state.view import View
from engine.timing.local_days import day_at
from engine.timing.parse import schedule_of
from engine.timing.schedule import Span
from engine.timing.zones import find_zone


class PastWork:
    """The finished and open work of some jobs. Loading it blocks.

    Args:
        jobs: the jobs of a repair, in the order of their dependencies.
        spans: the requested time ranges. A job without any is downstream of the others.
        open_runs: read before the history, so that no run is in neither.
        is_complete: whether successful and unscheduled fire times may be selected.
        with_successes: further jobs whose plain successes are needed.
    """

    def __init__(
        self,
        view: View,
        history: Readable,
        jobs: Sequence[Job],
        spans: Mapping[JobId, Sequence[Span]],
        open_runs: Sequence[Execution],
        *,
        now_us: Instant,
        is_complete: bool,
        with_successes: Collection[JobId] = (),
    ):
        self._view, self._history, self._now_us = view, history, now_us
        self._remaining = limits.REPAIR_HISTORY.maximum
        self._jobs = {job.id: job for job in jobs}
        self._periods: dict[JobId, Span] = {}
        self._results: dict[JobId, dict[str, CurrentResult]] = {}
        for job in jobs:
            self._add_period(job, spans.get(job.id, ()))
        whole = self._add_dependencies(jobs) | ({*self._jobs} if is_complete else set())
        self.schedules = PastSchedules(history, self._jobs)
        self._records = defaultdict[JobId, dict[str, WorkRecord]](dict)
        # The runs of a job that only workflows start can be what its dependents need.
        with_steps = any(not self._jobs[job_id].spec.has_schedule for job_id in whole)
        recorded = read_work(
            history,
            self._periods,
            whole={*whole, *with_successes},
            with_steps=with_steps,
            most=self._remaining + 1,
        )
        self._count(len(recorded))
        for work in (*recorded, *map(open_work, open_runs)):
            if not work.is_range:
                self._records[work.job_id][work.key] = work
        for work in recorded:
            if work.is_range:
                self._add_fire_times(
                    work, self.schedules.spec_at(self._jobs[work.job_id], work.fire_us)
                )
        for job in map(self._jobs.__getitem__, whole):
            for period, spec in self._unscheduled_periods(job):
                self._add_fire_times(period, spec, most=None if is_complete else 1)
            if is_complete and job.spec.covers:
                self._add_dropped_periods(job)
        self._add_stand_ins()

    def of(self, job: Job) -> list[WorkRecord]:
        """Return a job's work, oldest first."""
        return sorted(self._records[job.id].values(), key=lambda work: work.fire_us)

    @property
    def periods(self) -> Mapping[JobId, Span]:
        """The range of fire times that was loaded for each job, and for each upstream job."""
        return self._periods

    def timeline(self, job: Job) -> list[WorkRecord]:
        """Return the work of a job that dependencies can ask for, each with its current result."""
        results = self.results(job)
        return [_with_result(work, results.get(work.key)) for work in self._dependable(job)]

    def results(self, job: Job) -> Mapping[str, CurrentResult]:
        """Return the results of a job's timeline, including withdrawn ones, by their work's key."""
        if job.id not in self._results:
            works = self._dependable(job)
            self._results[job.id] = results_with_withdrawn(self._history, job, works)
        return self._results[job.id]

    def _dependable(self, job: Job) -> list[WorkRecord]:
        return [
            work for work in self.of(job) if work.cause.has_fire_time or not job.spec.has_schedule
        ]

    def outputs(self, runs: Sequence[str]) -> dict[str, dict[str, str]]:
        """Return the outputs of some finished runs."""
        rows = self._query("run_outputs", ids=runs) if runs else ()
        return {run: orjson.loads(text) for run, text in rows}

    def _add_stand_ins(self) -> None:
        since_us = min(start_us for start_us, _ in self._periods.values())
        for job_id, fire_us, run, status, index in self._query(
            "stand_ins", jobs=[*self._jobs], since=since_us
        ):
            work = self._records[job_id].get(fire_time_key(job_id, fire_us))
            if work and index > work.decided_index:
                self._records[job_id][work.key] = structs.replace(
                    work, stand_in=(run, Status(status))
                )

    def _add_period(self, job: Job, spans: Sequence[Span]) -> None:
        """Cover a job's own ranges, and the fire times that may depend on its upstreams' work."""
        for span in spans:
            self._extend(job, *span)
        for upstream in self._upstream(job):
            if period := self._periods.get(upstream.id):
                # The schedules may have changed since, hence the margin.
                end_us = self._view.fires(upstream).next_after(period[1]) or self._now_us
                end_us = self._view.fires(job).next_after(end_us) or self._now_us
                # With `covers`, a run can also be due before the upstream run for its period.
                length_us = job.dates.longest_us
                end_us = min(end_us + DAY_US + length_us, self._now_us + 1)
                self._extend(job, period[0] - length_us, end_us)
        if job.spec.dependencies and job.spec.dependencies.wait_for_previous:
            self._extend(job, self._now_us, self._now_us + 1)

    def _add_dependencies(self, jobs: Sequence[Job]) -> set[JobId]:
        """Extend the periods to the earlier work that dependencies need, and return those jobs."""
        # A dependent has no period if its upstream job was renamed after the jobs were chosen.
        with_period = (job for job in jobs if job.id in self._periods)
        dependents = {job.id: self._periods[job.id] for job in with_period if job.spec.dependencies}
        previous = self._extend_backwards({*dependents})
        upstream_ids = set()
        for job_id, (start_us, end_us) in dependents.items():
            job = self._jobs[job_id]
            for upstream in self._upstream(job):
                upstream_ids.add(upstream.id)
                if not upstream.spec.has_schedule:
                    self._extend(upstream, previous.get(job_id, 0), self._now_us + 1)
                elif job.spec.dependencies and job.spec.dependencies.every_fire_time:
                    self._extend(
                        upstream, min(start_us, previous.get(job_id, job.created_at)), end_us
                    )
                else:
                    self._extend(upstream, start_us, end_us)
                for at_us in (start_us, end_us - 1):
                    if times := needed_times(job, at_us, 0, upstream):
                        self._extend(upstream, times[0], min(times[1], self._now_us + 1))
        self._extend_backwards(upstream_ids)
        return {*dependents, *upstream_ids}

    def _extend_backwards(self, job_ids: set[JobId]) -> dict[JobId, Instant]:
        """Extend the periods of some jobs to their previous fire times, and return those."""
        times = [self._periods[job_id][0] for job_id in job_ids]
        previous = dict(self._query("work_before", jobs=[*job_ids], times=times)) if times else {}
        for job_id, at_us in previous.items():
            self._extend(self._jobs[job_id], at_us, at_us)
        return previous

    def _extend(self, job: Job, start_us: Instant, end_us: Instant) -> None:
        if job.dates.has_had_periods and 0 < start_us < end_us:
            # A period's run may have had another time.
            start_us = min(start_us, job.dates.times_with_period_of(start_us)[0])
            period_end_us = job.dates.times_with_period_of(end_us - 1)[1]
            end_us = max(end_us, min(period_end_us, self._now_us + 1))
        start, end = self._periods.get(job.id, (start_us, end_us))
        self._jobs[job.id], self._periods[job.id] = job, (min(start, start_us), max(end, end_us))

    def _upstream(self, job: Job) -> Iterator[Job]:
        return filter(None, map(self._view.job, job.spec.depends_on))

    def _unscheduled_periods(self, job: Job) -> Iterator[tuple[WorkRecord, JobSpec]]:
        """Yield the periods before a job was first enabled, and in which it was disabled."""
        changes = [*self.schedules.changes[job.id], JobChange(FOREVER_US, True, "")]
        first_us = (
            next(change.at_us for change in changes if change.is_enabled)
            if changes[1:]
            else job.created_at
        )
        yield unscheduled_work(job.id, 0, first_us, "the job was not scheduled yet"), job.spec
        for change, following in pairwise(changes):
            if change.at_us >= first_us and not change.is_enabled:
                period = unscheduled_work(
                    job.id, change.at_us + 1, following.at_us, "the job was disabled"
                )
                yield period, self.schedules.spec_at(job, period.fire_us)

    def _add_dropped_periods(self, job: Job) -> None:
        """Add the periods that have a fire time now, but had none under an earlier schedule."""
        dates, records = job.dates, self._records[job.id]
        start_us, end_us = self._periods[job.id]
        end_us = min(end_us, self._view.next_us(job.id) or end_us)
        known = self._recorded_positions(job)
        for change, following in pairwise(self.schedules.changes[job.id]):
            after_us, last_us = max(change.at_us, start_us - 1), min(following.at_us, end_us - 1)
            if after_us >= last_us:
                continue
            spec = self.schedules.spec_at(job, last_us)
            if spec.has_same_schedule(job.spec):
                continue
            former = schedule_of(spec.timing, job.id)
            fires = self._view.fires(job).between(after_us, last_us, self._remaining + 1)
            self._count(len(fires))
            for fire_us in fires:
                original_us = self._view.original_time(job, fire_us)
                position = dates.position_of(fire_us, original_us)
                first_us, next_us = dates.times_with_period_of(original_us)
                # Retention may have deleted the record of a period that did have a fire time.
                was_scheduled = former.count(first_us - 1, min(next_us - 1, following.at_us))
                if position not in known and not was_scheduled:
                    known.add(position)
                    gap = unscheduled_work(job.id, fire_us, fire_us, "the job had another schedule")
                    work = _work_at(gap, fire_us, original_us)
                    records[work.key] = work

    def _recorded_positions(self, job: Job) -> set[int]:
        """Return the positions of the periods that have a record."""
        return {
            job.dates.position_of(work.fire_us, work.original_us)
            for work in self._records[job.id].values()
            if work.cause.has_fire_time
        }

    def _add_fire_times(self, period: WorkRecord, spec: JobSpec, most: int | None = None) -> None:
        """Add those fire times of a range that have no record of their own.

        With `most`, only the first after each record are added. A dependency needs no others.
        """
        job, records = self._jobs[period.job_id], self._records[period.job_id]
        start_us, end_us = self._periods[job.id]
        after_us, last_us = max(start_us, period.fire_us) - 1, min(end_us - 1, period.last_us)
        is_current = spec.has_same_fire_times(job.spec)
        schedule = self._view.fires(job) if is_current else self._view.fires_of(spec, job.id)
        starts = [
            after_us,
            *(
                work.fire_us
                for work in records.values()
                if most and after_us < work.fire_us < last_us
            ),
        ]
        fires = [
            at
            for start in starts
            for at in schedule.between(start, last_us, most or self._remaining + 1)
        ]
        self._count(len(fires))
        recorded = [work for work in records.values() if work.cause.has_fire_time]
        originals = {work.original_us or work.fire_us for work in recorded}
        if job.spec.covers:  # a period has one piece of work, whatever its time was
            position_of, known = job.dates.position_of, self._recorded_positions(job)
            fires = [
                at
                for at in fires
                if position_of(at, self._view.original_time(job, at)) not in known
            ]
        elif not period.run:  # a day that has run under another schedule is not missing
            zone = find_zone(spec.timezone)
            times = (
                work.fire_us for work in records.values() if work.run and work.cause.has_fire_time
            )
            days = {day_at(zone, at) for at in times if fires and schedule.next_after(at - 1) != at}
            fires = [at for at in fires if day_at(zone, at) not in days]
        for fire_us in fires:
            original_us = self._view.original_time(job, fire_us) if is_current else fire_us
            if original_us not in originals:
                work = _work_at(period, fire_us, original_us)
                records.setdefault(work.key, work)

    def _count(self, amount: int) -> None:
        self._remaining -= amount
        if self._remaining < 0:
            reason = f"these jobs have more than {limits.REPAIR_HISTORY.amount} in this period"
            raise invalid("since", reason, "choose a shorter period or fewer jobs")

    def _query(self, name: str, **parameters: Any) -> list[Any]:
        return fetch_all(self._history, sql(name), parameters)


def _work_at(period: WorkRecord, fire_us: Instant, original_us: Instant) -> WorkRecord:
    """Return the work of one fire time of a range, which a calendar may have moved."""
    moved_from_us = 0 if original_us == fire_us else original_us
    return structs.replace(period.at(fire_us), original_us=moved_from_us)


def _with_result(work: WorkRecord, result: CurrentResult | None) -> WorkRecord:
    """Return successful work as its dependents see it: with the run that they build on."""
    if result is None or result.is_withdrawn or not work.has_result or result.run == work.run:
        return work
    return structs.replace(
        work,
        run=result.run,
        decided_index=result.decided_index,
        decided_us=result.decided_us,
        reason_code=None,
        is_repeated=not result.is_first,
        has_other_result=True,
    )
