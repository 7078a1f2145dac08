"""Assistant routes that explain why a job fails and suggest fixes, without changing it."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.advice.advisor import RUNS_MAX
from analytics.advice.causes import rule_for
from analytics.advice.repairs import FailingJob, Repair, repairs
from analytics.models.baseline import HOURS_MAX
from analytics.models.runs import Runs
from app.api.body import read_object
from app.api.deps import services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.assistant.schemas import (
    FailureGroup,
    LaterSuccesses,
    LatestFailure,
    Repairs,
    Trouble,
)
from app.features.assistant.schemas import Problem as ProblemShape
from app.features.assistant.schemas import Repair as RepairShape
from app.node.services import Services
from app.writes.job_refs import lookup_job, similar_jobs
from engine.core.clock import DAY_US, rfc3339
from engine.history.queries.recoveries import FailureRecovery, failures_of
from engine.model.jobs.health import Health
from engine.model.jobs.job import Job
from engine.model.runs.reason import Reason
from engine.model.validation.document_model import (
    read_document,
)

router = ApiRouter(prefix="/api/v1/assistant", needs="execution:read", tags=["assistant"])

DAYS: Final = 30
FAILURES_MAX: Final = 200
ERRORS_MAX: Final = 5
CONTEXT_MAX: Final = 10_000
WORDS_MAX: Final = 10
"""How many words of a description are compared with the names of jobs."""
MISSED_TITLES: Final = {
    Reason.DEPENDENCY: "Repair the job that it depends on",
    Reason.TOO_LATE: "Make up for the outage",
    Reason.TARGET: "Check why the target accepts no runs",
}
_CODE: Final = re.compile(r"\b[45]\d\d\b")
_NAME: Final = re.compile(r"[A-Za-z0-9][\w.-]*(?:/[A-Za-z0-9][\w.-]*)?")
_SUBJECT: Final = re.compile(rf"({_NAME.pattern}) (?:keeps? )?fail")


class ReportedFailure(NamedTuple):
    """A failure as a user describes it. The text is only searched for known keywords."""

    error: str
    status_code: int


@router.post(
    "/troubleshoot",
    responses=errors(400, 404),
    openapi_extra=json_body(Trouble),
)
async def troubleshoot(request: Request) -> Reply[Repairs]:
    """Suggest fixes for a failing job, each with the number of failures that support it.

    Without a job, the suggestions are based on the error alone. `change` is a merge patch: preview
    it with `POST /api/v1/assistant/plan`, and apply it with `PATCH /api/v1/jobs/{job_id}`.
    """
    services, trouble = services_of(request), read_document(Trouble, await read_object(request))
    error, ref = f"{trouble.error_type} {trouble.error_message}".strip(), trouble.job_id
    reported = ReportedFailure(error, trouble.status_code)
    if not (ref or error or reported.status_code):
        raise invalid("job_id", "is missing", "send a job_id, an error_message or a status_code")
    job = find_job(services, ref) if ref else None
    return answer(await run_in_threadpool(_repairs, services, job, reported))


@router.post(
    "/suggest-fix",
    responses=errors(400),
    openapi_extra=json_body(ProblemShape),
)
async def suggest_fix(request: Request) -> Reply[Repairs]:
    """Suggest fixes for a problem described in free text.

    The job name, status code and error are extracted from the text.
    """
    services, asked = services_of(request), read_document(ProblemShape, await read_object(request))
    description, namespace = asked.problem, asked.namespace
    if not description.strip():
        raise invalid("problem", "is missing", "such as: orders-backup fails with 503")
    text = f"{description} {str(asked.context or '')[:CONTEXT_MAX]}"
    code = _CODE.search(text)
    reported = ReportedFailure(text, int(code[0]) if code else 0)
    job = await run_in_threadpool(_job_in, services, text, namespace)
    diagnosis = await run_in_threadpool(_repairs, services, job, reported)
    if job is None:
        diagnosis["similar_jobs"] = await run_in_threadpool(_similar_jobs_in, services, description)
    return answer(diagnosis)


def _job_in(services: Services, text: str, namespace: str) -> Job | None:
    """Return the job that a text is about, unless it could mean several.

    An ID or a full name comes first, then the name before "fail", then a name in `namespace`.
    """
    view, words = services.view, [word.rstrip(".") for word in _NAME.findall(text)]
    if job := next(filter(None, map(view.job, words)), None):
        return job
    by_name: dict[str, list[Job]] = {word: [] for word in words}
    for known in view.jobs():
        if known.name in by_name:
            by_name[known.name].append(known)
    subjects = _SUBJECT.findall(text)
    if any("/" in subject for subject in subjects):  # its job is unknown, so no other is meant
        return None
    local = {word: lookup_job(view, word, namespace) for word in words}
    names = [word for word in words if by_name[word] or local[word]]
    if not names:
        return None
    name = min(names, key=lambda word: (word not in subjects, local[word] is None))
    jobs = by_name[name]
    mentioned = [job for job in jobs if job.namespace != name and job.namespace in by_name]
    if len(mentioned) == 1:
        return mentioned[0]
    return local[name] or (jobs[0] if len(jobs) == 1 else None)


def _similar_jobs_in(services: Services, text: str) -> list[str]:
    """Return the jobs that a text may mean, if it names none or several."""
    jobs, words = services.view.jobs(), _NAME.findall(text)[:WORDS_MAX]
    return list(dict.fromkeys(name for word in words for name in similar_jobs(jobs, word)))


def _repairs(services: Services, job: Job | None, reported: ReportedFailure) -> Repairs:
    suggestions, failures, shift = list[Repair](), list[FailureRecovery](), ""
    if job is not None:
        since = services.clock.now_us() - DAYS * DAY_US
        failures = failures_of(services.history, job.id, _host_prefix(job), since, FAILURES_MAX)
        runs = Runs.of_table(services.queries.job_runs(job.id, RUNS_MAX), job.spec.timezone)
        hours = Runs.of_table(services.queries.job_hours(job.id, HOURS_MAX), job.spec.timezone)
        case = FailingJob(spec=job.spec, runs=runs, hours=hours, failures=failures)
        suggestions = [
            *_missed_repairs(services, job),
            *_shared_incident_repairs(services, job),
            *repairs(case),
        ]
        shift = case.baseline.describe_shift()
    rule = rule_for(reported.status_code, reported.error)
    if rule and all(repair.title != rule.title for repair in suggestions):
        suggestions.append(Repair(rule.title, rule.description, rule.category, "medium", 0, 0))
    return {
        "job_id": job.id if job else None,
        "job": f"{job.namespace}/{job.name}" if job else "",
        "failures": len(failures),
        "days": DAYS,
        "latest": _failure_document(failures[0]) if failures else None,
        "succeeded_since": _later_successes(services, job, failures) if job and failures else None,
        "errors": _failure_groups(failures),
        "level_shift": shift,
        "suggestions": [_repair_document(repair) for repair in suggestions],
    }


def _host_prefix(job: Job) -> str:
    """Return the URL prefix shared by all jobs that call the same host as this job."""
    parts = urlsplit(job.spec.url)
    return f"{parts.scheme}://{parts.netloc}/" if parts.netloc else ""


def _missed_repairs(services: Services, job: Job) -> list[Repair]:
    """Point out why a job whose health is `missed` did not run."""
    if services.view.health(job, services.clock.now_us()) is not Health.MISSED:
        return []
    runs, _, _ = services.queries.executions(job_id=job.id, outcome="missed", limit=1)
    if not runs:
        return []
    run = runs[0]
    title = MISSED_TITLES.get(run["reason_code"], "Remove what keeps it from running")
    if job.spec.runs_elsewhere:
        title = "Check the system that sends its pings"
    fire_time = run["scheduled_until"] or run["scheduled_time"]
    description = f"The run for {fire_time} did not take place ({run['reason']})."
    return [Repair(title, description, "missed", "high", 0, 0)]


def _shared_incident_repairs(services: Services, job: Job) -> list[Repair]:
    """Point out open incidents that affect other jobs too, where the cause lies elsewhere."""
    return [
        Repair(
            "Check what the failing jobs have in common",
            f"{incident.title}: {len(incident.root_jobs) - 1} other jobs are failing too.",
            "shared",
            "high",
            len(incident.root_jobs),
            len(incident.root_jobs),
        )
        for incident in services.view.incidents()
        if incident.is_open and len(incident.root_jobs) > 1 and job.id in incident.root_jobs
    ]


def _later_successes(
    services: Services, job: Job, failures: Sequence[FailureRecovery]
) -> LaterSuccesses | None:
    """Return a job's successful runs that ended after all of its failures, or None."""
    since_us = max(failure.ended_us for failure in failures) + 1
    runs, _, count = services.queries.executions(
        job_id=job.id, outcome="succeeded", since_us=since_us, limit=1
    )
    if not runs:
        return None
    return {"count": count, "execution_id": runs[0]["id"], "ended_at": runs[0]["completed_at"]}


def _failure_groups(failures: Sequence[FailureRecovery]) -> list[FailureGroup]:
    """Group failures, which are given newest first, by their cause and status code."""
    groups: dict[tuple[int, str], list[FailureRecovery]] = {}
    for failure in failures:
        groups.setdefault((failure.status_code, failure.cause), []).append(failure)
    return [
        {
            "error": latest.error,
            "cause_line": latest.cause_line,
            "status_code": latest.status_code,
            "count": 1 + len(earlier),
            "execution_id": latest.id,
            "has_rule": bool(
                rule_for(latest.status_code, latest.error, latest.cause_line, latest.method)
            ),
        }
        for latest, *earlier in list(groups.values())[:ERRORS_MAX]
    ]


def _failure_document(failure: FailureRecovery) -> LatestFailure:
    return {
        "execution_id": failure.id,
        "error": failure.error,
        "cause_line": failure.cause_line,
        "status_code": failure.status_code,
        "ended_at": rfc3339(failure.ended_us),
    }


def _repair_document(repair: Repair) -> RepairShape:
    return {
        "title": repair.title,
        "description": repair.description,
        "priority": repair.priority,
        "category": repair.category,
        "seen": repair.matching_failures,
        "of": repair.total_failures,
        "change": dict(repair.change) or None,
        "rollback_to": repair.version or None,
    }
