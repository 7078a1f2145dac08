"""Capacity planning routes: the forecast worker count, and a backtest of the plan."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.advice.capacity.planning import Strategy
from analytics.advice.capacity.pool import SimulationResult
from app.api.deps import confirm_read, services_of
from app.api.envelope import errors
from app.api.problems import Reply, fetched
from app.api.resources import find_resource
from app.api.routing import ApiRouter
from app.features.autoscaling.calendar_histories import calendar_histories
from app.features.autoscaling.capacity_plan import (
    AutoscalerScope,
    CapacityForecast,
    forecast_capacity,
    past_of,
)
from app.features.autoscaling.decisions import scope_of
from app.features.autoscaling.evaluation import BACKTEST_TASK, BacktestResult, backtest_request
from app.features.autoscaling.schemas import (
    CapacityBacktest,
    CapacityHour,
    CapacityPlan,
    CapacityPoint,
    CapacityResult,
)
from app.features.forecasts.models_api import job_identity
from app.node.services import Services
from app.node.worker_process import WorkerProcess
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, SECOND_US, rfc3339
from engine.core.english import counted
from engine.history.queries.workload import recent_runs_overall as latest_runs
from engine.model.kinds import KINDS
from engine.model.kinds.scaler import ScalerSpec
from engine.model.resource import SCALER

STEP_MIN: Final = 5
HOURS: Final = 24
RUNS_MAX: Final = 300_000
LEARNED_DAYS: Final = 14
HISTORY_NEEDED: Final = "a whole day is needed, with at least one day of history before it"

router = ApiRouter(
    prefix="/api/v1/capacity",
    needs="execution:read",
    tags=["capacity"],
    dependencies=[Depends(confirm_read)],
)


class CapacityQuery:
    """Query parameters that select an existing autoscaler or describe an ad hoc one."""

    def __init__(
        self,
        scaler: Annotated[
            str | None,
            Query(
                description=(
                    "Name or namespace/name of an autoscaler (a `scaler` resource). If omitted, "
                    "the other parameters are used."
                )
            ),
        ] = None,
        namespace: Annotated[
            list[str] | None,
            Query(description="Only jobs in this namespace. Repeat for several namespaces."),
        ] = None,
        tag: Annotated[
            list[str] | None,
            Query(
                description=(
                    "Only jobs with this tag, as key:value. Repeat to match any of several tags."
                )
            ),
        ] = None,
        target: Annotated[str | None, Query(description="Only jobs that call this target.")] = None,
        runs_per_worker: Annotated[
            int | None,
            Query(description="Number of runs that one worker handles at once. Defaults to 1."),
        ] = None,
        max_workers: Annotated[
            int | None, Query(description="Maximum number of workers. Defaults to 100.")
        ] = None,
    ):
        self.scaler = scaler
        self.scaler_fields = {
            "namespaces": namespace or ["*"],
            "tags": tag,
            "target": target,
            "runs_per_worker": runs_per_worker,
            "max_workers": max_workers,
        }

    def scope(self, services: Services) -> AutoscalerScope:
        """Return the settings of the named autoscaler, or of the one that the query describes."""
        if self.scaler is not None:
            return scope_of(find_resource(services, KINDS[SCALER], self.scaler))
        written = KINDS[SCALER].read({"name": "asked"} | self.scaler_fields)
        return AutoscalerScope(ScalerSpec.model_validate(written.body), "default")


@router.get("/plan", responses=errors(400, 404))
async def capacity_plan(
    request: Request, asked: Annotated[CapacityQuery, Depends()]
) -> Reply[CapacityPlan]:
    """Forecast how many workers are needed in the next 24 hours, and for which jobs."""
    services = services_of(request)
    scope, now_us = asked.scope(services), services.clock.now_us()
    forecast = await run_in_threadpool(
        forecast_capacity, services.view, services.history, scope, now_us
    )
    return fetched(request, _plan_document(services, asked.scaler, scope, forecast, now_us))


def _plan_document(
    services: Services,
    scaler: str | None,
    scope: AutoscalerScope,
    forecast: CapacityForecast,
    now_us: int,
) -> CapacityPlan:
    since_us = now_us // HOUR_US * HOUR_US
    first = forecast.minute(since_us)
    workers = forecast.plan.workers[first : first + HOURS * 60]
    hours = float(workers.sum()) / 60
    begins = [
        _hour_document(services, forecast, since_us + hour * HOUR_US) for hour in range(HOURS)
    ]
    return {
        "scaler": scaler,
        "strategy": scope.spec.strategy,
        "since": rfc3339(since_us),
        "step_minutes": STEP_MIN,
        "jobs": len(forecast.jobs),
        "runs": sum(hour_entry["runs"] for hour_entry in begins),
        "unlearned": len(forecast.jobs_without_history),
        "shifted": len(forecast.shifted_jobs),
        "most": int(workers.max(initial=0)),
        "worker_hours": round(hours, 2),
        "cost": round(hours * scope.spec.price, 2) if scope.spec.price else None,
        "points": [
            _point_document(forecast, minute)
            for minute in range(first, first + HOURS * 60, STEP_MIN)
        ],
        "hours": begins,
    }


def _point_document(forecast: CapacityForecast, minute: int) -> CapacityPoint:
    plan, step = forecast.plan, slice(minute, minute + STEP_MIN)
    return {
        "at": rfc3339(forecast.begin_us + minute * MINUTE_US),
        "workers": int(plan.workers[step].max()),
        "mean": round(float(plan.mean[step].max()), 3),
        "low": round(float(plan.low[step].max()), 3),
        "high": round(float(plan.high[step].max()), 3),
    }


def _hour_document(services: Services, forecast: CapacityForecast, at_us: int) -> CapacityHour:
    begins, minute = forecast.hours.get(at_us // HOUR_US), forecast.minute(at_us)
    return {
        "at": rfc3339(at_us),
        "workers": int(forecast.plan.workers[minute : minute + 60].max()),
        "runs": begins.runs if begins else 0,
        "jobs": [
            {
                **job_identity(job.job_id, services.view.job(job.job_id)),
                "runs": job.runs,
                "busy_minutes": round(job.busy_min, 2),
            }
            for job in (begins.busiest if begins else ())
        ],
    }


@router.get("/backtest", responses=errors(400, 404))
async def capacity_backtest(
    request: Request,
    asked: Annotated[CapacityQuery, Depends()],
    days: Annotated[
        int, Query(ge=1, le=14, description="Maximum number of full days to simulate.")
    ] = 7,
) -> Reply[CapacityBacktest]:
    """Simulate recent days to compare planned autoscaling with reactive autoscaling."""
    services = services_of(request)
    scope = asked.scope(services)
    strategy = scope.strategy
    if strategy is Strategy.REACTIVE:
        strategy = Strategy.PREDICTIVE
    jobs, now_us = scope.jobs(services.view), services.clock.now_us()
    job_ids = [job.id for job in jobs]
    since_us = now_us - (days + LEARNED_DAYS) * DAY_US
    table = await run_in_threadpool(latest_runs, services.history, job_ids, since_us, RUNS_MAX)
    past = past_of(table, job_ids)
    histories = await run_in_threadpool(calendar_histories, services.history, jobs, now_us)
    question = backtest_request(past, histories, strategy, scope.bounds, scope.wait_s, days)
    # Run one backtest at a time, because each occupies a CPU for seconds.
    async with (
        request.app.state.judging,
        WorkerProcess(BACKTEST_TASK, BacktestResult, Path()) as worker,
    ):
        results = [result async for batch in worker.request(question) for result in batch]
    has_run = bool((past.due_s * SECOND_US >= now_us - days * DAY_US).any())
    cause = "" if has_run else f"none of the jobs ran in the last {counted(days, 'day')}; "
    return fetched(request, _backtest_document(asked.scaler, strategy, results, cause))


def _backtest_document(
    scaler: str | None, strategy: Strategy, results: Sequence[BacktestResult], cause: str
) -> CapacityBacktest:
    if not results:
        return {
            "scaler": scaler,
            "strategy": strategy,
            "days": [],
            "runs": 0,
            "reactive": None,
            "planned": None,
            "why": f"not enough data: {cause}{HISTORY_NEEDED}",
        }
    *days, total = results
    saved = 1 - total.planned.worker_hours / max(1e-9, total.reactive.worker_hours)
    return {
        "scaler": scaler,
        "strategy": strategy,
        "days": [
            {
                "day": rfc3339(day.begin_s * SECOND_US)[:10],
                "runs": day.runs,
                "reactive": _result_document(day.reactive),
                "planned": _result_document(day.planned),
            }
            for day in days
        ],
        "runs": total.runs,
        "reactive": _result_document(total.reactive),
        "planned": _result_document(total.planned),
        "why": (
            f"{abs(saved):.0%} {'fewer' if saved >= 0 else 'more'} worker-hours than with "
            f"reactive scaling; {total.planned.late:.1%} of the runs late instead of "
            f"{total.reactive.late:.1%}"
        ),
    }


def _result_document(result: SimulationResult) -> CapacityResult:
    return {
        "worker_hours": round(result.worker_hours, 4),
        "wait_mean_s": round(result.wait_mean_s, 4),
        "wait_p95_s": round(result.wait_p95_s, 4),
        "late": round(result.late, 4),
        "changes": result.changes,
    }
