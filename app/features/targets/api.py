"""REST routes for the health, waiting runs and circuit breakers of targets."""

from __future__ import annotations

import difflib
from typing import Annotated, Literal

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, not_found
from app.api.routing import ApiRouter, needs
from app.features.targets.schemas import Switched, SwitchRequest, TargetsUse, TargetUse
from app.features.targets.status import SPAN_US, jobs_by_target, target_in_use, targets_in_use
from app.features.targets.writes import TargetWrites
from app.node.services import Services
from app.writes.refused import Refused
from engine.core.clock import rfc3339
from engine.core.errors import Problem
from engine.dispatch.target_names import normalize_target_name
from engine.history.queries.calls import calls_of_jobs

router = ApiRouter(
    prefix="/api/v1/targets/-",
    needs="execution:read",
    tags=["targets"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/usage", responses=errors(404))
async def use_of_targets(
    request: Request,
    target: Annotated[
        str, Query(description="Show only this target, with all of the jobs that call it.")
    ] = "",
    namespace: Annotated[
        str, Query(description="Show only the targets that a job in this namespace calls.")
    ] = "",
) -> Reply[TargetsUse]:
    """Show the health and number of waiting runs of each recently called target."""
    services = services_of(request)
    targets = await run_in_threadpool(_target_usage, services, target)
    if namespace:
        called = await run_in_threadpool(_targets_of_namespace, services, namespace)
        targets = [usage for usage in targets if usage["target"] in called]
    return fetched(request, {"targets": targets, "total": len(targets)})


@router.post(
    "/{action}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(SwitchRequest),
)
@needs("target:update", everywhere=True)
async def switch_target(
    request: Request, action: Literal["open", "close"], key: Key
) -> Reply[Switched]:
    """Open or close a target's circuit breaker manually, for a limited time.

    While it is open, runs for the target wait. While it is closed, all runs are sent even if they
    fail.
    """
    services, document = services_of(request), await read_object(request)
    name = document.get("target")
    if isinstance(name, str) and name:
        name = normalize_target_name(name)
        jobs = await run_in_threadpool(_require_jobs_of_target, services, name)
        job = services.view.job(jobs[0])
        if job is not None and job.spec.labels:
            reason = "workers claim these runs themselves"
            problem = Problem("target", reason, "pause the jobs, or stop the workers")
            raise Refused(
                "CONFLICT", f"{name} is not called by the cluster's nodes: {reason}", (problem,)
            )
    switch = await services.gate.writer(TargetWrites).switch(
        document, is_open=action == "open", actor=actor_of(request), request_id=key
    )
    return answer(
        {
            "target": switch.target,
            "state": "open" if switch.is_open else "closed",
            "reason": switch.reason,
            "by": switch.by,
            "until": rfc3339(switch.until_us),
        }
    )


def _target_usage(services: Services, target: str) -> list[TargetUse]:
    """Return the usage of all targets, or of one target with all of its jobs."""
    calls = calls_of_jobs(services.history, services.clock.now_us() - SPAN_US)
    target = normalize_target_name(target)
    if not target:
        return targets_in_use(services.view, calls)
    return [target_in_use(services.view, calls, target, _require_jobs_of_target(services, target))]


def _targets_of_namespace(services: Services, namespace: str) -> set[str]:
    return {
        target
        for target, jobs in jobs_by_target(services.view).items()
        if any(job.startswith(f"{namespace}/") for job in jobs)
    }


def _require_jobs_of_target(services: Services, target: str) -> list[str]:
    """Return the jobs that call a target, raising NOT_FOUND if there are none."""
    by_target = jobs_by_target(services.view)
    if target in by_target:
        return by_target[target]
    near = difflib.get_close_matches(target, by_target, n=1)
    hint = f"perhaps {near[0]}" if near else "use a name from GET /api/v1/targets/-/usage"
    raise not_found("target", target, hint)
