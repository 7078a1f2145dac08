"""Computes the rows of the SQL tables `costs`, `recommendations` and `forecasts` for a caller.

The models are imported when a query first reads their table.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Final, NamedTuple

from app.node.services import Services
from engine.core.clock import DAY_US, HOUR_US, rfc3339
from engine.core.ids import Instant
from engine.history.sandbox.pool import QueryContext
from engine.history.storage.views import COSTS, FORECASTS
from engine.model.jobs.job import Document

COST_DAYS: Final = 366
FORECAST_US: Final = 48 * HOUR_US
FORECAST_RUNS_MAX: Final = 3_000
"""More runs than a job with a duration forecast has in `FORECAST_US`."""


class CostPeriod(NamedTuple):
    """The time that `costs` covers, and the zone of its days."""

    since_us: Instant
    until_us: Instant
    zone: str = "UTC"


def query_context(services: Services, period: CostPeriod | None = None) -> QueryContext:
    """Return the context in which a caller's queries can read the computed tables."""

    def compute(table: str) -> Iterator[Document]:
        now_us = services.clock.now_us()
        if table == COSTS.name:
            first_day_us = (now_us // DAY_US - COST_DAYS + 1) * DAY_US
            return _costs(services, period or CostPeriod(first_day_us, now_us))
        return (
            _forecasts(services, now_us) if table == FORECASTS.name else _recommendations(services)
        )

    return QueryContext(compute=compute)


def _job(job_id: str = "", namespace: str = "", name: str = "") -> Document:
    columns = {
        "job_id": job_id,
        "namespace": namespace,
        "job_name": name,
        "job": f"{namespace}/{name}",
    }
    return columns if job_id else dict.fromkeys(columns)


def _costs(services: Services, period: CostPeriod) -> Iterator[Document]:
    if not services.context.view.resources("rate"):
        return
    from analytics.cost.money import DOLLAR
    from analytics.cost.periods import format_day
    from app.features.costs.breakdown import costs_between
    from app.features.costs.inputs import cost_source

    until_us = min(period.until_us, services.clock.now_us())
    ledger = costs_between(
        cost_source(services), period.since_us, until_us, period.zone, by_job_and_day=True
    )
    idle = Counter(ledger.days)
    totals: dict[tuple[int, str, str, str], Counter[str]] = defaultdict(Counter)
    for version, day, sums in ledger.job_days:
        job = ledger.ran[version]
        idle[day] -= sums.total
        totals[day, job.job_id, job.namespace, job.name].update(
            runs=sums.runs,
            busy_ms=sums.busy_ms + sums.again_ms,
            cost=sums.total,
            retries=sums.retries,
        )
    totals |= {(day, "", "", ""): Counter(cost=cost) for day, cost in idle.items() if cost > 0}
    for (day, *job_key), total in sorted(totals.items()):
        yield {
            "day": format_day(day),
            **_job(*job_key),
            "runs": total["runs"],
            "busy_ms": total["busy_ms"],
            "cost": total["cost"] / DOLLAR,
            "retries_cost": total["retries"] / DOLLAR,
        }


def _recommendations(services: Services) -> Iterator[Document]:
    from app.features.advice.ranking import Ranker

    for row in services.context.get(Ranker).rank(services, None).recommendations:
        yield {
            **_job(row["job_id"], row["namespace"], row["job_name"]),
            "part": row["part"],
            "reason": row["reason"],
            "failures_saved": row["gain"]["failures"],
            "time_saved_ms": row["gain"]["time_ms"],
            "retries_saved": row["gain"]["retries"],
        }


def _forecasts(services: Services, now_us: Instant) -> Iterator[Document]:
    from analytics.models.predictions import durations_at, forecast_load
    from app.node.runnable_fires import runnable_fires
    from engine.model.model_card import ModelKind

    view, until_us = services.view, now_us + FORECAST_US
    loads = {ModelKind.LOAD_RUNS: "runs", ModelKind.LOAD_BUSY: "busy_seconds"}
    for card, *_ in view.models():
        job = view.job(card.job_id) if card.job_id else None
        if card.kind in loads and not card.job_id:
            points = forecast_load(card, now_us, until_us)
        elif card.kind is ModelKind.DURATION and job and job.enabled:
            schedule = runnable_fires(view, [job], now_us, until_us)[job.id]
            fires = schedule.between(now_us, until_us, FORECAST_RUNS_MAX)
            points = durations_at(card, fires, job.spec.timezone)
        else:
            continue
        for point in points:
            yield {
                **(_job(job.id, job.namespace, job.name) if job else _job()),
                "measure": loads.get(card.kind, "duration_ms"),
                "forecast_for": rfc3339(point.at_us),
                "mean": point.mean,
                "low": point.low,
                "high": point.high,
            }
