"""What runs cost: a period, its parts, and why it is dearer than the one before."""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.costs import seen_by
from app.api.deps import confirm_read, find_job, instant, node_services, services_of
from app.api.problems import fetched, not_found
from app.api.resources import find_resource
from app.api.routing import ApiRouter, needs
from app.api.schemas.costs import (
    BudgetStates,
    Calibration,
    ChargebackReport,
    CostAlerts,
    CostReasons,
    CostSummary,
    ExecutionCost,
    JobCost,
    PriceBooks,
    Savings,
)
from app.api.schemas.envelope import Envelope, documents
from app.workbench.budgets import alerts_of, budget_document, standings
from app.workbench.calibration import calibrated
from app.workbench.cost_export import focus_csv
from app.workbench.costs import (
    Asked,
    chargeback,
    compared,
    cost_of,
    report_of,
    seen_by_node,
    so_far,
    summary,
    why,
)
from app.workbench.price_books import services as priced_services
from app.workbench.savings import savings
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
        description="day, week, month, quarter or year, so far; or such as 2026-11 or 2026.",
    ),
]
Zone = Annotated[str, Query(alias="timezone", description="Whose days count.")]


async def _compared(request: Request, period: str, zone: str) -> Asked:
    now = services_of(request).clock.now_us()
    return await run_in_threadpool(compared, seen_by(request), period, zone, now)


@router.get("/summary", responses=documents(200, Envelope[CostSummary], 400))
async def cost_summary(
    request: Request, period: PeriodText = "month", zone: Zone = "UTC"
) -> Response:
    """Say what a period cost, and of what."""
    return fetched(request, summary(await _compared(request, period, zone)))


@router.get("/reasons", responses=documents(200, Envelope[CostReasons], 400))
async def cost_reasons(
    request: Request,
    period: PeriodText = "month",
    zone: Zone = "UTC",
    limit: Annotated[int, Query(ge=1, le=REASONS_MAX, description="At most so many.")] = 10,
) -> Response:
    """Say why a period is dearer, or cheaper, than as long a part of the one before."""
    return fetched(request, why(await _compared(request, period, zone), limit))


@router.get("/chargeback", responses=documents(200, Envelope[ChargebackReport], 400))
async def cost_chargeback(
    request: Request,
    group_by: Annotated[
        str, Query(description="job, team, namespace, target, rate, or tag:KEY.")
    ] = "team",
    period: PeriodText = "month",
    zone: Zone = "UTC",
) -> Response:
    """Say what each group cost; together they are the whole."""
    now = services_of(request).clock.now_us()
    found = await run_in_threadpool(so_far, seen_by(request), period, zone, now)
    return fetched(request, chargeback(services_of(request).view, *found, group_by))


@router.get("/prices", responses=documents(200, Envelope[PriceBooks]))
async def list_prices(request: Request) -> Response:
    """List the services of the price books, with source and day of each price."""
    found = [
        {
            "name": latest.name,
            "title": latest.title,
            "since": latest.since,
            "prices": {
                name: {"usd": float(one.usd), "source": one.source, "read": one.read}
                for name, one in latest.prices.items()
            },
        }
        for latest, *_ in priced_services().values()
    ]
    return fetched(request, {"services": found, "total": len(found)})


@router.get("/budgets", responses=documents(200, Envelope[BudgetStates]))
@needs("budget:read", everywhere=True)
async def list_budget_states(request: Request) -> Response:
    """Say where each budget stands, and on which day it will be exceeded."""
    services = node_services(request)
    seen, now = seen_by_node(services.view, services.history), services.clock.now_us()
    found = await run_in_threadpool(lambda: [*map(budget_document, standings(seen, now))])
    return fetched(request, {"budgets": found, "total": len(found)})


@router.get("/calibration", responses=documents(200, Envelope[Calibration], 400, 404))
@needs("rate:read", everywhere=True)
async def calibrate_rate(
    request: Request,
    rate: Annotated[str, Query(description="Whose runs the bill is for.")],
    billed: Annotated[float, Query(gt=0, le=1e12, description="Dollars.")],
    since: Annotated[str, Query(description="When the time begins that was billed.")],
    until: Annotated[str, Query(description="When it ends.")],
) -> Response:
    """Compare a bill with what the runs of a rate cost by it; nothing is changed."""
    services, now = node_services(request), services_of(request).clock.now_us()
    find_resource(services, KINDS["rate"], rate)
    begins, ends = instant(since, "since"), min(instant(until, "until"), now)
    seen = seen_by_node(services.view, services.history)
    return fetched(request, await run_in_threadpool(calibrated, seen, rate, billed, begins, ends))


@router.get("/savings", responses=documents(200, Envelope[Savings]))
async def list_savings(request: Request) -> Response:
    """Say what would save how much; each was tested on a later part of the past."""
    now = services_of(request).clock.now_us()
    found = await run_in_threadpool(savings, seen_by(request), now)
    return fetched(request, found)


@router.get(
    "/export",
    responses={
        **documents(200, None, 400),
        200: {"content": {"text/csv": {}}, "description": "FOCUS 1.2, a row for each charge."},
    },
)
async def export_costs(
    request: Request, period: PeriodText = "month", zone: Zone = "UTC"
) -> Response:
    """Give the costs of a period as FOCUS 1.2, which FinOps tools read."""
    now = services_of(request).clock.now_us()
    data, name = await run_in_threadpool(focus_csv, seen_by(request), period, zone, now)
    headers = {"Content-Disposition": f'attachment; filename="{name}"'}
    return Response(data, media_type="text/csv", headers=headers)


@router.get("/executions/{execution_id}", responses=documents(200, Envelope[ExecutionCost], 404))
async def execution_cost(request: Request, execution_id: str) -> Response:
    """Say what one execution cost that is over, and of what."""
    services = services_of(request)
    found = await run_in_threadpool(services.queries.execution, execution_id)
    if found is None:
        raise not_found("execution", execution_id, "it may still be under way")
    return fetched(request, await run_in_threadpool(cost_of, seen_by(request), found))


@router.get("/jobs/{ref:jobref}/report", responses=documents(200, Envelope[JobCost], 400, 404))
async def job_cost(
    request: Request, ref: str, period: PeriodText = "month", zone: Zone = "UTC"
) -> Response:
    """Say what a job cost in a period, and of what."""
    services = services_of(request)
    job, now = find_job(services, ref), services.clock.now_us()
    found = await run_in_threadpool(report_of, seen_by(request), job, period, zone, now)
    return fetched(request, found)


@router.get("/alerts", responses=documents(200, Envelope[CostAlerts]))
@needs("budget:read", everywhere=True)
async def list_cost_alerts(
    request: Request,
    unacknowledged: Annotated[bool, Query(description="Only those that nobody answered.")] = False,
) -> Response:
    """List what was reported of budgets; these are incidents, and answered as such."""
    services = node_services(request)
    seen, now = seen_by_node(services.view, services.history), services.clock.now_us()
    found = await run_in_threadpool(alerts_of, seen, now)
    if unacknowledged:
        found = [one for one in found if not one["acknowledged"]]
    return fetched(request, {"alerts": found, "total": len(found)})
