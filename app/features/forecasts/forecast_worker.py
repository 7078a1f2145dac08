"""The subprocess that forecasts when batches of runs will finish.

It reads only exported history segments.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from zlib import crc32

import pyarrow as pa

from analytics.models.baseline import HOURS_MAX
from analytics.models.batch_finish import SAMPLED_RUNS, BatchJob, batch_finish
from analytics.models.runs import Runs, row_ranges
from app.node.worker_tasks import BatchEnd, BatchForecastRequest
from engine.core.ids import JobId
from engine.history.export.reader import SegmentReader


def foresee(export_dir: Path, batch: BatchForecastRequest) -> Iterator[BatchEnd]:
    """Yield when a batch of runs will finish, or nothing if none of its jobs has run ten times."""
    reader = SegmentReader(export_dir)
    zones = {part.job_id: part.timezone for part in batch.parts}
    runs = _by_job(reader.runs([*zones], SAMPLED_RUNS), zones)
    truncated = [job_id for job_id, own in runs.items() if len(own) == SAMPLED_RUNS]
    hours = _by_job(reader.job_hours(truncated, HOURS_MAX), zones) if truncated else {}
    drawn = [
        BatchJob(
            job_id=part.job_id,
            fires=part.fires,
            count=len(part.fires),
            runs=runs[part.job_id],
            planned_starts=part.planned_starts,
            hours=hours.get(part.job_id),
            forbids_overlap=part.forbids_overlap,
            open_us=part.open_us,
            after=part.after,
            waits_for_all=part.waits_for_all,
            is_member=part.is_member,
        )
        for part in batch.parts
        if part.job_id in runs
    ]
    # A fixed seed, so that a forecast changes only when the data does.
    seed = crc32(batch.key.encode())
    finish = batch_finish(drawn, seed=seed, by_us=batch.by_us, now_us=batch.now_us)
    if finish is not None:
        late = 1 - (finish.by_share or 0.0)
        last = finish.deciders[0].job_id
        yield BatchEnd(batch.key, late, finish.p10, finish.p50, finish.p90, last)


def _by_job(table: pa.Table, zones: Mapping[JobId, str]) -> dict[JobId, Runs]:
    """Split a table of runs by job. Each job's rows must be contiguous."""
    return {
        job_id: Runs.of_table(table[rows], zones[job_id])
        for (job_id,), rows in row_ranges(table, "job_id").items()
    }
