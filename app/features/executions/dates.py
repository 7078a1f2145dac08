"""Adds the date of their work to the listed runs of jobs with `covers`."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING

from starlette.concurrency import run_in_threadpool

from app.features.executions.schemas import Execution
from engine.core.clock import from_datetime
from engine.history.queries.run_contexts import contexts_of
from engine.model.jobs.coverage import dates_of_run

if TYPE_CHECKING:
    from app.node.services import Services


async def add_dates(services: Services, runs: Sequence[Execution]) -> None:
    """Set `date` and `last_date`. The history is only queried for jobs that have had `covers`."""
    view = services.view
    jobs = ((run, view.job(run["job_id"])) for run in runs)
    dated = [(run, job) for run, job in jobs if job and job.dates.has_had_periods]
    if not dated:
        return
    ids = {run["id"] for run, _ in dated}
    contexts = {run.id: run.full_context for run in map(view.execution, ids) if run}
    contexts |= await run_in_threadpool(contexts_of, services.history, ids - contexts.keys())
    for run, job in dated:
        context = contexts.get(run["id"])
        dates = dates_of_run(job, context)
        fire_us = from_datetime(datetime.fromisoformat(run["scheduled_time"]))
        run["date"] = str(dates.date_of(fire_us, context.original_us if context else 0))
        if until := run.get("scheduled_until"):
            last_us = from_datetime(datetime.fromisoformat(until))
            run["last_date"] = str(dates.date_of(last_us, view.original_time(job, last_us)))
