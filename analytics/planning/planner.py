"""Plans a night: solves its model, and judges the result by a replay of recent nights."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from math import inf
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from analytics.planning.deadlines import within_deadlines
from analytics.planning.ending import with_earliest_end
from analytics.planning.footprints import SEMAPHORE
from analytics.planning.model import MOVES_COST, NightModel
from analytics.planning.night import Night, NightPlan, Replay
from analytics.planning.order import Order, within_order
from analytics.planning.problem import TOLERANCE
from analytics.planning.replay import DAY, replay, usual_peak
from analytics.planning.solver import solve

SLOW_QUANTILES: Final = (0.9, 0.95, 1.0)
"""Definitions of a slow run. The next is tried while the replay breaks a limit or a deadline."""
GAIN_MIN: Final = 0.1
REVERSED_MAX: Final = 1_000


def serve(_folder: Path, night: Night) -> Iterator[NightPlan]:
    """Plan in a helper process."""
    yield plan_night(night)


def plan_night(night: Night) -> NightPlan:
    """Return the best plan, if it is worth its moves."""
    before = replay(night, {})
    unchanged = NightPlan(before=before, after=before)
    if not any(job.delays for job in night.jobs):
        return unchanged
    timely, conflicts = within_deadlines(night)
    if not (conflicts or night.reorder):
        timely, stuck = within_order(timely)
        unchanged = replace(unchanged, out_of_order=stuck, is_held_by_order=Order(timely).binds())
    if conflicts := conflicts or _order_conflicts(timely):
        return replace(unchanged, conflicts=conflicts)
    unchanged = replace(unchanged, queued=_queued_jobs(timely))
    modelled = _with_queues(timely, unchanged)
    plan = _solve(night, modelled, unchanged, SLOW_QUANTILES[0])
    # If the plan does badly in the replay of past nights, plan again with longer durations.
    for quantile in SLOW_QUANTILES[1:]:
        if plan.conflicts or not (plan.nights_above or _worse_deadlines(plan)):
            break
        # No plan fits those durations, so the previous one stands.
        if (safer := _solve(night, modelled, unchanged, quantile)).conflicts:
            break
        plan = safer
    if worse := _worse_deadlines(plan):
        conflicts = [f"The best plan would meet the deadline {name} less often." for name in worse]
        return replace(unchanged, conflicts=conflicts)
    if not (plan.conflicts or _is_worthwhile(night, plan)):
        return unchanged
    pairs = Order(night).reversed_pairs(plan.delays) if night.reorder else iter(())
    listed = [*islice(pairs, REVERSED_MAX)]
    return replace(plan, reversed=listed, reversed_total=len(listed) + sum(1 for _ in pairs))


def _order_conflicts(night: Night) -> list[str]:
    problem = NightModel(night, SLOW_QUANTILES[0]).problem
    later = "depend on it or now run after it" if problem.order else "depend on it"
    return [
        f"{job.name} cannot start early enough for the jobs that {later}. Pin it to plan the rest."
        for job, option in zip(night.jobs, problem.latest_plan(), strict=True)
        if option < 0
    ]


def _queued_jobs(night: Night) -> list[str]:
    """Return the movable jobs whose hours are too short to take turns at their semaphore."""
    if not night.permits:
        return []
    unloaded = replace(night, jobs=[replace(job, machine="") for job in night.jobs])
    problem = NightModel(unloaded, SLOW_QUANTILES[0]).problem
    full = problem.exceeded(solve(problem, night.seconds / 6).plan)
    return [
        job.name
        for job in night.jobs
        if job.delays and any(SEMAPHORE + name in full for name in job.semaphores)
    ]


def _with_queues(night: Night, unchanged: NightPlan) -> Night:
    """Fix the jobs that queue for a semaphore at the times at which they get it."""
    starts: dict[str, list[float]] = {
        job.name: []
        for job in night.jobs
        if job.semaphores and not job.is_observed
        if not job.delays or job.name in unchanged.queued
    }
    for runs in unchanged.before.runs:
        for run in runs:
            if run.job in starts:
                starts[run.job].append(int(run.start))
    jobs = [
        replace(job, delays=[], starts=starts[job.name]) if job.name in starts else job
        for job in night.jobs
    ]
    return replace(night, jobs=jobs)


def _solve(night: Night, modelled: Night, unchanged: NightPlan, quantile: float) -> NightPlan:
    if conflicts := unchanged.queued and _order_conflicts(modelled):
        return replace(unchanged, conflicts=conflicts)
    model = NightModel(modelled, quantile)
    problem = with_earliest_end(night, model)
    plan, bound = solve(problem, night.seconds / (2 if problem.limits else 1))
    # Only a machine's limit can fail, because runs simply wait for a semaphore.
    if exceeded := [name for name in problem.exceeded(plan) if name in unchanged.before.peaks]:
        opening = "No plan keeps" if bound == inf else "No plan was found in time that keeps"
        conflicts = [
            f"{opening} {_describe_limit(modelled, name, unchanged)}." for name in exceeded
        ]
        return replace(unchanged, conflicts=conflicts)
    delays = model.delays(plan)
    after, peaks = replay(night, delays), problem.peaks(plan)
    return replace(
        unchanged,
        after=after,
        delays=delays,
        nights_above=_nights_above(night, after),
        peak=model.unit * sum(peaks.get(machine, 0) for machine in after.peaks),
        bound=0 if night.peak or bound == inf else model.unit * max(0, bound - MOVES_COST),
    )


def _describe_limit(night: Night, machine: str, plan: NightPlan) -> str:
    """Name a machine's limit, and the constraints with which it conflicts."""
    jobs = [job for job in night.jobs if job.machine == machine]
    others = ["the hours in which its jobs may start"]
    others += sorted({f"the deadline {name}" for job in jobs for name in job.deadlines})
    others += sorted({SEMAPHORE + name for job in jobs for name in job.semaphores})
    if plan.is_held_by_order:
        others.append("the present order of the jobs")
    if fixed := [job.name for job in jobs if not job.delays]:
        others.append(f"the jobs that cannot move, such as {fixed[0]}")
    return f"{machine} at or below {night.peak:g}, given {' and '.join(others)}"


def _nights_above(night: Night, result: Replay) -> int:
    nights = zip(*result.peaks.values(), strict=True)
    return sum(max(peaks) > (night.peak or inf) + TOLERANCE for peaks in nights)


def _worse_deadlines(plan: NightPlan) -> list[str]:
    return [name for name, met in plan.before.deadlines.items() if plan.after.deadlines[name] < met]


def _is_worthwhile(night: Night, plan: NightPlan) -> bool:
    """Return whether a plan gains enough, or the present start times break a constraint."""
    before, after = plan.before, plan.after
    if any(job.name in plan.delays and 0 not in job.delays for job in night.jobs):
        return True
    if any(after.deadlines[name] >= share + GAIN_MIN for name, share in before.deadlines.items()):
        return True
    if night.peak is None:
        return any(
            0 < usual_peak(after.peaks[machine]) <= (1 - GAIN_MIN) * usual_peak(peaks)
            for machine, peaks in before.peaks.items()
        )
    first = min(job.fires[0] % DAY for job in night.jobs if job.delays)
    is_shorter = max(after.ends) - first <= (1 - GAIN_MIN) * (max(before.ends) - first)
    return _nights_above(night, before) > 0 or (is_shorter and not plan.nights_above)
