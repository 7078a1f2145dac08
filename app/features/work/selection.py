"""Reads which jobs and periods a request means."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from datetime import date

from app.api.job_lookup import find_job
from app.api.problems import invalid, not_found
from app.features.work.schemas import RepairRequest, WorkSelection
from app.node.services import Services
from engine.core.errors import Problem
from engine.core.graphs import components
from engine.core.ids import Instant, JobId
from engine.core.ranges import merge_spans
from engine.model.jobs.dependencies import sort_by_dependencies
from engine.model.jobs.job import Job
from engine.model.jobs.tags import has_tag, split_tag
from engine.model.workflows.workflow import workflow_id
from engine.state.view import View
from engine.timing.moments import is_relative, parse_moment, parse_time
from engine.timing.moves import day_start
from engine.timing.periods import Dates
from engine.timing.schedule import Span
from engine.timing.zones import find_zone


def select_jobs(
    services: Services, names: Sequence[str], tags: Sequence[str], namespace: str
) -> list[Job]:
    """Return the named jobs and those with all tags. With neither, return all of a namespace."""
    jobs = [find_job(services, name, namespace or None) for name in names]
    if tags or not names:
        tagged = [
            job
            for job in services.view.jobs()
            if namespace in ("", job.namespace)
            and all(has_tag(job.spec.tags, split_tag(tag)) for tag in tags)
        ]
        if tags and not tagged:
            raise invalid(
                "tags", f"no job has {' and '.join(tags)}", "check with chronosctl job list"
            )
        jobs += tagged
    return [*{job.id: job for job in jobs}.values()]


def periods_of(jobs: Iterable[Job], since: str, until: str, now_us: Instant) -> dict[JobId, Span]:
    """Return the range of each job's fire times. A date means that of the work, as the job has it.

    No range ends after now.
    """
    dates_by_job, periods = {job.id: job.dates for job in jobs}, {}
    for dates in {*dates_by_job.values()}:
        start_us = _instant(since, dates, now_us, "since")
        end_us = _instant(until, dates, now_us, "until") if until else now_us + 1
        by_clock = Dates(None, dates.timezone)
        if _instant(since, by_clock, now_us, "since") >= (
            _instant(until, by_clock, now_us, "until") if until else now_us + 1
        ):
            hint = "an earlier time; the end is exclusive"
            raise invalid("since", "is not before the end of the period", hint)
        end_us = min(end_us, now_us + 1)
        periods[dates] = min(start_us, end_us), end_us
    return {job_id: periods[dates] for job_id, dates in dates_by_job.items()}


def incident_periods(view: View, identities: Iterable[str], now_us: Instant) -> dict[JobId, Span]:
    """Return for each job of some incidents the period since the first work was lost."""
    periods: dict[JobId, Span] = {}
    for identity in identities:
        if (incident := view.incident(identity)) is None:
            raise not_found("incident", identity, "list them with chronosctl alert incident list")
        period = incident.lost_since_us, now_us + 1
        for job_id in filter(view.job, map(workflow_id, incident.jobs)):
            periods[job_id] = min(period, periods.get(job_id, period))
    return periods


def _instant(text: str, dates: Dates, now_us: Instant, field: str) -> Instant:
    if is_relative(text):
        return max(0, parse_time(text, dates.timezone, now_us, field))
    if day := _date_in(text, dates.timezone, now_us, field):
        return max(0, dates.first_time_with(day) if field == "since" else dates.first_time_of(day))
    return max(0, parse_moment(text, dates.timezone, now_us, field))


def _date_in(text: str, timezone: str, now_us: Instant, field: str) -> date | None:
    """Return the date that a text such as `yesterday` names, or None if it has a time of day."""
    at_us = parse_moment(text, timezone, now_us, field)
    is_date = ":" not in text and at_us == day_start(find_zone(timezone), at_us)
    return Dates(None, timezone).date_of(at_us) if is_date and at_us > 0 else None


def _selected_times(job: Job, cell: WorkSelection, now_us: Instant) -> Span:
    """Return the range of fire times from the first to the last date or time of a selection."""
    zone, last = job.spec.timezone, cell.through or cell.at
    first_us, last_us = (parse_moment(text, zone, now_us, "selection") for text in (cell.at, last))
    if first_us > last_us:
        raise invalid("selection", "ends before it begins", "swap at and through")
    if first_us > now_us:
        return now_us + 1, now_us + 1
    first_day, last_day = (_date_in(text, zone, now_us, "selection") for text in (cell.at, last))
    start_us = job.dates.first_time_with(first_day) if first_day else first_us
    end_us = last_us + 1
    if last_day and last_us <= now_us:
        end_us = job.dates.times_of(last_day, last_day)[1]
    return min(start_us, now_us + 1), min(end_us, now_us + 1)


def why_no_work(view: View, job: Job, text: str, now_us: Instant) -> Problem:
    """Explain why a job has no work for a date, and name one that would work."""
    if not job.spec.has_schedule:
        return Problem("date", f"{job.name} has no schedule", "run it with the date as an input")
    at_us = parse_moment(text, job.spec.timezone, now_us, "date")
    day, fires = Dates(None, job.spec.timezone).date_of(min(at_us, now_us)), view.fires(job)
    start_us, end_us = job.dates.times_of(day, day)
    own_us = fires.next_after(start_us - 1)
    reason = f"{job.name} has no run for {text}"
    if at_us > now_us or (own_us and now_us < own_us < end_us):
        reason = f"the run of {job.name} for {text} is not due yet"
    nearest_us = fires.last_before(min(start_us, now_us)) or own_us
    if nearest_us is None or nearest_us > now_us:
        return Problem("date", reason, "remove the job's starts_at, or run it without a date")
    nearest = job.dates.date_of(nearest_us, view.original_time(job, nearest_us))
    return Problem("date", reason, f"the nearest date that has one is {nearest}")


def requested_spans(
    services: Services, request: RepairRequest, now_us: Instant
) -> dict[JobId, tuple[Span, ...]]:
    """Return the time ranges of each job whose work a repair request selects."""
    # A request names incidents, or jobs with one period, or a selection of periods for each job.
    if request.incidents:
        for name in ("jobs", "tags", "namespace", "since", "until", "selection"):
            if getattr(request, name) != RepairRequest.model_fields[name].default:
                raise invalid(name, "cannot be combined with incidents", "use only one of them")
        if not (periods := incident_periods(services.view, request.incidents, now_us)):
            raise invalid("incidents", "have no job that still exists", "name jobs instead")
        return {job_id: (period,) for job_id, period in periods.items()}
    if not request.selection:
        if not (request.jobs or request.tags or request.namespace):
            raise invalid("jobs", "are not given", "name jobs, a tag or a namespace")
        if not (jobs := select_jobs(services, request.jobs, request.tags, request.namespace)):
            raise invalid("namespace", "has no jobs", "check with chronosctl job list")
        return {
            key: (span,)
            for key, span in periods_of(jobs, request.since, request.until, now_us).items()
        }
    if extra := request.model_fields_set & {"jobs", "tags", "since", "until"}:
        raise invalid(min(extra), "cannot be combined with selection", "use only one of them")
    spans = defaultdict[JobId, list[Span]](list)
    for cell in request.selection:
        job = find_job(services, cell.job, request.namespace or None)
        spans[job.id].append(_selected_times(job, cell, now_us))
    return {job_id: merge_spans(ranges) for job_id, ranges in spans.items()}


def in_dependency_order(jobs: Iterable[Job]) -> list[Job]:
    """Sort jobs after those that they depend on, and otherwise by name."""
    named = {f"{job.namespace}/{job.name}": job for job in jobs}
    order, _ = sort_by_dependencies({name: named[name].spec.depends_on for name in sorted(named)})
    return [named[name] for name in order]


def chains_of(jobs: Sequence[Job]) -> list[list[Job]]:
    """Group the jobs that dependencies connect, each group in the order of its dependencies."""
    named = {f"{job.namespace}/{job.name}": job for job in jobs}
    edges = ((name, upstream) for name, job in named.items() for upstream in job.spec.depends_on)
    groups = ([named[name] for name in names] for names in components(named, edges))
    return [in_dependency_order(group) if group[1:] else group for group in groups]
