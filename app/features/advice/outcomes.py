"""Records the predicted gain of a change in its job version, and measures the real one."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from typing import Final

import numpy as np
from msgspec import structs

from analytics.advice.gains import MONTH_US, Gain, measured_gain, months
from analytics.advice.job_history import DAY_S, JobHistory
from app.client.documents import SET_BY_CHRONOS
from app.features.advice.analysis import scheduled_runs, settings_of
from app.features.advice.schemas import (
    AppliedRecommendation,
    RankedRecommendation,
    RecommendationGain,
)
from app.node.services import Services
from engine.core.clock import DAY_US, SECOND_US, rfc3339
from engine.core.ids import Instant, JobId
from engine.history.queries.version_origins import (
    RecordedVersion,
    version_configs,
    versions_by_origin,
)
from engine.model.jobs.job import Document, Job
from engine.model.jobs.origin import MONTH_S, OriginKind, PredictedSaving
from engine.timing.local_days import wall_at
from engine.timing.moves import find_move
from engine.timing.shift import times_of_day
from engine.timing.zones import find_zone

APPLIED_MAX: Final = 25
MIN_RUNS: Final = 3
"""The runs on each side of a change from which its gain is measured."""
BASELINE_US: Final = 90 * DAY_US


def predicted_saving(rows: Sequence[RankedRecommendation]) -> PredictedSaving:
    """Return what some recommendations should save together, in the shortest of their periods."""
    total = Gain(*map(sum, zip(*(Gain(**row["gain"]) for row in rows), strict=True)))
    period_s = min(row["gain_period_s"] for row in rows)
    return PredictedSaving(period_s=period_s, **total.scaled(period_s / MONTH_S)._asdict())


def applied(
    services: Services, namespace: str | None = None, job_id: str | None = None
) -> list[AppliedRecommendation]:
    """Return the latest applied recommendations whose jobs have not been changed since."""
    kinds = OriginKind.RECOMMENDATION, OriginKind.KEPT_TRIAL
    jobs = None if job_id is None else [job_id]
    latest: dict[JobId, tuple[Job, RecordedVersion]] = {}
    for version in versions_by_origin(services.history, *kinds, jobs=jobs):
        if (job := services.view.job(version.job_id)) and namespace in (None, job.namespace):
            latest.setdefault(job.id, (job, version))
    compared = [
        (job.id, number)
        for job, version in latest.values()
        if job.version != version.version
        for number in (version.version, job.version)
    ]
    configs = version_configs(services.history, compared)

    def is_unchanged(job: Job, version: RecordedVersion) -> bool:
        """Compare the documents, because a comment alone also makes a new version."""
        then, now = configs.get((job.id, version.version)), configs.get((job.id, job.version))
        is_equal = bool(then and now and _definition(then) == _definition(now))
        return job.version == version.version or is_equal

    current = (_outcome(services, *pair) for pair in latest.values() if is_unchanged(*pair))
    return list(islice(current, APPLIED_MAX))


def _definition(config: Document) -> Document:
    ignored = SET_BY_CHRONOS | {"enabled"}
    return {name: value for name, value in config.items() if name not in ignored}


def last_trial(services: Services, job: Job, within: int | None = None) -> str:
    """Return how a job's latest trial ended, or "" if none has `within` its newest versions."""
    kinds = OriginKind.TRIAL, OriginKind.KEPT_TRIAL
    versions = versions_by_origin(services.history, *kinds, jobs=[job.id])
    trial = next((each for each in versions if each.origin.kind is OriginKind.TRIAL), None)
    if trial is None or (within and trial.version <= job.version - within):
        return ""
    if versions[0].origin.kind is OriginKind.KEPT_TRIAL:
        return versions[0].origin.note
    ending = services.queries.version(job.id, trial.version + 1)
    return str(ending["comment"]) if ending else ""


def _outcome(services: Services, job: Job, version: RecordedVersion) -> AppliedRecommendation:
    first = version
    if version.origin.kind is OriginKind.KEPT_TRIAL:  # the change began with its trial
        trials = versions_by_origin(services.history, OriginKind.TRIAL, jobs=[job.id], most=1)
        first = next(iter(trials), version)
    previous = services.queries.version(job.id, first.version - 1)
    gain, runs = _measure(services, job, previous["config"], first.at_us) if previous else (None, 0)
    saving = first.origin.saving
    return {
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "version": version.version,
        "previous_version": first.version - 1,
        "at": rfc3339(version.at_us),
        "by": first.by,
        "reason": "; ".join(dict.fromkeys([first.origin.note, version.origin.note])),
        "predicted_gain": _document(_monthly_gain(saving)) if saving else None,
        "measured_gain": _document(gain) if gain else None,
        "measured_runs": runs,
        "gain_period_s": saving.period_s if saving else MONTH_S,
    }


def _monthly_gain(saving: PredictedSaving) -> Gain:
    return Gain(saving.failures, saving.time_ms, saving.retries).scaled(MONTH_S / saving.period_s)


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
