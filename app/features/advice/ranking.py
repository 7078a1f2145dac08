"""Ranks the recommendations of all jobs that a caller may see, with a bounded amount of work.

One query finds the jobs that may have a recommendation. Only the most promising of them are
analyzed, and the results are cached.
"""

from __future__ import annotations

import threading
from dataclasses import dataclass, field
from itertools import islice
from typing import Final, NamedTuple

import numpy as np
import pyarrow.compute as pc

from analytics.advice import backtest, retry, slots
from analytics.advice.advisor import RUNS_MAX
from analytics.advice.gains import Gain, retry_gain, schedule_gain
from analytics.advice.preview import DAYS
from analytics.advice.schedule import DENSE_SCHEDULE_HOURS
from analytics.anomaly_detection import seed_of
from analytics.models.runs import Runs
from analytics.stats.hours import hours_of_week
from app.features.advice.documents import (
    hourly_load,
    policy_document,
    recovery_documents,
    slot_document,
)
from app.features.advice.schemas import RankedRecommendation, RecommendationGain
from app.node.context import NodeContext
from app.node.services import Services
from engine.core.clock import DAY_US, MINUTE_US
from engine.core.ids import Instant, JobId
from engine.guard.visibility import Visibility, visibility_of
from engine.history.queries.job_patterns import (
    Candidate,
    count_runs,
    hourly_starts,
    recommendation_candidates,
)
from engine.model.jobs.job import Job
from engine.timing.shift import hours_of

JOBS_MAX: Final = 25
"""The most jobs that are analyzed for one request."""
SCREENED_DAYS: Final = 90
MAX_AGE_US: Final = 5 * MINUTE_US
MAX_GROWTH: Final = 0.01
"""The fraction by which the number of runs may change before they are screened again."""
CACHED_SCOPES_MAX: Final = 8


class Ranking(NamedTuple):
    """Recommendations, the largest gain first, and whether promising jobs were left out."""

    recommendations: list[RankedRecommendation]
    analyzed: int
    truncated: bool


@dataclass(kw_only=True)
class _Screening:
    """The candidates at one time, and the results of the job versions analyzed since then."""

    at_us: Instant
    runs: int
    candidates: list[Candidate]
    starts: dict[int, int]
    results: dict[tuple[JobId, int], list[RankedRecommendation]] = field(default_factory=dict)


class Ranker:
    """Ranks recommendations. Callers who may see the same namespaces share cached results."""

    def __init__(self, _node: NodeContext):
        self._lock = threading.Lock()
        self._screenings: dict[Visibility, _Screening] = {}

    def rank(self, services: Services, namespace: str | None) -> Ranking:
        """Return the recommendations for the caller's most promising jobs."""
        with self._lock:
            screening = self._screening(services)
            promising = (
                job
                for candidate in screening.candidates
                if (job := services.view.job(candidate.job_id)) is not None
                and namespace in (None, job.namespace)
                and _is_promising(job, candidate)
            )
            jobs = list(islice(promising, JOBS_MAX))
            _analyze_new_jobs(services, screening, jobs)
            rows = [
                row | {"enabled": job.enabled}
                for job in jobs
                for row in screening.results[job.id, job.version]
            ]
            rows.sort(key=lambda row: Gain(**row["gain"]), reverse=True)
            return Ranking(rows, len(jobs), next(promising, None) is not None)

    def _screening(self, services: Services) -> _Screening:
        scope, history = visibility_of(services.access), services.history
        now_us, runs = services.clock.now_us(), count_runs(history)
        screening = self._screenings.pop(scope, None)
        if (
            screening is None
            or abs(now_us - screening.at_us) > MAX_AGE_US
            or abs(runs - screening.runs) > MAX_GROWTH * screening.runs
        ):
            candidates = recommendation_candidates(
                history,
                now_us - SCREENED_DAYS * DAY_US,
                job_runs=backtest.LEAST,
                hour_runs=slots.LEAST,
                retried_runs=retry.LEAST,
            )
            starts = hourly_starts(history, now_us - DAYS * DAY_US, now_us) if candidates else {}
            screening = _Screening(at_us=now_us, runs=runs, candidates=candidates, starts=starts)
        self._screenings[scope] = screening
        if len(self._screenings) > CACHED_SCOPES_MAX:
            del self._screenings[next(iter(self._screenings))]
        return screening


def _is_promising(job: Job, candidate: Candidate) -> bool:
    """Return whether a job still retries, or still runs in a worse hour that it could avoid."""
    if candidate.has_retries and job.spec.retry_policy.max_attempts > 1:
        return True
    scheduled = set(hours_of(job.spec.timing) or ())
    if not scheduled:
        return False
    worse, rated = (
        set(hours_of_week(np.array(at_us, dtype=np.int64), job.spec.timezone) % 24)
        for at_us in (candidate.worse_us, candidate.rated_us)
    )
    can_avoid = len(scheduled) >= DENSE_SCHEDULE_HOURS or bool(rated - scheduled)
    return can_avoid and bool(worse & scheduled)


def _analyze_new_jobs(services: Services, screening: _Screening, jobs: list[Job]) -> None:
    """Analyze the jobs that have no cached result, with one query for all of their runs."""
    jobs = [job for job in jobs if (job.id, job.version) not in screening.results]
    if not jobs:
        return
    table = services.queries.runs_of_jobs([job.id for job in jobs], RUNS_MAX)
    for job in jobs:
        zone = job.spec.timezone
        runs = Runs.of_table(table.filter(pc.equal(table.column("job_id"), job.id)), zone)
        load = hourly_load(screening.starts, zone)
        screening.results[job.id, job.version] = _recommendations(job, runs, load)


def _recommendations(job: Job, runs: Runs, load: list[float]) -> list[RankedRecommendation]:
    """Return the changes that `advise` recommends, without its slow descriptive statistics."""
    if len(runs) < backtest.LEAST:
        return []
    spec = job.spec
    base: RankedRecommendation = {
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "version": job.version,
        "enabled": job.enabled,
        "runs": len(runs),
        "part": "schedule",
        "reason": "",
        "gain": _gain_document(Gain()),
        "schedule": None,
        "retry": None,
    }
    rows = []
    advice, test = backtest.suggest_and_backtest_schedule(runs, load, spec.timing, seed_of(job.id))
    if advice.schedule and test and test.holds:
        row = base.copy()
        row["reason"] = advice.reason
        row["gain"] = _gain_document(schedule_gain(runs, spec.timing, test))
        row["schedule"] = {
            "current": spec.schedule,
            "suggested": advice.schedule,
            "timezone": spec.timezone,
            "removed_hours": sorted([*advice.moved, *advice.dropped]),
            "added_hours": sorted(advice.moved.values()),
            "hours": [slot_document(slot) for slot in slots.score_slots(runs, load)],
            "tested_runs": test.judged,
        }
        rows.append(row)
    retries = retry.suggest_retry(runs, spec.retry_policy)
    if retries.policy:
        row = base.copy()
        row["part"], row["reason"] = "retry", retries.reason
        row["gain"] = _gain_document(retry_gain(runs, spec.retry_policy, retries))
        row["retry"] = {
            "current": policy_document(spec.retry_policy),
            "suggested": policy_document(retries.policy),
            "attempts": recovery_documents(retries),
        }
        rows.append(row)
    return rows


def _gain_document(gain: Gain) -> RecommendationGain:
    return {"failures": gain.failures, "time_ms": gain.time_ms, "retries": gain.retries}
