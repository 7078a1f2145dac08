"""Finds lost rows and columns, changed types and emptied columns in the tables that runs store.

A table is compared with the same table of the run before. A change counts only if the earlier state
was the usual one, so neither a return to normal nor a table that varies all the time is reported.

A table without rows is judged as the metric `NAME.rows`, whose detector learns that weekends or
nights are empty. That needs a history, so a new table is reported here when it is empty for
the first time in seven runs. So is the table of one entry of a fan-out, while others have rows.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, Literal, NamedTuple

from analytics.findings import QUIET_US, RUNS_TO_RESOLVE, resolved
from analytics.models.goals import named_goal, watches_falls
from engine.core.ids import ExecutionId, Instant, JobId, finding_id
from engine.model.finding import CERTAIN_SCORE, Finding, FindingState
from engine.model.jobs.job import MetricGoal
from engine.model.runs.tables import TableProfile, table_name

NAME: Final = "table_change"
SIGNAL: Final = "table"
TITLE: Final = "Table change"
EXPLANATION: Final = (
    "A stored Parquet or CSV file has lost its rows or a column, or a column has another type or "
    "no values."
)
COMPARED_RUNS: Final = 10
USUAL_SHARE: Final = 0.8
USUAL_STREAK: Final = 7
"""A state is also usual after so many runs in a row, which is longer than a working week."""
RUNS_NEEDED: Final = COMPARED_RUNS + RUNS_TO_RESOLVE
LISTED_CHANGES: Final = 5
_INTEGER: Final = re.compile(r"U?(TINY|SMALL|BIG|HUGE)INT|U?INTEGER")
_FRACTION: Final = re.compile(r"FLOAT|DOUBLE|DECIMAL\(.*\)")


class StoredTable(NamedTuple):
    """A table that a successful run has stored. The run was due at `at_us`."""

    execution_id: ExecutionId
    at_us: Instant
    ended_us: Instant
    file_name: str
    profile: TableProfile
    item: int | None = None
    """The index of the run in the list of its fan-out."""


class _Change(NamedTuple):
    kind: Literal["lost", "type", "empty", "no_rows"]
    column: str = ""
    usual_type: str = ""


class _Columns:
    """A table's columns by name, with the kinds of values of those that have any."""

    def __init__(self, table: StoredTable):
        profile = table.profile
        self.table = table
        self.types = {column.name: column.type for column in profile.columns}
        self.kinds = {
            column.name: value_kind(column.type, is_csv=profile.layout is not None)
            for column in profile.columns
            if not profile.is_empty(column)
        }


def table_anomalies(
    job_id: JobId,
    tables: Sequence[StoredTable],
    known: Sequence[Finding],
    now_us: Instant,
    goals: Sequence[MetricGoal] = (),
) -> Iterator[Finding]:
    """Yield an anomaly for each run whose changes persist, and resolve the `known` ones that ended.

    `tables` are in the order in which their runs ended.
    """
    series = defaultdict[tuple[str, int | None], dict[ExecutionId, _Columns]](dict)
    for table in tables:
        runs = series[table_name(table.file_name), table.item]
        first = runs.get(table.execution_id)
        # Of a table's several files, the first with any rows stands for all.
        if first is None or (table.profile.rows and not first.table.profile.rows):
            runs[table.execution_id] = _Columns(table)
    by_run = defaultdict[ExecutionId, list[tuple[_Columns, _Change]]](list)
    with_rows = defaultdict[str, set[Instant]](set)
    for table in tables:
        if table.item is not None and table.profile.rows:
            with_rows[table_name(table.file_name)].add(table.at_us)
    for (name, _), runs in series.items():
        for columns, change in _lasting_changes([*runs.values()], with_rows[name], now_us):
            if change.kind != "no_rows" or watches_falls(named_goal(f"{name}.rows", goals)):
                by_run[columns.table.execution_id].append((columns, change))
    current = [_finding(job_id, changes) for changes in by_run.values()]
    current_runs = {finding.first_us for finding in current}
    for finding in known:
        if finding.state is not FindingState.RESOLVED and finding.first_us not in current_runs:
            yield resolved(finding, "the table is as before, or has stayed as it is now")
    yield from current


def _lasting_changes(
    runs: list[_Columns], with_rows: set[Instant], now_us: Instant
) -> Iterator[tuple[_Columns, _Change]]:
    """Yield the recent changes of one table that no later run has undone.

    `with_rows` has the fire times at which any entry of its fan-out had rows.
    """
    for index in range(max(1, len(runs) - RUNS_TO_RESOLVE), len(runs)):
        now, later = runs[index], runs[index + 1 :]
        if now.table.ended_us < now_us - QUIET_US:
            continue
        changes = [*_changes(runs[max(0, index - COMPARED_RUNS) : index], now)]
        escapes_metric = len(runs) < RUNS_NEEDED or now.table.at_us in with_rows
        if escapes_metric and _is_first_without_rows(runs[:index], now):
            changes.append(_Change("no_rows"))
        for change in changes:
            if not any(_is_undone(change, columns) for columns in later):
                yield now, change


def _is_first_without_rows(earlier: list[_Columns], now: _Columns) -> bool:
    return not now.table.profile.rows and all(
        columns.table.profile.rows for columns in earlier[-USUAL_STREAK:]
    )


def _changes(earlier: list[_Columns], now: _Columns) -> Iterator[_Change]:
    # A table without rows has no values to compare, and is often written without its columns.
    filled = [columns for columns in earlier if columns.table.profile.rows]
    if not (filled and now.table.profile.rows):
        return
    for name in filled[-1].types:
        if name not in now.types and _is_usual([name in each.types for each in filled]):
            yield _Change("lost", name)
    for name, kind in filled[-1].kinds.items():
        if name not in now.types:
            continue
        if name not in now.kinds:
            if _is_usual([name in each.kinds for each in filled if name in each.types]):
                yield _Change("empty", name)
        elif now.kinds[name] != kind and _is_usual(
            [each.kinds[name] == kind for each in filled if name in each.kinds]
        ):
            yield _Change("type", name, filled[-1].types[name])


def _is_usual(held: list[bool]) -> bool:
    return sum(held) >= USUAL_SHARE * len(held) or all(held[-USUAL_STREAK:])


def _is_undone(change: _Change, later: _Columns) -> bool:
    if change.kind == "no_rows":
        return bool(later.table.profile.rows)
    if change.kind == "lost":
        return change.column in later.types
    if change.kind == "empty":
        return change.column in later.kinds
    is_csv = later.table.profile.layout is not None
    return later.kinds.get(change.column) == value_kind(change.usual_type, is_csv=is_csv)


def value_kind(column_type: str, *, is_csv: bool) -> str:
    """Return a name for the types that a reader can treat alike.

    In a CSV file, decimals look like whole numbers on a day on which all of them are whole.
    """
    if _FRACTION.fullmatch(column_type):
        return "number"
    if _INTEGER.fullmatch(column_type):
        return "number" if is_csv else "integer"
    return re.sub(r"^TIMESTAMP_\w+", "TIMESTAMP", column_type)


def _in_words(change: _Change, now: _Columns) -> str:
    column, file = change.column[:80], now.table.file_name
    if change.kind == "no_rows":
        entry = "" if now.table.item is None else f" of entry {now.table.item}"
        return f"the table {table_name(file)}{entry} has no rows"
    if change.kind == "lost":
        return f"{file} has lost the column {column}"
    if change.kind == "empty":
        return f"the column {column} of {file} is empty"
    before, after = change.usual_type[:80], now.types[change.column][:80]
    return f"the column {column} of {file} has changed from {before} to {after}"


def _finding(job_id: JobId, changes: list[tuple[_Columns, _Change]]) -> Finding:
    run = changes[0][0].table
    is_loss = any(change.kind != "type" for _, change in changes)
    texts = [_in_words(change, columns) for columns, change in changes[:LISTED_CHANGES]]
    if len(changes) > LISTED_CHANGES:
        texts.append(f"and {len(changes) - LISTED_CHANGES} more")
    return Finding(
        id=finding_id(job_id, NAME, run.execution_id),
        job_id=job_id,
        detector=NAME,
        signal=SIGNAL,
        first_us=run.at_us,
        last_us=run.at_us,
        runs=1,
        score=CERTAIN_SCORE if is_loss else min(1.0 + len(changes), CERTAIN_SCORE - 1),
        value=len(changes),
        low=0,
        high=0,
        unit="columns",
        execution_id=run.execution_id,
        evidence="; ".join(texts),
    )
