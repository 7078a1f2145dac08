"""Routes that list work with its outcomes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

from fastapi import Depends, Query
from msgspec import structs
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import Limit, confirm_read, services_of
from app.api.envelope import errors
from app.api.problems import Reply, fetched, not_found
from app.api.routing import ApiRouter
from app.features.executions.queries import catch_up, find_execution
from app.features.work import schemas
from app.features.work.documents import (
    work_document,
)
from app.features.work.out_of_date import OutOfDate, visible_out_of_date
from app.features.work.selection import incident_periods, periods_of, select_jobs
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.work import read_work, work_of
from engine.model.runs.context import Trigger, first_context
from engine.model.runs.execution import Execution
from engine.model.runs.outcome import Outcome
from engine.model.runs.work import WorkRecord, open_work
from engine.state.view import View

router = ApiRouter(
    prefix="/api/v1", needs="execution:read", tags=["work"], dependencies=[Depends(confirm_read)]
)


@router.get("/work", responses=errors(400, 404))
async def list_work(
    request: Request,
    job: Annotated[list[str] | None, Query(description="Only these jobs, by ID or name.")] = None,
    tag: Annotated[list[str] | None, Query(description="Also the jobs with these tags.")] = None,
    namespace: str = "",
    since: Annotated[
        str, Query(description="A duration before now, a time, or the first work's date.")
    ] = "7d",
    until: Annotated[str, Query(description="The exclusive end. Default: now.")] = "",
    outstanding: Annotated[
        bool, Query(description="Only failed, missed and out-of-date work, until it is repaired.")
    ] = False,
    incident: Annotated[
        str, Query(description="Only this incident's jobs. Its start replaces the period.")
    ] = "",
    limit: Limit = 100,
) -> Reply[schemas.WorkList]:
    """List fire times, manual starts and events with their outcomes, newest first."""
    services = services_of(request)
    jobs = select_jobs(services, job or (), tag or (), namespace)
    periods = periods_of(jobs, since, until, services.clock.now_us())
    if incident:
        affected = incident_periods(services.view, [incident], services.clock.now_us())
        periods = {job_id: affected[job_id] for job_id in periods.keys() & affected}
    open_runs = services.view.open_executions()
    await catch_up(services)
    finished = await run_in_threadpool(
        read_work,
        services.history,
        periods,
        whole=() if outstanding else periods,
        outstanding=outstanding,
        most=limit + 1,
    )
    findings = await run_in_threadpool(visible_out_of_date, request, periods)
    stale = findings.work
    works = {work.key: work for work in (*finished, *(each.work for each in stale.values()))}
    for work in map(_open, open_runs):
        start_us, end_us = periods.get(work.job_id, (0, 0))
        is_listed = start_us <= work.fire_us < end_us and work.cause is not Trigger.WORKFLOW
        if work.key in works or (is_listed and not outstanding):
            works[work.key] = work
    newest = sorted(works.values(), key=lambda work: -work.fire_us)[:limit]
    listed = [_document(services.view, work, stale) for work in newest]
    has_more = max(len(works), len(finished)) > limit
    unchecked = findings.unchecked_names
    return fetched(request, {"work": listed, "more": has_more, "unchecked_jobs": unchecked})


@router.get("/executions/{execution_id}/work", responses=errors(404))
async def read_execution_work(request: Request, execution_id: str) -> Reply[schemas.Work]:
    """Show the present outcome of a run's work, which a later repeat may have decided."""
    services = services_of(request)
    run = await find_execution(services, execution_id)
    job_id = run["job_id"]
    open_runs = services.view.open_executions(job_id)
    await catch_up(services)
    contexts = await run_in_threadpool(contexts_of, services.history, [execution_id])
    context = contexts.get(execution_id)
    if context and context.stands_in_us and run["outcome"] != "succeeded":
        context = first_context(Trigger.SCHEDULE, job_id, "", context.stands_in_us)
    for work in map(_open, open_runs):
        if work.run == execution_id or (context and work.key == context.work):
            return fetched(request, work_document(services.view, work))
    decided = (
        await run_in_threadpool(work_of, services.history, job_id, context) if context else None
    )
    if decided is None:
        raise not_found("work of run", execution_id, "for a step, ask about its workflow's run")
    stale, _ = await run_in_threadpool(
        visible_out_of_date, request, {job_id: (decided.fire_us, decided.fire_us + 1)}
    )
    return fetched(request, _document(services.view, decided, stale))


def _document(view: View, work: WorkRecord, stale: Mapping[str, OutOfDate]) -> schemas.Work:
    is_stale = work.key in stale and work.outcome is Outcome.SUCCEEDED
    return work_document(view, work, stale[work.key].reason if is_stale else "")


def _open(run: Execution) -> WorkRecord:
    return structs.replace(open_work(run), reason=run.waits_for and f"waits for {run.waits_for}")
