"""Routes that replace a job or update some of its fields."""

from __future__ import annotations

from typing import NamedTuple, cast

from fastapi import Depends
from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import Comment, IfVersion, Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body, patch_body
from app.api.job_lookup import find_job
from app.api.merge import merged, retry_on_version_conflict
from app.api.problems import Reply, answer
from app.api.routing import ApiRouter
from app.features.jobs.documents import dry_run_job, edit_effect, job_model
from app.features.jobs.schemas import EditedJob
from engine.core import limits
from engine.model.jobs.fields import JobDocument
from engine.model.jobs.job import Document
from engine.model.jobs.job import Job as StoredJob
from engine.model.jobs.job_document import job_document
from engine.model.jobs.short_form import expanded_patch

router = ApiRouter(
    prefix="/api/v1/jobs", needs="job:update", tags=["jobs"], dependencies=[Depends(confirm_read)]
)


@router.put(
    "/{ref:jobref}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(JobDocument),
)
@accepts(limits.BULK_BODY)
async def update_job(
    request: Request,
    ref: str,
    key: Key,
    if_version: IfVersion,
    comment: Comment = "",
    dry_run: bool = False,
) -> Reply[EditedJob]:
    """Replace a job. Fields that the document omits are reset to their defaults.

    With `dry_run`, the document is only validated. The response then has the current version number
    if nothing would change, the upcoming fire times in `next`, and the changes within the next 24
    hours in `effect`.
    """
    services = services_of(request)
    job = find_job(services, ref)
    edit = JobEdit(await read_object(request), if_version, comment, dry_run)
    return await _edit_response(request, job, edit, key)


@router.patch(
    "/{ref:jobref}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=patch_body(JobDocument),
)
@accepts(limits.BULK_BODY)
async def patch_job(
    request: Request,
    ref: str,
    key: Key,
    if_version: IfVersion,
    comment: Comment = "",
    dry_run: bool = False,
) -> Reply[EditedJob]:
    """Update some fields of a job with a merge patch (RFC 7396). Null resets a field.

    `dry_run` works as it does for `PUT`.
    """
    services = services_of(request)
    patch = expanded_patch(await read_object(request))

    async def edit(name: str) -> Reply[EditedJob]:
        job = find_job(services, ref)
        patched = merged(job_document(job), patch)
        update = JobEdit(patched, if_version or job.version, comment, dry_run, patch)
        return await _edit_response(request, job, update, name)

    return await retry_on_version_conflict(edit, key, if_version)


class JobEdit(NamedTuple):
    """A job update: the complete new document, the expected version and a comment.

    For a partial update, `patch` is the patch that the user sent.
    """

    document: Document
    if_version: int | None
    comment: str
    dry_run: bool
    patch: Document | None = None


async def replace_job(request: Request, job: StoredJob, edit: JobEdit, key: str) -> StoredJob:
    """Apply a job update, or validate it in a dry run, and return the resulting job."""
    return await services_of(request).gate.jobs.update(
        job.id,
        edit.document,
        actor=actor_of(request),
        request_id=key,
        if_version=edit.if_version,
        comment=edit.comment,
        dry_run=edit.dry_run,
        said=edit.patch,
    )


async def _edit_response(
    request: Request, job: StoredJob, edit: JobEdit, key: str
) -> Reply[EditedJob]:
    services, changed = services_of(request), await replace_job(request, job, edit, key)
    if not edit.dry_run:
        return answer(cast(EditedJob, job_model(services, changed)))
    fires = services.view.fires(changed) if changed.enabled else None
    effect = edit_effect(services.view, job, fires, services.clock.now_us())
    return answer({**dry_run_job(services, changed), "effect": effect})
