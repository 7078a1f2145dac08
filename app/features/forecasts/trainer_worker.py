"""The subprocess that trains models. It reads only exported history segments."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from analytics.models.failure_risk import RUNS_MAX
from analytics.models.forecast.load import HOURS_MAX, HourlySeries, hourly_series
from analytics.models.runs import Runs
from analytics.models.training import cluster_cards, job_cards
from app.node.worker_tasks import TrainingRequest, established_before_us
from engine.core.clock import HOUR_US
from engine.core.ids import Instant, JobId
from engine.history.export.reader import SegmentReader
from engine.model.model_card import ModelCard

JOBS_PER_READ: Final = 20
"""Each read scans the whole history, and returns up to 10,000 runs per job."""
JOBS_MAX: Final = 200
"""Maximum number of jobs in a full training. The jobs that run most are chosen."""
_LOG: Final = logging.getLogger(__name__)


def train(export_dir: Path, request: TrainingRequest) -> Iterator[ModelCard]:
    """Train the requested forecast models and yield their model cards.

    Jobs that fail to train are skipped.
    """
    reader = SegmentReader(export_dir)
    since_us = request.now_us - HOURS_MAX * HOUR_US
    if not request.only:
        table = reader.load_hours(
            None, since_us, request.now_us, established_before_us(request.now_us)
        )
        runs, busy = (_hours(table, column, request.now_us) for column in ("runs", "busy_s"))
        yield from cluster_cards(runs, busy, request.now_us)
    job_ids = request.only or _busiest(reader, request, since_us)
    for start in range(0, len(job_ids), JOBS_PER_READ):
        chunk = job_ids[start : start + JOBS_PER_READ]
        hours = reader.load_hours(chunk, since_us, request.now_us, request.now_us)
        runs_of = reader.runs(chunk, RUNS_MAX)
        for job in chunk:
            busy = _hours(_rows_of_job(hours, job), "busy_s", request.now_us)
            runs_of_job = Runs.of_table(_rows_of_job(runs_of, job), request.zones.get(job, "UTC"))
            if job in request.with_dependencies:
                runs_of_job = runs_of_job.without_imported_lateness()
            try:
                yield from job_cards(job, busy, runs_of_job, request.now_us)
            except Exception:
                _LOG.exception("model training failed for job %s", job)


def _busiest(reader: SegmentReader, request: TrainingRequest, since_us: Instant) -> Sequence[JobId]:
    alive = frozenset(request.jobs)
    return [job for job in reader.busiest(since_us, request.now_us) if job in alive][:JOBS_MAX]


def _rows_of_job(table: pa.Table, job: JobId) -> pa.Table:
    return table.filter(pc.equal(table.column("job_id"), job))


def _hours(table: pa.Table, column: str, now_us: Instant) -> HourlySeries:
    # Not `to_numpy`, which imports pandas even if there is nothing to train on.
    hours = np.array(table.column("hour").to_pylist(), np.int64)
    return hourly_series(hours, np.array(table.column(column).to_pylist(), np.float64), now_us)
