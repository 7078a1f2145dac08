"""Routes that move inline secrets to the secret store, and rotate the encryption key."""

from __future__ import annotations

from collections.abc import Sequence

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, node_of, services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter, needs
from app.features.secrets.rotation_writes import rotate_key
from app.features.secrets.schemas import (
    CommandPassword,
    EncryptionKeyRotation,
    JobsToMove,
    MovedSecretList,
)
from app.features.secrets.writes import SecretExtractor
from app.writes.command_passwords import secret_hint
from engine.core import limits
from engine.model.credentials.references import replace_spec_secrets
from engine.model.jobs.hidden_commands import command_passwords
from engine.model.jobs.job import Job
from engine.state.view import View

router = ApiRouter(
    prefix="/api/v1/secrets",
    needs="secret:create",
    tags=["secrets"],
    dependencies=[Depends(confirm_read)],
)


@router.post(
    "/-/move",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(JobsToMove),
)
async def move_secrets(request: Request, key: Key, dry_run: bool = False) -> Reply[MovedSecretList]:
    """Move inline secrets from jobs to the secret store, replacing them with references."""
    services = services_of(request)
    refs = (await read_object(request)).get("jobs") or []
    if not isinstance(refs, list) or len(refs) > limits.BULK_JOBS.maximum:
        raise invalid(
            "jobs",
            f"is not a list of at most {limits.BULK_JOBS.maximum} jobs",
            '["default/backup"]',
        )
    jobs = [find_job(services, str(ref)) for ref in refs]
    in_commands = await run_in_threadpool(lambda: _command_passwords(jobs or services.view.jobs()))
    jobs = jobs or await run_in_threadpool(_jobs_with_inline_secrets, services.view)
    moved = await services.gate.writer(SecretExtractor).move(
        jobs[: limits.BULK_JOBS.maximum],
        actor=actor_of(request),
        request_id=str(key),
        dry_run=dry_run,
    )
    has_more = len(jobs) > limits.BULK_JOBS.maximum
    return answer({"moved": moved, "more": has_more, "in_commands": in_commands})


@router.post("/-/rotate-key", responses=errors(400, 409, 503))
@needs("admin:cluster")
async def rotate_encryption_key(request: Request, key: Key) -> Reply[EncryptionKeyRotation]:
    """Encrypt all secrets and passwords with a new key, and retire the old one.

    Login sessions, acknowledgement links and callback tokens become invalid.
    """
    return answer(await rotate_key(node_of(request), actor_of(request), key))


def _command_passwords(jobs: Sequence[Job]) -> list[CommandPassword]:
    return [
        {"job": f"{job.namespace}/{job.name}", "field": field, "hint": secret_hint(password)}
        for job in jobs
        for field, password in command_passwords(job.spec)
    ]


def _jobs_with_inline_secrets(view: View) -> list[Job]:
    """Return the jobs that contain inline secrets."""
    return [
        job
        for job in view.jobs()
        if replace_spec_secrets(job.spec, lambda _name, _value: "") is not job.spec
    ]
