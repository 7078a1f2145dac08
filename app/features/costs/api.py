"""Cost routes: summaries, changes, chargeback, budgets, savings and exports."""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import confirm_read, instant, node_services, services_of
from app.api.envelope import documents, errors
from app.api.job_lookup import find_job
from app.api.problems import Reply, fetched, not_found
from app.api.resources import find_resource
from app.api.routing import ApiRouter, needs
from app.features.costs.breakdown import (
    CostComparison,
    chargeback,
    compare_with_previous_period,
    explain_cost_change,
    job_cost_report,
    node_cost_source,
    run_cost_report,
    summary,
)
from app.features.costs.breakdown import period_costs as so_far
from app.features.costs.budgets import budget_alerts, budget_document, budget_statuses
from app.features.costs.calibration import calibrate_price
from app.features.costs.cost_export import focus_csv
from app.features.costs.inputs import seen_by
from app.features.costs.price_books import cloud_services as priced_services
from app.features.costs.savings import recommend_savings
from app.features.costs.schemas import (
    BudgetStates,
    Calibration,
    ChargebackReport,
    CostAlerts,
    CostReasons,
    CostSummary,
    ExecutionCost,
    JobCost,
    PriceBooks,
    PricedService,
    Savings,
)
from engine.history.retention.window import window_notice
from engine.model.kinds import KINDS

router = ApiRouter(
    prefix="/api/v1/cost",
    needs="execution:read",
    tags=["cost"],
    dependencies=[Depends(confirm_read)],
)
REASONS_MAX: Final = 50

PeriodText = Annotated[
    str,
    Query(
        alias="period",
        description=(
            "The period: day, week, month, quarter or year for the current one so far, a "
            "date such as 2026-11 or 2026, or a range of days such as 2026-11-03..2026-11-09."
        ),
    ),
]
Zone = Annotated[
    str, Query(alias="timezone", description="IANA time zone that defines days and periods.")
]
Namespace = Annotated[
    str, Query(description="Only the runs of this namespace. Idle machines are then left out.")
]


async def _compare_periods(
    request: Request, period: str, zone: str, namespace: str
) -> CostComparison:
    now = services_of(request).clock.now_us()
    return await run_in_threadpool(
        compare_with_previous_period, seen_by(request, namespace), period, zone, now
    )


@router.get("/summary", responses=errors(400))
async def cost_summary(
    request: Request, period: PeriodText = "month", zone: Zone = "UTC", namespace: Namespace = ""
) -> Reply[CostSummary]:
    """Show the total cost of a period and its breakdown."""
    comparison = await _compare_periods(request, period, zone, namespace)
    notice = window_notice(services_of(request).history, comparison.before.since)
    return fetched(request, summary(comparison, notice))


@router.get("/reasons", responses=errors(400))
async def cost_reasons(
    request: Request,
    period: PeriodText = "month",
    zone: Zone = "UTC",
    limit: Annotated[
        int, Query(ge=1, le=REASONS_MAX, description="Maximum number of reasons to return.")
    ] = 10,
    namespace: Namespace = "",
) -> Reply[CostReasons]:
    """Explain why a period cost more or less than the same part of the previous period."""
    return fetched(
        request,
        explain_cost_change(await _compare_periods(request, period, zone, namespace), limit),
    )


@router.get("/chargeback", responses=errors(400))
async def cost_chargeback(
    request: Request,
    group_by: Annotated[
        str,
        Query(description="How to group costs: job, team, namespace, target, rate or tag:KEY."),
    ] = "team",
    period: PeriodText = "month",
    zone: Zone = "UTC",
    namespace: Namespace = "",
) -> Reply[ChargebackReport]:
    """Show a period's cost by group. The groups add up to the total."""
    now = services_of(request).clock.now_us()
    period_costs = await run_in_threadpool(so_far, seen_by(request, namespace), period, zone, now)
    notice = window_notice(services_of(request).history, period_costs[0].since)
    return fetched(request, chargeback(services_of(request).view, *period_costs, group_by, notice))


@router.get("/prices")
async def list_prices(request: Request) -> Reply[PriceBooks]:
    """List the cloud services in the price books, with the source and date of each price."""
    services: list[PricedService] = [
        {
            "name": latest.name,
            "title": latest.title,
            "since": latest.since,
            "prices": {
                name: {"usd": float(price.usd), "source": price.source, "read": price.read}
                for name, price in latest.prices.items()
            },
        }
        for latest, *_ in priced_services().values()
    ]
    return fetched(request, {"services": services, "total": len(services)})


@router.get("/budgets")
@needs("budget:read", everywhere=True)
async def list_budget_states(request: Request) -> Reply[BudgetStates]:
    """Show each budget's spending, and the day on which it is forecast to be exceeded."""
    services = node_services(request)
    cost_data, now = node_cost_source(services.view, services.history), services.clock.now_us()
    budgets = await run_in_threadpool(
        lambda: [*map(budget_document, budget_statuses(cost_data, now))]
    )
    return fetched(request, {"budgets": budgets, "total": len(budgets)})


@router.get("/calibration", responses=errors(400, 404))
@needs("rate:read", everywhere=True)
async def calibrate_rate(
    request: Request,
    rate: Annotated[
        str, Query(description="Name of the `rate` resource whose runs the bill covers.")
    ],
    billed: Annotated[float, Query(gt=0, le=1e12, description="Billed amount, in dollars.")],
    since: Annotated[str, Query(description="Start of the billed period (RFC 3339).")],
    until: Annotated[str, Query(description="End of the billed period (RFC 3339).")],
) -> Reply[Calibration]:
    """Compare a cloud bill with the cost computed from a price (`rate`). Nothing is changed."""
    services, now = node_services(request), services_of(request).clock.now_us()
    find_resource(services, KINDS["rate"], rate)
    begins, ends = instant(since, "since"), min(instant(until, "until"), now)
    cost_data = node_cost_source(services.view, services.history)
    return fetched(
        request, await run_in_threadpool(calibrate_price, cost_data, rate, billed, begins, ends)
    )


@router.get("/savings")
async def list_savings(request: Request) -> Reply[Savings]:
    """List suggested cost savings. Each was backtested on later runs."""
    now = services_of(request).clock.now_us()
    suggestions = await run_in_threadpool(recommend_savings, seen_by(request), now)
    return fetched(request, suggestions)


@router.get(
    "/export",
    responses={
        **documents(200, None, 400),
        200: {
            "content": {"text/csv": {}},
            "description": "The costs in FOCUS 1.2 format, with one row per charge.",
        },
    },
)
async def export_costs(
    request: Request, period: PeriodText = "month", zone: Zone = "UTC"
) -> Response:
    """Export a period's costs as CSV in the FOCUS 1.2 format, which FinOps tools read."""
    now = services_of(request).clock.now_us()
    data, name = await run_in_threadpool(focus_csv, seen_by(request), period, zone, now)
    headers = {"Content-Disposition": f'attachment; filename="{name}"'}
    return Response(data, media_type="text/csv", headers=headers)


@router.get("/executions/{execution_id}", responses=errors(404))
async def execution_cost(request: Request, execution_id: str) -> Reply[ExecutionCost]:
    """Show the cost of a finished run and its breakdown."""
    services = services_of(request)
    execution = await run_in_threadpool(services.queries.execution, execution_id)
    if execution is None:
        raise not_found("execution", execution_id, "the run may still be in progress")
    return fetched(request, await run_in_threadpool(run_cost_report, seen_by(request), execution))


@router.get("/jobs/{ref:jobref}/report", responses=errors(400, 404))
async def job_cost(
    request: Request, ref: str, period: PeriodText = "month", zone: Zone = "UTC"
) -> Reply[JobCost]:
    """Show a job's cost in a period and its breakdown."""
    services = services_of(request)
    job, now = find_job(services, ref), services.clock.now_us()
    report = await run_in_threadpool(job_cost_report, seen_by(request), job, period, zone, now)
    return fetched(request, report)


@router.get("/alerts")
@needs("budget:read", everywhere=True)
async def list_cost_alerts(
    request: Request,
    unacknowledged: Annotated[
        bool, Query(description="Only alerts that have not been acknowledged.")
    ] = False,
) -> Reply[CostAlerts]:
    """List budget alerts. They are incidents, and are acknowledged like any other incident."""
    services = node_services(request)
    cost_data, now = node_cost_source(services.view, services.history), services.clock.now_us()
    alerts = await run_in_threadpool(budget_alerts, cost_data, now)
    if unacknowledged:
        alerts = [alert for alert in alerts if not alert["acknowledged"]]
    return fetched(request, {"alerts": alerts, "total": len(alerts)})
