"""The route that says what has changed since a run's job last succeeded."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.envelope import errors
from app.api.problems import Reply, answer
from app.api.routing import ApiRouter
from app.features.changes.comparison import find_changes
from app.features.changes.schemas import RunChanges
from app.features.executions.queries import catch_up

router = ApiRouter(
    prefix="/api/v1/executions",
    tags=["executions"],
    needs="execution:read",
    dependencies=[Depends(confirm_read)],
)


@router.get("/{execution_id}/changes", responses=errors(400, 404))
async def read_run_changes(
    request: Request,
    execution_id: str,
    other: Annotated[
        str, Query(description="Another run of the job, to compare with instead.")
    ] = "",
) -> Reply[RunChanges]:
    """Show what has changed since the last success before a run, and what has not."""
    services = services_of(request)
    await catch_up(services)
    return answer(await find_changes(services, execution_id, other))
