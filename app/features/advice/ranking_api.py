"""The route that lists the recommendations of all jobs, ranked by their gain."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.advice.outcomes import applied
from app.features.advice.ranking import rank
from app.features.advice.schemas import RankedRecommendations
from app.features.executions.queries import catch_up

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["recommendations"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/recommendations")
async def list_recommendations(
    request: Request,
    namespace: Annotated[str | None, Query(description="Only jobs in this namespace.")] = None,
    all_parts: Annotated[
        bool, Query(description="Also list the parts timeout, overlap and version.")
    ] = False,
) -> Reply[RankedRecommendations]:
    """List recommendations across jobs, the largest gain first.

    The analysis runs in the background, and is reused for up to five minutes.
    """
    services = services_of(request)
    await catch_up(services)
    ranking = await run_in_threadpool(rank, services, namespace, all_parts=all_parts)
    return fetched(
        request,
        {
            "recommendations": ranking.recommendations,
            "dismissed": ranking.dismissed,
            "analyzed": ranking.analyzed,
            "truncated": ranking.truncated,
            "failed": ranking.failed,
            "applied": await run_in_threadpool(applied, services, namespace),
            "trials": [
                job.id
                for job_id, canary in services.view.canaries().items()
                if canary.rule.trial
                and (job := services.view.job(job_id)) is not None
                and namespace in (None, job.namespace)
            ],
        },
    )
