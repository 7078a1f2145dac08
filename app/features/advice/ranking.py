"""Turns the analysis into the recommendations that hold for the jobs as they are now."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Any, Final, NamedTuple, cast

from msgspec import structs

from analytics.advice.gains import Gain
from app.features.advice.analysis import Analyst
from app.features.advice.analysis_messages import JobResult, MoveOption
from app.features.advice.schemas import RankedRecommendation
from app.features.canaries.trials import move_obstacle
from app.node.services import Services
from app.writes.followers import allows_trial
from app.writes.job_checks import repository_of
from engine.model.jobs.job import Job

LISTED_MAX: Final = 500
DEFAULT_PARTS: Final = ("schedule", "retry")
"""The parts of a job's advice that are listed and applied unless others are named."""


class Ranking(NamedTuple):
    """Recommendations, the largest gain first, whether there may be more, and failed analyses."""

    recommendations: list[RankedRecommendation]
    analyzed: int
    truncated: bool
    failed: list[str]
    dismissed: list[RankedRecommendation]


class JobAdvice(NamedTuple):
    """A job's recommendations, including dismissed ones. `result` is None if it has no runs.

    `is_complete` is false while the evidence of the other jobs is still being analyzed.
    """

    recommendations: list[RankedRecommendation]
    result: JobResult | None
    is_complete: bool

    def find(self, part: str) -> RankedRecommendation | None:
        """Return the recommendation for one part of the job, unless it was dismissed."""
        rows = (row for row in self.recommendations if not row["dismissed"])
        return next((row for row in rows if row["part"] == part), None)


def rank(
    services: Services, namespace: str | None, *, all_parts: bool = True, wait: bool = True
) -> Ranking:
    """Return the recommendations for the caller's jobs that were not dismissed. Blocks.

    Without `wait`, they come from the latest analysis that has already finished.
    """
    analyst = services.context.get(Analyst)
    analysis = analyst.analysis(services) if wait else analyst.finished_analysis(services)
    if analysis is None:
        return Ranking([], 0, truncated=True, failed=[], dismissed=[])
    jobs = [
        (job, result)
        for result in analysis.results.values()
        if (job := services.view.job(result.job_id)) is not None
        and namespace in (None, job.namespace)
        and analysis.is_current(job)
    ]
    found = [
        (job, result, document)
        for job, result in jobs
        for document in result.documents
        if all_parts or document["part"] in DEFAULT_PARTS
    ]
    found.sort(key=lambda entry: (entry[2]["urgent"], Gain(**entry[2]["gain"])), reverse=True)
    current = (_current(services, *entry) for entry in found)
    rows = (row for row in current if row and not row["dismissed"])
    failed = [f"{job.namespace}/{job.name}" for job, result in jobs if result.has_failed]
    candidates = (_current(services, *entry) for entry in found if entry[0].dismissed)
    dismissed = [*islice((row for row in candidates if row and row["dismissed"]), LISTED_MAX)]
    listed = [*islice(rows, LISTED_MAX)]
    return Ranking(listed, len(jobs), next(rows, None) is not None, failed, dismissed)


def advice_for(services: Services, job: Job, part: str = "all") -> JobAdvice:
    """Return one job's recommendations, which are up to date at least for `part`. Blocks."""
    analyst = services.context.get(Analyst)
    analysis = analyst.analysis(services, job if part in ("retry", "timeout") else None)
    if analysis and analysis.is_current(job):
        result, is_complete = analysis.results.get(job.id), True
    else:
        result, is_complete = analyst.analyze_alone(services, job), False
    if result is None:
        return JobAdvice([], None, is_complete)
    rows = (_current(services, job, result, document) for document in result.documents)
    return JobAdvice([row for row in rows if row], result, is_complete)


def allowed_moves(services: Services, job: Job, result: JobResult) -> Iterator[MoveOption]:
    """Yield the recommended moves that respect the job's dependencies, calendar and deadlines."""
    view, now_us = services.context.view, services.clock.now_us()
    for move in result.moves:
        if move.backtest is None and not allows_trial(view, job):  # nothing could confirm it
            continue
        spec = structs.replace(job.spec, schedule=move.schedule)
        if not move_obstacle(view, job, spec, result.slow_us, now_us):
            yield move


def dismissal_key(job: Job, part: str, title: str) -> str:
    """Return what identifies a dismissed recommendation. It changes with the setting concerned."""
    spec = job.spec
    settings = {
        "retry": f"{spec.retry_policy.max_attempts} {spec.retry_policy.initial_interval_us}",
        "timeout": f"{title.split()[0]} {spec.timeout_us}",
        "version": title,
    }
    return f"{part} {settings.get(part, spec.schedule)}"


def _current(
    services: Services, job: Job, result: JobResult, document: dict[str, Any]
) -> RankedRecommendation | None:
    """Complete a recommendation's document, or return None if it cannot be carried out now."""
    if services.view.canary(job.id):
        return None
    row: dict[str, Any] = document | {
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "version": job.version,
        "enabled": job.enabled,
        "managed_in_git": repository_of(services.context.view, job) is not None,
        "dismissed": dismissal_key(job, document["part"], document["title"]) in job.dismissed,
    }
    if document["schedule"]:
        if (move := next(allowed_moves(services, job, result), None)) is None:
            return None
        row |= {"title": move.title, "change": {"schedule": move.schedule}}
        if row["chart"].get("axis") == "time":  # a chart of failure rates has no place for times
            marks = [*row["chart"].get("annotations", ()), *move.marks]
            row["chart"] = row["chart"] | {"annotations": marks}
        row["schedule"] = document["schedule"] | {
            "current": job.spec.schedule,
            "suggested": move.schedule,
            "timezone": job.spec.timezone,
            "removed_hours": sorted({time // 3600 for time in move.old_times_s}),
            "added_hours": sorted({time // 3600 for time in move.new_times_s}),
            "tested_runs": move.backtest["judged"] if move.backtest else 0,
            "needs_trial": move.backtest is None,
            "allows_trial": allows_trial(services.context.view, job),
        }
    return cast(RankedRecommendation, row)
