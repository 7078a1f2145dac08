"""Routes that preview, start, follow and cancel repairs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final, cast

from fastapi import Depends
from msgspec import UNSET
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_model
from app.api.deps import Key, actor_of, confirm_read, node_services, services_of
from app.api.envelope import Envelope, documents, errors, json_body
from app.api.job_lookup import find_job
from app.api.problems import Refusal, Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.work import schemas
from app.features.work.candidates import Selection
from app.features.work.documents import (
    repair_document,
    repair_summary,
    work_identity,
)
from app.features.work.planning import RepairPlan, RepairPlanner
from app.features.work.selection import requested_spans, why_no_work
from app.node.services import Services
from app.writes.policies import add_warning
from app.writes.refused import forbidden
from app.writes.run_previews import previewed_inputs
from engine.core.clock import MINUTE_US
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant, JobId, repair_id
from engine.guard.caller import Caller
from engine.guard.need import Need, needs_on_job
from engine.guard.policy.runs import describe_hold
from engine.model.jobs.job import Job
from engine.model.runs.repair import Action, Pace, Repair
from engine.model.runs.work import WorkRecord
from engine.model.workflows.workflow import graph_of
from engine.state.job_graph import with_downstream
from engine.state.messages.repairs import CancelRepair, StartRepair
from engine.state.view import View

PREVIEWED_INPUTS_MAX: Final = 200

router = ApiRouter(
    prefix="/api/v1/repairs",
    needs="execution:read",
    tags=["work"],
    dependencies=[Depends(confirm_read)],
)


@router.post(
    "",
    status_code=202,
    responses=documents(202, Envelope[schemas.RepairDetail], 400, 404, 409, 503)
    | documents(200, Envelope[schemas.RepairDetail]),
    openapi_extra=json_body(schemas.RepairRequest),
)
@needs("execution:replay")
async def start_repair(
    request: Request, key: Key, dry_run: bool = False
) -> Reply[schemas.RepairDetail]:
    """Repair work in the order of its dependencies, or mark it as done or as wrong.

    With `dry_run`, or if there is nothing to repair, the response only has the plan.
    """
    services, actor = services_of(request), cast("Caller", actor_of(request))
    body = await read_model(request, schemas.RepairRequest)
    _check_marks(body)
    if not dry_run and (earlier := services.view.repair(repair_id(key))):  # a repeated request
        return answer(repair_document(services.view, earlier), 202)
    now_us = _planning_time(services, body)
    plan = await run_in_threadpool(_plan, services, node_services(request), body, actor, now_us)
    for job in plan.unchecked:
        message = f"{job.name} has too much work to find what is out of date; use --which all"
        add_warning("job", (job.namespace, job.name), "since", message)
    if dry_run:
        for upstream, reused in plan.overwritten.values():
            _warn_about_shared_table(upstream, reused)
    token = f"{now_us}-{plan.digest}"
    if body.plan not in ("", token):
        reason = "the work has changed since the preview, so nothing was started"
        raise Refusal("CONFLICT", reason, [Problem("plan", reason, "preview the repair again")])
    jobs = map(services.view.job, {item.job_id for item in plan.items.values()})
    repair = Repair(
        id="",
        items=plan.items,
        namespaces=tuple(sorted({job.namespace for job in jobs if job})),
        planned_index=plan.index,
        parallel=body.parallel,
        pace=Pace(interval_us=MINUTE_US // body.per_minute) if body.per_minute else UNSET,
        note=body.note or _default_note(plan),
        by=str(actor),
    )
    if dry_run or not repair.namespaces:
        services.gate.proposer.check(StartRepair(repair=repair), actor)
        document = await run_in_threadpool(_preview, node_services(request).view, repair, now_us)
    else:
        command = StartRepair(
            repair=replace(repair, id=repair_id(key)), known=tuple(plan.known.values())
        )
        await services.gate.proposer.propose(command, actor, key)
        document = _find(services, repair_id(key))
    for item in document["items"]:
        item["may_ignore_date"] = item["work"] in plan.undated
        item["is_out_of_date"] = item["work"] in plan.out_of_date
    document["plan"] = token
    document["left_out"] = [
        {
            **work_identity(
                services.view, work.key, work.job_id, work.fire_us, original_us=work.original_us
            ),
            "code": code,
            "reason": reason,
        }
        for work, code, reason in plan.left_out
    ]
    return answer(document, 202 if document["id"] else 200)


@router.get("")
async def list_repairs(request: Request) -> Reply[schemas.RepairList]:
    """List the running and recent repairs, newest first."""
    view = services_of(request).view
    repairs = [repair_summary(view, repair) for repair in reversed(view.repairs())]
    return fetched(request, {"repairs": repairs, "total": len(repairs)})


@router.get("/{identity}", responses=errors(404))
async def read_repair(request: Request, identity: str) -> Reply[schemas.RepairDetail]:
    """Show the progress of a repair."""
    return fetched(request, _find(services_of(request), identity))


@router.delete("/{identity}", responses=errors(404, 503))
@needs("execution:replay")
async def cancel_repair(request: Request, identity: str, key: Key) -> Reply[schemas.RepairDetail]:
    """Cancel a repair. No more runs are started, and runs in progress continue."""
    services = services_of(request)
    visible, whole = _find(services, identity), node_services(request).view.repair(identity)
    if whole and len(whole.items) > visible["total"]:
        reason = "the repair also has work of other namespaces; ask an administrator to cancel it"
        raise Refusal("FORBIDDEN", reason)
    await services.gate.proposer.propose(CancelRepair(id=identity), actor_of(request), key)
    return answer(_find(services, identity))


def _find(services: Services, identity: str) -> schemas.RepairDetail:
    if (repair := services.view.repair(identity)) is None:
        raise not_found("repair", identity, "use an ID from chronosctl run repair list")
    return repair_document(services.view, repair)


def _warn_about_shared_table(upstream: Job, work: WorkRecord) -> None:
    day = upstream.dates.date_of(work.fire_us, work.original_us)
    message = (
        f"{upstream.name} is not repeated for {day}, and has run for a later time since; if it "
        "passes its data through one table or file, use chronosctl repair "
        f"{upstream.namespace}/{upstream.name} --date {day} --which all --downstream instead"
    )
    add_warning("job", (upstream.namespace, upstream.name), "jobs", message)


def _check_marks(body: schemas.RepairRequest) -> None:
    if body.mark_done and body.mark_wrong:
        raise invalid("mark_wrong", "cannot be combined with mark_done", "use only one of them")
    if (body.mark_done or body.mark_wrong) and not body.note.strip():
        state = "done" if body.mark_done else "wrong"
        raise invalid("note", "is missing", f"say why the work counts as {state}")
    if body.mark_wrong and not (body.selection or "since" in body.model_fields_set):
        raise invalid("since", "is missing", "say which days are wrong")


def _default_note(plan: RepairPlan) -> str:
    """Return the note for work that is marked as done because its job has `latest_only`."""
    is_marking = any(item.action is Action.MARK_DONE for item in plan.items.values())
    return "only the latest day is worth repeating" if is_marking else ""


def _planning_time(services: Services, body: schemas.RepairRequest) -> Instant:
    """Return the time from which a period such as `7d` is counted: now, or that of the preview."""
    now_us, previewed = services.clock.now_us(), body.plan.partition("-")[0]
    if body.plan and not (previewed.isdecimal() and len(previewed) < 19):
        raise invalid("plan", "is not from a preview", "copy it from the response to a dry run")
    return min(now_us, int(previewed)) if body.plan else now_us


def _plan(
    services: Services, node: Services, body: schemas.RepairRequest, actor: Caller, now_us: Instant
) -> RepairPlan:
    spans = requested_spans(services, body, now_us)
    jobs = [*filter(None, map(services.view.job, spans))]
    for job in jobs:
        if need := _missing_permission(actor, job):
            raise forbidden(actor, need)

    def is_permitted(job: Job) -> bool:
        if need := _missing_permission(actor, job):
            message = f"this downstream job is left out, because you lack {need.permission}"
            add_warning("job", (job.namespace, job.name), "downstream", message)
        return need is None

    if body.downstream:
        jobs = with_downstream(services.view, jobs, is_permitted)
        _warn_about_hidden_dependents(services.view, node.view, jobs)
    _check_options(body, jobs)
    selection = Selection(spans, _excluded(services, body, jobs))
    lost_files = node.context.hooks.lost_files()
    planner = RepairPlanner(node.view, node.history, node.queries, body, actor, now_us, lost_files)
    plan = planner.plan(jobs, selection)
    if body.needs_work and body.selection and not (plan.items or plan.left_out):
        cell = body.selection[0]
        job = find_job(services, cell.job, body.namespace or None)
        raise InvalidDocument([why_no_work(services.view, job, cell.at, now_us)])
    return plan


def _warn_about_hidden_dependents(visible: View, whole: View, jobs: Sequence[Job]) -> None:
    for job in jobs:
        if any(visible.job(user.id) is None for user in whole.waited_for_by(job.id)):
            message = (
                f"{job.name} has dependents in another namespace; they and the jobs after them "
                "are not part of this repair"
            )
            add_warning("job", (job.namespace, job.name), "downstream", message)


def _excluded(services: Services, body: schemas.RepairRequest, jobs: Sequence[Job]) -> set[JobId]:
    """Return the jobs to pass over. A bare name means one of the repair's jobs."""
    excluded = set()
    for name in body.exclude:
        matches = {
            job.id for job in jobs if name in (job.id, job.name, f"{job.namespace}/{job.name}")
        }
        if not matches:
            known = find_job(services, name, body.namespace or None)
            raise invalid("exclude", f"{known.name} is not part of this repair", "remove it")
        excluded |= matches
    return excluded


def _check_options(body: schemas.RepairRequest, jobs: Sequence[Job]) -> None:
    if body.from_steps:
        steps = {step for job in jobs if job.spec.is_workflow for step in graph_of(job).nodes}
        if unknown := [step for step in body.from_steps if step not in steps]:
            hint = f"one of {', '.join(sorted(steps))}" if steps else "it applies only to workflows"
            raise invalid("from_steps", f"no selected job has the step {unknown[0]}", hint)
    for job in jobs if body.newest_first else ():
        if job.spec.dependencies and job.spec.dependencies.wait_for_previous:
            reason = f"each day of {job.name} needs the previous one"
            raise invalid("newest_first", reason, "repair that job oldest first")


def _missing_permission(actor: Caller, job: Job) -> Need | None:
    required = (*needs_on_job("execution:read", job), *needs_on_job("execution:replay", job))
    return next((need for need in required if not actor.access.permits(need)), None)


def _preview(view: View, repair: Repair, now_us: Instant) -> schemas.RepairDetail:
    """Describe a planned repair, with the inputs of its first runs and what would hold them."""
    document = repair_document(view, repair)
    for shown, item in zip(
        document["items"][:PREVIEWED_INPUTS_MAX], repair.items.values(), strict=False
    ):
        if (job := view.job(item.job_id)) and item.context and not item.action.is_mark:
            shown["inputs"] = previewed_inputs(view, job, item.context)
            # Each item shows one remark, the most important first.
            if hold := view.held_at(job, now_us):
                shown["reason"] = f"will wait: {describe_hold(hold)}"
            elif not job.enabled and job.spec.has_schedule and item.context.cause.has_fire_time:
                shown["reason"] = "runs although the job is disabled"
            elif item.checkpoint and item.checkpoint.steps:
                reused = f"reuses {', '.join(item.checkpoint.steps)}"
                shown["reason"] = "; ".join(filter(None, (reused, item.reason)))
    return document
