"""Routes that compare past forecasts with what happened."""

from __future__ import annotations

import math
from collections.abc import Sequence
from statistics import fmean
from typing import Annotated, Final, Literal

import numpy as np
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.models.forecast.load import HOURS_MAX, hourly_series
from analytics.models.past_forecasts import RUNS_NEEDED, PastForecast, past_durations, past_load
from analytics.models.runs import Runs
from app.api.deps import confirm_read, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.forecasts.api import UNITS
from app.features.forecasts.schemas import ForecastAccuracy
from app.node.services import Services
from app.node.worker_tasks import established_before_us
from engine.core.clock import HOUR_US, rfc3339
from engine.model.jobs.job import Job
from engine.model.model_card import ModelKind

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["forecasts"],
    dependencies=[Depends(confirm_read)],
)

POINTS_MAX: Final = 1_500
RECOMPUTED: Final = "recomputed for each UTC day from the data available at its start"
LoadKind = Literal["load_runs", "load_busy"]
Days = Annotated[int, Query(ge=1, le=28, description="The number of past days to compare.")]


@router.get("/forecasts/accuracy", responses=errors(400))
async def load_accuracy(
    request: Request,
    kind: Annotated[LoadKind, Query(description="Runs or busy seconds per hour.")] = "load_busy",
    days: Days = 14,
) -> Reply[ForecastAccuracy]:
    """Compare past forecasts of the cluster's hourly load with the actual load."""
    services = services_of(request)
    return fetched(request, await run_in_threadpool(_load_accuracy, services, kind, days))


def _load_accuracy(services: Services, kind: LoadKind, days: int) -> ForecastAccuracy:
    now_us = services.clock.now_us()
    rows = services.queries.load_hours(
        None, now_us - HOURS_MAX * HOUR_US, now_us, established_before_us(now_us)
    )
    hours = hourly_series(
        np.array([row[0] for row in rows], np.int64),
        np.array([row[1] if kind == "load_runs" else row[2] for row in rows], np.float64),
        now_us,
    )
    method = f"{RECOMPUTED}, without the two slowest methods (Holt-Winters and STL)"
    return _accuracy_document(kind, UNITS[ModelKind(kind)], method, past_load(hours, days))


@router.get("/jobs/{ref:jobref}/accuracy", responses=errors(400, 404))
async def job_accuracy(request: Request, ref: str, days: Days = 14) -> Reply[ForecastAccuracy]:
    """Compare past forecasts of a job's durations with its successful runs, in milliseconds."""
    services = services_of(request)
    job = find_job(services, ref)
    return fetched(request, await run_in_threadpool(_duration_accuracy, services, job, days))


def _duration_accuracy(services: Services, job: Job, days: int) -> ForecastAccuracy:
    table = services.queries.runs_of_jobs([job.id], RUNS_NEEDED)
    runs = Runs.of_table(table, job.spec.timezone)
    return _accuracy_document("duration", "ms", RECOMPUTED, past_durations(runs, days))


def _accuracy_document(
    kind: LoadKind | Literal["duration"], unit: str, method: str, past: Sequence[PastForecast]
) -> ForecastAccuracy:
    return {
        "kind": kind,
        "unit": unit,
        "method": method,
        "tested": len(past),
        "coverage": round(fmean(point.is_covered for point in past), 4) if past else None,
        "mean_error": round(fmean(point.error for point in past), 3) if past else None,
        "points": [
            {
                "at": rfc3339(point.forecast.at_us),
                "mean": round(point.forecast.mean, 3),
                "low": round(point.forecast.low, 3),
                "high": round(point.forecast.high, 3),
                "actual": round(point.actual, 3),
            }
            for point in past[:: max(1, math.ceil(len(past) / POINTS_MAX))]
        ],
    }
