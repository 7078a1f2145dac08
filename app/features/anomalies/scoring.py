"""Scores a job's latest runs with one detector, on request."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import takewhile

import numpy as np
from numpy.typing import NDArray

from analytics.anomaly_detection import describe_detector, runs_needed, with_accepted_levels
from analytics.feedback import STALE_DETECTORS
from analytics.models.detector import (
    METRIC_DETECTORS,
    OUTLIER_DETECTOR,
    SUSTAINED_DETECTORS,
    current_name,
    detectors,
    examined_series,
    lookback_runs,
)
from analytics.models.detector import judge as judge_runs
from analytics.models.runs import Runs
from app.api.job_lookup import find_job
from app.api.problems import invalid
from app.features.anomalies.documents import finding_document
from app.features.anomalies.schemas import (
    Anomalies,
    Verdict,
)
from app.node.services import Services
from app.writes.job_refs import lookup_job
from engine.core.clock import HOUR_US, rfc3339
from engine.core.ids import qualified_ref
from engine.core.registry import UnknownName
from engine.history.readable import Ended
from engine.model.finding import Finding
from engine.model.jobs.job import Job


def score_runs(
    services: Services, ref: str, name: str | None, most: int, metric: str, until_us: int | None
) -> Anomalies:
    queries, job = services.queries, lookup_job(services.view, ref)
    imported = None if job else queries.imported_job(qualified_ref(ref))
    if imported is None:
        job = find_job(services, ref)
    subject = job or imported
    assert subject is not None  # find_job raises if the job is unknown
    job_id, zone = subject.id, job.spec.timezone if job else "UTC"
    name = OUTLIER_DETECTOR if name in (None, "", *STALE_DETECTORS) else current_name(str(name))
    try:
        chosen = detectors.get(name)
    except UnknownName as error:
        raise invalid("detector", str(error), "omit it to use duration_outlier") from None
    names = [known for known in detectors.names() if known in METRIC_DETECTORS or not metric]
    if name not in names:
        raise invalid("detector", f"{name} does not examine metrics", "use " + " or ".join(names))
    by_hour = name in SUSTAINED_DETECTORS
    count = max(most, lookback_runs(name) if by_hour else runs_needed())
    if by_hour and until_us is not None:  # the query of hours always returns the latest ones
        count += max(0, services.clock.now_us() - until_us) // HOUR_US
    if metric:
        table = queries.job_metrics(
            job_id, count, by_hour=by_hour, metric=metric, until_us=until_us
        )
    else:
        table = queries.runs_of_jobs(
            [job_id], count, Ended(None, until_us), by_hour=by_hour, scheduled_only=False
        )
    past = replace(Runs.of_table(table, zone), metric=metric)
    if by_hour and until_us is not None:
        past = past.only(past.at_us <= until_us)
    job_findings = [finding for finding in services.view.findings() if finding.job_id == job_id]
    past = with_settings(past, job, job_findings)
    # Of a job's scheduled and event runs, show the series that was unusual most recently.
    scored = [(series, judge_runs(name, series)) for series in examined_series(name, past)]
    past, judged = max(scored, key=lambda pair: pair[0].at_us[pair[1].flagged].max(initial=0))
    run_count, judged = len(past), judged.only(slice(-most, None))
    past = past.only(slice(-most, None))
    flagged = judged.flagged
    return {
        "job_id": job_id,
        "detector": name,
        "metric": metric,
        "unit": judged.unit,
        "least": chosen.least,
        "enough": run_count >= chosen.least and bool(np.isfinite(judged.high).any()),
        "verdict": _summarize_flags(flagged),
        "detectors": [
            {
                "name": detector_name,
                "title": describe_detector(detector_name, metric)[0],
                "explanation": describe_detector(detector_name, metric)[1],
                "signal": detectors.get(detector_name).signal.value,
                "watching": True,
            }
            for detector_name in names
        ],
        "runs": [
            {
                "execution_id": str(past.ids[index]),
                "scheduled_time": rfc3339(int(past.at_us[index])),
                "duration_ms": None if metric else _finite_or_none(past.duration_ms[index]),
                "measured": _finite_or_none(past.duration_ms[index]),
                "value": _finite_or_none(judged.value[index]),
                "expected": _finite_or_none(judged.expected[index]),
                "low": _finite_or_none(judged.low[index]),
                "high": _finite_or_none(judged.high[index]),
                "score": _finite_or_none(judged.score[index]),
                "flagged": bool(flagged[index]),
                "failed": bool(past.failed[index]),
            }
            for index in range(len(past))
        ],
        "deploys": [
            {
                "version": int(past.version[index]),
                "scheduled_time": rfc3339(int(past.at_us[index])),
            }
            for index in np.flatnonzero(np.diff(past.version)) + 1
        ],
        "job_name": subject.name,
        "namespace": subject.namespace,
        "imported": job is None,
        "timezone": job.spec.timezone if job else "",
        "findings": [finding_document(finding, job) for finding in reversed(job_findings)],
    }


def with_settings(runs: Runs, job: Job | None, known: Sequence[Finding]) -> Runs:
    """Return runs with what detection knows of their job: its settings and accepted levels."""
    if job is not None:
        runs = replace(runs, sensitivity=job.spec.anomaly_sensitivity, goals=job.spec.goals)
    return with_accepted_levels(runs.current_values(), known)


def _summarize_flags(flagged: NDArray[np.bool_]) -> Verdict:
    """Summarize how many runs were unusual, in total and at the end. Input is oldest first."""
    unusual, latest = int(flagged.sum()), sum(1 for _ in takewhile(bool, flagged[::-1]))
    summary = f"{unusual} of {len(flagged)} runs were outside the expected range"
    if latest:
        summary += f", including the latest {latest}" if latest > 1 else ", including the latest"
    return {"unusual": unusual, "latest": latest, "words": summary}


def _finite_or_none(value: float) -> float | None:
    return float(value) if np.isfinite(value) else None
