"""Spreads out starts with the planner of the night, but for all machines together."""

from __future__ import annotations

from collections import Counter
from typing import Final, NamedTuple

from msgspec.structs import replace
from starlette.concurrency import run_in_threadpool

from analytics.planning.night import NightPlan, Replay
from analytics.planning.problem import SLOTS
from analytics.planning.replay import DAY, loads_of, replay
from app.api.problems import invalid
from app.features.advice.plan_cache import JOBS_MAX, NightPlanner
from app.features.advice.plan_schemas import NightRequest
from app.features.advice.planned_week import FIRES_MAX, PlannedWeek
from app.features.advice.schemas import BalanceMove, BalancePeak
from app.node.services import Services
from engine.core.clock import MINUTE_US, rfc3339
from engine.core.durations import format_duration
from engine.model.jobs.job import Job, WindowStart
from engine.model.workflows.workflow import is_step
from engine.state.view import View
from engine.timing.shift import keeps_window

_ALL_MACHINES: Final = "all machines"


class Load(NamedTuple):
    """A week's starts by the minute since 1970, and the most jobs that run at once."""

    starts: Counter[int]
    running: int

    @property
    def busiest_minute(self) -> int | None:
        return max(sorted(self.starts), key=self.starts.__getitem__, default=None)

    def document(self, first_minute: int) -> BalancePeak:
        """Return the peaks, and the starts of one day. The week repeats before and after it."""
        weekly = Counter(minute % SLOTS for minute in self.starts.elements())
        busiest = self.busiest_minute
        return {
            "starts": max(self.starts.values(), default=0),
            "load": self.running,
            "at": None if busiest is None else rfc3339(busiest * MINUTE_US),
            "per_minute": [weekly[(first_minute + minute) % SLOTS] for minute in range(DAY)],
        }


class Balance(NamedTuple):
    """The moves that lower the peak of some jobs, or why there are none.

    Attributes:
        since_us: the start of the planned week.
        jobs: the number of jobs that were considered.
        windows: how many of them may move.
        steady: the starts per minute of the jobs that fire too often to be planned.
    """

    since_us: int
    jobs: int
    windows: int
    steady: float
    before: Load
    after: Load
    moves: list[BalanceMove]
    why: str


class _SharedWeek(PlannedWeek):
    """A week in which all jobs compete, and in which no move changes a job's day or window."""

    _options_max = 120

    def machine(self, job: Job) -> str:
        return "" if is_step(job.id) or job.spec.runs_elsewhere else _ALL_MACHINES

    def schedule(self, job: Job, delay: int) -> str:
        if self.crossed(job, delay) or not (text := super().schedule(job, delay)):
            return ""
        old, window_us = job.spec.timing, job.spec.window_us
        if (key := (old, text, window_us)) not in self._checked:
            new = old._replace(text=text)
            self._checked[key] = keeps_window(old, new, "", window_us, self.instant(0))
        return text if self._checked[key] else ""


async def plan_balance(services: Services, switched_off: bool, namespace: str | None) -> Balance:
    """Plan delays within the windows of the jobs that have `window_start: fixed`."""
    now_us = services.clock.now_us()
    counts = await run_in_threadpool(_fire_counts, services, switched_off, namespace)
    selected = [job for job, count in counts if 0 < count <= FIRES_MAX]
    pinned = {job.id for job in selected if not _may_move(services.context.view, job)}
    if (windows := len(selected) - len(pinned)) > JOBS_MAX:
        hint = f"choose one that has at most {JOBS_MAX:,}"
        raise invalid("namespace", f"{windows:,} jobs have a fixed start window", hint)
    steady = sum(count for _, count in counts if count > FIRES_MAX) / SLOTS
    why = "" if windows else "no job that fires this week has `window_start: fixed` and may move"
    idle = Load(Counter(), 0)
    balance = Balance(now_us, len(counts), windows, steady, idle, idle, [], why)
    if not selected:
        return balance

    request = NightRequest(reorder=True)
    week = await run_in_threadpool(_SharedWeek, services, selected, request, pinned)
    # Without time for the solver, planning again to apply the moves gives those that the user saw.
    night = replace(await run_in_threadpool(week.night), seconds=0)
    if windows:
        plan = await services.context.get(NightPlanner).plan(night)
    else:
        present = await run_in_threadpool(replay, night, {})
        plan = NightPlan(before=present, after=present)
    if windows and not plan.delays:
        why = " ".join(plan.conflicts) or "moves within the start windows would gain too little"
    names = {f"{job.namespace}/{job.name}" for job in selected}
    return balance._replace(
        since_us=week.instant(0),
        before=await run_in_threadpool(_load, week, plan.before, names),
        after=await run_in_threadpool(_load, week, plan.after, names),
        moves=[_move(week, week.jobs[name], plan.delays[name]) for name in sorted(plan.delays)],
        why=why,
    )


def _fire_counts(
    services: Services, switched_off: bool, namespace: str | None
) -> list[tuple[Job, int]]:
    view, now_us = services.view, services.clock.now_us()
    return [
        (job, view.fires(job).count(now_us, now_us + SLOTS * MINUTE_US))
        for job in view.jobs()
        if namespace in (None, job.namespace) and (job.enabled or switched_off)
    ]


def _may_move(view: View, job: Job) -> bool:
    """Return whether a job may move alone, because the user can apply any part of the moves."""
    spec = job.spec
    has_window = spec.window_start is WindowStart.FIXED and spec.window_us >= MINUTE_US
    return has_window and not (spec.calendar or spec.follows_upstream or view.waited_for_by(job.id))


def _load(week: PlannedWeek, result: Replay, names: set[str]) -> Load:
    runs = [run for night in result.runs for run in night if run.job in names]
    starts = Counter(week.instant(run.start) // MINUTE_US for run in runs)
    running = loads_of((run.start, run.end, 1) for run in runs)
    return Load(starts, int(max(running.values(), default=0)))


def _move(week: PlannedWeek, job: Job, minutes: int) -> BalanceMove:
    return {
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "version": job.version,
        "minutes": minutes,
        "schedule": job.spec.schedule,
        "new_schedule": week.schedule(job, minutes),
        "window": format_duration(job.spec.window_us),
        "new_window": format_duration(job.spec.window_us - minutes * MINUTE_US),
    }
