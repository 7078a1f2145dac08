"""The route that lists what is open about jobs: incidents, approvals, anomalies and advice."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Annotated, Any

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.feedback import HARMS, harm
from app.api.deps import Limit, confirm_read, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job_id
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.advice.ranking import rank
from app.features.overview.schemas import Notice, Notices
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.core.ids import Instant, JobId
from engine.model.finding import FindingState

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["overview"],
    dependencies=[Depends(confirm_read)],
)

_Entry = tuple[Any, str, JobId, str, Instant | None]
"""The kind, ID, job, text and start of a notice."""


@router.get("/notices", responses=errors(400, 404))
async def list_notices(
    request: Request,
    namespace: Annotated[str | None, Query(description="Only jobs in this namespace.")] = None,
    job_id: Annotated[
        list[str] | None, Query(description="Only these jobs. Repeat the parameter for each.")
    ] = None,
    limit: Limit = 100,
) -> Reply[Notices]:
    """List the open incidents, approvals, anomalies and recommendations of jobs.

    `limit` applies to each kind. Recommendations come from the latest finished analysis. With up
    to 250,000 runs in the history, this request starts one in the background once an hour.
    """
    services = services_of(request)
    only = {await find_job_id(services, ref, namespace) for ref in job_id or ()}
    notices = await run_in_threadpool(_notices, services, namespace, only, limit)
    return fetched(request, notices)


def _notices(services: Services, namespace: str | None, only: set[str], limit: int) -> Notices:
    notices: list[Notice] = []
    total: Counter[str] = Counter()
    for kind, identity, job_id, text, since_us in _entries(services, namespace):
        job = None if only and job_id not in only else services.view.job(job_id)
        if job is None or namespace not in (None, job.namespace):
            continue
        total[kind] += 1
        if total[kind] <= limit:
            notices.append(
                {
                    "kind": kind,
                    "id": identity,
                    "job_id": job.id,
                    "job": f"{job.namespace}/{job.name}",
                    "text": text,
                    "since": rfc3339(since_us),
                }
            )
    return {"notices": notices, "total": total}


def _entries(services: Services, namespace: str | None) -> Iterator[_Entry]:
    # The most urgent kinds come first: incidents, approvals, reviews, anomalies, recommendations.
    view = services.view
    for incident in reversed(view.incidents()):
        for job_id in (incident.affected or incident.jobs) if incident.is_open else ():
            if not incident.recovered_us(job_id):
                yield "incident", incident.id, job_id, incident.title, incident.opened_us
    runs = {run.id: run for run in map(view.execution, view.flows()) if run}
    for job in filter(None, map(view.job, dict.fromkeys(run.job_id for run in runs.values()))):
        for run, step, message in view.pending_approvals(job):
            since_us = runs[run].requested_us if run in runs else None
            yield "approval", run, job.id, message or f"The step {step} needs approval", since_us
    for job in view.jobs():
        if job.needs_review:
            yield "review", job.id, job.id, f"Version {job.version} needs approval", job.updated_at
    # Anomalies are ordered by their harm, and then by how long they have lasted.
    longest = sorted(view.findings(), key=lambda finding: finding.first_us - finding.last_us)
    for finding in sorted(longest, key=lambda finding: HARMS.index(harm(finding))):
        if finding.state is FindingState.OPEN and not finding.is_single_slow_run:
            yield "anomaly", finding.id, finding.job_id, finding.evidence, finding.first_us
    for row in rank(services, namespace, wait=False).recommendations:
        yield "recommendation", row["part"], row["job_id"], row["title"], None
