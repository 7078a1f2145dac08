"""Compliance routes, which evaluate framework controls against the cluster's state."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import confirm_read, node_services
from app.api.envelope import Envelope, documents
from app.api.problems import Reply, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.compliance.schemas import FrameworkReport, Frameworks, FrameworkSummary
from app.features.reports.api import report_file
from app.features.reports.wiring import reporter

router = ApiRouter(
    prefix="/api/v1/compliance",
    needs="admin:audit",
    tags=["compliance"],
    dependencies=[Depends(confirm_read)],
)


@router.get("")
@needs("admin:audit", everywhere=True)
async def list_frameworks(request: Request) -> Reply[Frameworks]:
    """List the compliance frameworks, with the number of controls in each status."""
    return fetched(request, {"frameworks": await run_in_threadpool(_summaries, request)})


@router.get("/{framework}", responses=documents(200, Envelope[FrameworkReport], 400, 404))
@needs("admin:audit", everywhere=True)
async def read_framework(
    request: Request,
    framework: str,
    format: Annotated[
        str, Query(description="Output format: json, html, pdf, xlsx or csv.")
    ] = "json",
) -> Response:
    """Evaluate the controls of a compliance framework, and return them with their evidence."""
    return await run_in_threadpool(_report, request, framework, format)


def _summaries(request: Request) -> list[FrameworkSummary]:
    from app.features.compliance.frameworks import Evaluation, frameworks  # not needed at startup

    return list(map(Evaluation(node_services(request)).summary, frameworks()))


def _report(request: Request, framework: str, form: str) -> Response:
    from app.features.compliance.frameworks import Evaluation, frameworks  # not needed at startup
    from app.features.compliance.report import FORMS, report_of

    if framework not in frameworks():
        raise not_found("framework", framework, "one of " + ", ".join(frameworks()))
    if form not in FORMS:
        raise invalid(
            "format",
            f"{form[:60]!r} is not a supported report format",
            "one of " + ", ".join(FORMS),
        )
    services = node_services(request)
    result = Evaluation(services).result(framework)
    if form == "json":
        return fetched(request, result)
    now = services.clock.now_us()
    report = report_of(result, services.config.cluster.node_id, now)
    return report_file(
        services.context.get(reporter).draw(
            services.team, report, form, "controls" if form == "csv" else None
        ),
        framework,
        now,
    )
