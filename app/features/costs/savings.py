"""Cost-saving recommendations, based on an analysis of the most expensive jobs."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from analytics.cost.ledger import Ledger
from analytics.cost.money import in_dollars, rounding_unit
from analytics.cost.prices import memory_of, price_versions, with_memory
from analytics.cost.savings import (
    MemoryUsage,
    RunOutcomeCounts,
    Saving,
    always_failing_savings,
    better_slot,
    fewer_retries,
    recommended_memory,
    smaller_container,
)
from analytics.models.runs import Runs
from app.features.costs.breakdown import CURRENCY, CostSource, costs_between
from app.features.costs.budgets import COST_LOOKBACK_US
from app.features.costs.price_books import cloud_services
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId
from engine.history.queries.costs import CostSums
from engine.history.queries.history import Queries
from engine.history.readable import fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.calendar import iso_date

if TYPE_CHECKING:
    from app.features.costs.schemas import Saving as SavingShape
    from app.features.costs.schemas import Savings

JOBS_MAX: Final = 30
RESCHEDULE_JOBS_MAX: Final = 5
"""How many of the costliest jobs are checked for a cheaper hour, the slowest analysis."""
RUNS_MAX: Final = 2_000


def recommend_savings(source: CostSource, now: Instant) -> Savings:
    """Return recommendations, sorted by what they would have saved in the last 28 days."""
    past = costs_between(source, now - COST_LOOKBACK_US, now, "UTC")
    costs = past.sums_by(lambda version: version.job_id)
    always_failing = always_failing_savings(_outcomes(source, now), costs)
    excluded = {saving.job_id for saving in always_failing}
    candidates = [
        *always_failing,
        *_savings_for_costliest_jobs(source, past, costs, excluded),
        *_oversized_containers(source, past, excluded),
    ]
    candidates.sort(key=lambda saving: (-saving.amount, saving.job_id))
    unit = rounding_unit(past.total)
    amounts = in_dollars([saving.amount for saving in candidates], unit)
    rows: list[SavingShape] = []
    for saving, amount in zip(candidates, amounts, strict=True):
        job = source.view.job(saving.job_id)
        if job is not None and job.enabled and amount:
            rows.append(
                {
                    "kind": saving.kind,
                    "job_id": saving.job_id,
                    "job_name": job.name,
                    "namespace": job.namespace,
                    "saves": amount,
                    "summary": saving.summary,
                    "tested": saving.tested,
                }
            )
    return {"currency": CURRENCY, "days": 28, "savings": rows, "total": len(rows)}


def _outcomes(source: CostSource, now: Instant) -> list[RunOutcomeCounts]:
    values = {"since": now - 2 * COST_LOOKBACK_US, "cut": now - COST_LOOKBACK_US, "until": now}
    return [
        RunOutcomeCounts(*row) for row in fetch_all(source.history, sql("cost_failing"), values)
    ]


def _savings_for_costliest_jobs(
    source: CostSource, past: Ledger, costs: dict[JobId, CostSums], excluded: set[JobId]
) -> Iterator[Saving]:
    costliest = sorted(costs.keys() - excluded, key=lambda job_id: -costs[job_id].total)[:JOBS_MAX]
    queries = Queries(source.history)
    latest_charges = {key[0]: past.prices[key].charge for key in sorted(past.jobs)}
    for rank, job_id in enumerate(costliest):
        job, cost = source.view.job(job_id), costs[job_id]
        if job is None or not (cost.retries or rank < RESCHEDULE_JOBS_MAX):
            continue
        runs = Runs.of_table(queries.job_runs(job_id, RUNS_MAX), job.spec.timezone)
        if cost.retries and (saving := fewer_retries(job_id, runs, job.spec.retry_policy, cost)):
            yield saving
        if rank < RESCHEDULE_JOBS_MAX and job.spec.schedule:
            slot = better_slot(job_id, runs, job.spec.timing, cost, latest_charges[job_id])
            if slot is not None:
                yield slot


def _oversized_containers(
    source: CostSource, past: Ledger, excluded: set[JobId]
) -> Iterator[Saving]:
    """Yield savings for containers whose latest version has more memory than it uses."""
    latest = {job_id: (job_id, version) for job_id, version in sorted(past.jobs)}
    sizes = {
        job_id: size
        for job_id, key in latest.items()
        if job_id not in excluded
        and past.prices[key].charge.per_ms
        and (size := memory_of(past.ran[key].dispatch))
    }
    middle = (past.since + past.until) // 2
    values = {"since": past.since, "cut": middle, "until": past.until, "jobs": [*sizes]}
    rows = fetch_all(source.history, sql("cost_memory"), values) if sizes else []
    for usage in (MemoryUsage(*row) for row in rows):
        key, allocated = latest[usage.job_id], sizes[usage.job_id]
        if (enough := recommended_memory(usage, allocated)) is None:
            continue
        ran, before = past.ran[key], past.prices[key].charge.per_ms
        less = ran._replace(dispatch=with_memory(ran.dispatch, enough))
        prices, _, _ = price_versions(
            [less], source.rates, cloud_services(), iso_date(past.until // DAY_US)
        )
        compute = past.jobs[key].compute
        after = prices[key].charge.per_ms if key in prices else before
        saving = smaller_container(usage, allocated, enough, compute * (before - after) // before)
        if saving is not None:
            yield saving
