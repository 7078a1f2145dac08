"""Estimates what jobs will cost in the 30 days after a change, from their past usage."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from functools import cache
from typing import Final, NamedTuple

from analytics.charts.units import dollars
from analytics.cost.ledger import total_of
from analytics.cost.money import in_dollars, rounding_unit
from analytics.cost.prices import price_versions
from app.features.costs.breakdown import CostSource
from app.features.costs.budgets import COST_LOOKBACK_US
from app.features.costs.price_books import cloud_services
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId
from engine.history.queries.costs import (
    Charge,
    CostSums,
    JobVersionUsage,
    sum_costs,
    versions_run_in,
)
from engine.model.calendar import iso_date
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document

FORECAST_US: Final = 30 * DAY_US


class PlannedJobChange(NamedTuple):
    """A job before a planned change (None if it is new) and after it."""

    before: Job | None
    after: Job


def planned_costs(
    source: CostSource, changes: Sequence[PlannedJobChange], now: Instant
) -> list[Document | None]:
    """Return each job's estimated 30-day cost before and after its change.

    An entry is None if no price covers the job or it has not run recently.
    """
    existing = [job_change.before for job_change in changes if job_change.before]
    if not source.rates or not existing:
        return [None] * len(changes)
    ran = [_as_usage(job) for job in (*existing, *(job_change.after for job_change in changes))]
    prices, _, _ = price_versions(ran, source.rates, cloud_services(), iso_date(now // DAY_US))

    @cache
    def usage(step_ms: int, least_ms: int) -> dict[JobId, CostSums]:
        rounding = Charge(step_ms=step_ms, least_ms=least_ms)
        return _recent_usage(source, [job.id for job in existing], rounding, now)

    def cost(job: Job) -> int | None:
        price = prices.get((job.id, job.version))
        if price is None:
            return None
        sums = usage(price.charge.step_ms, price.charge.least_ms).get(job.id)
        if sums is None:
            return None
        fires = source.view.fires(job).count(now, now + FORECAST_US) if job.enabled else 0
        return _usage_cost(price.charge, sums) * fires // sums.runs

    return [_document(cost(before), cost(after)) if before else None for before, after in changes]


def _recent_usage(
    source: CostSource, jobs: list[JobId], rounding: Charge, now: Instant
) -> dict[JobId, CostSums]:
    """Return each job's total usage in recent weeks, with each attempt rounded as it is billed."""
    ran = versions_run_in(source.history, now - COST_LOOKBACK_US, now, jobs)
    charges = {(usage.job_id, usage.version): rounding for usage in ran}
    parts: dict[JobId, list[CostSums]] = defaultdict(list)
    for key, sums in sum_costs(
        source.history, now - COST_LOOKBACK_US, now, 0, charges
    ).jobs.items():
        parts[key[0]].append(sums)
    return {job_id: total_of(job_sums) for job_id, job_sums in parts.items()}


def _as_usage(job: Job) -> JobVersionUsage:
    """Return a usage record for one hypothetical run of a job, to look up its price."""
    return JobVersionUsage(
        job_id=job.id,
        version=job.version,
        name=job.name,
        namespace=job.namespace,
        tags=job.spec.tags,
        url="",
        method=job.spec.method,
        runs=1,
        dispatch=job_document(job).get("dispatch") or {},
    )


def _usage_cost(charge: Charge, used: CostSums) -> int:
    """Return the cost of some usage, excluding machines that are paid for regardless."""
    return (
        charge.per_ms * (used.busy_ms + used.again_ms)
        + (charge.per_call + charge.per_out) * used.attempts
        + charge.per_late_ms * used.late_ms
    )


def _document(before: int | None, after: int | None) -> Document | None:
    if before is None or after is None:
        return None
    unit = rounding_unit(max(before, after))
    old, new = in_dollars([before], unit)[0], in_dollars([after], unit)[0]
    change = dollars(round(new - old, 6), signed=True)
    summary = f"Costs {dollars(new)} in the next 30 days"
    return {
        "before": old,
        "after": new,
        "words": f"{summary} ({change})" if new != old else summary,
    }
