"""REST routes for pauses, which temporarily stop a set of jobs from running."""

from __future__ import annotations

from typing import cast

from fastapi import Depends
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, pause_response, services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import unknown_job
from app.api.problems import Reply, answer, fetched
from app.api.routing import ApiRouter, needs
from app.features.pauses.schemas import Pause, Pauses
from app.features.pauses.writes import PauseWrites
from app.node.services import Services
from app.writes.refused import Refused
from engine.model.pause import Pause as StoredPause
from engine.model.pause_document import PauseRequest

router = ApiRouter(
    prefix="/api/v1/pauses",
    needs="job:read",
    tags=["pauses"],
    dependencies=[Depends(confirm_read)],
)


@router.get("")
async def list_pauses(request: Request, past: bool = False) -> Reply[Pauses]:
    """List active and planned pauses, newest first.

    Set `past` to include pauses that have ended.
    """
    services = services_of(request)
    pauses = [_pause_model(services, pause) for pause in reversed(services.view.pauses())]
    listed = [pause for pause in pauses if past or pause["state"] != "over"]
    return fetched(request, {"pauses": listed, "total": len(listed)})


@router.post(
    "",
    status_code=201,
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(PauseRequest),
)
@needs("pause:create")
async def pause_jobs(request: Request, key: Key) -> Reply[Pause]:
    """Pause one job, all jobs with a tag, a namespace, or every job.

    The pause starts now or at a later time.
    """
    services = services_of(request)
    document = await read_object(request)
    try:
        pause = await services.gate.writer(PauseWrites).pause(
            document, actor=actor_of(request), request_id=key
        )
    except Refused as error:
        kind, _, ref = str(document.get("scope")).partition(":")
        if error.code == "NOT_FOUND" and kind == "job":
            raise unknown_job(services, ref) from error
        raise
    return answer(_pause_model(services, pause), 201)


@router.delete("/{identity}", responses=errors(404, 503))
@needs("pause:delete")
async def end_pause(request: Request, identity: str, key: Key) -> Reply[Pause]:
    """End a pause, or cancel it if it has not started yet.

    The response shows the pause as it was before this request.
    """
    services = services_of(request)
    ended = await services.gate.writer(PauseWrites).resume(
        identity, actor=actor_of(request), request_id=key
    )
    return answer(_pause_model(services, ended))


def _pause_model(services: Services, pause: StoredPause) -> Pause:
    return cast(Pause, pause_response(services, pause))
