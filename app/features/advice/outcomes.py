"""Records the predicted gain of a change in its job version, and measures the real one."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import datetime
from itertools import islice
from typing import Final

import numpy as np
from msgspec import structs

from analytics.advice.gains import MONTH_US, Gain, measured_gain, months
from analytics.advice.job_history import DAY_S, JobHistory
from app.features.advice.analysis import scheduled_runs, settings_of
from app.features.advice.schemas import (
    AppliedRecommendation,
    RankedRecommendation,
    RecommendationGain,
)
from app.node.services import Services
from engine.core.clock import DAY_US, SECOND_US, from_datetime, rfc3339
from engine.core.ids import Instant
from engine.history.queries.job_patterns import CommentedVersion, versions_with_comment
from engine.model.jobs.canary import ADVICE_PREFIX, KEPT_PREFIX
from engine.model.jobs.job import Document, Job
from engine.timing.local_days import wall_at
from engine.timing.moves import find_move
from engine.timing.shift import times_of_day
from engine.timing.zones import find_zone

TRIAL_PREFIX: Final = "trial: "
APPLIED_MAX: Final = 25
MIN_RUNS: Final = 3
"""The runs on each side of a change from which its gain is measured."""
MONTH_S: Final = 30 * DAY_S
BASELINE_US: Final = 90 * DAY_US
_PREDICTION: Final = " (predicted saving in {}: {} failed runs, {} ms, {} retries)"
_PREDICTED: Final = re.compile(
    re.escape(_PREDICTION).replace(r"\{\}", r"(?:30 days|(\d+) s)", 1).replace(r"\{\}", r"(-?\d+)")
    + "$"
)


def version_comment(
    prefix: str, reasons: Sequence[str], rows: Sequence[RankedRecommendation]
) -> str:
    """Return the comment of a job version, which ends with the gain that is predicted for it."""
    total = map(sum, zip(*(Gain(**row["gain"]) for row in rows), strict=True))
    period_s = min((row["gain_period_s"] for row in rows), default=0)
    period = "30 days" if period_s == MONTH_S else f"{period_s} s"
    return (
        prefix
        + "; ".join(filter(None, reasons))
        + (_PREDICTION.format(period, *Gain(*total).scaled(period_s / MONTH_S)) if rows else "")
    )


def applied(
    services: Services, namespace: str | None = None, job_id: str | None = None
) -> list[AppliedRecommendation]:
    """Return the latest applied recommendations that are still their job's newest version."""
    current = (
        _outcome(services, job, version)
        for version in versions_with_comment(services.history, ADVICE_PREFIX)
        if job_id in (None, version.job_id)
        and (job := services.view.job(version.job_id)) is not None
        and job.version == version.version
        and namespace in (None, job.namespace)
    )
    return list(islice(current, APPLIED_MAX))


def last_trial(services: Services, job: Job, within: int | None = None) -> str:
    """Return how a job's latest trial ended, or "" if none has `within` its newest versions."""
    ending = ""
    for version in services.queries.versions(job.id)[:within]:
        if version["comment"].startswith(TRIAL_PREFIX):
            return ending.removeprefix(ADVICE_PREFIX)
        ending = version["comment"]
    return ""


def _outcome(services: Services, job: Job, version: CommentedVersion) -> AppliedRecommendation:
    versions = services.queries.versions(job.id)  # the newest first
    began = TRIAL_PREFIX if version.comment.startswith(KEPT_PREFIX) else ADVICE_PREFIX
    index = next((at for at, each in enumerate(versions) if each["comment"].startswith(began)), 0)
    first, previous = versions[index], versions[min(index + 1, len(versions) - 1)]
    prediction = _PREDICTED.search(first["comment"])
    reasons = dict.fromkeys([first["comment"].removeprefix(began), version.comment])
    texts = (_PREDICTED.sub("", text).removeprefix(ADVICE_PREFIX) for text in reasons)
    since_us = from_datetime(datetime.fromisoformat(first["created_at"]))
    period_s = int((prediction and prediction[1]) or MONTH_S)
    gain, runs = _measure(services, job, previous["config"], since_us)
    return {
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "version": version.version,
        "previous_version": previous["version"],
        "at": rfc3339(version.at_us),
        "by": first["created_by"],
        "reason": "; ".join(dict.fromkeys(texts)),
        "predicted_gain": _document(
            Gain(*map(int, prediction.groups()[1:])).scaled(MONTH_S / period_s)
        )
        if prediction
        else None,
        "measured_gain": _document(gain) if gain else None,
        "measured_runs": runs,
        "gain_period_s": period_s,
    }


def _measure(
    services: Services, job: Job, previous: Document, since_us: Instant
) -> tuple[Gain | None, int]:
    """Return the gain of a change, and the runs since it. A move compares the runs that moved."""
    runs = scheduled_runs(services, job)
    runs = runs.only(runs.at_us >= since_us - BASELINE_US)
    before, after = runs.at_us < since_us, runs.at_us >= since_us
    old = job.spec.timing._replace(text=previous["schedule"])
    move = find_move(old, job.spec.timing, job.id, since_us) if times_of_day(old) else None
    pairs = (move.pairs(since_us) if move else None) or []
    if move and (moved := [pair for pair in pairs if pair[0] != pair[1]]):
        history = JobHistory.of_scheduled_runs(structs.replace(settings_of(job), timing=old), runs)
        zone = find_zone(job.spec.timezone)
        before, at_new_time = (
            history.ran_at(sorted({wall_at(zone, fire) // SECOND_US % DAY_S for fire in fires}))
            for fires in zip(*moved, strict=True)
        )
        after &= at_new_time
        runs_a_month = move.new.count(since_us, since_us + 12 * MONTH_US) / 12
        runs_a_month *= len(moved) / len(pairs)
    else:
        runs_a_month = len(runs) / months(runs) if len(runs) else 0.0
    count = int(np.count_nonzero(after))
    if min(count, int(before.sum())) < MIN_RUNS:
        return None, count
    return measured_gain(runs, before, after, runs_a_month), count


def _document(gain: Gain) -> RecommendationGain:
    return {"failures": gain.failures, "time_ms": gain.time_ms, "retries": gain.retries}
