"""Builds the API's representations of jobs: as stored, in a dry run and in a list."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import cast

from app.api.deps import job_response
from app.api.fire_times import FIRES_PREVIEWED, effect_document, timing_document
from app.features.jobs.schemas import EditedJob, EditEffect, Job, ListedJob, RecentRun
from app.node.services import Services
from app.writes.followed_jobs import followed_file
from app.writes.job_checks import repository_of, why_git_reverts
from engine.core.clock import DAY_US, rfc3339
from engine.core.ids import Instant
from engine.history.readable import fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Document
from engine.model.jobs.job import Job as StoredJob
from engine.model.jobs.written_fields import has_cronjob_timeout
from engine.state.view import View
from engine.timing.effect import effect_of
from engine.timing.explain import explain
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


def add_compact_forms(
    services: Services, jobs: Sequence[StoredJob], listed: Sequence[ListedJob]
) -> None:
    from engine.model.jobs.compact_form import compact_document  # only exports need it

    for job, entry in zip(jobs, listed, strict=True):
        entry["compact"] = compact_document(job, services.gate.jobs.defaults)
        if has_cronjob_timeout(job.spec):
            del cast(Document, entry)["timeout"]
        entry["is_in_git"] = repository_of(services.context.view, job) is not None
        if crontab := followed_file(services.context.view, job):
            entry["followed_crontab"] = crontab
        entry["is_enabled_by_git"] = bool(
            why_git_reverts(services.context.view, job, enabled=False)
        )


def add_recent_runs(
    services: Services, jobs: Sequence[StoredJob], listed: Sequence[ListedJob], most: int
) -> None:
    """Add each job's schedule description and latest `most` runs to its list entry."""
    runs: dict[str, list[RecentRun]] = {job.id: [] for job in jobs}
    now = services.clock.now_us()
    # Most jobs have enough recent runs, and the rest of a large history is slow to read.
    for since_us in (now - DAY_US, now - 32 * DAY_US, 0):
        if short := [job_id for job_id, found in runs.items() if len(found) < most]:
            runs |= _latest_runs(services, short, most, since_us)
    for job, entry in zip(jobs, listed, strict=True):
        entry["words"] = explain(
            job.spec.timing,
            job.id,
            with_offset=not job.spec.runs_elsewhere,
            at_boot=job.spec.has_machine,
        )
        entry["recent_runs"] = runs[job.id]


def _latest_runs(
    services: Services, job_ids: list[str], most: int, since_us: Instant
) -> dict[str, list[RecentRun]]:
    values = {"jobs": job_ids, "most": most, "since": since_us}
    rows = fetch_all(services.history, sql("latest_runs"), values)
    runs: dict[str, list[RecentRun]] = defaultdict(list)
    for job_id, identity, scheduled_us, duration_ms, failed in rows:
        runs[job_id].append(
            {
                "execution_id": identity,
                "scheduled_time": rfc3339(scheduled_us),
                "duration_ms": duration_ms,
                "failed": failed,
            }
        )
    return runs
