"""Suggests cost savings, limited to advice that held up on later runs in a backtest."""

from __future__ import annotations

import math
from typing import Final, NamedTuple

import numpy as np

from analytics.advice.job_history import JobHistory, JobSettings
from analytics.advice.retry import suggest_retry
from analytics.advice.schedule import advise_schedules
from analytics.advice.suspects import find_claims
from analytics.models.runs import Runs
from engine.core.ids import JobId
from engine.history.queries.costs import Charge, CostSums
from engine.model.jobs.job import RetryPolicy
from engine.timing.parse import Timing

MIN_FAILURES: Final = 10
"""Failures, with no success, after which a job is considered unnecessary."""

MIN_MEASURED_RUNS: Final = 20
"""Minimum number of runs with measured memory use, in each of the two periods."""
MEMORY_MARGIN: Final = 1.5
"""Safety factor on the highest measured memory use, because sampling can miss short peaks."""
MEMORY_STEP: Final = 64


class Saving(NamedTuple):
    """A cost-saving suggestion for a job, with its backtest result.

    `amount` is what it would have saved in the analyzed period.
    """

    kind: str
    job_id: JobId
    amount: int
    summary: str
    tested: str


class RunOutcomeCounts(NamedTuple):
    """A job's total and successful run counts in an earlier and a later period."""

    job_id: JobId
    ran_before: int
    well_before: int
    ran: int
    succeeded: int


class MemoryUsage(NamedTuple):
    """A job's measured runs and peak memory use in MiB, in an earlier and a later period."""

    job_id: JobId
    runs_before: int
    most_before: int
    runs: int
    most: int


def recommended_memory(usage: MemoryUsage, limit_mib: int) -> int | None:
    """Return a smaller memory limit in MiB that would suffice for a job, or None.

    >>> recommended_memory(MemoryUsage("a", 40, 100, 40, 120), 1024)
    192
    """
    if min(usage.runs_before, usage.runs) < MIN_MEASURED_RUNS:
        return None
    enough = math.ceil(usage.most_before * MEMORY_MARGIN / MEMORY_STEP) * MEMORY_STEP
    return enough if usage.most < enough < limit_mib else None


def smaller_container(
    usage: MemoryUsage, limit_mib: int, enough: int, amount: int
) -> Saving | None:
    """Return the saving from lowering a container's memory limit to what it needs."""
    description = (
        f"used {max(usage.most_before, usage.most)} of {limit_mib} MiB; {enough} are enough"
    )
    tested = f"based on earlier runs; all {usage.runs:,} later runs used less"
    return Saving("size", usage.job_id, amount, description, tested) if amount > 0 else None


def fewer_retries(job_id: JobId, runs: Runs, policy: RetryPolicy, cost: CostSums) -> Saving | None:
    """Return the saving from dropping retries that almost never succeed."""
    advice = suggest_retry(runs, policy)
    if advice.policy is None or advice.policy.max_attempts >= policy.max_attempts:
        return None
    most = advice.policy.max_attempts
    tried = sum(cure.attempted for cure in advice.recoveries)
    spared = sum(cure.attempted for cure in advice.recoveries if cure.attempt > most)
    amount = cost.retries * spared // tried if tried else 0
    description = f"{advice.reason}; {most} instead of {policy.max_attempts} are enough"
    tested = "the earlier and the later runs both support this"
    return Saving("retries", job_id, amount, description, tested) if amount else None


def better_slot(
    job_id: JobId,
    runs: Runs,
    timing: Timing,
    cost: CostSums,
    charge: Charge | None = None,
) -> Saving | None:
    """Return the saving from moving a job out of the hours in which it runs slower."""
    history = JobHistory.of_scheduled_runs(JobSettings(id=job_id, timing=timing), runs)
    advice = advise_schedules(find_claims([history])).get(job_id)
    if advice is None or (test := advice.moves[0].backtest) is None or test.time_saved <= 0:
        return None
    move = advice.moves[0]
    current, moved = history.ran_at(history.schedule_times_s), history.ran_at([*move.times_s])
    time_saved = test.time_saved * float(
        np.nansum(runs.duration_ms[moved]) / np.nansum(runs.duration_ms[current])
    )
    billed_saved = billed_share_saved(runs, time_saved, charge) if charge else time_saved
    amount = (
        cost.compute * round(billed_saved * 10_000) + cost.waiting * round(time_saved * 10_000)
    ) // 10_000
    description = f"{move.summary}; schedule {move.schedule}"
    tested = (
        f"on {test.judged:,} later runs the suggested hours took {test.time_saved:.0%} less time"
    )
    return Saving("slot", job_id, amount, description, tested) if amount else None


def billed_share_saved(runs: Runs, time_saved: float, charge: Charge) -> float:
    """Return the share of billed time saved if each run were shorter by the share `time_saved`."""

    def billed_ms(factor: float) -> float:
        steps = np.ceil(runs.duration_ms * factor / charge.step_ms)
        return float(np.nansum(np.maximum(steps * charge.step_ms, charge.least_ms)))

    before = billed_ms(1)
    return 1 - billed_ms(1 - time_saved) / before if before else 0.0


def always_failing_savings(
    outcomes: list[RunOutcomeCounts], costs: dict[JobId, CostSums]
) -> list[Saving]:
    """Return the savings from disabling jobs that always fail and have not been fixed.

    As a backtest, this checks how many jobs that always failed in the earlier period have succeeded
    since.
    """
    before = [job for job in outcomes if job.ran_before >= MIN_FAILURES and not job.well_before]
    recovered = sum(job.succeeded > 0 for job in before)
    if not before or 2 * recovered > len(before):
        return []
    tested = (
        f"of {len(before):,} jobs that always failed in the previous period, {recovered:,} "
        "succeeded since"
    )
    return [
        Saving(
            "needless",
            job.job_id,
            costs[job.job_id].total,
            f"failed all {job.ran:,} times and has not been fixed: disable it",
            tested,
        )
        for job in outcomes
        if job.ran >= MIN_FAILURES and not job.succeeded and costs.get(job.job_id, CostSums()).total
    ]
