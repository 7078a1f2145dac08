"""Reads which jobs and periods a request means."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from datetime import date, timedelta
from functools import partial

from app.api.job_lookup import find_job
from app.api.problems import invalid, not_found
from app.features.work.schemas import RepairRequest
from app.node.services import Services
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, JobId
from engine.core.ranges import merge_spans
from engine.model.jobs.dependencies import sort_by_dependencies
from engine.model.jobs.job import Job
from engine.model.jobs.tags import has_tag, split_tag
from engine.model.workflows.workflow import workflow_id
from engine.state.view import View
from engine.timing.moments import parse_moment
from engine.timing.schedule import Span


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
    """Return the period of each job, in whose time zone dates are read. None ends after now."""
    zones, periods = {job.id: job.spec.timezone for job in jobs}, {}
    for zone in {*zones.values()}:
        start_us = _instant(since, zone, now_us, "since")
        end_us = _instant(until, zone, now_us, "until") if until else now_us + 1
        if start_us >= end_us:
            raise invalid(
                "since",
                "is not before the end of the period",
                "an earlier time; the end is exclusive",
            )
        periods[zone] = start_us, min(end_us, now_us + 1)
    return {job_id: periods[zone] for job_id, zone in zones.items()}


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


def _instant(text: str, zone: str, now_us: Instant, field: str) -> Instant:
    with suppress(InvalidDocument):
        return max(0, now_us - parse_duration(text))
    return max(0, parse_moment(text, zone, now_us, field))


def requested_spans(
    services: Services, request: RepairRequest, now_us: Instant
) -> dict[JobId, tuple[Span, ...]]:
    """Return the time ranges of each job whose work a repair request selects."""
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
        job, last = find_job(services, cell.job, request.namespace or None), cell.through or cell.at
        read = partial(parse_moment, zone=job.spec.timezone, now_us=now_us, field="selection")
        start_us, end_us = read(cell.at), read(last) + 1
        if start_us >= end_us:
            raise invalid("selection", "ends before it begins", "swap at and through")
        if re.fullmatch(r"\d{4}-\d\d-\d\d", last) and end_us <= now_us:
            end_us = read(str(date.fromisoformat(last) + timedelta(days=1)))
        spans[job.id].append((start_us, min(end_us, now_us + 1)))
    return {job_id: merge_spans(ranges) for job_id, ranges in spans.items()}


def with_downstream(view: View, jobs: Iterable[Job], accepts: Callable[[Job], bool]) -> list[Job]:
    """Return some jobs and the accepted ones that depend on them, directly or through others."""
    found = [*jobs]
    known = {job.id for job in found}
    for job in found:  # the list grows during the loop
        for user in view.waited_for_by(job.id):
            if user.id not in known and accepts(user):
                known.add(user.id)
                found.append(user)
    return found


def in_dependency_order(jobs: Iterable[Job]) -> list[Job]:
    """Sort jobs after those that they depend on, and otherwise by name."""
    named = {f"{job.namespace}/{job.name}": job for job in jobs}
    order, _ = sort_by_dependencies({name: named[name].spec.depends_on for name in sorted(named)})
    return [named[name] for name in order]
