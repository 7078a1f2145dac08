"""Builds a Gantt chart of a history window, as lanes with a bounded number of marks.

A lane with few runs has one mark for each. A lane with more runs than its share has one mark, with
counts, for all runs that started in the same time interval.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

import orjson

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.history.readable import Readable
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Document

COUNTS: Final = ("success", "failed", "skipped", "cancelled", "unknown")


@dataclass(frozen=True, slots=True, kw_only=True)
class TimelineWindow:
    """Selects the runs that a timeline shows and how they are grouped into lanes.

    Attributes:
        since_us: the start of the window, in microseconds UTC.
        until_us: the exclusive end of the window.
        by: what a lane represents: `job`, `namespace`, or `tag:<key>`.
        tags: the tags that a run's job must have had. A value of None matches any value.
        statuses: the run statuses to include, or None for all.
    """

    since_us: Instant
    until_us: Instant
    by: str = "job"
    namespace: str | None = None
    tags: tuple[tuple[str, str | None], ...] = ()
    q: str = ""
    statuses: tuple[str, ...] | None = None


def timeline_lanes(
    history: Readable, window: TimelineWindow, *, lanes_max: int, marks_max: int
) -> tuple[list[Document], int]:
    """Return the lanes (rows) and bars of a Gantt chart of runs, and the total lane count."""
    values = _values(window)
    head = sql("lane_runs")
    with history.cursor() as db:
        totals = {**values, "most": lanes_max}
        lane_rows = db.execute(head + sql("lane_totals"), totals).fetchall()
        cells = mark_durations(
            [row[3] for row in lane_rows], marks_max, window.until_us - window.since_us
        )
        rows = db.execute(
            head + sql("lane_marks"),
            {**values, "lanes": [row[0] for row in lane_rows], "cells": cells},
        ).fetchall()
    documents = {
        row[0]: _lane(row, window.by, cell) for row, cell in zip(lane_rows, cells, strict=True)
    }
    for row in rows:
        documents[row[0]]["marks"].append(_mark(row))
    return list(documents.values()), int(lane_rows[0][5]) if lane_rows else 0


def mark_durations(runs: Sequence[int], marks_max: int, window_us: int) -> list[int]:
    """Return the time interval that one Gantt bar (mark) covers in each lane; 0 if one per run.

    `runs` has the number of runs in each lane. The unused share of quiet lanes goes to busy ones,
    and the total number of marks is at most `marks_max`.

    >>> mark_durations([2, 90, 3], 15, 1_000)
    [0, 100, 0]
    """
    cells = [0] * len(runs)
    remaining = marks_max
    quiet_first = sorted(range(len(runs)), key=lambda index: runs[index])
    for done, index in enumerate(quiet_first):
        share = max(1, remaining // (len(runs) - done))
        if runs[index] > share:
            cells[index] = max(1, -(-window_us // share))
        remaining -= min(runs[index], share)
    return cells


def _values(window: TimelineWindow) -> dict[str, Any]:
    grouping, _, key = window.by.partition(":")
    pairs = {key: value for key, value in window.tags if value is not None}
    keys = [key for key, value in window.tags if value is None]
    return {
        "since": window.since_us,
        "until": window.until_us,
        "by": grouping,
        "pointer": "/" + key.replace("~", "~0").replace("/", "~1"),
        "namespace": window.namespace,
        "statuses": None if window.statuses is None else list(window.statuses),
        "q": window.q,
        "tags": orjson.dumps(pairs).decode(),
        "keys": keys or None,
    }


def _lane(row: tuple[Any, ...], grouping: str, cell: int) -> Document:
    return {
        "key": row[0],
        "label": f"{row[1]}/{row[2]}" if grouping == "job" else row[0],
        "runs": row[3],
        "failed": row[4],
        "cell_s": cell / 1e6,
        "marks": [],
    }


def _mark(row: tuple[Any, ...]) -> Document:
    return {
        "kind": "run",
        "runs": row[1],
        "from": rfc3339(row[2]),
        "to": rfc3339(row[3]),
        "status": row[4],
        "execution_id": row[5],
        "job_id": row[6],
        "job_name": row[7],
        "fire": rfc3339(row[8]) if row[1] == 1 else None,
        "lateness_ms": row[9],
        "counts": dict(zip(COUNTS, row[10:15], strict=True)),
        "missed": {"skipped": row[15], "cancelled": row[16]},
    }
