"""Routes that list dead letters (permanently failed runs) and redrive them."""

from __future__ import annotations

from collections import defaultdict
from typing import Annotated, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, Limit, actor_of, confirm_read, instant, services_of
from app.api.envelope import Envelope, documents, errors, json_body
from app.api.job_lookup import find_job_id
from app.api.problems import Refusal, Reply, answer, fetched, not_found
from app.api.routing import ApiRouter, needs
from app.features.dead_letters.schemas import DeadLetter, DeadLetters, DeadTarget, Redrives
from app.features.dead_letters.schemas import Redrive as RedriveShape
from app.features.dead_letters.selection import (
    DeadLetterEntry,
    default_to_last_week,
    find_dead_letters,
    plan_redrive,
)
from app.features.executions.queries import catch_up
from app.node.services import Services
from engine.core.clock import MINUTE_US, rfc3339
from engine.core.errors import Problem
from engine.core.ids import redrive_id
from engine.model.runs.redrive import Redrive
from engine.model.runs.redrive_document import (
    DeadLetterSelection,
    RedriveRequest,
    parse_redrive,
    redrive_document,
)
from engine.state.messages.redrives import CancelRedrive, StartRedrive

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["executions"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/dead-letters", responses=errors(400, 404))
async def list_dead_letters(
    request: Request,
    target: Annotated[
        str, Query(description="Only runs with this target: a host and port, or a connection.")
    ] = "",
    namespace: str = "",
    job: Annotated[
        str, Query(description="Only runs of this job, given by ID or namespace/name.")
    ] = "",
    since: Annotated[
        str,
        Query(description="Only runs that ended since this time (RFC 3339). Default: a week ago."),
    ] = "",
    until: Annotated[
        str, Query(description="Only runs that ended before this time (RFC 3339).")
    ] = "",
    recovered: Annotated[
        bool | None,
        Query(
            description=(
                "If true, only runs whose job has succeeded since. If false, only the others."
            )
        ),
    ] = None,
    limit: Limit = 100,
) -> Reply[DeadLetters]:
    """List permanently failed runs that were not rerun, newest first, with totals by target."""
    services = services_of(request)
    selection = DeadLetterSelection(
        since_us=instant(since, "since") if since else None,
        until_us=instant(until, "until") if until else None,
        target=target,
        namespace=namespace,
        job=job,
        recovered=recovered,
    )
    chosen = default_to_last_week(selection, services.clock.now_us())
    letters, has_more = await _find_dead_letters(services, chosen)
    result: DeadLetters = {
        "targets": _summarize_by_target(letters),
        "dead_letters": [_dead_letter_document(letter) for letter in letters[:limit]],
        "total": len(letters),
        "more": has_more,
        "since": rfc3339(chosen.since_us),
    }
    return fetched(request, result)


@router.post(
    "/redrives",
    status_code=202,
    responses=documents(202, Envelope[RedriveShape], 400, 404, 409, 503)
    | documents(200, Envelope[RedriveShape]),
    openapi_extra=json_body(RedriveRequest),
)
@needs("execution:replay")
async def start_redrive(request: Request, key: Key, dry_run: bool = False) -> Reply[RedriveShape]:
    """Start a redrive, which reruns dead letters at a limited rate per minute.

    With `dry_run`, only report how many runs there are and how long they would take.
    """
    services, actor = services_of(request), actor_of(request)
    options = parse_redrive(await read_object(request))
    identity = redrive_id(key)
    existing = [candidate for candidate in services.view.redrives() if candidate.id == identity]
    if existing and not dry_run:  # a repeated request
        return answer(_describe_redrive(existing[0]), 202)
    letters, _ = await _find_dead_letters(
        services, default_to_last_week(options.chosen, services.clock.now_us())
    )
    if not letters:
        reason = "no dead letters match the selection"
        raise Refusal(
            "NOT_FOUND", reason, [Problem("executions", reason, "GET /api/v1/dead-letters")]
        )
    redrive = await run_in_threadpool(
        plan_redrive,
        services.history,
        letters,
        Redrive(
            id="" if dry_run else identity,
            runs=(),
            namespaces=(),
            total=0,
            every_us=MINUTE_US // options.per_minute,
            note=options.note,
            by=actor,
        ),
    )
    if dry_run:
        return answer(_describe_redrive(redrive))
    await services.gate.proposer.propose(StartRedrive(redrive=redrive), actor, key)
    return answer(_describe_redrive(_find_redrive(services, identity)), 202)


@router.get("/redrives")
async def list_redrives(request: Request) -> Reply[Redrives]:
    """List redrives, newest first."""
    redrives = [
        _describe_redrive(redrive) for redrive in reversed(services_of(request).view.redrives())
    ]
    return fetched(request, {"redrives": redrives, "total": len(redrives)})


@router.delete("/redrives/{identity}", responses=errors(404, 503))
@needs("execution:replay")
async def cancel_redrive(request: Request, identity: str, key: Key) -> Reply[RedriveShape]:
    """Cancel a redrive. No more runs are started, and runs in progress continue."""
    services = services_of(request)
    _find_redrive(services, identity)
    await services.gate.proposer.propose(CancelRedrive(id=identity), actor_of(request), key)
    return answer(_describe_redrive(_find_redrive(services, identity)))


async def _find_dead_letters(
    services: Services, chosen: DeadLetterSelection
) -> tuple[list[DeadLetterEntry], bool]:
    """Find the matching dead letters, including runs that ended a moment ago."""
    if chosen.job:
        chosen = chosen._replace(job=await find_job_id(services, chosen.job, chosen.namespace))
    await catch_up(services)
    return await run_in_threadpool(find_dead_letters, services.history, services.view, chosen)


def _describe_redrive(redrive: Redrive) -> RedriveShape:
    return cast("RedriveShape", redrive_document(redrive))


def _find_redrive(services: Services, identity: str) -> Redrive:
    for redrive in services.view.redrives():
        if redrive.id == identity:
            return redrive
    raise not_found("redrive", identity, "use an id listed by GET /api/v1/redrives")


def _summarize_by_target(letters: list[DeadLetterEntry]) -> list[DeadTarget]:
    """Summarize dead letters by target, starting with the target that has the most."""
    groups: defaultdict[str, list[DeadLetterEntry]] = defaultdict(list)
    for letter in letters:
        groups[letter.target].append(letter)
    return [
        {
            "target": target,
            "runs": len(group),
            "jobs": len({letter.job.id for letter in group}),
            "first": rfc3339(group[-1].run.completed_us),
            "last": rfc3339(group[0].run.completed_us),
            "error": group[0].run.error,
            "cause_line": group[0].run.cause_line,
        }
        for target, group in sorted(groups.items(), key=lambda item: -len(item[1]))
    ]


def _dead_letter_document(letter: DeadLetterEntry) -> DeadLetter:
    run, job = letter.run, letter.job
    return {
        "execution_id": run.id,
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "target": letter.target,
        "status": "unknown" if run.status == "unknown" else "failed",
        "error": run.error,
        "cause_line": run.cause_line,
        "status_code": run.status_code,
        "attempts": run.attempts,
        "trigger": run.trigger,
        "scheduled_time": rfc3339(run.scheduled_us),
        "completed_at": rfc3339(run.completed_us),
        "recovered": letter.is_recovered,
    }
