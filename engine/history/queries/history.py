"""History queries that return results in the formats of the REST API.

Every call uses its own cursor, so any thread may query at any time, and readers never wait for the
writer. The history contains only finished runs; unfinished ones are in the replicated state.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import TYPE_CHECKING, Any, Final

import duckdb
import orjson

from engine.core import limits
from engine.core.clock import FOREVER_US, MINUTE_US, rfc3339
from engine.core.errors import NotReady
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.queries.attempts import attempts
from engine.history.queries.calendar import CalendarScope, calendar
from engine.history.queries.imported import ImportedName, imported_names
from engine.history.queries.lanes import TimelineWindow, timeline_lanes
from engine.history.queries.runs import RunQueries
from engine.history.readable import (
    ANY_TIME,
    Ended,
    fetch_all,
    fetch_one,
    read_job_metrics,
    read_job_runs,
)
from engine.history.retention.requests import read_deletions
from engine.history.retention.window import window_notice
from engine.history.storage.profile import HourOfWeek, week_profile
from engine.history.storage.run_rows import imported_by
from engine.history.storage.sqlfiles import expand, sql
from engine.model.jobs.job import Document
from engine.model.jobs.target_document import recorded_document
from engine.model.runs.report import BUILT_IN_METRICS
from engine.state.migrations.crontab_origins import with_crontab_origin

if TYPE_CHECKING:
    import pyarrow as pa

BUCKETS: Final = 60
LATE_MS: Final = 5_000.0
ATTENTION_MAX: Final = 8
TIMELINE_JOBS: Final = 14
TIMELINE_BARS: Final = 200
SERIES_MAX: Final = 200
_WORST_FIRST: Final = ("failing", "unknown", "late")
_FIGURES: Final = ("runs", "missed", "success_rate", "lateness_ms")


class Queries(RunQueries):
    """Queries on one node's history. Use `History.wait_for` to read your own writes."""

    def replays_of(self, execution_id: ExecutionId, most: int) -> list[Document]:
        """Return up to `most` finished replays of a run, oldest first."""
        rows = fetch_all(self._history, sql("replays_of"), {"id": execution_id, "most": most})
        return [{"id": row[0], "status": row[1], "scheduled_time": rfc3339(row[2])} for row in rows]

    def find_imported(
        self, label: str, ids: Sequence[ExecutionId], through: int, wait_s: float
    ) -> tuple[int, dict[ExecutionId, Instant]]:
        """Return which of these runs were already imported under `label`, and when they ended.

        Args:
            label: the label of the import.
            ids: the ids of the runs.
            through: a log entry that the result must include.
            wait_s: how many seconds to wait for that entry's rows.

        Returns:
            The log entry up to which the result is valid, and the end time of each imported run.

        Raises:
            NotReady: the rows of `through` did not arrive in time.
        """
        if self._history.watermark < through and not self._history.wait_for(through, wait_s):
            raise NotReady("this node's run history has not caught up yet; retry after a moment")
        watermark = self._history.watermark
        with self._history.cursor() as db:
            deleted = {d.namespace: d.log_index for d in read_deletions(db) if label in d.labels}
            rows = db.execute(
                "SELECT id, epoch_us(completed_at), namespace, raft_index FROM executions "
                "WHERE node_id = ? AND id IN (SELECT unnest(?)) AND raft_index > ?",
                [imported_by(label), list(ids), deleted.get("", 0)],
            ).fetchall()
        return watermark, {
            run: ended_us
            for run, ended_us, namespace, index in rows
            if index > deleted.get(namespace, 0)
        }

    def attempts(self, execution_id: ExecutionId) -> list[Document]:
        """Return the finished attempts of a run in order, with steps. The run may be unfinished."""
        with self._history.cursor() as db:
            return attempts(db, execution_id, 0, FOREVER_US)

    def last_successes(self, jobs: Collection[JobId]) -> dict[JobId, Instant]:
        """Return when each job's last successful run ended, ignoring runs over a year old."""
        return dict(fetch_all(self._history, sql("last_successes"), {"jobs": list(jobs)}))

    def last_metrics(self, jobs: Collection[JobId]) -> list[tuple[JobId, str, float]]:
        """Return the metrics, CPU time and peak memory of each job's last successful run."""
        return fetch_all(self._history, sql("last_metrics"), {"jobs": list(jobs)})

    def tallies(self, since_us: Instant) -> dict[JobId, tuple[int, int]]:
        """Return each job's number of evaluated runs, and of those that failed or were missed."""
        rows = fetch_all(self._history, sql("tallies"), {"since": since_us})
        return {job: (runs, failed) for job, runs, failed in rows}

    def version(self, job_id: JobId, number: int) -> Document | None:
        """Return one version of a job, or None."""
        versions = self.versions(job_id, number)
        return versions[0] if versions else None

    def versions(self, job_id: JobId, number: int | None = None) -> list[Document]:
        """Return a job's versions, newest first, or only `number`. The job may be deleted."""
        rows = fetch_all(self._history, sql("versions"), {"job_id": job_id, "version": number})
        return [
            {
                "job_id": row[0],
                "version": row[1],
                "config": with_crontab_origin(recorded_document(orjson.loads(row[2]))),
                "created_at": rfc3339(row[3]),
                "created_by": row[4],
                "comment": row[5],
            }
            for row in rows
        ]

    def attention(
        self, window_us: int, now_us: Instant, failures_of: Callable[[JobId], int]
    ) -> list[Document]:
        """Return the jobs whose runs had problems in a window, each with its worst, worst first.

        `failures_of` returns the number of failures from which a job has not recovered.
        """
        window = {"since": now_us - window_us, "until": now_us}
        limits = {"late_ms": LATE_MS, "most": ATTENTION_MAX}
        rows = fetch_all(self._history, sql("attention"), window | limits)
        problems = [
            {
                "job_id": job_id,
                "job_name": name,
                "namespace": namespace,
                "status": problem,
                "reason": reason or "",
                "count": count,
                "last_at": rfc3339(last_us),
            }
            for job_id, name, namespace, problem, reason, runs, last_us in rows
            if (count := min(runs, failures_of(job_id)) if problem == "failing" else runs)
        ]
        problems.sort(key=lambda row: (_WORST_FIRST.index(row["status"]), -row["count"]))
        worst: dict[JobId, Document] = {}
        for row in problems:
            worst.setdefault(row["job_id"], row)
        return list(worst.values())[:ATTENTION_MAX]

    def overview(self, window_us: int, now_us: Instant, *, bars: bool = True) -> Document:
        """Return the cluster overview for the finished runs of the last `window_us` microseconds.

        Args:
            window_us: the length of the window.
            now_us: the end of the window.
            bars: whether to fill in `timeline`; otherwise it is empty.

        Returns:
            counts, runs_per_minute, success_rate (0..1 or None), lateness_ms, series (61 aligned
            buckets, oldest first) and timeline, as the REST API names them. Rates count
            from the first run of the window, if that is later than its start.
        """
        bucket = max(1, window_us // BUCKETS)
        start = (now_us - window_us) // bucket * bucket
        window = {"since": now_us - window_us, "until": now_us}
        with self._history.cursor() as db:
            totals = _totals(db, window, None)
            steps = {"start": start, "bucket": bucket}
            series = db.execute(sql("overview_series"), window | steps).fetchall()
            drawn = {**window, "jobs": TIMELINE_JOBS, "bars": TIMELINE_BARS}
            timeline = db.execute(sql("timeline"), drawn).fetchall() if bars else []
        first = totals["first_us"] or window["since"]
        minutes = min(max(now_us - first, MINUTE_US), window_us) / MINUTE_US
        by_bucket = {row[0]: row[1:] for row in series}
        buckets = (now_us - start) // bucket + 1
        return {
            **{name: totals[name] for name in (*_FIGURES, "failures", "counts")},
            "notice": window_notice(self._history, window["since"]),
            "runs_per_minute": totals["runs"] / minutes,
            "series": [
                _bucket(start + number * bucket, by_bucket.get(number)) for number in range(buckets)
            ],
            "timeline": [
                {
                    "execution_id": row[0],
                    "job_id": row[1],
                    "job_name": row[2],
                    "namespace": row[3],
                    "status": row[4],
                    "started_at": rfc3339(row[5]),
                    "completed_at": rfc3339(row[6]),
                }
                for row in timeline
            ],
        }

    def job_runs(self, job_id: JobId, most: int, **options: bool) -> pa.Table:
        """Return the latest `most` runs of a job as an Arrow table, oldest first."""
        return self.runs_of_jobs([job_id], most, **options)

    def job_hours(self, job_id: JobId, most: int, **options: bool) -> pa.Table:
        """Return the latest `most` hours in which a job ran as an Arrow table, oldest first."""
        return self.runs_of_jobs([job_id], most, by_hour=True, **options)

    def load_hours(
        self, job_id: JobId | None, since: Instant, until: Instant, known_by: Instant
    ) -> list[tuple[int, int, float, int, int]]:
        """Return the load of each hour that had runs, for one job or for all jobs.

        Each row has the hour since 1970, runs, busy seconds, jobs in that hour, and jobs in total.
        """
        values = {
            "jobs": None if job_id is None else [job_id],
            "since": since,
            "until": until,
            "known_by": known_by,
        }
        rows = fetch_all(self._history, sql("load_hours"), values)
        return [(row[1], row[2], row[3], row[4], row[5]) for row in rows]

    def runs_of_jobs(
        self, job_ids: Sequence[JobId], most: int, ended: Ended = ANY_TIME, /, **options: bool
    ) -> pa.Table:
        """Return the latest `most` runs of each job, with the options of `read_job_runs`."""
        with self._history.cursor() as db:
            return read_job_runs(db, job_ids, most, ended=ended, **options)

    def job_metrics(self, job_id: JobId, most: int, **options: Any) -> pa.Table:
        """Return the latest `most` values of a job's metrics, with `read_job_metrics`'s options."""
        with self._history.cursor() as db:
            return read_job_metrics(db, [job_id], most, **options)

    def measured_runs(
        self, job_id: JobId, since_us: Instant | None
    ) -> list[tuple[str, Instant, int | None]]:
        """Return the ID, fire time and fan-out index of each success, as they ended."""
        values = {"job_id": job_id, "ended_since": since_us}
        return fetch_all(self._history, sql("measured_runs"), values)

    def metric_statistics(
        self, job_id: JobId, most: int, ended: Ended, ids: list[str] | None = None
    ) -> list[tuple[Any, ...]]:
        """Return the rows of `metric_statistics.sql`, with the latest `most` values of each."""
        # A job that puts a date into its names would otherwise have any number of metrics.
        metrics_max = limits.REPORTED_VALUES.maximum + len(BUILT_IN_METRICS)
        values = {"job_id": job_id, "most": most, "metrics_max": metrics_max, **ended._asdict()}
        values["ids"] = None if ids is None else orjson.dumps(ids).decode()
        return fetch_all(self._history, sql("metric_statistics"), values)

    def job_quantiles(
        self, job_id: JobId, ended: Ended = ANY_TIME
    ) -> tuple[list[float] | None, list[float] | None]:
        """Return the p50, p90, p95 and p99 of a job's durations and of its lateness, in ms."""
        values = {"job_id": job_id, **ended._asdict()}
        durations, latenesses = fetch_all(self._history, sql("job_quantiles"), values)[0]
        return durations, latenesses

    def week_profile(self, job_id: JobId, ended: Ended = ANY_TIME) -> list[HourOfWeek]:
        """Return a job's statistics for each hour of the week that had runs."""
        return week_profile(self._history, job_id, ended)

    def imported_job(self, ref: str) -> ImportedName | None:
        """Return a job that exists only in imported runs, by its id or `namespace/name`."""
        with self._history.cursor() as db:
            return next(imported_names(db, [ref], ref), None)

    def former_job_id(self, full_name: str) -> JobId | None:
        """Return the ID of the job that last had a `namespace/name`, if the history knows one."""
        namespace, _, name = full_name.partition("/")
        values = {"namespace": namespace, "name": name}
        row = fetch_one(self._history, sql("former_job_id"), values)
        return row[0] if row else None

    def job_stats(self, job_id: JobId, window_us: int, now_us: Instant) -> Document:
        """Return a job's statistics for the last `window_us` microseconds.

        `series` is ordered oldest first.
        """
        window = {"since": now_us - window_us, "until": now_us}
        with self._history.cursor() as db:
            totals = _totals(db, window, job_id)
            latest = {**window, "job_id": job_id, "most": SERIES_MAX}
            series = db.execute(sql("job_series"), latest).fetchall()
        return {
            **{name: totals[name] for name in (*_FIGURES, "success", "duration_ms")},
            "failed": totals["failures"],
            "notice": window_notice(self._history, window["since"]),
            "series": [
                {
                    "scheduled_time": rfc3339(row[0]),
                    "duration_ms": row[1],
                    "status": row[2],
                    "execution_id": row[3],
                }
                for row in reversed(series)
            ],
        }

    def lanes(
        self, window: TimelineWindow, *, lanes_max: int, marks_max: int
    ) -> tuple[list[Document], int]:
        """Return a run Gantt chart's rows, with at most `marks_max` bars, and the row count."""
        return timeline_lanes(self._history, window, lanes_max=lanes_max, marks_max=marks_max)

    def calendar(self, year: CalendarScope) -> Document:
        """Return run statistics for each day of a year and each hour of the week."""
        return calendar(self._history, year)


def _bucket(time_us: Instant, row: tuple[Any, ...] | None) -> Document:
    success, failed, other_count, lateness = row or (0, 0, 0, None)
    return {
        "time": rfc3339(time_us),
        "success": success,
        "failed": failed,
        "other": other_count,
        "lateness_p95_ms": lateness,
    }


def _totals(
    db: duckdb.DuckDBPyConnection, window: dict[str, Instant], job_id: JobId | None
) -> Document:
    """Return the figures of the runs that ended in a window, for one job or for all."""
    source = "(FROM {all_runs} WHERE job_id = $job_id)" if job_id else "{runs}"
    query = expand(sql("run_totals").replace("{source}", source))
    result = db.execute(query, {**window, "job_id": job_id})
    names = (column[0] for column in result.description)
    totals = dict(zip(names, result.fetchall()[0], strict=True))
    return totals | {name: _percentiles(totals[name]) for name in ("duration_ms", "lateness_ms")}


def _percentiles(values: list[float] | None) -> Document:
    p50, p95, p99 = values or (None, None, None)
    return {"p50": p50, "p95": p95, "p99": p99}
