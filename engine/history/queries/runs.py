"""Lists, searches and reads finished runs, in the format of the REST API."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, Final

import duckdb
import orjson

from engine.core.clock import MINUTE_US, rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.queries.attempts import attempts_detail, injection_labels
from engine.history.readable import (
    Readable,
)
from engine.history.storage.run_index import run_positions
from engine.history.storage.sqlfiles import expand, sql
from engine.model.jobs.job import Document
from engine.model.jobs.target_document import request_document
from engine.model.parameter import tag_condition
from engine.model.runs.outcome import FAILED_OUTPUT_SQL
from engine.model.runs.public_request import HTTP_LIKE_OPTIONS, public_request_from_options
from engine.model.runs.reason import Reason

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
_STARTED, _COMPLETED = 12, 13  # indexes of started_at and completed_at in _COLUMNS
_SORT_COLUMNS: Final = {
    "scheduled_time": "scheduled_time",
    "completed_at": "completed_at",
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


class RunQueries:
    """The queries that return whole runs."""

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
                    f"SELECT {_COLUMNS}, epoch_us(recorded_at) FROM executions "  # noqa: S608  # values are bound
                    "WHERE raft_index = ? AND raft_pos = ?",
                    position,
                ).fetchall()
                if row[2] == execution_id
            ]
            if not rows:
                return None
            row, recorded = rows[-1][:-1], rows[-1][-1]
            document = _documents(db, [row])[0]
            started, completed = row[_STARTED], row[_COMPLETED]
            since = max(0, started - CLOCK_SKEW_MAX_US) if started is not None else 0
            # An attempt can be recorded long after its end. Imports of version 0 have none.
            until = max(completed + CLOCK_SKEW_MAX_US, recorded if document["job_version"] else 0)
            values = {"execution_id": execution_id, "index": row[0]}
            document["metrics"] = dict(db.execute(sql("metrics_of_run"), values).fetchall())
        attempt_count = document["attempts"]
        return document | attempts_detail(self._history, execution_id, attempt_count, since, until)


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
        "reason_code": _public_reason_code(row[7], row[30]),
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
    request: Document = (
        {"headers": {}, "body": ""} | (orjson.loads(webhook) if webhook else {}) | change
    )
    # Redact again on reading, because rows from earlier builds have unredacted URLs and headers.
    return request_document(url, method, request["headers"], request["body"])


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


def _public_reason_code(status: str, code: str) -> str:
    has_code = status in ("skipped", "cancelled") or code == Reason.MARKED_WRONG
    return Reason(code).public_code if has_code else ""
