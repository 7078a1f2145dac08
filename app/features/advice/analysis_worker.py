"""The subprocess task that derives the recommendations of many jobs from a file of their runs."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path
from typing import Any

import msgspec
import numpy as np
import pyarrow.compute as pc
import pyarrow.parquet as pq
import structlog

from analytics.advice.advisor import advise_retries, recommend
from analytics.advice.job_history import JobHistory
from analytics.advice.recommendation import Recommendation
from analytics.advice.run_charts import claim_chart, limit_chart, move_marks
from analytics.advice.slots import score_slots
from analytics.models.runs import Runs, to_float_array
from app.features.advice.analysis_messages import RUNS_FILE, AnalysisRequest, JobResult, MoveOption
from app.features.advice.documents import hourly_load, recovery_documents, slot_document
from engine.core.containment import ItemFailures, contained, item_failures
from engine.model.jobs.defaults import retry_policy_document


class _FailedJobs(ItemFailures):
    """Remembers every job for which a step of the analysis failed."""

    def __init__(self) -> None:
        super().__init__("recommendations")
        self.ids: set[str] = set()

    def record_failure(self, kind: str, name: str, error: BaseException) -> None:
        self.ids.add(name)
        super().record_failure(kind, name, error)


def analyze(folder: Path, request: AnalysisRequest) -> Iterator[JobResult]:
    """Yield a result for each job that has runs."""
    structlog.configure(logger_factory=structlog.PrintLoggerFactory(sys.stderr))
    item_failures.set(failed := _FailedJobs())
    histories = list(_histories(folder / RUNS_FILE, request))
    by_job = defaultdict(list)
    for recommendation in recommend(histories):
        by_job[recommendation.history.job.id].append(recommendation)
    results = {}
    for history in histories:
        with contained("job", history.job.id):
            results[history.job.id] = _result(history, by_job[history.job.id], request)
    for job_id in failed.ids:
        results.setdefault(job_id, JobResult(job_id=job_id)).has_failed = True
    yield from results.values()


def _result(
    history: JobHistory, found: list[Recommendation], request: AnalysisRequest
) -> JobResult:
    return JobResult(
        job_id=history.job.id,
        documents=[_document(recommendation, request) for recommendation in found],
        moves=[
            MoveOption(
                schedule=move.schedule,
                title=move.summary
                + f" {history.runs.timezone}" * move.summary.startswith("run at"),
                old_times_s=list(move.times_s),
                new_times_s=move.new_times_s,
                backtest=asdict(move.backtest) if move.backtest else None,
                claim=recommendation.claim.for_trial(move.shift_s),
                marks=msgspec.to_builtins([*move_marks(history, move.times_s, move.shift_s)]),
            )
            for recommendation in found
            if recommendation.claim
            for move in recommendation.moves
        ],
        slow_us=history.slow_us,
        retry_reason=advise_retries(history)[0].reason,
    )


def _histories(path: Path, request: AnalysisRequest) -> Iterator[JobHistory]:
    table = pq.ParquetFile(path).read()
    columns = {name: _array(table[name]) for name in table.column_names if name != "job_id"}
    jobs, end = {job.id: job for job in request.jobs}, 0
    for job_rows in pc.value_counts(table["job_id"]).to_pylist():  # in the order of the rows
        start, end = end, end + job_rows["counts"]
        if (job := jobs.get(job_rows["values"])) is None:
            continue
        own = {name: values[start:end] for name, values in columns.items()}
        runs = Runs(
            ids=np.full(end - start, ""),
            at_us=own["at_us"].astype(np.int64),
            duration_ms=own["duration_ms"],
            lateness_ms=own["lateness_ms"],
            failed=own["failed"] > 0,
            attempts=own["attempts"].astype(np.int64),
            version=own["job_version"].astype(np.int64),
            timezone=job.timing.timezone,
        )
        yield JobHistory(
            job=job,
            all_runs=runs,
            started_us=own["started_us"].astype(np.int64),
            is_scheduled=own["is_scheduled"] > 0,
            is_repaired=own["is_repaired"] > 0,
            complete_since_us=int(runs.at_us[0]) if len(runs) >= request.runs_max else 0,
        )


def _array(column: Any) -> np.ndarray:
    """Convert an Arrow column to floats without `to_numpy`, which imports pandas."""
    return np.nan_to_num(to_float_array(column.combine_chunks().cast("float64")))


def _document(recommendation: Recommendation, request: AnalysisRequest) -> dict[str, Any]:
    """Return the part of a recommendation's API document that depends only on the runs."""
    history, claim, retry = recommendation.history, recommendation.claim, recommendation.retry
    job, prediction, limit_us = history.job, recommendation.prediction, recommendation.limit_us
    chart = claim_chart(claim) if claim else limit_chart(history, limit_us) if limit_us else None
    document: dict[str, Any] = {
        "runs": len(history.all_runs),
        "part": recommendation.part,
        "title": recommendation.title,
        "reason": recommendation.reason,
        "gain": prediction.gain._asdict(),
        "gain_range": [prediction.low._asdict(), prediction.high._asdict()],
        "gain_period_s": prediction.period_s,
        "urgent": recommendation.is_urgent,
        "group": "" if recommendation.is_urgent else recommendation.group,
        "chart": msgspec.to_builtins(chart),
        "change": recommendation.change,
        "evidence": None,
        "schedule": None,
        "retry": None,
    }
    if claim:
        affected, others = claim.evidence.groups
        document["evidence"] = {
            "condition": claim.evidence.condition,
            "affected": affected._asdict(),
            "others": others._asdict(),
            "sql": claim.evidence.sql,
            "effects": [
                {
                    "measure": measure,
                    "value": float(value),
                    "low": float(low),
                    "high": float(high),
                    "episodes": episodes,
                }
                for measure, value, low, high, episodes, _ in claim.effects
            ],
        }
    if recommendation.moves:
        slots = score_slots(history.runs, hourly_load(request.starts, job.timing.timezone))
        document["schedule"] = {"hours": list(map(slot_document, slots))}
    if retry:
        document["retry"] = {
            "current": retry_policy_document(job.retry_policy),
            "suggested": recommendation.change["retry_policy"],
            "attempts": recovery_documents(retry.recoveries),
        }
    return document
