"""The route that lists the recommendations of all jobs, ranked by their gain."""

from __future__ import annotations

from itertools import islice
from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.advice.documents import COMMENT_PREFIX
from app.features.advice.ranking import Ranker
from app.features.advice.schemas import AppliedRecommendation, RankedRecommendations
from app.features.executions.queries import catch_up
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.history.queries.job_patterns import versions_with_comment

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["recommendations"],
    dependencies=[Depends(confirm_read)],
)

APPLIED_MAX: Final = 25


@router.get("/recommendations")
async def list_recommendations(
    request: Request,
    namespace: Annotated[str | None, Query(description="Only jobs in this namespace.")] = None,
) -> Reply[RankedRecommendations]:
    """List schedule and retry recommendations across jobs, the largest gain first.

    The runs of the last 90 days are screened, and the 25 most promising jobs are analyzed. The
    analysis of a job version is reused for up to five minutes.
    """
    services = services_of(request)
    await catch_up(services)
    ranking = await run_in_threadpool(services.context.get(Ranker).rank, services, namespace)
    return fetched(
        request,
        {
            "recommendations": ranking.recommendations,
            "analyzed": ranking.analyzed,
            "truncated": ranking.truncated,
            "applied": await run_in_threadpool(_applied, services, namespace),
        },
    )


def _applied(services: Services, namespace: str | None) -> list[AppliedRecommendation]:
    """Return the latest applied recommendations that are still their job's newest version."""
    current = (
        version
        for version in versions_with_comment(services.history, COMMENT_PREFIX)
        if (job := services.view.job(version.job_id)) is not None
        and job.version == version.version
        and namespace in (None, job.namespace)
    )
    return [
        {
            "job_id": version.job_id,
            "job_name": version.job_name,
            "namespace": version.namespace,
            "version": version.version,
            "at": rfc3339(version.at_us),
            "by": version.by,
            "reason": version.comment.removeprefix(COMMENT_PREFIX),
        }
        for version in islice(current, APPLIED_MAX)
    ]
