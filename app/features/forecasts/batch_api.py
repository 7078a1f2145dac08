"""Forecasts when a batch of jobs will finish, selected by time window, tag or name."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from datetime import datetime, time, timedelta
from typing import Annotated, Final
from zlib import crc32
from zoneinfo import ZoneInfo

import numpy as np
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.models.batch_finish import (
    JOBS_MAX,
    SAMPLED_RUNS,
    BatchFinish,
    BatchJob,
    JobEnd,
    batch_finish,
)
from analytics.models.batch_fires import runs_all_day
from analytics.models.batch_skips import SkipRule
from analytics.models.runs import Runs
from app.api.deps import confirm_read, instant, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job
from app.api.problems import Reply, fetched, invalid
from app.api.routing import ApiRouter
from app.features.forecasts.api import hourly_runs_by_job, latest_runs_by_job
from app.features.forecasts.batch_progress import batch_progress, planned_starts
from app.features.forecasts.batch_warnings import (
    blocked_step_warnings,
    certain_skip_warning,
    dependency_warnings,
    failure_warnings,
    missed_run_warnings,
    skip_warnings,
)
from app.features.forecasts.dependencies import upstream_jobs, waits_for, waits_for_all
from app.features.forecasts.models_api import job_identity
from app.features.forecasts.schemas import BatchForecast, BatchJobEnd, BatchWarning
from app.node.runnable_fires import SkipPrediction
from app.node.services import Services
from engine.core.clock import HOUR_US, from_datetime, rfc3339, to_datetime
from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Concurrency, Job
from engine.model.jobs.tags import split_tag
from engine.state.view import View
from engine.timing.zones import find_zone

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["forecasts"],
    dependencies=[Depends(confirm_read)],
)

UPSTREAM_MAX: Final = 700
"""How many jobs outside a batch are simulated because its jobs depend on them."""
SPAN_US_MAX: Final = 7 * 24 * HOUR_US
SPAN_US: Final = 12 * HOUR_US
NO_RUNS: Final = Runs.of_values(np.empty(0, dtype=np.int64), np.empty(0))
_HOURS: Final = re.compile(r"([01]?\d|2[0-3]):([0-5]\d)-([01]?\d|2[0-3]):([0-5]\d)\Z")


@router.get("/forecasts/batch", responses=errors(400, 404))
async def forecast_batch(
    request: Request,
    tag: Annotated[
        list[str] | None,
        Query(description="Only jobs with this tag, as key:value. Repeat to require several tags."),
    ] = None,
    namespace: Annotated[str | None, Query(description="Only jobs in this namespace.")] = None,
    job: Annotated[
        list[str] | None, Query(description="Only this job. Repeat to select several jobs.")
    ] = None,
    hours: Annotated[
        str | None,
        Query(
            description=(
                "Daily time window, such as 20:00-06:00. Its current or next occurrence is used."
            )
        ),
    ] = None,
    timezone: Annotated[str, Query(description="IANA time zone of `hours`.")] = "UTC",
    since: Annotated[
        str | None, Query(description="Start of the window (RFC 3339). Defaults to now.")
    ] = None,
    until: Annotated[
        str | None,
        Query(description="End of the window (RFC 3339). Defaults to 12 hours after `since`."),
    ] = None,
    by: Annotated[
        str | None,
        Query(
            description=(
                "Deadline (RFC 3339) for which to estimate the chance that all jobs finish in time."
            )
        ),
    ] = None,
    disabled: Annotated[
        bool, Query(description="Include disabled jobs, as if they were enabled.")
    ] = False,
    all_day: Annotated[
        bool,
        Query(
            description=(
                "Include jobs that run all day. Jobs selected by name are always included."
            )
        ),
    ] = False,
) -> Reply[BatchForecast]:
    """Forecast when the jobs that fire in a time window finish, and which finishes last.

    If the window has begun, finished runs count with their real end.
    """
    services = services_of(request)
    if hours and (since or until):
        raise invalid(
            "hours",
            "cannot be combined with since or until",
            "set either hours, or since and until",
        )
    now_us = services.clock.now_us()
    if hours:
        since_us, until_us = current_or_next_window(hours, timezone, now_us)
    else:
        since_us = instant(since, "since") if since else now_us
        until_us = instant(until, "until") if until else since_us + SPAN_US
    by_us = instant(by, "by") if by else None
    if not since_us < until_us <= since_us + SPAN_US_MAX:
        raise invalid(
            "until",
            "the time window must end after it starts and last at most a week",
            "set until to at most 7 days after since",
        )
    chosen = _select_jobs(services, tag or (), namespace, job or ())
    on = [candidate for candidate in chosen if candidate.enabled or disabled]
    steady = (
        [] if all_day or job else await run_in_threadpool(_all_day_jobs, services, on, since_us)
    )
    # If every job runs all day, the caller meant those jobs, so keep them.
    left_out = steady if len(steady) < len(on) else []
    included = [candidate for candidate in on if candidate not in left_out]
    upstream = [
        other for other in upstream_jobs(services.view, included) if other.enabled or disabled
    ]
    if len(included) > JOBS_MAX or len(upstream) > UPSTREAM_MAX:
        count = len(included) + len(upstream)
        waited_for = ", including those that the selected jobs depend on," if upstream else ""
        reason = f"{count} jobs{waited_for} are too many to simulate"
        hint = f"choose at most {JOBS_MAX} jobs, which depend on at most {UPSTREAM_MAX} others"
        raise invalid("tag", reason, hint)
    finish, unknown, warnings = await run_in_threadpool(
        _forecast_finish, services, included, upstream, since_us, until_us, by_us, now_us
    )
    if finish is not None:
        why = _describe_method(finish)
    elif unknown:
        why = "not enough data: the jobs that have yet to finish have fewer than ten runs each"
    else:
        why = await run_in_threadpool(
            _explain_empty_batch, services.view, chosen, included, left_out, since_us, until_us
        )
    forecast: BatchForecast = {
        "since": rfc3339(since_us),
        "until": rfc3339(until_us),
        "by": rfc3339(by_us),
        "switched_off": sum(not candidate.enabled for candidate in chosen),
        "all_day": [job_identity(excluded.id, excluded) for excluded in left_out],
        "p5": None,
        "p50": None,
        "p90": None,
        "p95": None,
        "finished": False,
        "by_share": None,
        "jobs": 0,
        "fires": 0,
        "deciders": [],
        "unknown": [job_identity(new_job.id, new_job) for new_job in unknown],
        "ends": [],
        "level_shifts": [],
        "warnings": warnings,
        "why": why,
    }
    return fetched(
        request, forecast if finish is None else _with_finish(forecast, finish, services.view)
    )


def current_or_next_window(hours: str, timezone: str, now_us: Instant) -> tuple[Instant, Instant]:
    """Return the current or next occurrence of a daily window, which may span midnight.

    Raises:
        InvalidDocument: the window is not valid, or the time zone does not exist.
    """
    match = _HOURS.match(hours)
    if match is None or match.groups()[:2] == match.groups()[2:]:
        raise invalid("hours", f"{hours[:60]!r} is not a daily time window", "such as 20:00-06:00")
    find_zone(timezone)
    zone = ZoneInfo(timezone)
    begin, end = (time(int(match[group]), int(match[group + 1])) for group in (1, 3))
    today = to_datetime(now_us).astimezone(zone).date()
    for ahead in (-1, 0, 1):
        day = today + timedelta(days=ahead)
        last = day if end > begin else day + timedelta(days=1)
        since_us = from_datetime(datetime.combine(day, begin, zone))
        until_us = from_datetime(datetime.combine(last, end, zone))
        if until_us > now_us and since_us < until_us:
            return since_us, until_us
    raise invalid(
        "hours", f"the time window {hours} does not occur today or tomorrow", "choose other hours"
    )


def _select_jobs(
    services: Services, tags: Sequence[str], namespace: str | None, refs: Sequence[str]
) -> list[Job]:
    required_tags = dict(_parse_tag(text) for text in tags)
    named_jobs = {find_job(services, ref, namespace).id for ref in refs}
    return [
        job
        for job in services.view.jobs()
        if namespace in (None, job.namespace)
        and (not refs or job.id in named_jobs)
        and all(job.spec.tags.get(key) == value for key, value in required_tags.items())
    ]


def _parse_tag(text: str) -> tuple[str, str]:
    key, value = split_tag(text)
    if value is None or not key:
        raise invalid("tag", f"{text[:60]!r} is not a tag", "key:value, such as team:data")
    return key, value


def _all_day_jobs(services: Services, jobs: Sequence[Job], since_us: Instant) -> list[Job]:
    return [job for job in jobs if runs_all_day(services.view.fires(job), since_us)]


def _forecast_finish(
    services: Services,
    jobs: Sequence[Job],
    upstream: Sequence[Job],
    since_us: Instant,
    until_us: Instant,
    by_us: Instant | None,
    now_us: Instant,
) -> tuple[BatchFinish | None, list[Job], list[BatchWarning]]:
    """Return a batch's forecast finish, its due jobs that have too few runs, and its warnings.

    The `upstream` jobs are not part of the batch, but delay the jobs that depend on them.
    """
    view, all_jobs = services.view, (*jobs, *upstream)
    progress = batch_progress(services, jobs, upstream, since_us, until_us, now_us)
    counts = {job.id: view.fires(job).count(since_us - 1, until_us - 1) for job in jobs}
    simulated = [
        job for job in all_jobs if (own := progress[job.id]).fires or own.awaited or own.open_runs
    ]
    runs = latest_runs_by_job(services, simulated, SAMPLED_RUNS)
    truncated = [job for job in simulated if len(runs.get(job.id, ())) == SAMPLED_RUNS]
    hours = hourly_runs_by_job(services, truncated)
    disabled = {name for job in simulated for name in waits_for(view, job)}.difference(progress)
    # Disabled jobs are only among these if the caller asked to treat them as enabled.
    all_enabled = not all(job.enabled for job in all_jobs)
    prediction = SkipPrediction(view, jobs, since_us, until_us, all_enabled=all_enabled)
    prevented = {
        job.id: fire_us
        for job in jobs
        if (fire_us := prediction.first_prevented(job, progress[job.id].fires))
    }
    batch: dict[JobId, BatchJob] = {}
    for job in all_jobs:
        own = progress[job.id]
        batch[job.id] = BatchJob(
            job_id=job.id,
            fires=own.fires,
            count=counts.get(job.id, 0),
            runs=runs.get(job.id, NO_RUNS),
            planned_starts=planned_starts(job, (*own.fires, *own.awaited)),
            hours=hours.get(job.id),
            forbids_overlap=job.spec.concurrency is not Concurrency.ALLOW,
            open_us=max(own.open_runs.values(), default=None),
            open_fire_us=min(own.open_runs, default=0),
            finished=own.finished,
            was_prevented=own.was_prevented or job.id in prevented,
            after=waits_for(view, job),
            waits_for_all=waits_for_all(job),
            skip_rule=_skip_rule(view, job, disabled),
            awaited_fires=own.awaited,
            settled_fires=own.settled,
            is_member=own.is_member,
        )
    seed = crc32(str(since_us // HOUR_US).encode())
    finish = batch_finish([*batch.values()], seed=seed, by_us=by_us, now_us=now_us)
    unknown = {job_id for job_id, job in batch.items() if job.lacks_history}
    skips = finish.skips if finish else {}

    def summaries(job: Job) -> Iterator[str]:
        own = progress[job.id]
        yield from missed_run_warnings(job, own, counts.get(job.id, 0))
        yield from failure_warnings(batch[job.id].runs)
        # A disabled dependency has a warning of its own.
        if job.id in prevented and disabled.isdisjoint(waits_for(view, job)):
            yield certain_skip_warning(job, prediction, prevented[job.id])
        elif job.id in skips:
            yield from skip_warnings(job, skips[job.id])
        if own.fires or own.awaited:
            yield from dependency_warnings(view, job, disabled, unknown)
        yield from blocked_step_warnings(view, job, own, now_us)

    warnings: list[BatchWarning] = [
        {**job_identity(job.id, job), "summary": summary}
        for job in all_jobs
        for summary in summaries(job)
    ]
    return finish, [job for job in jobs if job.id in unknown and batch[job.id].is_due], warnings


def _describe_method(finish: BatchFinish) -> str:
    if _has_finished(finish):
        return "no run is left in the window, so these are the real times"
    has_begun = any(run.stage == "finished" for job_end in finish.ends for run in job_end.runs)
    return (
        "simulated from each job's recent runs at the same hour, taking dependencies "
        "between jobs into account"
    ) + ("; finished runs count with their real times" if has_begun else "")


def _has_finished(finish: BatchFinish) -> bool:
    return all(job_end.stage == "finished" for job_end in finish.ends)


def _explain_empty_batch(
    view: View,
    chosen: Sequence[Job],
    included: Sequence[Job],
    all_day: Sequence[Job],
    since_us: Instant,
    until_us: Instant,
) -> str:
    """Return why none of the `chosen` jobs has a run in a window."""

    def fires_in_window(job: Job) -> bool:
        fire_us = view.fires(job).next_after(since_us - 1)
        return fire_us is not None and fire_us < until_us

    if not chosen:
        return "no job matches the selection"
    if any(map(fires_in_window, included)):
        return "the jobs did not run in the window, and have no fire time left in it, or are paused"
    left_out = {job.id for job in all_day}
    causes = ["run all day"] if any(map(fires_in_window, all_day)) else []
    if any(fires_in_window(job) for job in chosen if not (job.enabled or job.id in left_out)):
        causes.insert(0, "are disabled")
    if causes:
        return f"the only jobs that fire in the window {' or '.join(causes)}"
    return "none of the selected jobs fires in the window"


def _skip_rule(view: View, job: Job, disabled: set[JobId]) -> SkipRule | None:
    if job.spec.dependencies is None:
        return None
    return SkipRule(job.spec.dependencies, len(disabled.intersection(waits_for(view, job))))


def _with_finish(forecast: BatchForecast, finish: BatchFinish, view: View) -> BatchForecast:
    """Return an empty forecast with the results of its simulation filled in."""
    return {
        **forecast,
        "p5": rfc3339(finish.p5),
        "p50": rfc3339(finish.p50),
        "p90": rfc3339(finish.p90),
        "p95": rfc3339(finish.p95),
        "finished": _has_finished(finish),
        "by_share": finish.by_share,
        "jobs": finish.jobs,
        "fires": finish.fires,
        "deciders": [
            {**job_identity(decider.job_id, view.job(decider.job_id)), "share": decider.share}
            for decider in finish.deciders
        ],
        "ends": [_job_end_document(job_end, view.job(job_end.job_id)) for job_end in finish.ends],
        "level_shifts": [
            {**job_identity(job_id, view.job(job_id)), "summary": summary}
            for job_id, summary in finish.shifts.items()
        ],
    }


def _job_end_document(job_end: JobEnd, job: Job | None) -> BatchJobEnd:
    return {
        **job_identity(job_end.job_id, job),
        "begins": rfc3339(job_end.begins),
        "p50": rfc3339(job_end.p50),
        "p90": rfc3339(job_end.p90),
        "fires": job_end.fires,
        "stage": job_end.stage,
        "runs": [
            {
                "begins": rfc3339(run.begins),
                "p50": rfc3339(run.p50),
                "p90": rfc3339(run.p90),
                "stage": run.stage,
            }
            for run in job_end.runs
        ],
    }
