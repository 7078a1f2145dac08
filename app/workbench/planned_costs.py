"""Estimates what jobs will cost in the 30 days after a change, from their past usage."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Final, NamedTuple

from analytics.charts.units import dollars
from analytics.cost.ledger import total_of
from analytics.cost.money import in_dollars, unit_of
from analytics.cost.periods import written
from analytics.cost.prices import priced
from app.workbench.budgets import LEARNED_US
from app.workbench.costs import Seen
from app.workbench.price_books import services
from engine.core.ids import Instant, JobId
from engine.history.costs import Charge, Ran, Sums, ran_in, sums_of
from engine.model.document import job_document
from engine.model.job import Document, Job
from engine.timing.local_days import DAY_US

AHEAD_US: Final = 30 * DAY_US


class Planned(NamedTuple):
    """A job before a planned change (None if it is new) and after it."""

    before: Job | None
    after: Job


def planned_costs(source: Seen, changes: Sequence[Planned], now: Instant) -> list[Document | None]:
    """Return each job's estimated 30-day cost before and after its change.

    An entry is None if no price covers the job or it has not run recently.
    """
    existing = [job_change.before for job_change in changes if job_change.before]
    if not source.rates or not existing:
        return [None] * len(changes)
    used = _used(source, [job.id for job in existing], now)
    ran = [_ran(job) for job in (*existing, *(job_change.after for job_change in changes))]
    prices, _, _ = priced(ran, source.rates, services(), written(now // DAY_US))

    def cost(job: Job) -> int | None:
        sums, price = used.get(job.id), prices.get((job.id, job.version))
        if sums is None or price is None:
            return None
        fires = source.view.fires(job).count(now, now + AHEAD_US) if job.enabled else 0
        return _whole(price.charge, sums) * fires // sums.runs

    return [_document(cost(before), cost(after)) if before else None for before, after in changes]


def _used(source: Seen, jobs: list[JobId], now: Instant) -> dict[JobId, Sums]:
    """Return each job's total resource usage in recent weeks, without pricing it."""
    if not jobs:
        return {}
    ran = ran_in(source.history, now - LEARNED_US, now, jobs)
    charges = {(usage.job_id, usage.version): Charge() for usage in ran}
    parts: dict[JobId, list[Sums]] = defaultdict(list)
    for key, sums in sums_of(source.history, now - LEARNED_US, now, 0, charges).jobs.items():
        parts[key[0]].append(sums)
    return {job_id: total_of(job_sums) for job_id, job_sums in parts.items()}


def _ran(job: Job) -> Ran:
    """Return a usage record for one hypothetical run of a job, to look up its price."""
    return Ran(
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


def _whole(charge: Charge, used: Sums) -> int:
    """Return the cost of some usage, excluding machines that are paid for regardless."""
    return (
        charge.per_ms * (used.busy_ms + used.again_ms)
        + (charge.per_call + charge.per_out) * used.attempts
        + charge.per_late_ms * used.late_ms
    )


def _document(before: int | None, after: int | None) -> Document | None:
    if before is None or after is None:
        return None
    unit = unit_of(max(before, after))
    old, new = in_dollars([before], unit)[0], in_dollars([after], unit)[0]
    change = dollars(round(new - old, 6), signed=True)
    summary = f"Costs {dollars(new)} in the next 30 days"
    return {
        "before": old,
        "after": new,
        "words": f"{summary} ({change})" if new != old else summary,
    }
