"""The route that starts a trial of another time for a job. The canary routes follow and end it."""

from __future__ import annotations

from fastapi import Depends
from msgspec import structs
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_model
from app.api.deps import IfVersion, Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, optional_body
from app.api.job_lookup import find_job
from app.api.problems import Refusal, Reply, answer, invalid
from app.api.routing import ApiRouter, needs
from app.features.advice.outcomes import predicted_saving
from app.features.advice.ranking import advice_for, allowed_moves
from app.features.advice.schemas import TrialRequest
from app.features.canaries.trials import move_obstacle, start_delay_us
from app.features.jobs.documents import job_model
from app.features.jobs.schemas import Job as JobShape
from app.node.services import Services
from app.writes.followed_jobs import followed_file
from app.writes.followers import allows_trial
from app.writes.job_checks import repository_of
from engine.core.clock import DAY_US, MINUTE_US
from engine.model.jobs.canary import CanaryRule, TimeTrial, TrialClaim
from engine.model.jobs.job import Job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.origin import OriginKind, VersionOrigin
from engine.model.kinds.rule import is_within, span_of
from engine.timing.interval import shortest_interval
from engine.timing.local_days import wall_at
from engine.timing.moves import Move, find_move
from engine.timing.zones import find_zone

router = ApiRouter(
    prefix="/api/v1/jobs",
    needs="execution:read",
    tags=["recommendations"],
    dependencies=[Depends(confirm_read)],
)


@router.post(
    "/{ref:jobref}/recommendations/trial",
    status_code=201,
    responses=errors(400, 404, 409, 503),
    openapi_extra=optional_body(TrialRequest),
)
@needs("job:update")
async def start_trial(
    request: Request, ref: str, key: Key, if_version: IfVersion
) -> Reply[JobShape]:
    """Try another time for half of a job's runs, then keep it if it is better or undo it.

    A trial is a canary. Follow it, or end it early, under `/api/v1/jobs/{ref}/canary`.
    """
    services = services_of(request)
    wanted = await read_model(request, TrialRequest)
    job = find_job(services, ref)
    if services.gate.proposer.earlier_result(key) is not None:
        return answer(job_model(services, job), 201)
    schedule, move, origin, claim = await run_in_threadpool(
        _plan, services, job, wanted.schedule, wanted.hours
    )
    trial = TimeTrial(is_later=move.is_later, period_us=shortest_interval(move.old) or DAY_US)
    changed = await services.gate.jobs.update(
        job.id,
        job_document(job) | {"schedule": schedule},
        actor=actor_of(request),
        request_id=key,
        if_version=job.version if if_version is None else if_version,
        origin=origin,
        said={"schedule": schedule},
        canary=CanaryRule(
            steps=(50,),
            good_runs=wanted.runs,
            trial=trial,
            claim=claim,
        ),
        is_move=True,
    )
    return answer(job_model(services, changed), 201)


def _plan(
    services: Services, job: Job, schedule: str, hours: str
) -> tuple[str, Move, VersionOrigin, TrialClaim | None]:
    """Return the schedule to try, the move to it, the version's origin and the claim to test."""
    if reason := _why_no_trial(services, job):
        raise Refusal("CONFLICT", f"{job.name} cannot have a trial: {reason}")
    try:
        span = span_of(hours) if hours else (0, 24 * 60)
    except ValueError:
        raise invalid("hours", f"{hours!r} is not a span of the day", "write 01:00-06:00") from None
    advice, now_us = advice_for(services, job), services.clock.now_us()
    row, result = advice.find("schedule"), advice.result
    moves = list(allowed_moves(services, job, result)) if row and result else []
    options = {move.schedule: move for move in moves}
    zone = find_zone(job.spec.timezone)
    # Without a schedule, the first recommended one that fits into the hours is tried.
    for text in [schedule] if schedule else options:
        spec = structs.replace(job.spec, schedule=text)
        slow_us = result.slow_us if result else 0
        if obstacle := move_obstacle(services.context.view, job, spec, slow_us, now_us):
            raise Refusal("CONFLICT", f"{job.name} cannot try {text}: {obstacle}")
        move = find_move(job.spec.timing, spec.timing, job.id, now_us)
        assert move is not None
        moved = [new for old, new in move.pairs(now_us) or () if new != old]
        # Both the fire time and the delayed start must be within the hours.
        times = [at + delay_us for at in moved for delay_us in (0, start_delay_us(spec))]
        if all(is_within(wall_at(zone, at) // MINUTE_US % (24 * 60), span) for at in times):
            if row and (option := options.get(text)):
                saving = predicted_saving([row])
                origin = VersionOrigin(kind=OriginKind.TRIAL, note=option.title, saving=saving)
                return text, move, origin, option.claim
            # The user chose a schedule of their own, for which nothing was predicted.
            return text, move, VersionOrigin(kind=OriginKind.TRIAL, note=text), None
    if schedule or options:
        raise invalid("hours", f"no time to try is within {hours}", "allow other hours")
    raise invalid("schedule", "no other time is recommended for this job", "give a schedule to try")


def _why_no_trial(services: Services, job: Job) -> str:
    if services.view.canary(job.id):
        return "a canary or trial is already in progress; promote it or roll it back first"
    if not job.enabled:
        return "it is disabled; enable it first"
    if repository_of(services.context.view, job):
        return "it is managed in Git; change its schedule there"
    if crontab := followed_file(services.context.view, job):
        return f"it follows its line in {crontab}; change its schedule there"
    if not allows_trial(services.context.view, job):
        return "it has covers, or is in a chain that shares one schedule; edit its schedule instead"
    is_shared = job.spec.runs_elsewhere or job.spec.region_config
    return "this cluster alone does not decide when it runs" if is_shared else ""
