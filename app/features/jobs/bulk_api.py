"""Bulk actions on jobs. A failure on one job does not block the rest.

A bulk action can be undone with one request.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter
from app.features.executions.queries import catch_up
from app.features.jobs.bulk_edits import parse_edit
from app.features.jobs.bulk_schemas import (
    BulkBatch,
    BulkBatches,
    BulkChanged,
    BulkDone,
    BulkRequest,
    BulkSkipped,
)
from app.features.jobs.rescheduling import batch_name, batches_of, undo_moves
from app.features.pauses.writes import PauseWrites
from app.node.services import Services
from app.writes.job_refs import lookup_job
from app.writes.refused import Refused
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument
from engine.core.ids import JobId, sub_request_id
from engine.history.queries.version_origins import versions_by_origin
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.job_references import deletion_order
from engine.model.jobs.origin import COMMENT_MAX, OriginKind, VersionOrigin
from engine.model.pause import Pause, ScopeKind
from engine.model.pause_document import parse_pause

router = ApiRouter(
    prefix="/api/v1/bulk", needs="job:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)

BATCHES_MAX: Final = 10
KIND: Final = "bulk"
INVERSE: Final = {"enable": "disable", "disable": "enable"}
_SET_BY_CHRONOS: Final = ("version", "updated_at", "updated_by", "next_run")
_UNCHANGED: Final = {"replace": "does not contain the text", "resume": "is not paused"}
_EXAMPLE: Final = '{"do": "change", "jobs": ["job_..."], "change": {"timezone": "Europe/Berlin"}}'


@dataclass(frozen=True, slots=True)
class ActionResult:
    """What a bulk action did to one job. `version` is set if the job got a new one."""

    version: int | None = None
    differences: list[Document] = field(default_factory=list)
    pause_id: str = ""


BulkAction = Callable[[Job, str], Awaitable[ActionResult | None]]
"""Applies an action to one job, and returns None if the job is already in that state."""


@router.get("")
async def list_batches(request: Request) -> Reply[BulkBatches]:
    """List the bulk changes that can be undone, newest first."""
    services = services_of(request)
    await catch_up(services)
    noted = await run_in_threadpool(versions_by_origin, services.history, OriginKind.BULK_EDIT)
    batches: list[BulkBatch] = [
        {
            "batch": batch.name,
            "at": rfc3339(batch.at_us),
            "by": batch.by,
            "note": batch.note,
            "changed": batch.moved,
            "undoable": batch.undoable,
        }
        for batch in batches_of(noted, services.view)[:BATCHES_MAX]
    ]
    return fetched(request, {"batches": batches})


@router.post(
    "",
    responses=errors(400, 404, 503),
    openapi_extra=json_body(BulkRequest),
)
async def act_on_many(request: Request, key: Key, dry_run: bool = False) -> Reply[BulkDone]:
    """Apply one action to many jobs. `dry_run` only previews it.

    The actions are change, replace, run, enable, disable, pause, resume, delete and undo.
    """
    services = services_of(request)
    body = await read_object(request)
    for name in body:
        if name not in BulkRequest.model_fields:
            raise invalid(name, "is not a known field", _EXAMPLE)
    do = body.get("do")
    if do == "undo":
        batch, actor = body.get("batch"), actor_of(request)
        return answer(await _undo(services, batch, actor, key, dry_run=dry_run))
    actor, proposer = actor_of(request), services.gate.proposer
    act = _bulk_action(services, body, actor, key, dry_run=dry_run)
    refs, versions = _refs(body.get("jobs")), body.get("versions") or {}
    if not isinstance(versions, dict):
        raise invalid("versions", "is not an object", '{"job_...": 3}')
    if not dry_run:
        await proposer.claim(actor, key)
    is_repeat = not dry_run and proposer.is_closed(key)
    preview = _bulk_action(services, body, actor, key, dry_run=True)
    jobs, skipped = _resolve_jobs(services, refs)
    if skipped and not dry_run:  # catch up, in case another node just created them
        await proposer.barrier()
        jobs, skipped = _resolve_jobs(services, refs)
    changed = await _previously_deleted(services, skipped, key) if do == "delete" else []
    if do == "delete":
        jobs = _in_deletion_order(jobs)
    pause_ids = []
    for ref, job in jobs:
        name, part = f"{job.namespace}/{job.name}", sub_request_id(key, ref)
        is_new = services.view.result_of_request(part) is None
        was_left = is_repeat and is_new
        if is_new and versions.get(job.id, job.version) != job.version:
            skipped.append({"job_id": job.id, "job": name, "reason": "was edited meanwhile"})
            continue
        try:
            result = await (preview if was_left else act)(job, part)
        except (Refused, InvalidDocument) as error:
            skipped.append({"job_id": job.id, "job": name, "reason": str(error)})
            continue
        if result is None:
            reason = _UNCHANGED.get(str(do), "is already in that state")
            skipped.append({"job_id": job.id, "job": name, "reason": reason})
        elif was_left:
            reason = "was skipped when this request was first sent"
            skipped.append({"job_id": job.id, "job": name, "reason": reason})
        else:
            changed.append(
                {
                    "job_id": job.id,
                    "job": name,
                    "version": result.version or job.version,
                    "differences": result.differences,
                }
            )
            pause_ids.append(result.pause_id)
    if not dry_run:
        await proposer.close(actor, key)
    undo = None if dry_run or not changed else _undo_request(str(do), changed, pause_ids, key)
    return answer({"changed": changed, "skipped": skipped, "undo": undo})


def _bulk_action(
    services: Services, body: Document, actor: str, key: str, *, dry_run: bool
) -> BulkAction:
    """Return the function that applies a bulk request's action to one job.

    Raises:
        InvalidDocument: the action is unknown, or its options are missing.
    """
    write_service, do = services.gate, body.get("do")

    async def change(job: Job, request_id: str) -> ActionResult | None:
        if done := write_service.proposer.earlier_result(request_id):
            await catch_up(services)
            versions = done.value - 1, done.value
            differences = await run_in_threadpool(_version_differences, services, job.id, *versions)
            return ActionResult(done.value, differences)
        edit = parse_edit(body)
        before = job_document(job)
        note = str(body.get("note") or edit.summary)[:COMMENT_MAX]
        update = partial(
            write_service.jobs.update,
            job.id,
            edit.apply(before),
            actor=actor,
            request_id=request_id,
            if_version=job.version,
            origin=VersionOrigin(kind=OriginKind.BULK_EDIT, batch=batch_name(key, KIND), note=note),
        )
        edited = await update(dry_run=True)
        if edited.version == job.version:
            return None
        if not dry_run:
            edited = await update()
        return ActionResult(edited.version, _field_differences(before, job_document(edited)))

    async def switch(job: Job, request_id: str) -> ActionResult | None:
        enabled = do == "enable"
        if job.enabled is enabled and not write_service.proposer.earlier_result(request_id):
            return None
        if not dry_run:
            await write_service.jobs.set_enabled(
                job.id, enabled, actor=actor, request_id=request_id
            )
        return ActionResult(
            differences=[{"field": "enabled", "before": not enabled, "after": enabled}]
        )

    async def run(job: Job, request_id: str) -> ActionResult:
        if not dry_run:
            await write_service.executions.trigger(job.id, actor=actor, request_id=request_id)
        return ActionResult()

    async def pause(job: Job, request_id: str) -> ActionResult:
        if dry_run:
            return ActionResult()
        document = {**_pause_options(body), "scope": f"job:{job.id}"}
        created = await write_service.writer(PauseWrites).pause(
            document, actor=actor, request_id=request_id
        )
        return ActionResult(pause_id=created.id)

    async def resume(job: Job, request_id: str) -> ActionResult | None:
        if write_service.proposer.earlier_result(request_id):
            return ActionResult()
        pauses = _own_pauses(services, job, body.get("pauses"))
        for number, ended in enumerate(pauses):
            part = sub_request_id(request_id, ended.id) if number else request_id
            await write_service.writer(PauseWrites).resume(
                ended.id, actor=actor, request_id=part, dry_run=dry_run
            )
        return ActionResult() if pauses else None

    async def delete(job: Job, request_id: str) -> ActionResult:
        if not dry_run:
            await write_service.jobs.delete(job.id, actor=actor, request_id=request_id)
        return ActionResult()

    acts: dict[Any, BulkAction] = {
        "change": change,
        "replace": change,
        "enable": switch,
        "disable": switch,
        "run": run,
        "pause": pause,
        "resume": resume,
        "delete": delete,
    }
    if not isinstance(do, str) or do not in acts:
        raise invalid("do", f"{str(do)[:60]!r} is not a bulk action", "one of " + ", ".join(acts))
    if not isinstance(body.get("pauses"), list | None):
        raise invalid("pauses", "is not a list", '["pau_..."]')
    if acts[do] is change:
        parse_edit(body)
    if do == "pause":
        parse_pause({**_pause_options(body), "scope": "all"}, "", actor, services.clock.now_us())
    return acts[do]


def _own_pauses(services: Services, job: Job, expected: list[str] | None) -> list[Pause]:
    """Return the active pauses of a job.

    Raises:
        Refused: one of them also applies to other jobs, or is not among the `expected` IDs.
    """
    now = services.clock.now_us()
    pauses = [pause for pause in services.view.pauses_for(job) if pause.holds(now)]
    if shared := next((pause for pause in pauses if pause.scope.kind is not ScopeKind.JOB), None):
        raise Refused("CONFLICT", f"is paused together with other jobs; end the pause {shared.id}")
    if expected is not None and any(pause.id not in expected for pause in pauses):
        raise Refused("CONFLICT", "has another pause; see the list of pauses")
    return pauses


def _pause_options(body: Document) -> Document:
    """Return a bulk pause's duration and note. Its scope comes from the list of jobs."""
    options = body.get("pause")
    if options is None:
        return {}
    if not isinstance(options, dict):
        raise invalid("pause", "is not an object", '{"for": "2h", "note": "upgrade"}')
    if "scope" in options:
        raise invalid("pause.scope", "cannot be combined with jobs", "leave it out")
    return options


def _field_differences(before: Document, after: Document) -> list[Document]:
    return [
        {"field": name, "before": before.get(name), "after": after.get(name)}
        for name in dict.fromkeys([*before, *after])
        if name not in _SET_BY_CHRONOS and before.get(name) != after.get(name)
    ]


def _version_differences(
    services: Services, job_id: JobId, first: int, then: int
) -> list[Document]:
    """Return the fields that differ between two recorded versions of a job."""
    before, after = (services.queries.version(job_id, number) for number in (first, then))
    return _field_differences(before["config"], after["config"]) if before and after else []


def _refs(value: object) -> list[Any]:
    if not isinstance(value, list) or not 1 <= len(value) <= limits.BULK_JOBS.maximum:
        raise invalid(
            "jobs",
            "is not a list of jobs",
            f"1 to {limits.BULK_JOBS.maximum} ids or namespace/name",
        )
    return value


def _resolve_jobs(
    services: Services, refs: list[Any]
) -> tuple[list[tuple[str, Job]], list[BulkSkipped]]:
    """Resolve job references to unique (reference, job) pairs, and list the unknown ones."""
    by_id: dict[JobId, tuple[str, Job]] = {}
    skipped: list[BulkSkipped] = []
    for ref in refs:
        job = lookup_job(services.view, ref) if isinstance(ref, str) else None
        if job is None:
            name = str(ref)[:200]
            skipped.append({"job_id": name, "job": name, "reason": "there is no such job"})
        else:
            by_id.setdefault(job.id, (ref, job))
    return list(by_id.values()), skipped


def _in_deletion_order(jobs: list[tuple[str, Job]]) -> list[tuple[str, Job]]:
    """Sort (reference, job) pairs into the order in which the jobs can be deleted."""
    refs = {job.id: ref for ref, job in jobs}
    return [(refs[job.id], job) for job in deletion_order(job for _, job in jobs)]


async def _previously_deleted(
    services: Services, skipped: list[BulkSkipped], key: str
) -> list[BulkChanged]:
    """For a repeated request, move the jobs that it already deleted out of `skipped`."""
    deleted: list[BulkChanged] = []
    for row in list(skipped):
        if done := services.gate.proposer.earlier_result(sub_request_id(key, row["job_id"])):
            await catch_up(services)
            last = (await run_in_threadpool(services.queries.versions, done.value))[0]
            name = f"{last['config']['namespace']}/{last['config']['name']}"
            version = last["version"]
            deleted.append(
                {"job_id": done.value, "job": name, "version": version, "differences": []}
            )
            skipped.remove(row)
    return deleted


def _undo_request(
    do: str, changed: list[BulkChanged], pause_ids: list[str], key: str
) -> Document | None:
    """Return the request that undoes a bulk action, or None if it cannot be undone."""
    if do in ("change", "replace"):
        return {"do": "undo", "batch": batch_name(key, KIND)}
    if do in INVERSE:
        return {"do": INVERSE[do], "jobs": [row["job_id"] for row in changed]}
    if do == "pause":
        return {"do": "undo", "batch": ",".join(pause_ids)}
    return None


async def _undo(
    services: Services, batch: object, actor: str, key: str, *, dry_run: bool
) -> BulkDone:
    """Undo a bulk change or pause. Jobs that were edited since then are skipped."""
    if not dry_run:
        await services.gate.proposer.claim(actor, key)
    if isinstance(batch, str) and batch.startswith("pau_"):
        return await _resume(services, batch.split(","), actor, key, dry_run=dry_run)
    await catch_up(services)
    noted = await run_in_threadpool(
        versions_by_origin, services.history, OriginKind.BULK_EDIT, batch=str(batch)
    )
    if not noted:
        raise not_found("batch", str(batch)[:60], "use a batch listed by GET /api/v1/bulk")
    done = await undo_moves(
        services.gate,
        services.view,
        noted,
        batch=str(batch),
        actor=actor,
        request_id=key,
        dry_run=dry_run,
    )
    differences: dict[str, list[Document]] = {}
    for entry in noted if dry_run else ():
        versions = entry.version, entry.version - 1
        differences[entry.job_id] = await run_in_threadpool(
            _version_differences, services, entry.job_id, *versions
        )
    changed: list[BulkChanged] = [
        {
            "job_id": row["job_id"],
            "job": row["job"],
            "version": row["version"],
            "differences": differences.get(row["job_id"], []),
        }
        for row in done.changed
    ]
    return {"changed": changed, "skipped": done.skipped, "undo": None}


async def _resume(
    services: Services, pauses: list[str], actor: str, key: str, *, dry_run: bool
) -> BulkDone:
    changed: list[BulkChanged] = []
    skipped: list[BulkSkipped] = []
    for identity in pauses[: limits.BULK_JOBS.maximum]:
        try:
            ended = await services.gate.writer(PauseWrites).resume(
                identity, actor=actor, request_id=sub_request_id(key, identity), dry_run=dry_run
            )
        except Refused as error:
            skipped.append({"job_id": identity, "job": identity, "reason": error.message})
            continue
        job = services.view.job(ended.scope.value)
        name = f"{job.namespace}/{job.name}" if job else ended.scope.value
        version = job.version if job else 0
        changed.append(
            {"job_id": ended.scope.value, "job": name, "version": version, "differences": []}
        )
    return {"changed": changed, "skipped": skipped, "undo": None}
