"""History queries that return results in the formats of the REST API.

Every call uses its own cursor, so any thread may query at any time, and readers never wait for the
writer. The history contains only finished runs; unfinished ones are in the replicated state.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Sequence
from typing import TYPE_CHECKING, Any, Final

import duckdb
import orjson

from engine.core import limits
from engine.core.clock import FOREVER_US, MINUTE_US, rfc3339
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.queries.attempts import attempts, attempts_detail, injection_labels
from engine.history.queries.calendar import CalendarScope, calendar
from engine.history.queries.imported import ImportedName, imported_names
from engine.history.queries.lanes import TimelineWindow, timeline_lanes
from engine.history.readable import (
    ANY_TIME,
    Ended,
    Readable,
    fetch_all,
    fetch_one,
    read_job_metrics,
    read_job_runs,
)
from engine.history.retention.requests import read_deletions
from engine.history.retention.window import window_notice
from engine.history.storage.profile import HourOfWeek, week_profile
from engine.history.storage.run_index import run_positions
from engine.history.storage.run_rows import imported_by
from engine.history.storage.sqlfiles import expand, sql
from engine.model.jobs.job import Document
from engine.model.jobs.target_document import recorded_document, request_document
from engine.model.parameter import tag_condition
from engine.model.runs.outcome import FAILED_OUTPUT_SQL
from engine.model.runs.public_request import HTTP_LIKE_OPTIONS, public_request_from_options
from engine.model.runs.reason import Reason
from engine.model.runs.report import BUILT_IN_METRICS

if TYPE_CHECKING:
    import pyarrow as pa

BUCKETS: Final = 60
LATE_MS: Final = 5_000.0
ATTENTION_MAX: Final = 8
TIMELINE_JOBS: Final = 14
TIMELINE_BARS: Final = 200
SERIES_MAX: Final = 200
SEARCH_KEYS: Final = 5_000
"""How many matches a search fetches. DuckDB buffers about as many before it can end a scan."""
CLOCK_SKEW_MAX_US: Final = 60 * MINUTE_US  # a start may be stamped by another node's clock
_COLUMNS: Final = expand(
    "raft_index, raft_pos, id, job_id, job_name, namespace, job_version, status, reason, trigger, "
    "epoch_us(scheduled_time), epoch_us(scheduled_until), epoch_us(started_at), "
    "epoch_us(completed_at), lateness_ms, attempts, status_code, response, error, node_id, "
    "replay_of, url, method, fires, failure_cause, cause_line, cpu_ms, peak_memory_bytes, "
    "warnings, {outcome}, {reason}"
)
_WORST_FIRST: Final = ("failing", "unknown", "late")
_FIGURES: Final = ("runs", "missed", "success_rate", "lateness_ms")
_STARTED, _COMPLETED = 12, 13  # indexes of started_at and completed_at in _COLUMNS
_SORT_COLUMNS: Final = {
    "scheduled_time": "scheduled_time",
    "job_name": "job_name",
    "attempts": "attempts",
    "duration": "if(status = 'skipped', NULL, duration_ms)",
    "lateness": "if(status = 'skipped' OR trigger <> 'schedule', NULL, lateness_ms)",
}
_NEWEST_FIRST: Final = "completed_at DESC, raft_index DESC, raft_pos DESC"
"""Sort order for runs: by end time, not log order, because imports add runs that ended long ago."""
_CURSOR: Final = re.compile(r"[0-9]{1,18}:[0-9]{1,18}:[0-9]{1,9}")
_HAS_WORD: Final = (
    "contains(lower(job_name), ?) OR contains(lower(reason), ?) OR contains(lower(error), ?) "
    "OR contains(lower(cause_line), ?) "
    f"OR if(status IN ('failed', 'unknown'), contains(lower({FAILED_OUTPUT_SQL}), ?), false)"
)
"""Searches a run's texts. DuckDB scans each distinct text once, and `if` skips most outputs."""
_IS_STEP: Final = "trigger = 'workflow' AND contains(job_id, '.')"
_IN_IDS: Final = re.compile(r"[ex_0-9a-f]+")
_WHOLE_ID: Final = re.compile(r"exe_[0-9a-f]{20}")
_BEFORE: Final = (
    "completed_at <= make_timestamp(?) "
    "AND (completed_at, raft_index, raft_pos) < (make_timestamp(?), ?, ?)"
)
_Key = tuple[Instant, int, int]
"""When a run ended, and the index and position of its row in the log."""


class Queries:
    """Queries on one node's history. Use `History.wait_for` to read your own writes."""

    def __init__(self, history: Readable) -> None:
        self._history = history

    def executions(  # noqa: D417  # the filters explain themselves
        self,
        *,
        job_id: JobId | None = None,
        job_ids: Sequence[JobId] | None = None,
        ids: Sequence[ExecutionId] | None = None,
        status: str | Sequence[str] | None = None,
        namespace: str | None = None,
        since_us: Instant | None = None,
        until_us: Instant | None = None,
        words: Sequence[str] = (),
        tags: Sequence[tuple[str, str | None]] = (),
        outcome: str | None = None,
        with_steps: bool = True,
        sort: str | None = None,
        limit: int = 20,
        cursor: str | None = None,
        offset: int = 0,
    ) -> tuple[list[Document], str | None, int]:
        """Return a page of finished runs, most recently finished first.

        Args:
            status: one status, or several as a sequence or separated by commas.
            since_us: only runs that finished at this time or later.
            until_us: only runs that finished before this time.
            words: lower-case words that must each appear in the job's name, the reason, the error,
                the id or the output of a failed run.
            with_steps: whether the inline steps of workflows are included.
            sort: a key of `_SORT_COLUMNS`, with a leading minus sign for descending order. Such a
                list is paged by `offset`, and has no cursors.
            limit: the page size, from 1 to 1000.
            cursor: the cursor from the previous page. It stays valid while new rows arrive.
            offset: the number of rows to skip.

        Returns:
            The runs, the next page's cursor or None, and the number of matches on all pages.

        Raises:
            InvalidDocument: the cursor is not valid.
        """
        conditions, values = ["true", *(tag_condition(*tag) for tag in tags)], list[Any]()
        for column, value in (
            ("job_id", job_id),
            ("namespace", namespace),
            (expand("{outcome}"), outcome),
        ):
            if value is not None:
                conditions.append(f"{column} = ?")
                values.append(value)
        if outcome not in (None, "succeeded"):
            conditions.append("status <> 'success'")  # implied, but lets the scan skip most rows
        for column, wanted in (("job_id", job_ids), ("id", ids)):
            if wanted is not None:
                conditions.append(f"{column} IN ({', '.join('?' * len(wanted)) or 'NULL'})")
                values.extend(wanted)
        if status:
            names = status.split(",") if isinstance(status, str) else list(status)
            conditions.append(f"status IN ({', '.join('?' * len(names))})")
            values.extend(name.strip() for name in names)
        if since_us is not None:
            conditions.append("completed_at >= make_timestamp(?)")
            values.append(since_us)
        if until_us is not None:
            conditions.append("completed_at < make_timestamp(?)")
            values.append(until_us)
        for word in words:
            has_word = f"{_HAS_WORD} OR {self._id_contains(word)}"
            conditions.append(f"({has_word})")
            values += [word] * has_word.count("?")
        condition = " AND ".join(conditions)
        page, page_values = condition + ("" if with_steps else f" AND NOT ({_IS_STEP})"), [*values]
        if cursor:
            page += f" AND {_BEFORE}"
            page_values += _parse_cursor(cursor)
        with self._history.cursor() as db:
            keys = None  # sorting or searching whole rows is four times slower than finding keys
            if words and not (sort or cursor or offset):
                keys, total = _search(db, page, values, limit + 1)
            else:
                total = _count(db, condition, values)
                if not with_steps:  # counting the few steps is much quicker than the others
                    total -= _count(db, f"{condition} AND {_IS_STEP}", values)
                if sort or words:
                    keys = _page_keys(db, page, page_values, sort, limit + 1, offset)
            if keys is not None:
                page, page_values, offset = _has_key(keys), [], 0
            rows = db.execute(
                f"SELECT {_COLUMNS} FROM executions WHERE {page} "  # noqa: S608  # values are bound
                f"ORDER BY {_order(sort)} LIMIT ? OFFSET ?",
                [*page_values, limit + 1, offset],
            ).fetchall()
            has_more = len(rows) > limit
            rows = rows[:limit]
            documents = _documents(db, rows)
        following = _cursor(rows[-1]) if has_more and rows and not sort else None
        return documents, following, total

    def _id_contains(self, word: str) -> str:
        """Return a condition for the runs whose ID has a word. Reading all IDs is expensive."""
        if not _WHOLE_ID.fullmatch(word):
            return "contains(id, ?)" if _IN_IDS.fullmatch(word) else "false"
        is_run, keys = "raft_index = ? AND raft_pos = ? AND id = ?", []
        with self._history.cursor() as db:
            for position in run_positions(db, word):
                keys += _page_keys(db, is_run, [*position, word], None, 1, 0)
        return _has_key(keys)

    def execution(self, execution_id: ExecutionId) -> Document | None:
        """Return one finished run with its `attempts_detail`, or None."""
        with self._history.cursor() as db:
            rows = [
                row
                for position in sorted(run_positions(db, execution_id))
                for row in db.execute(
                    f"SELECT {_COLUMNS} FROM executions WHERE raft_index = ? AND raft_pos = ?",  # noqa: S608  # values are bound
                    position,
                ).fetchall()
                if row[2] == execution_id
            ]
            if not rows:
                return None
            document = _documents(db, rows[-1:])[0]
            started, completed = rows[-1][_STARTED], rows[-1][_COMPLETED]
            since = max(0, started - CLOCK_SKEW_MAX_US) if started is not None else 0
            until = completed + CLOCK_SKEW_MAX_US
            values = {"execution_id": execution_id, "index": rows[-1][0]}
            document["metrics"] = dict(db.execute(sql("metrics_of_run"), values).fetchall())
        attempt_count = document["attempts"]
        return document | attempts_detail(self._history, execution_id, attempt_count, since, until)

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
                "config": recorded_document(orjson.loads(row[2])),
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

    def metric_statistics(self, job_id: JobId, most: int, ended: Ended) -> list[tuple[Any, ...]]:
        """Return the rows of `metric_statistics.sql`, with the latest `most` values of each."""
        # A job that puts a date into its names would otherwise have any number of metrics.
        metrics_max = limits.REPORTED_VALUES.maximum + len(BUILT_IN_METRICS)
        values = {"job_id": job_id, "most": most, "metrics_max": metrics_max, **ended._asdict()}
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


def _documents(db: duckdb.DuckDBPyConnection, rows: list[tuple[Any, ...]]) -> list[Document]:
    """Convert rows of `_COLUMNS` to API run documents, with requests and replay counts."""
    if not rows:
        return []
    ids = [row[2] for row in rows]
    replays = dict(db.execute(sql("replays"), {"ids": ids}).fetchall())
    changes = {
        identity: orjson.loads(text)
        for identity, text in db.execute(sql("changes"), {"ids": ids}).fetchall()
    }
    labels = injection_labels(db, ids)
    keys = sorted({(row[3], row[6]) for row in rows})
    request_rows = db.execute(
        sql("requests"),
        {
            "job_ids": sorted({job for job, _ in keys}),
            "keys": [f"{job}/{version}" for job, version in keys],
        },
    ).fetchall()
    requests = {(row[0], row[1]): (row[2], row[4]) for row in request_rows}
    zones = {(row[0], row[1]): row[3] or "" for row in request_rows}
    return [
        _document(row, requests.get((row[3], row[6]), (None, None)), replays, changes.get(row[2]))
        | {"timezone": zones.get((row[3], row[6]), ""), "injected": labels.get((row[2], None))}
        for row in rows
    ]


def _document(
    row: tuple[Any, ...],
    asked: tuple[str | None, str | None],
    replays: dict[str, int],
    change: Document | None,
) -> Document:
    scheduled, until, started, completed = row[10:14]
    return {
        "id": row[2],
        "job_id": row[3],
        "job_name": row[4],
        "namespace": row[5],
        "job_version": row[6],
        "scheduled_time": rfc3339(scheduled),
        "scheduled_until": rfc3339(until),
        "started_at": rfc3339(started),
        "completed_at": rfc3339(completed),
        "status": row[7],
        "reason": row[8],
        "reason_code": Reason(row[30]).public_code if row[7] in ("skipped", "cancelled") else "",
        "outcome": row[29],
        "attempts": row[15],
        "status_code": row[16],
        "response": row[17],
        "error": row[18],
        "duration": (completed - started) * 1000 if started is not None else 0,
        "lateness_ms": row[14],
        "node_id": row[19],
        "trigger": row[9],
        "request": _request(row[21], row[22], *asked, change or {}),
        "replay_of": row[20],
        "change": change,
        "replay_count": replays.get(row[2], 0),
        "fires": row[23],
        "cause": row[24] or "",
        "cause_line": row[25] or "",
        "cpu_ms": row[26],
        "peak_memory_bytes": row[27],
        "warnings": orjson.loads(row[28] or "[]"),
    }


def _request(
    url: str, method: str, webhook: str | None, dispatch: str | None, change: Document
) -> Document:
    """Return a run's request: that of its job version (as JSON), with the run's changes."""
    target = orjson.loads(dispatch) if dispatch else {}
    if (kind := target.get("type", "report")) != "report":
        overrides = {name: change[name] for name in HTTP_LIKE_OPTIONS if name in change}
        options = target[kind] | overrides | change.get("options", {})
        return public_request_from_options(kind, url, method, options)
    request = {"headers": {}, "body": ""} | (orjson.loads(webhook) if webhook else {}) | change
    # Redact again on reading, because rows from earlier builds have unredacted URLs and headers.
    return request_document(url, method, request["headers"], request["body"])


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


def _count(db: duckdb.DuckDBPyConnection, condition: str, values: list[Any]) -> int:
    query = f"SELECT count(*) FROM executions WHERE {condition}"  # noqa: S608  # values are bound
    return int(db.execute(query, values).fetchall()[0][0])


def _search(
    db: duckdb.DuckDBPyConnection, condition: str, values: list[Any], limit: int
) -> tuple[list[_Key], int]:
    """Return the keys of the newest matches and the number of all, reading most rows only once."""
    most = max(limit, SEARCH_KEYS)
    keys = _page_keys(db, condition, values, None, most, 0)
    if len(keys) < most:
        return keys[:limit], len(keys)
    oldest_us = keys[-1][0]
    earlier = _count(db, f"{condition} AND completed_at <= make_timestamp(?)", [*values, oldest_us])
    return keys[:limit], earlier + sum(completed_us > oldest_us for completed_us, _, _ in keys)


def _page_keys(
    db: duckdb.DuckDBPyConnection, condition: str, values: list[Any], sort: str | None, *page: int
) -> list[_Key]:
    """Return the keys of the runs of a page, given as its limit and offset."""
    return db.execute(
        "SELECT epoch_us(completed_at), raft_index, raft_pos "  # noqa: S608  # values are bound
        f"FROM executions WHERE {condition} ORDER BY {_order(sort)} LIMIT ? OFFSET ?",
        [*values, *page],
    ).fetchall()


def _has_key(keys: list[_Key]) -> str:
    """Return a condition that selects runs by key. The end times let DuckDB skip row groups."""
    ends = ", ".join(f"make_timestamp({key[0]})" for key in keys)
    pairs = ", ".join(str(key[1:]) for key in keys)
    return f"completed_at IN ({ends}) AND (raft_index, raft_pos) IN ({pairs})" if keys else "false"


def _order(sort: str | None) -> str:
    if not sort:
        return _NEWEST_FIRST
    direction = "DESC" if sort.startswith("-") else "ASC"
    return f"{_SORT_COLUMNS[sort.removeprefix('-')]} {direction} NULLS LAST, {_NEWEST_FIRST}"


def _cursor(row: tuple[Any, ...]) -> str:
    return f"{row[_COMPLETED]}:{row[0]}:{row[1]}"


def _parse_cursor(text: str) -> tuple[Instant, Instant, int, int]:
    """Parse a pagination cursor into the parameter values for `_BEFORE`."""
    if not _CURSOR.fullmatch(text):
        problem = Problem(
            "cursor",
            f"{text!r} is not a pagination cursor",
            "use the next_cursor of the previous page",
        )
        raise InvalidDocument([problem])
    completed, index, position = map(int, text.split(":"))
    return completed, completed, index, position
