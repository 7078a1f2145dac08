"""Describes the coming week of some jobs, and of those that they compete with, to the planner."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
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
from app.features.advice.job_load import (
    demand_of,
    machine_of,
    main_machine,
    starts_others,
    steps_of,
    with_steps,
)
from app.features.advice.midnight import across_midnight, crossing_obstacle, period_pairs
from app.features.advice.plan_schemas import NightRequest
from app.features.advice.step_runs import coming_step_runs
from app.features.canaries.trials import move_conflicts
from app.features.notifications.rules import deadlines, rules_of
from app.node.services import Services
from app.writes.followed_jobs import followed_machine
from app.writes.job_checks import repository_of
from engine.core.clock import DAY_US, MINUTE_US, SECOND_US
from engine.core.ids import Instant
from engine.history.queries.job_patterns import RunSpan, recent_spans
from engine.model.jobs.dependencies import TIMEOUT_US as DEPENDENCY_TIMEOUT_US
from engine.model.jobs.dependencies import Condition, sort_by_dependencies
from engine.model.jobs.job import Concurrency, Job, JobSpec
from engine.model.kinds.rule import is_within, minute_of, span_of
from engine.model.workflows.workflow import is_step
from engine.state.job_graph import with_followers, with_upstream
from engine.timing.closures import ClosedRule
from engine.timing.local_days import first_instant_showing, wall_at
from engine.timing.moves import find_move
from engine.timing.parse import Timing, has_fixed_start
from engine.timing.periods import Covers
from engine.timing.shift import moved, times_of_day
from engine.timing.zones import find_zone

FIRES_MAX: Final = SLOTS // 5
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
        neighbors: by name, the other jobs that have a place in the order. `night` finds them.
        notes: the jobs that stay in place, are left out or cannot use all hours, by reason.
        start_minutes: the minutes of the day at which a selected job may start.
        midnight_reasons: how many jobs cannot cross midnight, by reason.
        starting_after_finish: the selected jobs that start after `finish_by`, and so have no part
            in that deadline.
    """

    _options_max = 60
    """About how many start times are tried for a job. Without the solver, more are affordable."""

    def __init__(
        self,
        services: Services,
        selected: Sequence[Job],
        request: NightRequest,
        pinned: Collection[str] = (),
    ):
        self._services, self._request, self._pinned = services, request, pinned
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
        self.neighbors: dict[str, Job] = {}
        self.start_minutes: set[int] = set()
        self.midnight_reasons = Counter[str]()
        self.starting_after_finish: list[str] = []
        self._workflows: dict[str, str] = {}
        self._crossing_obstacles: dict[str, str] = {}
        self._fires: dict[str, list[Instant]] = {}
        self._observed: dict[str, list[RunSpan]] = {}
        self._workflow_machines: dict[str, str] = {}
        self._moved = cache(moved)
        self._clock_changes = cache(partial(ClockChanges, start_us=self._start_us))
        self._checked: dict[object, bool] = {}
        jobs = {name_of(job): job for job in self._with_competitors(selected)}
        order, _ = sort_by_dependencies({name: job.spec.depends_on for name, job in jobs.items()})
        self.jobs = {name: jobs[name] for name in order}
        self._leading: set[str] = set()
        for job in reversed(self.jobs.values()):  # a job can lead only if its followers can
            if job.id in self._selected and self._may_lead(job):
                self._leading.add(job.id)

    def machine(self, job: Job) -> str:
        """Return where a job causes load. A workflow only does if its steps have no runs."""
        return self._workflow_machines.get(job.id) or machine_of(self._services.view, job)

    def instant(self, slot: float) -> Instant:
        return self._start_us + round(slot * self.slot_us)

    def schedule(self, job: Job, delay: int) -> str:
        """Return a job's schedule with a delay, or "" if that would lose or add a run."""
        if delay == 0:
            return job.spec.schedule
        if crossed := self.crossed(job, delay):
            return crossed.schedule
        timing = self._moved(job.spec.timing, range(24), delay * self.slot_us // SECOND_US)
        if timing is None or not self._is_move(job.spec.timing, timing):
            return ""
        if job.spec.calendar:
            move = self._view.move_to(job, timing.text, is_later=delay > 0)
            return timing.text if move.pairs(self._start_us) else ""
        return timing.text

    def crossed(self, job: Job, delay: int) -> JobSpec | None:
        """Return a job's spec if a delay takes it across midnight with the same periods."""
        seconds, times = delay * self.slot_us // SECOND_US, times_of_day(job.spec.timing) or [0]
        if 0 <= times[0] + seconds < DAY * 60 or self._crossing_obstacle(job):
            return None
        spec, key = (
            across_midnight(job.spec, seconds),
            (job.spec.timing, job.spec.covers, delay > 0),
        )
        if spec and key not in self._checked:
            self._checked[key] = period_pairs(self._view, job, spec, self._start_us) is not None
        return spec if spec and self._checked[key] else None

    def _crossing_obstacle(self, job: Job) -> str:
        if job.id not in self._crossing_obstacles:
            self._crossing_obstacles[job.id] = crossing_obstacle(self._view, job)
        return self._crossing_obstacles[job.id]

    def _is_move(self, old: Timing, new: Timing) -> bool:
        """Return whether all runs pair up. For one run a day, only its hour can prevent that."""
        times = times_of_day(new) or []
        key = old, times[0] // 3600 if len(times) == 1 else new
        if key not in self._checked:
            self._checked[key] = find_move(old, new, "", self._start_us) is not None
        return self._checked[key]

    def night(self) -> Night:
        """Return the planner's input."""
        neighbors, now_us = [*self._neighbors()], self._services.clock.now_us()
        ids = [job.id for job in (*self.jobs.values(), *neighbors)]
        history = recent_spans(self._services.history, ids, now_us - HISTORY_US, now_us, 200)
        self.neighbors = {name_of(job): job for job in neighbors}
        planned = self._selected | self._workflows.keys()
        machines = {self.machine(job) for job in self.jobs.values() if job.id in planned}
        rules = [rule for rule in rules_of(self._view) if rule.spec.done_by]
        jobs: dict[str, NightJob] = {}
        for name, job in self.jobs.items():
            observed = self._observed.get(job.id)
            spans = observed or self._recent_nights(history[job.id])
            if not spans:
                self.notes["Assumed to be short, for lack of runs"].append(name)
            lengths = self._lengths(job, spans)
            fires, is_follower = self._fires[job.id], self._is_follower(job)
            may_move = job.id in self._selected and job.id not in self._pinned and not is_follower
            # A job that needs only one of its upstream jobs is expected to wait for the fastest.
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
                workflow=self._workflows.get(job.id, ""),
                is_follower=is_follower,
                is_ordered=not (observed or is_follower) and self._is_ordered(job),
                has_runs=bool(spans),
            )
            jobs[name] = self._with_clock_changes(jobs[name], job)
            if self._request.finish_by and job.id in self._selected and not observed:
                jobs[name] = self._with_finish_time(jobs[name], job, jobs)
        # No job has a value for the measure, so every plan would have the same load.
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
            has_finish_time=bool(self._request.finish_by),
            permits=used,
            peak=self._request.peak,
        )

    def _with_finish_time(
        self, planned: NightJob, job: Job, earlier: dict[str, NightJob]
    ) -> NightJob:
        """Make `finish_by` a deadline of a job that moves, or note that a fixed one misses it."""
        name = self._request.finish_by
        # A job that follows its upstream job belongs to the same night, and has the same deadline.
        inherited = [
            earlier[upstream].deadlines[name]
            for upstream in planned.upstream
            if planned.is_follower and name in earlier[upstream].deadlines
        ]
        first_us = min(planned.delays, default=0) * self.slot_us
        times = [self._slot(self._finish_after(job, at + first_us)) for at in self._fires[job.id]]
        # A job that starts shortly after the finish time would otherwise count as a day early.
        is_finish_far = (times[0] - planned.fires[0]) * self.slot_us > DAY_US // 2
        moves_into_hours = bool(planned.delays and self._request.hours)
        if is_finish_far and not (moves_into_hours or inherited):
            self.starting_after_finish.append(planned.name)
            return planned
        if planned.delays or inherited:
            deadline = {name: inherited[0] if inherited else times}
            return replace(planned, deadlines=planned.deadlines | deadline)
        if planned.starts[0] + median(planned.durations) > times[0]:
            self.notes[f"Usually still running at {name}, and not moved"].append(planned.name)
        return planned

    def _finish_after(self, job: Job, instant: Instant) -> Instant:
        """Return when a job's clock next shows `finish_by`."""
        zone = find_zone(job.spec.timezone)
        wall = wall_at(zone, instant)
        wait_us = (minute_of(self._request.finish_by) * MINUTE_US - wall) % DAY_US or DAY_US
        return first_instant_showing(zone, wall + wait_us)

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
        steps = {job.id: steps_of(self._services.view, job) for job in selected}
        planned = [*selected, *(step for own in steps.values() for step in own)]
        shared = {name for job in planned for name in (self.machine(job), *job.spec.semaphores)} - {
            ""
        }
        # Jobs compete if they share a machine or a semaphore.
        pending = planned + [
            job
            for owner in self._services.view.jobs()
            if owner.enabled or not owner.spec.has_schedule
            for job in with_steps(owner)
            if not shared.isdisjoint((self.machine(job), *job.spec.semaphores))
        ]
        observed = self._observed = self._observed_runs(
            [job.id for job in pending if is_step(job.id) or not job.spec.has_schedule],
            {job.id: (job, steps[job.id]) for job in selected if steps[job.id]},
        )
        pending += self._workflows_without_step_runs(selected, shared)
        for job in with_upstream(self._services.view, pending):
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
                self.notes["Left out, with no run expected in the coming week"].append(name_of(job))

    def _workflows_without_step_runs(
        self, selected: Sequence[Job], machines: Collection[str]
    ) -> Iterator[Job]:
        """Yield the workflows that count as one job on their steps' machine, as after an import."""
        view = self._services.view
        for job in {each.id: each for each in (*view.jobs(), *selected)}.values():
            is_scheduled = job.spec.has_schedule and (job.enabled or job.id in self._selected)
            if not (job.spec.is_workflow and is_scheduled):
                continue
            has_step_runs = any(self._observed.get(step.id) for step in steps_of(view, job))
            if not has_step_runs and (machine := main_machine(view, job)) in machines:
                self._workflow_machines[job.id] = machine
                reason = "Counted as one job, because their steps had no runs in the last week"
                self.notes[reason].append(name_of(job))
                yield job

    def _observed_runs(
        self, ids: list[str], workflows: dict[str, tuple[Job, list[Job]]]
    ) -> dict[str, list[RunSpan]]:
        """Repeat the past week's regular runs of the jobs that events and workflows start.

        The steps of the selected `workflows` follow their coming fire times instead.
        """
        now_us, week_us = self._services.clock.now_us(), SLOTS * self.slot_us
        runs = recent_spans(
            self._services.history, [*ids, *workflows], now_us - week_us, now_us, FIRES_MAX + 1
        )

        def repeated(run: RunSpan) -> RunSpan:
            return run._replace(start_us=self._start_us + (run.start_us - self._start_us) % week_us)

        found = {key: sorted(map(repeated, runs[key]), key=lambda run: run.start_us) for key in ids}
        for workflow, steps in workflows.values():
            fires = [self.instant(self._slot(fire)) for fire in self._fires_in_week(workflow)]
            if not 0 < len(fires) <= FIRES_MAX:
                continue
            for step in (step for step in steps if step.id in found):
                if coming := coming_step_runs(runs[step.id], runs[workflow.id], fires, week_us):
                    found[step.id] = [run for run in coming if self._slot(run.start_us) < SLOTS]
                    self._workflows[step.id] = name_of(workflow)
        return found

    def _is_follower(self, job: Job) -> bool:
        """Return whether a selected job fires with the latest of its upstream jobs on each day."""
        if not job.spec.follows_upstream or job.id not in self._selected or job.id in self._pinned:
            return False
        upstreams = [*map(self.jobs.get, job.spec.depends_on)]
        days = [self._slot(fire) // DAY for fire in self._fires[job.id]]
        return _waits_for_all(job) and all(
            upstream
            and upstream.spec.has_schedule
            and upstream.spec.timezone == job.spec.timezone
            and [self._slot(fire) // DAY for fire in self._fires[upstream.id]] == days
            and (len(upstreams) == 1 or len(set(days)) == len(days))
            for upstream in upstreams
        )

    def _may_lead(self, job: Job) -> bool:
        """Return whether all dependents of a job are planned with it, for the same nights."""
        fires = {self._slot(fire) // DAY: fire for fire in self._fires[job.id]}

        def can_follow(dependent: Job) -> bool:
            if dependent.spec.follows_upstream:
                return dependent.id in self._leading and self._is_follower(dependent)
            own, waits = self._fires[dependent.id], dependent.spec.dependencies
            return bool(
                own
                and len(fires) == len(self._fires[job.id])
                and all(fires.get(self._slot(fire) // DAY, 0) <= fire for fire in own)
                and dependent.spec.has_schedule
                and _waits_for_all(dependent)
                and waits
                and waits.timeout_us >= DEPENDENCY_TIMEOUT_US
                and self._conditions(dependent) == self._conditions(job)
            )

        dependents = self._view.waited_for_by(job.id)
        return all(each.id in self._selected and can_follow(each) for each in dependents)

    def _conditions(self, job: Job) -> object:
        """Return what must be equal for the moves of two jobs to take effect together."""
        spec = job.spec
        postponed_by = "" if spec.on_closed is ClosedRule.SKIP else spec.calendar
        return spec.timezone, postponed_by, repository_of(self._view, job)

    def _delays(self, job: Job, length_us: int) -> list[int]:
        """Return the delays that a job's hours and its other constraints allow."""
        times, spec = times_of_day(job.spec.timing), job.spec
        # The first reason that applies keeps the job where it is, and is shown to the user.
        reasons = {
            "they have the fire times of an upstream job": spec.follows_upstream,
            "they follow their lines in a crontab": followed_machine(self._view, job),
            "their success triggers other jobs": starts_others(self._view, job),
            "the schedule is not a single cron expression": not times or spec.schedule_inputs,
            "a dependent job is not selected or cannot follow": job.id not in self._leading,
            "a canary or trial is in progress": self._view.canary(job.id),
            "this cluster alone does not decide when they run": spec.runs_elsewhere
            or spec.region_config,
            "they have no window, and neither hours nor a finish time were given": not (
                spec.window_us or self._request.hours or self._request.finish_by
            ),
        }
        reason = next(filter(reasons.get, reasons), "")
        candidates = self._candidates(job, times) if times and not reason else []
        if any(delay < 0 for delay in candidates) and self._covers_current_day(job):
            candidates = [delay for delay in candidates if delay >= 0]
            note = "Not moved earlier, because they would see less of their day"
            self.notes[note].append(name_of(job))
        delays = [delay for delay in candidates if not delay or self._allows(job, delay, length_us)]
        # A plan for the night must not pull in a job that runs at noon, unless the user named it.
        if not self._request.jobs and min(map(abs, delays or candidates), default=0) > DISTANCE_MAX:
            reason, delays = "they run far from these hours and were not named", []
        if times and not reason:
            self._note_limits(job, times[0] // 60, candidates, delays)
        if not any(delays):
            are_hours_too_short = times and times[1:] and self._request.hours and not candidates
            other = "their runs of a day do not all fit into these hours"
            reason = reason or (other if are_hours_too_short else "no other time is allowed")
            self.notes[f"Not moved, because {reason}"].append(name_of(job))
        return delays if any(delays) else []

    def _covers_current_day(self, job: Job) -> bool:
        """Return whether a job or one of its followers works on a day that has not ended yet."""
        return any(each.spec.covers is Covers.DAY for each in with_followers(self._view, job))

    def _note_limits(self, job: Job, minute: int, candidates: list[int], delays: list[int]) -> None:
        """Record when a job may start, and why it may not use the rest of its hours."""
        if self.slot_us != MINUTE_US:
            return
        self.start_minutes.update((minute + delay) % DAY for delay in delays)
        refused = set(candidates).difference(delays)
        across = {delay for delay in refused if not 0 <= minute + delay < DAY}
        if across and all(0 <= minute + delay < DAY for delay in delays):
            reason = self._crossing_obstacle(job) or (
                "they would start before their period has ended, or cover another one"
            )
            self.midnight_reasons[reason] += 1
            self.notes[f"Kept on their side of midnight, because {reason}"].append(name_of(job))
        if refused - across:
            reason = "a deadline, a pause, a dependency or their next run"
            self.notes[f"Kept out of some hours by {reason}"].append(name_of(job))

    def _candidates(self, job: Job, times_s: list[int]) -> list[int]:
        delays: Sequence[int] = range(job.spec.window_us // self.slot_us + 1)
        if self._request.hours:
            span, minutes = span_of(self._request.hours), [time // 60 for time in times_s]
            # A run must not get into another night, and only a single one can cross midnight.
            delays = [
                delay
                for delay in range(-DAY // 2, DAY // 2)
                if len(minutes) == 1 or -minutes[0] <= delay < DAY - minutes[-1]
                if all(is_within((at + delay) % DAY, span) for at in minutes)
            ]
        elif self._request.finish_by and not job.spec.window_us and len(times_s) == 1:
            left = (minute_of(self._request.finish_by) - times_s[0] // 60) % DAY
            delays = range(left if left <= DAY // 2 else 0)
        step = next(n for n in (1, 2, 3, 5, 10, 15, 30) if len(delays) <= n * self._options_max + 1)
        return [
            delay
            for delay in delays
            if delay in (0, delays[0]) or (times_s[0] // 60 + delay) % step == 0
        ]

    def _allows(self, job: Job, delay: int, length_us: int) -> bool:
        pairs = [(fire, fire + delay * self.slot_us) for fire in self._fires[job.id][:NIGHTS]]
        conflicts = move_conflicts(self._view, job, pairs, length_us, 0, self._leading)
        return bool(self.schedule(job, delay)) and not any(conflicts)
