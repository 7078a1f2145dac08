"""Describes the coming week of some jobs, and of those that they compete with, to the planner."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cache, partial
from itertools import cycle, pairwise
from statistics import median, mode
from typing import Final

from msgspec.structs import replace

from analytics.planning.night import FEW_RUNS, Night, NightJob
from analytics.planning.problem import SLOTS
from analytics.planning.replay import DAY, NIGHTS
from app.api.problems import invalid
from app.features.advice.clock_changes import ClockChanges
from app.features.advice.job_load import demand_of, machine_of, starts_others, with_steps
from app.features.advice.plan_schemas import NightRequest
from app.features.canaries.trials import move_conflicts
from app.features.notifications.rules import deadlines, rules_of
from app.node.services import Services
from app.writes.job_checks import repository_of
from engine.core.clock import DAY_US, MINUTE_US, SECOND_US
from engine.core.ids import Instant
from engine.history.queries.job_patterns import RunSpan, recent_spans
from engine.model.jobs.dependencies import TIMEOUT_US as DEPENDENCY_TIMEOUT_US
from engine.model.jobs.dependencies import Condition, sort_by_dependencies
from engine.model.jobs.job import Concurrency, Job
from engine.model.kinds.rule import is_within, span_of
from engine.model.workflows.workflow import is_step
from engine.timing.closures import ClosedRule
from engine.timing.moves import find_move
from engine.timing.parse import Timing, has_fixed_start
from engine.timing.shift import moved, times_of_day

FIRES_MAX: Final = SLOTS // 5
OPTIONS_MAX: Final = 60
DISTANCE_MAX: Final = 4 * 60
HISTORY_US: Final = 90 * DAY_US


def name_of(job: Job) -> str:
    return f"{job.namespace}/{job.name}"


def _waits_for_all(job: Job) -> bool:
    waits = job.spec.dependencies
    return waits is None or waits.condition in (Condition.ALL_SUCCESS, Condition.ALL_COMPLETE)


class PlannedWeek:
    """The coming week, in which each day begins in the longest break between the selected jobs.

    A slot is a minute, or a second if all the selected jobs run every minute.

    Attributes:
        jobs: by name, the selected jobs and all that affect them, each after its upstream.
        notes: the jobs that stay in place or are left out, by reason.
    """

    def __init__(self, services: Services, selected: Sequence[Job], request: NightRequest):
        self._services, self._request = services, request
        self._view = view = services.context.view  # other teams' jobs and rules may rely on a job
        self._selected, now_us = {job.id for job in selected}, services.clock.now_us()
        schedules, week_us = [*map(view.fires, selected)], SLOTS * MINUTE_US
        is_rapid = all(fires.count(now_us, now_us + week_us) >= SLOTS for fires in schedules)
        self.slot_us = SECOND_US if is_rapid else MINUTE_US
        now = now_us // self.slot_us
        times = sorted(
            ((fires.next_after(now_us) or 0) // self.slot_us - now) % DAY for fires in schedules
        )
        last, first = max(pairwise([*times, times[0] + DAY]), key=lambda gap: gap[1] - gap[0])
        self._start_us = (now + (last + first) // 2 % DAY + 1) * self.slot_us
        self._busiest = self._slot((now + mode(times)) * self.slot_us) % DAY
        self.notes: dict[str, list[str]] = defaultdict(list)
        self._fires: dict[str, list[Instant]] = {}
        self._observed: dict[str, list[RunSpan]] = {}
        self.machine = partial(machine_of, services.view)
        self._moved = cache(moved)
        self._clock_changes = cache(partial(ClockChanges, start_us=self._start_us))
        self._checked: dict[object, bool] = {}
        jobs = {name_of(job): job for job in self._with_competitors(selected)}
        order, _ = sort_by_dependencies({name: job.spec.depends_on for name, job in jobs.items()})
        self.jobs = {name: jobs[name] for name in order}
        self._leading = {job.id for job in selected if self._may_lead(job)}

    def instant(self, slot: float) -> Instant:
        return self._start_us + round(slot * self.slot_us)

    def schedule(self, job: Job, delay: int) -> str:
        """Return a job's schedule with a delay, or "" if that would lose or add a run."""
        if delay == 0:
            return job.spec.schedule
        timing = self._moved(job.spec.timing, range(24), delay * self.slot_us // SECOND_US)
        if timing is None or not self._is_move(job.spec.timing, timing):
            return ""
        if job.spec.calendar:
            move = self._view.move_to(job, timing.text, is_later=delay > 0)
            return timing.text if move.pairs(self._start_us) else ""
        return timing.text

    def _is_move(self, old: Timing, new: Timing) -> bool:
        """Return whether all runs pair up. For one run a day, only its hour can prevent that."""
        times = times_of_day(new) or []
        key = old, times[0] // 3600 if len(times) == 1 else new
        if key not in self._checked:
            self._checked[key] = find_move(old, new, "", self._start_us) is not None
        return self._checked[key]

    def night(self, pinned: set[str]) -> Night:
        """Return the planner's input."""
        neighbors, now_us = [*self._neighbors()], self._services.clock.now_us()
        ids = [job.id for job in (*self.jobs.values(), *neighbors)]
        history = recent_spans(self._services.history, ids, now_us - HISTORY_US, now_us, 200)
        machines = {self.machine(job) for job in self.jobs.values() if job.id in self._selected}
        rules = [rule for rule in rules_of(self._view) if rule.spec.done_by]
        jobs: dict[str, NightJob] = {}
        for name, job in self.jobs.items():
            observed = self._observed.get(job.id)
            spans = observed or self._recent_nights(history[job.id])
            if not spans:
                self.notes["Assumed to be short, for lack of runs"].append(name)
            lengths = self._lengths(job, spans)
            fires, may_move = self._fires[job.id], job.id in self._selected and job.id not in pinned
            upstream = sorted(
                jobs.keys() & job.spec.depends_on,
                key=lambda key: (median(jobs[key].durations), key),
            )
            jobs[name] = NightJob(
                name=name,
                fires=[*map(self._slot, fires)],
                starts=self._starts(job),
                delays=self._delays(job, int(median(lengths))) if may_move else [],
                durations=[length / self.slot_us for length in lengths],
                machine=self.machine(job) if self.machine(job) in machines else "",
                demands=self._demands(job, spans),
                semaphores=job.spec.semaphores,
                upstream=tuple(upstream if _waits_for_all(job) else upstream[:1]),
                deadlines={
                    f"{rule.spec.done_by} {rule.spec.timezone}": [
                        self._slot(deadlines(rule.spec, fire)[2]) for fire in fires
                    ]
                    for rule in rules
                    if rule.covers(job) and not is_step(job.id)
                },
                is_observed=bool(observed),
                is_ordered=not observed and self._is_ordered(job),
                has_runs=bool(spans),
            )
            jobs[name] = self._with_clock_changes(jobs[name], job)
        if jobs and not any(any(job.demands) for job in jobs.values()):
            raise invalid("measure", "none of these jobs has recorded it", "plan for jobs instead")
        permits = {
            f"{semaphore.namespace}/{semaphore.name}": semaphore.body.get("permits", 1)
            for semaphore in self._view.resources("semaphore")
        }
        used = {name: permits.get(name, 1) for job in jobs.values() for name in job.semaphores}
        others = [self._neighbor(job, history[job.id]) for job in neighbors]
        self._note_frequent_jobs([*jobs.values(), *others])
        return Night(
            jobs=[*jobs.values()],
            others=others,
            reorder=self._request.reorder,
            permits=used,
            peak=self._request.peak,
        )

    def _note_frequent_jobs(self, jobs: Sequence[NightJob]) -> None:
        """Name the jobs that run so often that a moved nightly job may pass one of their runs."""
        moves_rare_job = any(job.delays and len(job.fires) <= FEW_RUNS for job in jobs)
        frequent = [job.name for job in jobs if job.is_ordered and len(job.fires) > FEW_RUNS]
        if moves_rare_job and frequent and not self._request.reorder:
            reason = "Not kept in order with the others, because they run over four times a day"
            self.notes[reason] = frequent

    def _is_ordered(self, job: Job) -> bool:
        """Return whether a job's hours can imply an order. `@every` has none without `from`."""
        text = job.spec.schedule
        has_hours = has_fixed_start(text) or not text.startswith("@every")
        return job.spec.has_schedule and has_hours

    def _neighbors(self) -> Iterator[Job]:
        """Yield the other scheduled jobs that the caller sees, and store their fire times.

        A job without a run in the coming week, such as a monthly one, counts with its next run.
        """
        week_us = SLOTS * self.slot_us
        for job in self._services.view.jobs():
            if job.enabled and self._is_ordered(job) and name_of(job) not in self.jobs:
                fires = self._fires_in_week(job)
                if not fires and (later := self._view.fires(job).next_after(self._start_us)):
                    later -= self._clock_changes(job.spec.timezone).shift_us(
                        later
                    )  # same local time
                    fires = [self._start_us + (later - self._start_us) % week_us]
                if 0 < len(fires) <= FIRES_MAX:
                    self._fires[job.id] = fires
                    yield job

    def _neighbor(self, job: Job, history: list[RunSpan]) -> NightJob:
        lengths = self._lengths(job, self._recent_nights(history))
        neighbor = NightJob(
            name=name_of(job),
            fires=[*map(self._slot, self._fires[job.id])],
            starts=self._starts(job),
            durations=[length / self.slot_us for length in lengths],
            machine="",
            has_runs=bool(history),
        )
        return self._with_clock_changes(neighbor, job)

    def _with_clock_changes(self, planned: NightJob, job: Job) -> NightJob:
        """Add how daylight saving moves a job. A frequent one keeps its minutes of the hour."""
        if len(fires := self._fires[job.id]) > FEW_RUNS:
            return planned
        changes = self._clock_changes(job.spec.timezone)
        return replace(
            planned, clock_shifts=changes.shifts, skipped_hour=changes.skipped_hour(fires)
        )

    def _starts(self, job: Job) -> list[float]:
        """Return when a job's runs start. Observed ones are exact, so that steps stay in turn."""
        fires = self._fires[job.id]
        if job.id in self._observed:
            return [(fire - self._start_us) / self.slot_us for fire in fires]
        return [self._slot(job.planned_start(fire)) for fire in fires]

    def _fires_in_week(self, job: Job) -> list[Instant]:
        week = self._start_us - 1, self.instant(SLOTS) - 1
        return self._view.fires(job).between(*week, FIRES_MAX + 1)

    def _recent_nights(self, spans: list[RunSpan]) -> list[RunSpan]:
        """Return each night's run nearest to the busiest time, or another if it had none."""
        nearest_last = sorted(
            spans, key=lambda span: -abs(self._slot(span.start_us) % DAY - self._busiest)
        )
        by_night = {-self._slot(span.start_us) // DAY: span for span in nearest_last}
        others = cycle(spans)
        return [by_night.get(ago) or next(others) for ago in range(NIGHTS if spans else 0)]

    def _lengths(self, job: Job, spans: list[RunSpan]) -> list[float]:
        """Return the durations of runs. A quick failure counts as a usual run."""
        if not spans:
            return [self.slot_us]
        if job.id in self._observed:  # rounding must not make a step overlap the next
            return [max(1, span.length_us - 1) for span in spans]
        usual = median([span.length_us for span in spans if span.is_success] or [1])
        gaps = [later - fire for fire, later in pairwise(self._fires[job.id])]
        is_exclusive = job.spec.has_schedule and job.spec.concurrency is not Concurrency.ALLOW
        most = min(gaps) if gaps and is_exclusive and not is_step(job.id) else HISTORY_US
        return [
            min(most, max(1, span.length_us, 0 if span.is_success else usual)) for span in spans
        ]

    def _demands(self, job: Job, spans: list[RunSpan]) -> list[float]:
        if (measure := self._request.measure) == "jobs":
            return [1.0]
        demands = [demand_of(span, measure) for span in spans]
        if not any(demands):
            self.notes[f"Not counted, because no run has recorded its {measure}"].append(
                name_of(job)
            )
            return [0.0]
        return [demand or median(filter(None, demands)) for demand in demands]

    def _slot(self, instant: Instant) -> int:
        return (instant - self._start_us) // self.slot_us

    def _with_competitors(self, selected: Sequence[Job]) -> Iterator[Job]:
        shared = {
            name for job in selected for name in (self.machine(job), *job.spec.semaphores)
        } - {""}
        pending = [*selected] + [
            job
            for owner in self._services.view.jobs()
            if owner.enabled or not owner.spec.has_schedule
            for job in with_steps(owner)
            if not shared.isdisjoint((self.machine(job), *job.spec.semaphores))
        ]
        observed = self._observed = self._observed_runs(
            [job.id for job in pending if is_step(job.id) or not job.spec.has_schedule]
        )
        for job in pending:
            if job.id not in self._fires:
                pending += filter(None, map(self._services.view.job, job.spec.depends_on))
                fires = self._fires[job.id] = (
                    [run.start_us for run in observed[job.id]]
                    if job.id in observed
                    else self._fires_in_week(job)
                )
                if len(fires) > FIRES_MAX:
                    self.notes["Left out, as a steady load"].append(name_of(job))
                elif fires:
                    yield job
                elif job.id in self._selected or job.id not in observed:
                    self.notes["Left out, with no run expected in the coming week"].append(
                        name_of(job)
                    )

    def _observed_runs(self, ids: list[str]) -> dict[str, list[RunSpan]]:
        """Repeat the past week's regular runs of the jobs that events and workflows start."""
        now_us, week_us = self._services.clock.now_us(), SLOTS * self.slot_us
        runs = recent_spans(self._services.history, ids, now_us - week_us, now_us, FIRES_MAX + 1)

        def repeated(run: RunSpan) -> RunSpan:
            return run._replace(start_us=self._start_us + (run.start_us - self._start_us) % week_us)

        return {key: sorted(map(repeated, runs[key]), key=lambda run: run.start_us) for key in ids}

    def _may_lead(self, job: Job) -> bool:
        """Return whether all dependents of a job are planned with it, for the same nights."""
        fires = {self._slot(fire) // DAY: fire for fire in self._fires[job.id]}
        return all(
            dependent.id in self._selected
            and len(fires) == len(self._fires[job.id])
            and (own := self._fires[dependent.id])
            and all(fires.get(self._slot(fire) // DAY, 0) <= fire for fire in own)
            and (waits := dependent.spec.dependencies)
            and dependent.spec.has_schedule
            and not dependent.spec.follows_upstream
            and _waits_for_all(dependent)
            and waits.timeout_us >= DEPENDENCY_TIMEOUT_US
            and self._conditions(dependent) == self._conditions(job)
            for dependent in self._view.waited_for_by(job.id)
        )

    def _conditions(self, job: Job) -> object:
        """Return what must be equal for the moves of two jobs to take effect together."""
        spec = job.spec
        postponed_by = "" if spec.on_closed is ClosedRule.SKIP else spec.calendar
        return spec.timezone, postponed_by, repository_of(self._view, job)

    def _delays(self, job: Job, length_us: int) -> list[int]:
        """Return the delays that a job's hours and its other constraints allow."""
        times, spec = times_of_day(job.spec.timing), job.spec
        reasons = {
            "they have the fire times of an upstream job": spec.follows_upstream,
            "they are workflows, or start other jobs": spec.is_workflow
            or starts_others(self._view, job),
            "the schedule is not a single cron expression": not times or spec.schedule_inputs,
            "a dependent job is not selected or cannot follow": job.id not in self._leading,
            "a canary or trial is in progress": self._view.canary(job.id),
            "this cluster alone does not decide when they run": spec.runs_elsewhere
            or spec.region_config,
            "they have no window, and no hours were given": not (
                spec.window_us or self._request.hours
            ),
        }
        reason = next(filter(reasons.get, reasons), "")
        candidates = self._candidates(job, times) if times and not reason else []
        delays = [delay for delay in candidates if not delay or self._allows(job, delay, length_us)]
        if not self._request.jobs and min(map(abs, delays), default=0) > DISTANCE_MAX:
            reason, delays = "they run far from these hours and were not named", []
        if not any(delays):
            reason = reason or "no other time of the same date is allowed"
            self.notes[f"Not moved, because {reason}"].append(name_of(job))
        return delays if any(delays) else []

    def _candidates(self, job: Job, times_s: list[int]) -> list[int]:
        delays: Sequence[int] = range(job.spec.window_us // self.slot_us + 1)
        if self._request.hours:
            span, minutes = span_of(self._request.hours), [time // 60 for time in times_s]
            # A run keeps its date, and must not get into another night on the way.
            delays = range(-min(DAY // 2, minutes[0]), min(DAY // 2, DAY - minutes[-1]))
            delays = [d for d in delays if all(is_within(at + d, span) for at in minutes)]
        step = next(n for n in (1, 2, 3, 5, 10, 15, 30) if len(delays) <= n * OPTIONS_MAX + 1)
        return [
            delay
            for delay in delays
            if delay in (0, delays[0]) or (times_s[0] // 60 + delay) % step == 0
        ]

    def _allows(self, job: Job, delay: int, length_us: int) -> bool:
        pairs = [(fire, fire + delay * self.slot_us) for fire in self._fires[job.id][:NIGHTS]]
        conflicts = move_conflicts(self._view, job, pairs, length_us, 0, self._leading)
        return bool(self.schedule(job, delay)) and not any(conflicts)
