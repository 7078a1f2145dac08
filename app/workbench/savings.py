"""Cost-saving recommendations, based on an analysis of the most expensive jobs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from analytics.cost.ledger import Ledger, total_of
from analytics.cost.money import in_dollars, unit_of
from analytics.cost.periods import written
from analytics.cost.prices import memory_of, priced, with_memory
from analytics.cost.savings import (
    Memory,
    Outcomes,
    Saving,
    better_slot,
    enough_memory,
    fewer_retries,
    needless,
    smaller_container,
)
from analytics.models.runs import Runs
from analytics.watch import seed_of
from app.workbench.budgets import LEARNED_US
from app.workbench.costs import CURRENCY, Seen, spent
from app.workbench.price_books import services
from engine.core.ids import Instant, JobId
from engine.history.costs import Sums
from engine.history.queries import Queries
from engine.history.sqlfiles import sql
from engine.model.job import Document
from engine.timing.local_days import DAY_US

JOBS_MAX: Final = 30
SLOTS_MAX: Final = 5
"""How many of the costliest jobs are checked for a cheaper hour, the slowest analysis."""
RUNS_MAX: Final = 2_000


def savings(source: Seen, now: Instant) -> Document:
    """Return recommendations, sorted by what they would have saved in the last 28 days."""
    past = spent(source, now - LEARNED_US, now, "UTC")
    by_job: dict[JobId, list[Sums]] = defaultdict(list)
    for (job_id, _), sums in past.jobs.items():
        by_job[job_id].append(sums)
    costs = {job_id: total_of(parts) for job_id, parts in by_job.items()}
    always_failing = needless(_outcomes(source, now), costs)
    excluded = {saving.job_id for saving in always_failing}
    candidates = [
        *always_failing,
        *_of_dearest(source, costs, excluded),
        *_too_large(source, past, excluded),
    ]
    candidates.sort(key=lambda saving: (-saving.amount, saving.job_id))
    unit = unit_of(past.total)
    amounts = in_dollars([saving.amount for saving in candidates], unit)
    rows = []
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
                    "words": saving.words,
                    "tested": saving.tested,
                }
            )
    return {"currency": CURRENCY, "days": 28, "savings": rows, "total": len(rows)}


def _outcomes(source: Seen, now: Instant) -> list[Outcomes]:
    values = {"since": now - 2 * LEARNED_US, "cut": now - LEARNED_US, "until": now}
    with source.history.cursor() as db:
        return [Outcomes(*row) for row in db.execute(sql("cost_failing"), values).fetchall()]


def _of_dearest(source: Seen, costs: dict[JobId, Sums], excluded: set[JobId]) -> Iterator[Saving]:
    costliest = sorted(costs.keys() - excluded, key=lambda job_id: -costs[job_id].total)[:JOBS_MAX]
    queries = Queries(source.history)
    for rank, job_id in enumerate(costliest):
        job, cost = source.view.job(job_id), costs[job_id]
        if job is None or not (cost.retries or rank < SLOTS_MAX):
            continue
        runs = Runs.of_table(queries.job_runs(job_id, RUNS_MAX), job.spec.timezone)
        if cost.retries and (saving := fewer_retries(job_id, runs, job.spec.retry_policy, cost)):
            yield saving
        if rank < SLOTS_MAX and job.spec.schedule:
            slot = better_slot(job_id, runs, job.spec.timing, cost, seed_of(job_id))
            if slot is not None:
                yield slot


def _too_large(source: Seen, past: Ledger, excluded: set[JobId]) -> Iterator[Saving]:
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
    with source.history.cursor() as db:
        rows = db.execute(sql("cost_memory"), values).fetchall() if sizes else []
    for usage in (Memory(*row) for row in rows):
        key, allocated = latest[usage.job_id], sizes[usage.job_id]
        if (enough := enough_memory(usage, allocated)) is None:
            continue
        ran, before = past.ran[key], past.prices[key].charge.per_ms
        less = ran._replace(dispatch=with_memory(ran.dispatch, enough))
        prices, _, _ = priced([less], source.rates, services(), written(past.until // DAY_US))
        compute = past.jobs[key].compute
        after = prices[key].charge.per_ms if key in prices else before
        saving = smaller_container(usage, allocated, enough, compute * (before - after) // before)
        if saving is not None:
            yield saving
