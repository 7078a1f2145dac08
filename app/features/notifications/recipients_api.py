"""The route that lists the channels which are notified when a job fails."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.requests import Request

from app.api.deps import confirm_read, node_services, services_of
from app.api.envelope import ResponseModel, errors
from app.api.job_lookup import find_job
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.notifications.routing import Router
from app.features.notifications.rules import rules_of
from engine.model.incident import AlertKind

router = ApiRouter(
    prefix="/api/v1/rules/-",
    needs="job:read",
    tags=["notifications"],
    dependencies=[Depends(confirm_read)],
)


class Recipient(ResponseModel):
    """A channel that is notified when a job fails."""

    channel: str
    """The channel, as namespace/name."""
    after: int
    """The number of consecutive failures after which it is notified."""


class Recipients(ResponseModel):
    """The channels that are notified when a job fails."""

    recipients: list[Recipient]
    hidden: int
    """The number of further channels, which the caller may not read."""


@router.get("/recipients", responses=errors(400, 404))
async def list_recipients(
    request: Request,
    job: Annotated[str, Query(description="The job, by ID or as namespace/name.")],
) -> Reply[Recipients]:
    """List the channels that alert rules notify when a job fails.

    An on-call schedule counts as the channel that is on call now. Quiet hours and escalations are
    not considered.
    """
    services = services_of(request)
    stored = find_job(services, job)
    # Rules that the caller may not read also decide who is notified.
    view = node_services(request).view
    routes = Router(view, rules_of(view), services.clock.now_us()).routes(stored, AlertKind.FAILED)
    thresholds: dict[str, int] = {}
    for rule, key in routes:
        if (channel := view.resource(key)) and view.is_active(channel):
            thresholds[key] = min(rule.after, thresholds.get(key, rule.after))
    recipients: list[Recipient] = [
        {"channel": key.partition("/")[2], "after": after}
        for key, after in sorted(thresholds.items())
        if services.view.resource(key)
    ]
    return fetched(request, {"recipients": recipients, "hidden": len(thresholds) - len(recipients)})
