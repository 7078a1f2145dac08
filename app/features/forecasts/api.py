"""Forecast routes: cluster and job load, run durations, and the risk of upcoming runs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from itertools import pairwise
from typing import Annotated, Final

import pyarrow as pa
import pyarrow.compute as pc
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.models import baseline
from analytics.models.forecast.load import HOURS_MAX
from analytics.models.predictions import (
    PointForecast,
    Risk,
    durations_at,
    load_of_runs,
    risk_after_failures,
    risk_of_next,
)
from analytics.models.predictions import forecast_load as load_ahead
from analytics.models.runs import Runs
from app.api.deps import Cursor, Limit, Offset, confirm_read, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job
from app.api.paging import page_of
from app.api.problems import Reply, fetched, invalid
from app.api.routing import ApiRouter
from app.features.forecasts.models_api import card_document, job_identity
from app.features.forecasts.schemas import (
    ForecastPoint,
    JobForecast,
    JobRisk,
    JobRisks,
    Load,
    LoadForecast,
    Risks,
)
from app.node.runnable_fires import is_scheduled, runnable_fires
from app.node.services import Services
from app.node.worker_tasks import established_before_us
from engine.core.clock import HOUR_US, from_datetime, rfc3339
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.history.queries.workload import hourly_runs
from engine.model.jobs.job import Concurrency, Job
from engine.model.model_card import ModelCard, ModelKind
from engine.state.view import View
from engine.timing.schedule import Schedule

reads = [Depends(confirm_read)]
router = ApiRouter(prefix="/api/v1", needs="execution:read", tags=["forecasts"], dependencies=reads)
job_router = ApiRouter(
    prefix="/api/v1", needs="execution:read", tags=["forecasts"], dependencies=reads
)

HISTORY_SHOWN_US: Final = 7 * 24 * HOUR_US
RUNS_SHOWN_MAX: Final = 200
LOAD_RUNS_MAX: Final = 5_100
"""Enough for a week of any job that has a duration forecast."""
RISK_FEATURE_RUNS: Final = 300
"""Number of recent runs needed to compute a risk model's features."""
UNITS: Final = {ModelKind.LOAD_RUNS: "runs an hour", ModelKind.LOAD_BUSY: "busy seconds an hour"}
RISKS: Final = (ModelKind.FAILS, ModelKind.SLOW)
UNTRAINED: Final = "no model was trained yet: the first training starts a minute after startup"
FROM_DURATIONS: Final = "the sum of the forecast durations of the runs that start in each hour"
AS_IF_ENABLED: Final = "the job is disabled, so this is its forecast as if it were enabled"
NONE_DUE: Final = "the job has no fire time in this period"
ALL_BLOCKED: Final = (
    "all fire times in this period are blocked by a pause, a policy or an unmet dependency"
)
FROM_STREAK: Final = (
    "no trained model applies, so this is estimated from how often the job failed again after two "
    "failures in a row"
)

Horizon = Annotated[
    str,
    Query(
        description="How far ahead to forecast: 1h to 14d for the cluster, or up to 7d for a job."
    ),
]


@router.get("/forecasts/load", responses=errors(400))
async def forecast_load(request: Request, horizon: Horizon = "48h") -> Reply[LoadForecast]:
    """Forecast the cluster's hourly load, and show the last seven days for comparison."""
    return fetched(request, await run_in_threadpool(_cluster_load, services_of(request), horizon))


def _cluster_load(services: Services, horizon: str) -> LoadForecast:
    ahead_us = _horizon_us(horizon, "14d")
    now_us = services.clock.now_us()
    since_us, known_by = now_us - HOURS_MAX * HOUR_US, established_before_us(now_us)
    rows = services.queries.load_hours(None, since_us, now_us, known_by)
    alive = services.view.jobs()
    jobs = max((row[4] for row in rows), default=0)
    measures = [
        _load_document(services, kind, "", rows, now_us, ahead_us)
        for kind in (ModelKind.LOAD_RUNS, ModelKind.LOAD_BUSY)
    ]
    return {
        "horizon": horizon,
        "jobs": jobs,
        "young": max(0, len(alive) - jobs),
        "measures": measures,
    }


def _load_document(
    services: Services,
    kind: ModelKind,
    job_id: str,
    rows: Sequence[tuple[int, int, float, int, int]],
    now_us: Instant,
    ahead_us: int,
) -> Load:
    """Combine the hourly load history with the forecast from the stored model."""
    card = services.view.model(kind.value, job_id)
    column = 1 if kind is ModelKind.LOAD_RUNS else 2
    values = {row[0]: row[column] for row in rows if row[0] < now_us // HOUR_US}
    since, until = (now_us - HISTORY_SHOWN_US) // HOUR_US, now_us // HOUR_US
    first = max(since, min(values, default=until))  # a new job's history starts at its first run
    points = load_ahead(card, now_us - HISTORY_SHOWN_US, now_us + ahead_us) if card else []
    return {
        "kind": kind.value,
        "unit": UNITS[kind],
        "card": card_document(card, services.view) if card else None,
        "history": [
            {"at": rfc3339(hour * HOUR_US), "value": round(values.get(hour, 0), 3)}
            for hour in range(first, until)
        ],
        "points": [_point_document(point) for point in points],
    }


def _point_document(point: PointForecast) -> ForecastPoint:
    return {"at": rfc3339(point.at_us), "mean": point.mean, "low": point.low, "high": point.high}


@job_router.get("/jobs/{ref:jobref}/forecast", responses=errors(400, 404))
async def job_forecast(request: Request, ref: str, horizon: Horizon = "48h") -> Reply[JobForecast]:
    """Forecast a job's hourly load and the duration of its upcoming runs, in milliseconds."""
    services = services_of(request)
    job = find_job(services, ref)
    return fetched(request, await run_in_threadpool(_job_forecast, services, job, horizon))


def _job_forecast(services: Services, job: Job, horizon: str) -> JobForecast:
    view, now_us = services.view, services.clock.now_us()
    end_us = now_us + _horizon_us(horizon, "7d")
    rows = services.queries.load_hours(job.id, now_us - HISTORY_SHOWN_US - HOUR_US, now_us, now_us)
    card = view.model(ModelKind.DURATION.value, job.id)
    # Whole hours, so that their load is complete.
    hour_us, until_us = now_us // HOUR_US * HOUR_US, (end_us // HOUR_US + 1) * HOUR_US
    since_us = hour_us - job.spec.window_us
    schedule = runnable_fires(view, [job], since_us, until_us)[job.id]
    coming = schedule.between(since_us - 1, until_us - 1, LOAD_RUNS_MAX)
    fires = [fire for fire in coming if job.planned_start(fire) >= hour_us]
    runs = durations_at(card, fires, job.spec.timezone) if card else []
    starts = [replace(run, at_us=job.planned_start(run.at_us)) for run in runs]
    load = _load_document(services, ModelKind.LOAD_BUSY, job.id, rows, now_us, end_us - now_us)
    is_complete = len(runs) == len(fires) and len(coming) < LOAD_RUNS_MAX
    if card and runs and is_complete and _starts_when_due(job, starts):
        points = load_of_runs([run for run in starts if run.at_us < until_us], hour_us, until_us)
        load["points"] = [_point_document(point) for point in points]
        load["card"] = card_document(replace(card, why=FROM_DURATIONS), view)
    elif is_scheduled(job):
        load["points"] = _without_idle_hours(load["points"], view, job, schedule, hour_us)
    upcoming = [run for run in runs if now_us < run.at_us <= end_us]
    if is_scheduled(job) and not schedule.count(now_us, end_us):
        why = ALL_BLOCKED if view.fires(job).count(now_us, end_us) else NONE_DUE
        card = card and replace(card, why=why)
        if load["card"] and not fires:
            load["card"]["why"] = why
    elif card and card.has_visible_predictions and fires and not upcoming:
        card = replace(card, why=_outdated_reason(card))
    duration_card = card_document(card, view) if card else None
    if not job.enabled:
        for document in filter(None, (load["card"], duration_card)):
            document["why"] = f"{AS_IF_ENABLED}; {document['why']}"
    return {
        "horizon": horizon,
        **job_identity(job.id, job),
        "enabled": job.enabled,
        "timezone": job.spec.timezone,
        "load": load,
        "duration_card": duration_card,
        "runs": [_point_document(point) for point in upcoming[:RUNS_SHOWN_MAX]],
    }


def _without_idle_hours(
    points: Sequence[ForecastPoint], view: View, job: Job, fires: Schedule, hour_us: Instant
) -> list[ForecastPoint]:
    """Return an extrapolated load with zero for the hours from `hour_us` in which no run starts.

    A run can start as late as its start window or the timeout of its dependencies allows.
    """
    dependencies = job.spec.dependencies
    delay_us = max(job.spec.window_us, dependencies.timeout_us if dependencies else 0)
    first_us = min([hour_us, *(run.requested_us for run in view.open_executions(job.id))])

    def is_idle(point: ForecastPoint) -> bool:
        at_us = from_datetime(datetime.fromisoformat(point["at"]))
        since_us = max(first_us, at_us - delay_us)
        return at_us >= hour_us and not fires.count(since_us - 1, at_us + HOUR_US - 1)

    return [
        {"at": point["at"], "mean": 0.0, "low": 0.0, "high": 0.0} if is_idle(point) else point
        for point in points
    ]


def _outdated_reason(card: ModelCard) -> str:
    return (
        "not enough data: durations are forecast from successful runs, and the last one that the "
        f"model knows was on {rfc3339(card.until_us)[:10]}"
    )


def _starts_when_due(job: Job, runs: Sequence[PointForecast]) -> bool:
    """Return whether a job's runs neither wait for other jobs nor are skipped due to overlap."""
    return not job.spec.dependencies and (
        job.spec.concurrency is Concurrency.ALLOW
        or all(run.at_us + 1000 * run.mean <= following.at_us for run, following in pairwise(runs))
    )


@job_router.get("/jobs/{ref:jobref}/risk", responses=errors(404))
async def job_risk(request: Request, ref: str) -> Reply[JobRisks]:
    """Show the probability that a job's next run fails or is slow or late, with the reasons."""
    services = services_of(request)
    job = find_job(services, ref)
    risks = await run_in_threadpool(_risks_of, services, [job], RISKS)
    return fetched(request, {"job_id": job.id, "risks": risks})


@router.get("/risks", responses=errors(400))
async def list_risks(
    request: Request,
    outcome: Annotated[
        str | None, Query(description="The risk to rank by: fails or slow. Defaults to both.")
    ] = None,
    enabled: Annotated[
        bool | None,
        Query(description="If true, only enabled jobs. If false, only disabled jobs."),
    ] = None,
    namespace: Annotated[str | None, Query(description="Only jobs in this namespace.")] = None,
    limit: Limit = 100,
    cursor: Cursor = None,
    offset: Offset = 0,
) -> Reply[Risks]:
    """Rank the next runs of all jobs by risk. Disabled jobs are treated as if enabled."""
    services = services_of(request)
    kinds = [kind for kind in RISKS if outcome in (None, kind.value)]
    if not kinds:
        raise invalid(
            "outcome", f"{outcome!r} is not a risk that runs can be ranked by", "use fails or slow"
        )
    jobs = [
        job
        for job in services.view.jobs()
        if enabled in (None, job.enabled) and namespace in (None, job.namespace)
    ]
    risks = await run_in_threadpool(_risks_of, services, jobs, kinds)
    predicted = [risk for risk in risks if risk["probability"] is not None]
    silent = sum(risk["card"] is not None and risk["probability"] is None for risk in risks)
    page, following = page_of(predicted, _by_risk, limit, cursor, offset)
    data: Risks = {
        "risks": page,
        "total": len(predicted),
        "next_cursor": following,
        "silent": silent,
    }
    return fetched(request, data)


def _by_risk(risk: JobRisk) -> tuple[float, str, str, str]:
    return -(risk["probability"] or 0.0), risk["job_name"], risk["outcome"], risk["job_id"]


def _risks_of(services: Services, jobs: Sequence[Job], kinds: Sequence[ModelKind]) -> list[JobRisk]:
    """Predict the risks of each job's next run.

    Of several jobs, only those with a risk model are examined, which limits the runs to load.
    """
    view, now_us = services.view, services.clock.now_us()
    cards = {(job.id, kind): view.model(kind.value, job.id) for job in jobs for kind in kinds}
    examined = [job for job in jobs if len(jobs) == 1 or any(cards[job.id, kind] for kind in kinds)]
    runs = latest_runs_by_job(services, examined, RISK_FEATURE_RUNS)
    results = []
    for job in jobs:
        if job.spec.dependencies and job.id in runs:
            runs[job.id] = runs[job.id].without_imported_lateness()
        next_us = view.next_run(job) if job.enabled else view.fires(job).next_after(now_us)
        for kind in kinds:
            card = cards[job.id, kind]
            risk, why = None, card.why if card else UNTRAINED
            if next_us is not None and job.id in runs:
                risk = risk_of_next(card, runs[job.id], next_us) if card else None
                if risk is None and kind is ModelKind.FAILS:
                    risk = risk_after_failures(runs[job.id])
                    why = FROM_STREAK if risk else why
            results.append(_risk_document(services, job, kind, next_us, card, risk, why))
    return results


def _risk_document(
    services: Services,
    job: Job,
    kind: ModelKind,
    next_us: Instant | None,
    card: ModelCard | None,
    risk: Risk | None,
    why: str,
) -> JobRisk:
    return {
        "outcome": "fails" if kind is ModelKind.FAILS else "slow",
        **job_identity(job.id, job),
        "enabled": job.enabled,
        "timezone": job.spec.timezone,
        "next_run": rfc3339(next_us),
        "probability": round(risk.probability, 4) if risk else None,
        "base_rate": risk.base_rate if risk else None,
        "reasons": [{"text": factor.text, "weight": factor.weight} for factor in risk.reasons]
        if risk
        else [],
        "why": why,
        "card": card_document(card, services.view) if card else None,
    }


def latest_runs_by_job(services: Services, jobs: Sequence[Job], most: int) -> dict[str, Runs]:
    """Return the latest runs of each job that has any, by job ID."""
    if not jobs:
        return {}
    table = services.queries.runs_of_jobs([job.id for job in jobs], most)
    return _split_by_job(table, jobs)


def hourly_runs_by_job(services: Services, jobs: Sequence[Job]) -> dict[str, Runs]:
    """Return the hourly means of each job's runs, as far back as level shifts are searched for."""
    if not jobs:
        return {}
    table = hourly_runs(services.history, [job.id for job in jobs], baseline.HOURS_MAX)
    return _split_by_job(table, jobs)


def _split_by_job(table: pa.Table, jobs: Sequence[Job]) -> dict[str, Runs]:
    by_job = {}
    for job in jobs:
        rows = table.filter(pc.equal(table.column("job_id"), job.id))
        if rows.num_rows:
            by_job[job.id] = Runs.of_table(rows, job.spec.timezone)
    return by_job


def _horizon_us(text: str, high: str) -> int:
    value = parse_duration(text, "horizon")
    if not HOUR_US <= value <= parse_duration(high):
        raise invalid(
            "horizon",
            f"the forecast horizon {text!r} is out of range",
            f"use a duration from 1h to {high}",
        )
    return value
