"""REST route that predicts the timing of a workflow run before it is saved or started."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import confirm_read, instant, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.workflows.plan import (
    next_time_of_day,
    plan_warnings,
    typical_step_durations,
    workflow_plan,
)
from app.features.workflows.schemas import WorkflowDocument, WorkflowPlan
from engine.core import limits
from engine.model.jobs.document import parse_job
from engine.model.workflows.workflow_document import as_job, workflow_field_paths

router = ApiRouter(
    prefix="/api/v1/workflows",
    needs="execution:read",
    tags=["workflows"],
    dependencies=[Depends(confirm_read)],
)


@router.post(
    "/plan",
    responses=errors(400),
    openapi_extra=json_body(WorkflowDocument),
)
@accepts(limits.BULK_BODY)
async def plan_workflow(
    request: Request,
    begins: Annotated[
        str,
        Query(description="Start of the run (RFC 3339). Defaults to the next fire time, or now."),
    ] = "",
    by: Annotated[
        str,
        Query(
            description=(
                "Deadline for the run: an RFC 3339 time, or a time such as 06:00 in the "
                "workflow's time zone."
            )
        ),
    ] = "",
) -> Reply[WorkflowPlan]:
    """Predict a workflow's step times, its critical path and how to meet a deadline.

    Nothing is run. Step durations are the typical durations in the saved workflow of the same name.
    """
    services = services_of(request)
    document = as_job(await read_object(request))
    with workflow_field_paths():
        spec, _ = parse_job(document)
    if not spec.is_workflow:
        raise invalid("nodes", "is missing", "give the steps, keyed by ID")
    stored = services.view.job(f"{spec.namespace}/{spec.name}")
    now = services.clock.now_us()
    fires = services.view.fires_of(spec, stored.id if stored else "")
    start = instant(begins, "begins") if begins else fires.next_after(now) or now
    zone = spec.timing.timezone
    until = (next_time_of_day(by, zone, start) or instant(by, "by")) if by else None
    usual = await run_in_threadpool(
        typical_step_durations, services.view, services.history, spec, stored
    )
    planned = await run_in_threadpool(workflow_plan, spec, usual, start, until)
    planned["warnings"] = await run_in_threadpool(
        plan_warnings, services.view, spec, stored, planned, now
    )
    return answer(planned)
