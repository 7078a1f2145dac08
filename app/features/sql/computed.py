"""Computes the rows of the SQL tables `costs`, `recommendations` and `forecasts` for a caller.

The models are imported when a query first reads their table.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Final

from analytics.reports.parameters import whole_days_before
from app.node.services import Services
from engine.core.clock import HOUR_US, rfc3339
from engine.core.errors import NotReady
from engine.core.ids import Instant
from engine.history.sandbox.interface import QueryContext
from engine.history.sandbox.protocol import FileSeries, TableFile
from engine.history.storage.views import COSTS, FORECASTS
from engine.model.jobs.job import Document
from engine.timing.zones import find_zone

COST_DAYS: Final = 366
FORECAST_US: Final = 48 * HOUR_US
FORECAST_RUNS_MAX: Final = 3_000
"""More runs than a job with a duration forecast has in `FORECAST_US`."""


def query_context(
    services: Services, parameters: Document, cost_period: tuple[Instant, Instant] | None = None
) -> QueryContext:
    """Return the context in which a caller's query can read computed tables and files of runs.

    Args:
        services: limited to what the caller may see.
        parameters: the query's. Its `zone` is the time zone of the days in `costs`.
        cost_period: the time that `costs` covers, instead of the last `COST_DAYS` days.
    """

    def compute(table: str) -> Iterator[Document]:
        now_us = services.clock.now_us()
        if table == COSTS.name:
            given = {name.lower(): value for name, value in parameters.items()}.get("zone", "UTC")
            zone = str(given.get("value") if isinstance(given, dict) else given)
            find_zone(zone)
            since_us, _ = whole_days_before(now_us, COST_DAYS - 1, zone)
            return _costs(services, *(cost_period or (since_us, now_us)), zone)
        return (
            _forecasts(services, now_us) if table == FORECASTS.name else _recommendations(services)
        )

    def find_files(job: str, name: str) -> FileSeries:
        from app.features.files.tables import find_series

        return find_series(services, job, name)

    def fetch_file(series: FileSeries, file: TableFile) -> str:
        from app.features.files.table_fetching import fetch_table

        return fetch_table(services.context, series, file)

    return QueryContext(compute=compute, find_files=find_files, fetch_file=fetch_file)


def _job(job_id: str = "", namespace: str = "", name: str = "") -> Document:
    columns = {
        "job_id": job_id,
        "namespace": namespace,
        "job_name": name,
        "job": f"{namespace}/{name}",
    }
    return columns if job_id else dict.fromkeys(columns)


def _costs(
    services: Services, since_us: Instant, until_us: Instant, zone: str
) -> Iterator[Document]:
    if not services.context.view.resources("rate"):
        return
    from analytics.cost.money import DOLLAR
    from app.features.costs.breakdown import costs_between
    from app.features.costs.inputs import cost_source
    from engine.model.calendar import iso_date

    until_us = min(until_us, services.clock.now_us())
    ledger = costs_between(cost_source(services), since_us, until_us, zone, by_job_and_day=True)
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
            "day": iso_date(day),
            **_job(*job_key),
            "runs": total["runs"],
            "busy_ms": total["busy_ms"],
            "cost": total["cost"] / DOLLAR,
            "retries_cost": total["retries"] / DOLLAR,
        }


def _recommendations(services: Services) -> Iterator[Document]:
    from app.features.advice.ranking import rank

    ranking = rank(services, None)
    if ranking.truncated and not ranking.recommendations:
        raise NotReady("the recommendations are still being analyzed; try again in a minute")
    for row in ranking.recommendations:
        yield {
            **_job(row["job_id"], row["namespace"], row["job_name"]),
            "part": row["part"],
            "reason": f"{row['title']}: {row['reason']}",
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
