"""Decides which of a job's stored secrets a caller may send to another server."""

from __future__ import annotations

from collections.abc import Callable

from starlette.concurrency import run_in_threadpool

from app.features.executions.queries import catch_up
from app.features.templates.secret_holders import EARLIER_EDITORS, digest_of, holders_of, secrets_in
from app.node.services import Services
from engine.guard.caller import KEY_NAME_PREFIX, access_of, person_behind
from engine.guard.need import Need
from engine.model.jobs.document import job_document
from engine.model.jobs.job import Job
from engine.model.resource import key_of


async def secret_permission(services: Services, job: Job, actor: str) -> Callable[[str], bool]:
    """Return a function that tells whether the caller may move a secret."""
    if access_of(actor).permits(Need("admin:cluster"), actor):
        return lambda _: True  # they could take it from a backup
    view = services.context.view
    user, holders = person_behind(view.resource, actor) or actor, holders_of(view, job)
    known = {holder.digest for holder in holders if holder.entered_by == user}
    known.update(map(digest_of, secrets_in(view, job.spec, job_document(job)).values()))  # visible
    unrecorded = {
        holder.digest for holder in holders if holder.entered_by == EARLIER_EDITORS
    } - known
    if unrecorded and await _may_be_earlier_editor(services, job, user):
        known |= unrecorded
    return lambda secret: digest_of(secret) in known


async def _may_be_earlier_editor(services: Services, job: Job, user: str) -> bool:
    """Return whether a user may have saved a version from before holders were recorded."""
    view = services.context.view
    last = job.upgraded_version if view.rules().records_secret_holders else job.version
    await catch_up(services)
    authors = await run_in_threadpool(services.queries.version_authors, job.id, max(last, 1))

    def is_user(author: str, saved_us: int) -> bool:
        kind = "key" if author.startswith(KEY_NAME_PREFIX) else "user"
        account = view.resource(key_of(kind, "", author.removeprefix(KEY_NAME_PREFIX)))
        is_namesake = account and account.created_us > saved_us and not view.identity(author)
        return not is_namesake and (person_behind(view.resource, author) or author) == user

    # Without the whole history nobody can be ruled out, and the earlier release refused nobody.
    return len(authors) < last or any(is_user(*author) for author in authors)
