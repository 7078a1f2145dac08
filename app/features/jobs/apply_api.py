"""Applies many job documents at once: creates new jobs and updates those that differ."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final, cast

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.jobs.apply_schemas import (
    Applied,
    AppliedJob,
    ApplyRequest,
    ApplyResult,
    PlannedCost,
)
from app.features.jobs.documents import edit_effect, job_model
from app.node.services import Services
from app.writes.policies import PolicyViolationError, merge_violations
from app.writes.refused import Refused
from app.writes.renames import former_name, job_for, replaced_folder_owner, replaced_pipeline
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import sub_request_id
from engine.model.jobs.dependencies import (
    FIELD,
    cycle_message,
    find_dependency_cycle,
    sort_by_dependencies,
)
from engine.model.jobs.job import Document, Job

router = ApiRouter(
    prefix="/api/v1/jobs", needs="job:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)

MAX_CONCURRENT_UPDATES: Final = 50
"""Maximum number of job updates that wait for the Raft log concurrently."""


@router.post(
    "/apply",
    responses=errors(400, 409, 503),
    openapi_extra=json_body(ApplyRequest),
)
@accepts(limits.BULK_BODY)
async def apply_jobs(
    request: Request, key: Key, dry_run: bool = False, detail: bool = False
) -> Reply[Applied]:
    """Create or update up to 1,000 jobs by name. All are validated before any is written.

    With `dry_run`, nothing is written. If `detail` is also set, each changed job is shown before
    and after the change.
    """
    services = services_of(request)
    job_documents = _read_job_documents(await read_object(request))
    names = [f"jobs[{index}]" for index in range(len(job_documents))]
    live, resulting = await plan_job_changes(
        services, job_documents, names, actor_of(request), dry_run=dry_run
    )
    rows: list[AppliedJob] = [
        {"job": f"{job.namespace}/{job.name}", "result": result_of(before, job), "id": job.id}
        for before, job in zip(live, resulting, strict=True)
    ]
    if dry_run and detail:
        changed = [
            (row, (before, after))
            for row, before, after in zip(rows, live, resulting, strict=True)
            if row["result"] != "unchanged"
        ]
        plans = [plan for _, plan in changed]
        costs = await run_in_threadpool(
            services.context.hooks.estimate_costs, services.view, services.history, plans
        )
        for (row, plan), cost in zip(changed, costs, strict=True):
            await run_in_threadpool(_add_change_details, services, row, *plan)
            row["cost"] = cast("PlannedCost | None", cost)
    if not dry_run:
        done = await write_job_changes(
            services, job_documents, live, resulting, actor_of(request), key
        )
        for row, written in zip(rows, done, strict=True):
            row["id"], row["result"] = written["id"], written["result"]
    return answer({"jobs": rows})


async def plan_job_changes(
    services: Services,
    given: Sequence[Document],
    names: Sequence[str],
    actor: str,
    *,
    dry_run: bool,
) -> tuple[list[Job | None], list[Job]]:
    """Return the current and the resulting job for each document, without writing anything.

    `names` gives each document's path in the request, for error messages.

    Raises:
        InvalidDocument: lists every problem of every document, with fields like `jobs[3].schedule`.
    """
    live = [job_for(services.view, document) for document in given]
    if None in live and not dry_run:  # catch up, in case another node just created them
        await services.gate.proposer.barrier()
        live = [job_for(services.view, document) for document in given]
    _reject_reused_names(given, live, names)
    resulting = await _dry_run_all(services, given, live, names, actor)
    _reject_cycles(services, resulting, names)
    applied = {job.id for job in live if job}
    for document, before, job, path in zip(given, live, resulting, names, strict=True):
        is_declared_new = document.get("renamed_from", "") is None
        if before is None and not is_declared_new:
            _reject_undeclared_rename(services, job, applied, path)
    return live, resulting


def _reject_reused_names(
    given: Sequence[Document], live: Sequence[Job | None], names: Sequence[str]
) -> None:
    """Reject documents of which one renames the job that another defines or renames."""
    counts = Counter(job.id for job in live if job)
    for document, job, path in zip(given, live, names, strict=True):
        if job and counts[job.id] > 1 and job.name != document.get("name"):
            reason = f"{former_name(document)} is also meant by another document"
            hint = "apply the rename first, and then reuse the name"
            raise InvalidDocument([Problem(f"{path}.renamed_from", reason, hint)])


def _reject_undeclared_rename(services: Services, new: Job, applied: set[str], path: str) -> None:
    """Reject a new job that seems to be a stored one under another name."""
    if old := replaced_pipeline(services.view, new.spec, applied):
        reason = f"{new.name} has the file and the steps of {old.name}, and would be a second job"
        hint = (
            f'to rename that job, add renamed_from="{old.name}" to Pipeline(...); '
            "to keep both, add renamed_from=None"
        )
        raise InvalidDocument([Problem(f"{path}.name", reason, hint)])
    if old := replaced_folder_owner(services.view, new.spec, applied):
        reason = f"{new.name} does the work of {old.name}, but would start without its files"
        hint = (
            f"to rename that job with its working folder, add renamed_from: {old.name}; "
            "to start anew, add renamed_from: null"
        )
        raise InvalidDocument([Problem(f"{path}.name", reason, hint)])


def _reject_cycles(services: Services, jobs: Sequence[Job], names: Sequence[str]) -> None:
    """Reject jobs that would form a dependency cycle, before any of them is written.

    Raises:
        InvalidDocument: the jobs would depend on each other in a cycle.
    """
    waits = {f"{job.namespace}/{job.name}": job.spec.depends_on for job in jobs}
    paths = dict(zip(waits, names, strict=True))

    def known(name: str) -> Sequence[str]:
        job = services.view.job(name)
        return job.spec.depends_on if job is not None else ()

    if circle := find_dependency_cycle(waits, known):
        path = next(paths[member] for member in circle if member in paths)
        raise InvalidDocument(
            [Problem(f"{path}.{FIELD}", cycle_message(circle), "remove one of these dependencies")]
        )


async def write_job_changes(
    services: Services,
    given: Sequence[Document],
    live: Sequence[Job | None],
    wanted: Sequence[Job],
    actor: str,
    key: str,
) -> list[Document]:
    """Write the planned job changes, and return each job's `id` and `result`."""
    proposer = services.gate.proposer
    await proposer.claim(actor, key)
    ids = await _write(services, given, live, wanted, actor, key)
    await proposer.close(actor, key)
    return [
        {"id": identity, "result": _applied_result(services, key, identity)} for identity in ids
    ]


def _read_job_documents(body: Document) -> list[Document]:
    jobs = body.get("jobs")
    if (
        set(body) != {"jobs"}
        or not isinstance(jobs, list)
        or not 1 <= len(jobs) <= limits.APPLIED_JOBS.maximum
    ):
        raise invalid(
            "jobs",
            f"is not a list of 1 to {limits.APPLIED_JOBS.maximum} jobs",
            'send {"jobs": [...]}',
        )
    problems = [
        Problem(f"jobs[{index}]", "is not an object", 'send {"name": ..., ...}')
        for index, job in enumerate(jobs)
        if not isinstance(job, dict)
    ]
    InvalidDocument.raise_if_any(problems)
    names: dict[str, int] = {}
    for index, job in enumerate(jobs):
        first = names.setdefault(_name(job), index)
        if first != index:
            reason = f"{_name(job)} is already defined in jobs[{first}]"
            problems.append(Problem(f"jobs[{index}].name", reason, "keep one of them"))
    InvalidDocument.raise_if_any(problems)
    return jobs


def _name(document: Document) -> str:
    return f"{document.get('namespace') or 'default'}/{document.get('name')}"


def result_of(before: Job | None, after: Job) -> ApplyResult:
    """Return whether applying a document leaves a job created, updated or unchanged."""
    if before is None:
        return "created"
    return "unchanged" if after.version == before.version else "updated"


def repeats_secret(before: Job | None, after: Job) -> bool:
    """Return whether a document changes nothing but who has entered the job's secrets."""
    if before is None or after.version != before.version:
        return False
    return after.secret_holders != before.secret_holders


def _applied_result(services: Services, key: str, identity: str) -> ApplyResult:
    """Return what a request did to a job. A repeated request gets the same result."""
    created = services.gate.proposer.earlier_result(sub_request_id(key, "new"))
    if created and identity in created.value:
        return "created"
    return (
        "updated"
        if services.gate.proposer.earlier_result(sub_request_id(key, identity))
        else "unchanged"
    )


async def _dry_run_all(
    services: Services,
    job_documents: Sequence[Document],
    live: Sequence[Job | None],
    names: Sequence[str],
    actor: str,
) -> list[Job]:
    problems: list[Problem] = []
    broken: list[PolicyViolationError] = []
    resulting: list[Job] = []
    for index, (document, before) in enumerate(zip(job_documents, live, strict=True)):
        options: dict[str, Any] = {"actor": actor, "request_id": f"dry:{index}", "dry_run": True}
        try:
            if before is None:
                resulting += await services.gate.jobs.create([document], **options)
            else:
                resulting.append(await services.gate.jobs.update(before.id, document, **options))
        except InvalidDocument as error:
            problems += [
                replace(problem, field=f"{names[index]}.{problem.field}")
                for problem in error.problems
            ]
        except PolicyViolationError as error:
            broken.append(
                error.with_problems(
                    replace(problem, field=f"{names[index]}.{problem.field}")
                    for problem in error.problems
                )
            )
        await asyncio.sleep(0)  # let other requests run in between
    InvalidDocument.raise_if_any(problems)
    if broken:
        raise merge_violations(broken)
    return resulting


def _add_change_details(
    services: Services, row: AppliedJob, before: Job | None, after: Job
) -> None:
    now, view = services.clock.now_us(), services.view
    fires = view.fires(after) if after.enabled else None
    row["before"] = job_model(services, before) if before else None
    row["after"] = job_model(services, after)
    row["effect"] = edit_effect(view, before, fires, now) if before else None


async def _write(
    services: Services,
    job_documents: Sequence[Document],
    live: Sequence[Job | None],
    resulting: Sequence[Job],
    actor: str,
    key: str,
) -> list[str]:
    """Rename jobs, create the new ones atomically, and update the others. Return all job IDs."""
    at_once = asyncio.Semaphore(MAX_CONCURRENT_UPDATES)

    async def update(document: Document, before: Job, after: Job) -> None:
        # Only a request with the job's ID counts as an update in the response.
        part = before.id if after.version != before.version else f"secret-{before.id}"
        async with at_once:
            await services.gate.jobs.update(
                before.id,
                document,
                actor=actor,
                request_id=sub_request_id(key, part),
                if_version=before.version,
            )

    edits = {
        f"{after.namespace}/{after.name}": (document, before, after)
        for document, before, after in zip(job_documents, live, resulting, strict=True)
        if before is not None and (after.version != before.version or repeats_secret(before, after))
    }
    if services.gate.proposer.is_closed(key):  # a repeat: any differences are later edits
        edits = {}
    waits = {f"{job.namespace}/{job.name}": job.spec.depends_on for job in resulting}
    # Each job is updated after its dependencies, so none hits a cycle that another update removes.
    order = [name for name in sort_by_dependencies(waits)[0] if name in edits]
    for name in order:  # a new job may depend on the new name
        is_renamed = edits[name][1].name != edits[name][2].name
        if is_renamed and all(map(services.view.job, waits[name])):
            await update(*edits.pop(name))
    ids = await _create(services, job_documents, live, resulting, actor, key)
    await asyncio.gather(*(update(*edit) for name, edit in edits.items() if not waits[name]))
    for name in order:
        if waits[name] and name in edits:
            await update(*edits[name])
    return ids


async def _create(
    services: Services,
    job_documents: Sequence[Document],
    live: Sequence[Job | None],
    resulting: Sequence[Job],
    actor: str,
    key: str,
) -> list[str]:
    """Create the jobs that do not exist yet, and return the IDs of all."""
    new = [index for index, before in enumerate(live) if before is None]
    ids = [job.id for job in resulting]
    if not new:
        return ids
    created = await services.gate.jobs.create(
        [job_documents[index] for index in new], actor=actor, request_id=sub_request_id(key, "new")
    )
    created_ids = {(job.namespace, job.name): job.id for job in created}
    for index in new:
        name = resulting[index].namespace, resulting[index].name
        if name not in created_ids:  # a repeated request finds the jobs that it created before
            message = (
                f"the job that this request created as {'/'.join(name)} has since been renamed"
            )
            raise Refused("CONFLICT", message)
        ids[index] = created_ids[name]
    return ids
