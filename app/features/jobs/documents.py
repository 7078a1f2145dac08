"""Gives the API's model types to job documents that are built outside of this feature."""

from __future__ import annotations

from typing import cast

from app.api.deps import job_response
from app.api.fire_times import FIRES_PREVIEWED, effect_document, timing_document
from app.features.jobs.schemas import EditedJob, EditEffect, Job
from app.node.services import Services
from engine.core.ids import Instant
from engine.model.jobs.job import Job as StoredJob
from engine.state.view import View
from engine.timing.effect import effect_of
from engine.timing.schedule import Schedule


def job_model(services: Services, job: StoredJob) -> Job:
    """Return a job as the API shows it."""
    return cast(Job, job_response(services, job))


def dry_run_job(services: Services, job: StoredJob) -> EditedJob:
    """Return a job that is not saved, with its schedule's description and next fire times."""
    view, now = services.view, services.clock.now_us()
    timing = timing_document(job, view.fires(job), now, FIRES_PREVIEWED, view)
    return cast(EditedJob, {**job_response(services, job), **timing})


def edit_effect(
    view: View, before: StoredJob, fires: Schedule | None, now_us: Instant
) -> EditEffect:
    """Describe the change from a job's current fire times to `fires`, which is None if disabled."""
    current = view.fires(before) if before.enabled else None
    return cast(EditEffect, effect_document(effect_of(current, fires, now_us)))
