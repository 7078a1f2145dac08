"""One thing done to many jobs: a job that refuses holds up no other, and one request undoes it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Final

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.merge import merged
from app.api.problems import answer, fetched, invalid, not_found
from app.api.routing import ApiRouter
from app.api.schemas.bulk import BulkBatches, BulkDone, BulkRequest
from app.api.schemas.envelope import Envelope, documents, takes
from app.gate.refused import Refused
from app.operate.balancing import batch_name, batches_of, undo_moves
from app.services import Services
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument
from engine.core.ids import JobId, part_of
from engine.history.habits import noted_versions
from engine.model.document import job_document
from engine.model.job import Document, Job
from engine.model.job_references import deletion_order
from engine.model.pause_document import parse_pause

router = ApiRouter(
    prefix="/api/v1/bulk", needs="job:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)

JOBS_MAX: Final = 1_000
BATCHES_MAX: Final = 10
HISTORY_WAIT_S: Final = 5.0
NOTE: Final = "bulk "
KIND: Final = "bulk"
INVERSE: Final = {"enable": "disable", "disable": "enable"}
_SET_BY_CHRONOS: Final = ("version", "updated_at", "updated_by", "next_run")
_EXAMPLE: Final = '{"do": "change", "jobs": ["job_..."], "change": {"timezone": "Europe/Berlin"}}'

Act = Callable[[Job, str], Awaitable[Document]]


@router.get("", responses=documents(200, Envelope[BulkBatches]))
async def list_batches(request: Request) -> Response:
    """List the changes of many jobs that can be taken back, the newest first."""
    services = services_of(request)
    await _catch_up(services)
    noted = await run_in_threadpool(noted_versions, services.history, NOTE)
    notes = {one.comment.split(": ")[0]: one.comment.partition(": ")[2] for one in noted}
    found = [
        {
            "batch": batch.name,
            "at": rfc3339(batch.at_us),
            "by": batch.by,
            "note": notes[f"{NOTE}{batch.name}"],
            "changed": batch.moved,
            "undoable": batch.undoable,
        }
        for batch in batches_of(noted, services.view)[:BATCHES_MAX]
    ]
    return fetched(request, {"batches": found})


@router.post(
    "",
    responses=documents(200, Envelope[BulkDone], 400, 404, 503),
    openapi_extra=takes(BulkRequest),
)
async def act_on_many(request: Request, key: Key, dry_run: bool = False) -> Response:
    """Change, run, enable, disable, pause or delete jobs; with `dry_run` only say what it means."""
    services = services_of(request)
    asked = await read_object(request)
    for name in asked:
        if name not in BulkRequest.model_fields:
            raise invalid(name, "is not a known field", _EXAMPLE)
    do = asked.get("do")
    if do == "undo":
        batch, actor = asked.get("batch"), actor_of(request)
        return answer(await _undo(services, batch, actor, key, dry_run=dry_run))
    actor, proposer = actor_of(request), services.gate.proposer
    act = _act(services, asked, actor, key, dry_run=dry_run)
    refs = _refs(asked.get("jobs"))
    if not dry_run:
        await proposer.claim(actor, key)
    is_repeat = not dry_run and proposer.is_closed(key)
    look = _act(services, asked, actor, key, dry_run=True)
    jobs, skipped = _chosen(services, refs)
    if skipped and not dry_run:  # they may be news to this node
        await proposer.barrier()
        jobs, skipped = _chosen(services, refs)
    changed = await _deleted_before(services, skipped, key) if do == "delete" else []
    if do == "delete":
        jobs = _users_first(jobs)
    for ref, job in jobs:
        name, part = f"{job.namespace}/{job.name}", part_of(key, ref)
        was_left = is_repeat and services.view.answer_to(part) is None
        try:
            found = await (look if was_left else act)(job, part)
        except (Refused, InvalidDocument) as error:
            skipped.append({"job_id": job.id, "job": name, "reason": str(error)})
            continue
        if found.pop("is_same", False):
            skipped.append({"job_id": job.id, "job": name, "reason": "is so already"})
        elif was_left:
            reason = "was left alone when this request came first"
            skipped.append({"job_id": job.id, "job": name, "reason": reason})
        else:
            row = {"job_id": job.id, "job": name, "version": job.version, "differences": []}
            changed.append(row | found)
    if not dry_run:
        await proposer.close(actor, key)
    undo = None if dry_run or not changed else _way_back(str(do), changed, key)
    shown = [{name: row[name] for name in row if name != "pause"} for row in changed]
    return answer({"changed": shown, "skipped": skipped, "undo": undo})


def _act(services: Services, asked: Document, actor: str, key: str, *, dry_run: bool) -> Act:
    """What is done to each job.

    Raises:
        InvalidDocument: nothing that is known, or not enough said of it.
    """
    gate, do = services.gate, asked.get("do")

    async def change(job: Job, request_id: str) -> Document:
        if done := gate.proposer.accepted(request_id):
            await _catch_up(services)
            versions = done.value - 1, done.value
            found = await run_in_threadpool(_between, services, job.id, *versions)
            return {"version": done.value, "differences": found}
        before = job_document(job)
        note = f"{NOTE}{batch_name(key, KIND)}: {asked.get('note') or ', '.join(asked['change'])}"
        edit = partial(
            gate.jobs.update,
            job.id,
            merged(before, asked["change"]),
            actor=actor,
            request_id=request_id,
            if_version=job.version,
            comment=note[:500],
        )
        edited = await edit(dry_run=True)
        if edited.version == job.version:
            return {"is_same": True}
        if not dry_run:
            edited = await edit()
        return {"version": edited.version, "differences": _apart(before, job_document(edited))}

    async def switch(job: Job, request_id: str) -> Document:
        wanted = do == "enable"
        if job.enabled is wanted and not gate.proposer.accepted(request_id):
            return {"is_same": True}
        if not dry_run:
            await gate.jobs.set_enabled(job.id, wanted, actor=actor, request_id=request_id)
        return {"differences": [{"field": "enabled", "before": not wanted, "after": wanted}]}

    async def run(job: Job, request_id: str) -> Document:
        if not dry_run:
            await gate.executions.trigger(job.id, actor=actor, request_id=request_id)
        return {}

    async def pause(job: Job, request_id: str) -> Document:
        if dry_run:
            return {}
        document = {**_pause(asked), "scope": f"job:{job.id}"}
        made = await gate.pauses.pause(document, actor=actor, request_id=request_id)
        return {"pause": made.id}

    async def delete(job: Job, request_id: str) -> Document:
        if not dry_run:
            await gate.jobs.delete(job.id, actor=actor, request_id=request_id)
        return {}

    acts: dict[Any, Act] = {
        "change": change,
        "enable": switch,
        "disable": switch,
        "run": run,
        "pause": pause,
        "delete": delete,
    }
    if not isinstance(do, str) or do not in acts:
        raise invalid("do", f"{str(do)[:60]!r} is not known", "one of " + ", ".join(acts))
    if do == "change" and not (isinstance(asked.get("change"), dict) and asked["change"]):
        raise invalid("change", "is missing or no object", _EXAMPLE)
    if do == "pause":
        parse_pause({**_pause(asked), "scope": "all"}, "", actor, services.clock.now_us())
    return acts[do]


def _pause(asked: Document) -> Document:
    """How long, and why; the jobs are the scope."""
    given = asked.get("pause")
    if given is None:
        return {}
    if not isinstance(given, dict):
        raise invalid("pause", "is not an object", '{"for": "2h", "note": "upgrade"}')
    if "scope" in given:
        raise invalid("pause.scope", "stands beside jobs", "leave it out")
    return given


def _apart(before: Document, after: Document) -> list[Document]:
    return [
        {"field": name, "before": before.get(name), "after": after.get(name)}
        for name in dict.fromkeys([*before, *after])
        if name not in _SET_BY_CHRONOS and before.get(name) != after.get(name)
    ]


def _between(services: Services, job_id: JobId, first: int, then: int) -> list[Document]:
    """The fields in which two recorded versions of a job differ."""
    before, after = (services.queries.version(job_id, number) for number in (first, then))
    return _apart(before["config"], after["config"]) if before and after else []


def _refs(given: object) -> list[Any]:
    if not isinstance(given, list) or not 1 <= len(given) <= JOBS_MAX:
        raise invalid("jobs", "is not a list of jobs", f"1 to {JOBS_MAX} ids or namespace/name")
    return given


def _chosen(services: Services, refs: list[Any]) -> tuple[list[tuple[str, Job]], list[Document]]:
    """Each job once, with how it was named; and what names none."""
    found: dict[JobId, tuple[str, Job]] = {}
    skipped: list[Document] = []
    for ref in refs:
        job = services.view.job(ref) if isinstance(ref, str) else None
        if job is None:
            name = str(ref)[:200]
            skipped.append({"job_id": name, "job": name, "reason": "there is no such job"})
        else:
            found.setdefault(job.id, (ref, job))
    return list(found.values()), skipped


def _users_first(jobs: list[tuple[str, Job]]) -> list[tuple[str, Job]]:
    """Sort pairs of a reference and its job into the order in which they can be deleted."""
    refs = {job.id: ref for ref, job in jobs}
    return [(refs[job.id], job) for job in deletion_order(job for _, job in jobs)]


async def _deleted_before(services: Services, skipped: list[Document], key: str) -> list[Document]:
    """Take from the skipped what the same request deleted when it came first."""
    deleted = []
    for row in list(skipped):
        if done := services.gate.proposer.accepted(part_of(key, row["job_id"])):
            await _catch_up(services)
            last = (await run_in_threadpool(services.queries.versions, done.value))[0]
            name = f"{last['config']['namespace']}/{last['config']['name']}"
            version = last["version"]
            deleted.append(
                {"job_id": done.value, "job": name, "version": version, "differences": []}
            )
            skipped.remove(row)
    return deleted


def _way_back(do: str, changed: list[Document], key: str) -> Document | None:
    """The request that takes it back; None where nothing does."""
    if do == "change":
        return {"do": "undo", "batch": batch_name(key, KIND)}
    if do in INVERSE:
        return {"do": INVERSE[do], "jobs": [row["job_id"] for row in changed]}
    if do == "pause":
        return {"do": "undo", "batch": ",".join(row["pause"] for row in changed)}
    return None


async def _undo(
    services: Services, batch: object, actor: str, key: str, *, dry_run: bool
) -> Document:
    """Take back changes or pauses; what was edited since is left alone."""
    if not dry_run:
        await services.gate.proposer.claim(actor, key)
    if isinstance(batch, str) and batch.startswith("pau_"):
        return await _resume(services, batch.split(","), actor, key, dry_run=dry_run)
    await _catch_up(services)
    prefix = f"{NOTE}{batch}: "
    noted = await run_in_threadpool(noted_versions, services.history, prefix)
    if not noted:
        raise not_found("batch", str(batch)[:60], "one of GET /api/v1/bulk")
    done = await undo_moves(
        services.gate,
        services.view,
        noted,
        batch=str(batch),
        actor=actor,
        request_id=key,
        dry_run=dry_run,
    )
    found: dict[object, list[Document]] = {}
    for one in noted if dry_run else ():
        versions = one.version, one.version - 1
        found[one.job_id] = await run_in_threadpool(_between, services, one.job_id, *versions)
    changed = [
        {name: row[name] for name in ("job_id", "job", "version")}
        | {"differences": found.get(row["job_id"], [])}
        for row in done.changed
    ]
    return {"changed": changed, "skipped": done.skipped, "undo": None}


async def _resume(
    services: Services, pauses: list[str], actor: str, key: str, *, dry_run: bool
) -> Document:
    changed, skipped = [], []
    for identity in pauses[:JOBS_MAX]:
        try:
            ended = await services.gate.pauses.resume(
                identity, actor=actor, request_id=part_of(key, identity), dry_run=dry_run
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


async def _catch_up(services: Services) -> None:
    """Let the history have what this node has applied, so that people see what they just did."""
    index = services.view.applied_index
    if services.history.watermark < index:
        await run_in_threadpool(services.history.wait_for, index, HISTORY_WAIT_S)
