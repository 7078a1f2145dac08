"""Rolls jobs back to earlier versions, and restores deleted jobs."""

from __future__ import annotations

import asyncio
from datetime import datetime

from app.writes.jobs import Jobs
from app.writes.namesakes import DeletedJob, FindHistory, FindVersion, restored_job
from app.writes.policies import add_warning
from app.writes.refused import Refused, known_job
from engine.core.clock import from_datetime
from engine.core.errors import InvalidDocument
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.following import COPIED_FIELDS
from engine.model.jobs.job import Document, Job, JobSpec, unsaved_job
from engine.model.validation.texts import request_texts, texts_in
from engine.state.view import View


def kept_credentials(restored: Document, spec: JobSpec) -> list[str]:
    """Return the fields in which a rollback to a recorded document has kept a present credential.

    The history has only `***`, so it is unknown whether the earlier credential was another one.
    """
    path = "webhook" if spec.target is None else f"dispatch.{spec.protocol}"
    present = {f"{path}.{field}": text for field, text in request_texts(spec)}
    return [
        field
        for field, text in texts_in(restored)
        if HIDDEN in text and present.get(field, text) != text
    ]


class Versions:
    """Write operations on job versions.

    Args:
        jobs: applies the edit.
        view: the state with the jobs.
        find: returns a job's recorded version, by job ID and number, from this node's history.
        find_history: returns the earlier versions of a resource.
    """

    def __init__(self, jobs: Jobs, view: View, find: FindVersion, find_history: FindHistory):
        self._jobs = jobs
        self._view = view
        self._find = find
        self._find_history = find_history

    async def rollback(
        self, ref: str, version: int, *, actor: str, request_id: str, is_move: bool = False
    ) -> tuple[Job, int]:
        """Roll a job back to an earlier version. Secrets keep their current values.

        With `is_move`, the caller knows that the rollback only moves fire times.

        Returns:
            The job, and the version that it had before the rollback.

        Raises:
            Refused: the job or version does not exist, or one of its secrets is no longer stored.
        """
        job = known_job(self._view, ref)
        recorded = self._find(job.id, version)
        if recorded is None:
            raise Refused("NOT_FOUND", f"job {job.name} has no version {version}")
        config = await asyncio.to_thread(
            restored_job, self._find_history, self._find, job, recorded
        )
        had_schedule = any(config["schedule"] in (span.schedule, span.tried) for span in job.past)
        config = self._as_document(config, recorded, job.spec) | {"enabled": job.enabled}
        try:
            changed = await self._jobs.update(
                job.id,
                config,
                actor=actor,
                request_id=request_id,
                if_version=job.version,
                comment=f"rollback to version {version}",
                said={},
                is_restored=True,
                is_move=is_move or had_schedule,
            )
        except InvalidDocument as error:
            is_code = any(problem.field.startswith("code") for problem in error.problems)
            missing = "its code" if is_code else f"one of its secrets ({HIDDEN})"
            message = f"version {version} cannot be restored: {missing} is no longer stored"
            raise Refused("CONFLICT", message, error.problems) from error
        return changed, job.version

    async def restore(
        self, job_id: str, version: int, *, enabled: bool, actor: str, request_id: str
    ) -> Job:
        """Create a deleted job again from its last version. It keeps its ID, and so its history.

        Its credentials and pauses come from the state, which keeps them for a limited time.

        Raises:
            Refused: the version is not recorded or no longer valid, or the job's name is taken.
        """
        recorded = await asyncio.to_thread(self._find, job_id, version)
        if recorded is None:
            raise Refused("NOT_FOUND", f"job {job_id} has no version {version}")
        spec = self._view.deleted_spec(job_id)
        kept = unsaved_job(spec, enabled=enabled, job_id=job_id) if spec else None
        job = DeletedJob(
            job_id, recorded["config"]["namespace"], recorded["config"]["name"], version, kept
        )
        if enabled and not kept:
            enabled = False
            message = "the job is restored disabled, because its pauses are no longer known"
            add_warning("job", (job.namespace, job.name), "enabled", message)
        config = await asyncio.to_thread(
            restored_job, self._find_history, self._find, job, recorded
        )
        config = self._as_document(config, recorded, spec) | {"enabled": enabled}
        try:
            (restored,) = await self._jobs.create(
                [config], actor=actor, request_id=request_id, restores=job
            )
        except InvalidDocument as error:
            message = (
                f"job {job.name} cannot be restored as it was ({error}); create a new job from "
                "its last version instead"
            )
            raise Refused("CONFLICT", message, error.problems) from error
        return restored

    def _as_document(
        self, config: Document, recorded: Document, current: JobSpec | None
    ) -> Document:
        """Return a recorded version as a document that means the same today."""
        recorded_us = from_datetime(datetime.fromisoformat(recorded["created_at"]))
        config = self._view.version_as_upgraded(config, recorded_us, current, self._jobs.defaults)
        config.setdefault("window_start", "fixed")  # the meaning before this field existed
        # Its upstream may have other values by now.
        inherited = [*COPIED_FIELDS] if config.get("follows_upstream") else []
        inherited += ["covers"] if config.get("inherits_covers") else []
        return {name: value for name, value in config.items() if name not in inherited}
