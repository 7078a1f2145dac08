"""A history of generated runs in DuckDB, with the published views that charts read."""

import duckdb
import numpy as np
import orjson
import pandas as pd

from analytics.charts.period import Period
from engine.history.sandbox.result_formats import encode
from engine.history.storage.views import COMPUTED, EXPORTED, VIEWS


def period_of(since, until, zone="UTC"):
    return Period(*(pd.Timestamp(end, tz=zone).value // 1000 for end in (since, until)), zone)


def random_runs(rng, count, since_us, until_us, jobs=3):
    """Return rows for the table `executions`."""
    ended = pd.to_datetime(rng.integers(since_us, until_us, count), unit="us")
    durations = np.round(rng.lognormal(10, rng.uniform(0.1, 1.5), count))
    names = pd.Series(rng.integers(jobs, size=count)).map("job-{}".format)
    return pd.DataFrame(
        {
            "id": [f"exe_{number}" for number in range(count)],
            "job_id": names,
            "job_name": names,
            "namespace": "shop",
            "job_version": 1,
            "trigger": "schedule",
            "status": np.where(rng.random(count) < 0.02, "failed", "success"),
            "reason": "",
            "node_id": rng.choice(["n1", "n2", "n3"], count),
            "started_at": ended - pd.to_timedelta(durations, unit="ms"),
            "completed_at": ended,
            "duration_ms": durations,
            "lateness_ms": rng.exponential(50, count),
            "d": ended.date,
        }
    )


class ChartHistory:
    def __init__(self):
        self._db = duckdb.connect(config={"threads": 1})
        self._db.execute("SET TimeZone = 'UTC'")
        for name, table in (EXPORTED | COMPUTED).items():
            columns = ", ".join(f'"{column.name}" {column.type}' for column in table.columns)
            self._db.execute(f"CREATE TABLE {name} ({columns})")
        for name in (
            "runs",
            "named_runs",
            "run_results",
            "metric_values",
            "anomalies",
            "measure_changes",
        ):
            self._db.execute(f"CREATE VIEW {name} AS {VIEWS[name].definition}")

    def fill(self, **frames):
        """Replace the rows of some tables."""
        for name, frame in frames.items():
            self._db.register("frame", frame)
            self._db.execute(f"TRUNCATE {name}; INSERT INTO {name} BY NAME FROM frame")
        return self

    def frame(self, sql):
        return self._db.sql(sql).to_arrow_table().to_pandas()

    def run(self, sql):
        return orjson.loads(encode(self._db.sql(sql).to_arrow_table(), "json"))
