"""Routes that list, download and clear a job's working folder."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from app.api.deps import Key, actor_of, confirm_read, node_of, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job
from app.api.problems import Refusal, Reply, answer, not_found
from app.api.routing import ApiRouter, check, needs
from app.features.executions.queries import find_execution
from app.features.files.copier import ContentGone
from app.features.files.folder_writes import FolderWrites, store_without
from app.features.files.schemas import ClearedFolder, FolderFile, WorkingFolder
from app.features.files.transfers import BINARY, DOWNLOAD, DOWNLOAD_HEADERS
from app.features.files.working_folders import WorkingFolders
from app.writes.job_refs import lookup_job
from engine.core.clock import rfc3339
from engine.core.ids import qualified_ref
from engine.files.folder_layers import Kind, Layer, content_of
from engine.model.jobs.job import Job
from engine.state.view import View

router = ApiRouter(prefix="/api/v1/jobs", needs="execution:read", tags=["jobs"])

FailedRun = Annotated[
    str, Query(description="One of the job's latest failed runs, instead of its latest success.")
]
Before = Annotated[
    bool, Query(description="With `run`, leave out the changes of the attempts that failed.")
]
_READ = [Depends(confirm_read)]


def _job(request: Request, ref: str, permission: str = "execution:read") -> Job:
    """Return the job that a reference names, which may be a deleted one that can be restored."""
    services = services_of(request)
    view = services.view
    job = lookup_job(view, ref) or _deleted_job(view, ref) or find_job(services, ref)
    check(request, permission, job.namespace)
    return job


def _deleted_job(view: View, ref: str) -> Job | None:
    job_id = view.deleted_jobs_with_folders().get(qualified_ref(ref, None), ref)
    return view.current_or_deleted_job(job_id)


async def _entries(request: Request, job: Job, run: str, *, before: bool) -> Layer:
    node = node_of(request)
    commits = node.view.folder_commits(job.id)
    if run:
        await find_execution(services_of(request), run)  # it may have run in another namespace
        failed = node.view.failed_run_commits(job.id, run, with_failures=not before)
        if failed is None:
            hint = "only those of a job's latest failed runs are"
            raise Refusal("NOT_FOUND", f"no changes of the run {run} are retained; {hint}")
        commits = failed
    try:
        return await node.get(WorkingFolders).state(job.id, commits)
    except ContentGone as error:
        raise Refusal("NOT_FOUND", f"the working folder is lost: {error}") from None


@router.get("/{ref:jobref}/folder", responses=errors(400, 404, 503), dependencies=_READ)
async def read_working_folder(
    request: Request, ref: str, run: FailedRun = "", before: Before = False
) -> Reply[WorkingFolder]:
    """List the files that runs have created, changed or deleted in a job's working folder."""
    job = _job(request, ref)
    entries = await _entries(request, job, run, before=before)
    files: list[FolderFile] = [
        {"name": name, "size_bytes": entry.size, "modified_at": rfc3339(entry.modified_ns // 1000)}
        for name, entry in sorted(entries.items())
        if entry.kind is Kind.FILE
    ]
    deleted = await node_of(request).get(WorkingFolders).deleted_code(job, entries)
    return answer({"files": files, "deleted": deleted})


@router.get(
    "/{ref:jobref}/folder/download",
    response_class=Response,
    responses=DOWNLOAD | errors(400, 404, 503),
    dependencies=_READ,
)
@needs("job:update")  # unlike results, these files may have a token that a program has saved
async def download_folder_file(
    request: Request,
    ref: str,
    name: Annotated[str, Query(description="The file's name, as it is listed.")],
    run: FailedRun = "",
    before: Before = False,
) -> Response:
    """Download a file of a job's working folder."""
    job = _job(request, ref, "job:update")
    check(request, "command:run", job.namespace)
    entry = (await _entries(request, job, run, before=before)).get(name)
    if entry is None or entry.kind is not Kind.FILE:
        raise not_found("file", name, "list the working folder to see its files")
    headers = {"Content-Disposition": "attachment", "Content-Length": str(entry.size)}
    try:
        paths = await node_of(request).get(WorkingFolders).paths(job.id, content_of({name: entry}))
    except ContentGone as error:
        raise Refusal("NOT_FOUND", f"the file {name} is lost: {error}") from None
    chunks = entry.chunks(paths)
    return StreamingResponse(chunks, media_type=BINARY, headers=DOWNLOAD_HEADERS | headers)


@router.delete("/{ref:jobref}/folder", responses=errors(400, 404, 409, 503))
@needs("job:delete")
async def clear_working_folder(
    request: Request,
    ref: str,
    key: Key,
    name: Annotated[str, Query(description="Delete only this file.")] = "",
) -> Reply[ClearedFolder]:
    """Delete what runs have left in a job's working folder. Its next run starts with its code."""
    services, node = services_of(request), node_of(request)
    job = _job(request, ref, "job:delete")
    rest = None
    if name:
        commits = node.view.folder_commits(job.id)
        if name not in await node.get(WorkingFolders).state(job.id, commits):
            raise not_found("file", name, "list the working folder to see its files")
        rest = await store_without(node, job.id, commits, [name])
    writes = services.gate.writer(FolderWrites)
    await writes.clear(job.id, rest, actor=actor_of(request), request_id=key)
    return answer({"job_id": job.id})
