"""Routes for comments on jobs, runs and anomalies."""

from __future__ import annotations

import hashlib
from typing import Annotated

from fastapi import Depends, Query
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, node_services, services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job
from app.api.merge import retry_on_version_conflict
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.collaboration.schemas import Comment, Comments, NewComment, Said
from app.features.collaboration.writes import CommentSubject, DiscussionWrites, comments_of
from app.features.executions.queries import find_execution
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.model.jobs.job import Document
from engine.model.kinds.discussion import ABOUT

router = ApiRouter(
    prefix="/api/v1/comments",
    needs="discussion:read",
    tags=["comments"],
    dependencies=[Depends(confirm_read)],
)
AboutParameter = Annotated[
    str, Query(description="What is commented on: job/ID, run/ID, or finding/ID for an anomaly.")
]


@router.get("", responses=errors(400, 404))
async def list_comments(request: Request, about: AboutParameter) -> Reply[Comments]:
    """List the comments on a job, run or anomaly, oldest first."""
    services = services_of(request)
    return fetched(request, _comments_document(services, await _resolve_subject(services, about)))


@router.post(
    "",
    status_code=201,
    responses=errors(400, 404, 409, 429, 503),
    openapi_extra=json_body(NewComment),
)
@needs("discussion:create")
async def add_comment(request: Request, key: Key) -> Reply[Said]:
    """Add a comment, and notify the users who are mentioned as @NAME."""
    services, body = services_of(request), await read_object(request)
    text = _required_string(body, "text")
    about = await _resolve_subject(services, _required_string(body, "about"))
    identity = f"com_{hashlib.blake2b(key.encode(), digest_size=10).hexdigest()}"
    discussions = services.gate.writer(DiscussionWrites)

    async def attempted(attempt: str) -> None:
        await discussions.add_comment(
            about, text, actor=actor_of(request), request_id=attempt, id=identity
        )

    await retry_on_version_conflict(attempted, str(key), None)
    unknown = discussions.unknown_mentions(text, about.namespace)
    return answer(
        {**_comments_document(node_services(request), about), "not_reached": unknown}, 201
    )


@router.delete("/{comment_id}", responses=errors(403, 404, 409, 503))
@needs("discussion:create")
async def remove_comment(
    request: Request, comment_id: str, about: AboutParameter, key: Key
) -> Reply[Comments]:
    """Delete one of your own comments, or any comment if you have `discussion:delete`."""
    services = services_of(request)
    subject = await _resolve_subject(services, about)

    async def attempted(attempt: str) -> None:
        await services.gate.writer(DiscussionWrites).take_back(
            subject, comment_id, actor=actor_of(request), request_id=attempt
        )

    await retry_on_version_conflict(attempted, str(key), None)
    return answer(_comments_document(node_services(request), subject))


def _required_string(body: Document, name: str) -> str:
    text = body.get(name)
    if not isinstance(text, str):
        raise invalid(name, "is not a string" if name in body else "is missing", f"{name}: ...")
    return text


async def _resolve_subject(services: Services, name: str) -> CommentSubject:
    """Resolve the job, run or anomaly that comments are about, if the caller may see it.

    Raises:
        Refusal: the subject does not exist.
        InvalidDocument: the name does not have a valid form.
    """
    subject_type, _, ref = name.partition("/")
    if subject_type not in ABOUT or not ref:
        raise invalid(
            "about",
            f"{name[:60]!r} does not refer to a job, run or anomaly",
            "job/ID, run/ID or finding/ID",
        )
    if subject_type == "job":
        job = find_job(services, ref)
        return CommentSubject(f"job/{job.id}", job.namespace, job.id)
    for finding in services.view.findings() if subject_type == "finding" else ():
        if ref in (finding.id, finding.group):  # a group has the comments of its first member
            namespace = (services.view.job(finding.job_id) or finding).namespace
            return CommentSubject(f"finding/{finding.id}", namespace, finding.job_id)
    if subject_type == "run":
        run = await find_execution(services, ref)
        return CommentSubject(name, run["namespace"], run["job_id"])
    raise not_found(subject_type, ref, "use the id of a job, run or anomaly that you may see")


def _comments_document(services: Services, about: CommentSubject) -> Comments:
    comments: list[Comment] = [
        {
            "id": comment["id"],
            "by": comment["by"],
            "at": rfc3339(comment["at_us"]),
            "text": comment["text"],
        }
        for comment in comments_of(services.view.resource(about.key))
    ]
    return {"about": about.name, "comments": comments, "total": len(comments)}
