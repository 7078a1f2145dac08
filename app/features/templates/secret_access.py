"""Decides which of a job's stored secrets a caller may send to another server."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from starlette.concurrency import run_in_threadpool

from app.features.executions.queries import catch_up
from app.node.services import Services
from engine.guard.caller import KEY_NAME_PREFIX, access_of
from engine.guard.need import Need
from engine.model.credentials.secret_versions import version_that_set
from engine.model.jobs.job import Job
from engine.model.resource import key_of


async def secret_permission(
    services: Services, job: Job, actor: str
) -> Callable[[Sequence[str]], bool]:
    """Return a function that tells from a secret's encodings whether the caller may move it."""
    if access_of(actor).permits(Need("admin:cluster"), actor):
        return lambda _: True  # they could take it from a backup
    own_versions = await _versions_saved_by(services, job, actor)
    is_recording = services.view.rules().records_secret_versions
    last_unrecorded = job.upgraded_version if is_recording else job.version

    def may_move(encodings: Sequence[str]) -> bool:
        version = version_that_set(job, encodings)
        if version is None:
            return True
        if version <= last_unrecorded:  # any edit in an earlier release may have set it
            return any(own <= last_unrecorded for own in own_versions)
        return version in own_versions

    return may_move


async def _versions_saved_by(services: Services, job: Job, actor: str) -> set[int]:
    """Return the versions that a caller saved, but not those of a deleted account of that name."""
    kind = "key" if actor.startswith(KEY_NAME_PREFIX) else "user"
    account = services.context.view.resource(key_of(kind, "", actor.removeprefix(KEY_NAME_PREFIX)))
    await catch_up(services)
    return await run_in_threadpool(
        services.queries.versions_saved_by, job.id, actor, account.created_us if account else 0
    )
