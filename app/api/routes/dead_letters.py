"""Dead letters: runs that failed for good, and sending them again."""

from __future__ import annotations

from collections import defaultdict
from typing import Annotated

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import read_object
from app.api.deps import Key, Limit, actor_of, confirm_read, instant, services_of
from app.api.problems import Refusal, answer, fetched, not_found
from app.api.routes.executions import catch_up
from app.api.routing import ApiRouter, needs
from app.api.schemas.dead_letters import DeadLetters, RedriveRequest, Redrives
from app.api.schemas.dead_letters import Redrive as RedriveShape
from app.api.schemas.envelope import Envelope, documents, takes
from app.gate.refused import values_not_stored
from app.services import Services
from app.workbench.dead_letters import Letter, find_letters, within_a_week
from engine.core.clock import rfc3339
from engine.core.errors import Problem
from engine.core.ids import redrive_id
from engine.model.inputs import lacks_values
from engine.model.job import Document
from engine.model.redrive import Redrive
from engine.model.redrive_document import MINUTE_US, Chosen, parse_redrive, redrive_document

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["executions"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/dead-letters", responses=documents(200, Envelope[DeadLetters], 400))
async def list_dead_letters(
    request: Request,
    target: Annotated[str, Query(description="Host and port, or a connection.")] = "",
    namespace: str = "",
    job: Annotated[str, Query(description="An id, or namespace/name.")] = "",
    since: Annotated[str, Query(description="RFC 3339; ended since then. A week ago.")] = "",
    until: Annotated[str, Query(description="RFC 3339; ended before then.")] = "",
    recovered: Annotated[
        bool | None, Query(description="Only those whose jobs have gone well since, or have not.")
    ] = None,
    limit: Limit = 100,
) -> Response:
    """List runs that failed for good and were not run again, the newest first, and by target."""
    services = services_of(request)
    wanted = Chosen(
        since_us=instant(since, "since") if since else None,
        until_us=instant(until, "until") if until else None,
        target=target,
        namespace=namespace,
        job=job,
        recovered=recovered,
    )
    chosen = within_a_week(wanted, services.clock.now_us())
    letters, more = await _find(services, chosen)
    found = {
        "targets": _by_target(letters),
        "dead_letters": [_shown(letter) for letter in letters[:limit]],
        "total": len(letters),
        "more": more,
        "since": rfc3339(chosen.since_us),
    }
    return fetched(request, found)


@router.post(
    "/redrives",
    status_code=202,
    responses=documents(202, Envelope[RedriveShape], 400, 404, 409, 503)
    | documents(200, Envelope[RedriveShape]),
    openapi_extra=takes(RedriveRequest),
)
@needs("execution:replay")
async def start_redrive(request: Request, key: Key, dry_run: bool = False) -> Response:
    """Send dead letters again, so many a minute; with `dry_run` only say how many and how long."""
    services, actor = services_of(request), actor_of(request)
    wanted = parse_redrive(await read_object(request))
    identity = redrive_id(key)
    known = [one for one in services.view.redrives() if one.id == identity]
    if known and not dry_run:  # the same request once more
        return answer(redrive_document(known[0]), 202)
    letters, _ = await _find(services, within_a_week(wanted.chosen, services.clock.now_us()))
    if not letters:
        reason = "no run that failed is left of these"
        raise Refusal(
            "NOT_FOUND", reason, [Problem("executions", reason, "GET /api/v1/dead-letters")]
        )
    found = letters
    letters = [letter for letter in found if not lacks_values(letter.job.spec, letter.run.trigger)]
    if not letters:
        raise values_not_stored(found[0].job)
    left_out = len(found) - len(letters)
    warning = f"{left_out:,} left out, as they need inputs or an event" if left_out else ""
    redrive = Redrive(
        id="" if dry_run else identity,
        # The oldest first, as they were meant.
        runs=tuple((letter.run.id, letter.job.id) for letter in reversed(letters)),
        namespaces=tuple(sorted({letter.job.namespace for letter in letters})),
        total=len(letters),
        every_us=MINUTE_US // wanted.per_minute,
        note="; ".join(filter(None, (wanted.note, warning))),
        by=actor,
    )
    if dry_run:
        return answer(redrive_document(redrive))
    await services.gate.redrives.start(redrive, actor=actor, request_id=key)
    return answer(redrive_document(_known(services, identity)), 202)


@router.get("/redrives", responses=documents(200, Envelope[Redrives]))
async def list_redrives(request: Request) -> Response:
    """List redrives, the newest first."""
    found = [redrive_document(one) for one in reversed(services_of(request).view.redrives())]
    return fetched(request, {"redrives": found, "total": len(found)})


@router.delete("/redrives/{identity}", responses=documents(200, Envelope[RedriveShape], 404, 503))
@needs("execution:replay")
async def cancel_redrive(request: Request, identity: str, key: Key) -> Response:
    """Begin no more of a redrive; what was begun goes on."""
    services = services_of(request)
    _known(services, identity)
    await services.gate.redrives.cancel(identity, actor=actor_of(request), request_id=key)
    return answer(redrive_document(_known(services, identity)))


async def _find(services: Services, chosen: Chosen) -> tuple[list[Letter], bool]:
    """What is meant, with what ended a moment ago."""
    await catch_up(services)
    return await run_in_threadpool(find_letters, services.history, services.view, chosen)


def _known(services: Services, identity: str) -> Redrive:
    for redrive in services.view.redrives():
        if redrive.id == identity:
            return redrive
    raise not_found("redrive", identity, "an id of GET /api/v1/redrives")


def _by_target(letters: list[Letter]) -> list[Document]:
    """The targets, that with the most letters first."""
    found: defaultdict[str, list[Letter]] = defaultdict(list)
    for letter in letters:
        found[letter.target].append(letter)
    return [
        {
            "target": target,
            "runs": len(theirs),
            "jobs": len({letter.job.id for letter in theirs}),
            "first": rfc3339(theirs[-1].run.completed_us),
            "last": rfc3339(theirs[0].run.completed_us),
            "error": theirs[0].run.error,
        }
        for target, theirs in sorted(found.items(), key=lambda one: -len(one[1]))
    ]


def _shown(letter: Letter) -> Document:
    run, job = letter.run, letter.job
    return {
        "execution_id": run.id,
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "target": letter.target,
        "status": run.status,
        "error": run.error,
        "status_code": run.status_code,
        "attempts": run.attempts,
        "trigger": run.trigger,
        "scheduled_time": rfc3339(run.scheduled_us),
        "completed_at": rfc3339(run.completed_us),
        "recovered": letter.is_recovered,
    }
