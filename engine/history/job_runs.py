"""Reads the runs that the statistical models learn from, in the history or in its export."""

from __future__ import annotations

from collections.abc import Sequence

import duckdb
import pyarrow as pa

from engine.core.ids import JobId
from engine.history.storage.sqlfiles import sql


def read_job_runs(
    db: duckdb.DuckDBPyConnection,
    job_ids: Sequence[JobId],
    most: int,
    *,
    by_hour: bool = False,
    with_injected: bool = False,
    scheduled_only: bool = True,
) -> pa.Table:
    """Return the latest `most` runs of each job as an Arrow table, oldest first.

    Args:
        db: a connection with the tables `executions` and `injections`.
        job_ids: the jobs to read.
        most: the number of rows for each job.
        by_hour: whether a row summarizes the runs of an hour.
        with_injected: whether to include the single runs that a chaos experiment affected.
        scheduled_only: whether to leave out the runs that events and workflows started. Forecasts
            and costs are about fire times, so only anomalies and statistics include those runs.
    """
    values = {"jobs": list(job_ids), "most": most, "scheduled_only": scheduled_only}
    if by_hour:
        return db.sql(sql("job_hours"), params=values).to_arrow_table()
    values["with_injected"] = with_injected
    return db.sql(sql("job_runs"), params=values).to_arrow_table()
