"""Finds and replaces a text in the history's columns that hold what runs wrote.

The runs are those in the cursor's temporary table `chosen`, which has their IDs in `id`.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import duckdb
import msgspec
import pyarrow as pa

from engine.core.ids import ExecutionId
from engine.history.export.files import mark_for_rewrite
from engine.history.storage import schema
from engine.history.storage.schema import Table
from engine.model.erasure import CAUSES, OUTPUT
from engine.model.runs.cause import Cause
from engine.model.runs.redaction import Redaction, Replacer

if TYPE_CHECKING:
    from engine.history.store import History

PAGE_ROWS: Final = 500
_CHOSEN: Final = "(SELECT id FROM temp.chosen)"
_EVENT_RUN: Final = "(event ->> '$.data.execution_id')"
_INCIDENT_RUN: Final = f"""(
    SELECT min(same.execution_id) FROM incidents AS same
    WHERE same.id = incidents.id AND same.execution_id IN {_CHOSEN}
)"""  # noqa: S608  # constants
"""An incident keeps its cause in the rows that name later runs."""
OUTPUT_COLUMNS: Final[dict[Table, tuple[str, tuple[str, ...]]]] = {
    schema.EXECUTIONS: (
        "id",
        ("response", "error", "reason", "cause_line", "failure_cause", "warnings", "url"),
    ),
    schema.ATTEMPTS: ("execution_id", ("response", "error", "trace")),
    schema.ATTEMPT_REPORTS: ("execution_id", ("outputs",)),
    schema.RUN_METRICS: ("execution_id", ("name",)),
    schema.RUN_FILES: ("execution_id", ("name", "columns", "table_problem")),
    schema.REPLAY_CHANGES: ("execution_id", ("change",)),
    schema.RUN_CONTEXTS: ("execution_id", ("data",)),
    schema.WORKFLOW_STEPS: ("coalesce(nullif(execution_id, ''), run_id)", ("output", "error")),
    schema.WORKFLOW_RECORDS: ("run_id", ("data",)),
    schema.INCIDENTS: (_INCIDENT_RUN, ("cause",)),
    schema.EVENTS: (_EVENT_RUN, ("event",)),
    schema.JOURNAL: (_EVENT_RUN, ("event",)),
    schema.UNDELIVERED: (_EVENT_RUN, ("event",)),
}
"""For each table, the SQL for a row's run, and the columns that can hold the output of runs."""
_WITHHOLD: Final = f"""
UPDATE run_files SET problem = withheld.reason, row_count = NULL, columns = NULL, csv_layout = NULL
FROM (SELECT unnest($digests) AS digest, unnest($reasons) AS reason) AS withheld
WHERE run_files.digest = withheld.digest AND problem IS NULL AND execution_id IN {_CHOSEN}
"""  # noqa: S608  # constants
_OUTPUT_FIELDS: Final = OUTPUT | CAUSES | {"reason"}


class ChangedRow(NamedTuple):
    """A row that contains the text. `values` are the new ones of all of its output columns."""

    row_id: int
    run: ExecutionId
    day: str
    values: dict[str, str | None]
    example: str


def changed_rows(
    db: duckdb.DuckDBPyConnection, table: Table, source: str, replacer: Replacer
) -> Iterator[ChangedRow]:
    """Yield the rows that a replacement changes. `source` is the table, or a copy of some rows."""
    run_sql, names = OUTPUT_COLUMNS[table]
    json_names = {column.name for column in table.columns if column.type == "JSON"}

    def replace(name: str, text: str) -> str:
        return _in_json(text, name, replacer) if name in json_names else replacer.replace(text)

    texts = ", ".join(f'"{name}"::VARCHAR' for name in names)
    escaped = (msgspec.json.encode(text)[1:-1].decode() for text in replacer.literals)
    literals = [*{*replacer.literals, *escaped}]
    may_match = " OR ".join(f"contains(concat({texts}), ?)" for _ in literals) or "true"
    db.execute(
        f"SELECT rowid, {run_sql} AS run, recorded_at::DATE::VARCHAR, {texts} "  # noqa: S608  # trusted SQL
        f"FROM {source} WHERE run IN {_CHOSEN} AND ({may_match})",
        literals,
    )
    while rows := db.fetchmany(PAGE_ROWS):
        for row_id, run, day, *values in rows:
            old = dict(zip(names, values, strict=True))
            new = {name: text and replace(name, text) for name, text in old.items()}
            if new == old:
                continue
            if new.get("cause_line") != old.get("cause_line"):
                # Masking numbers may have disguised the text there, without hiding it.
                new["failure_cause"] = Cause.of_line(new["cause_line"]).masked
            first = next(text for name, text in old.items() if text != new[name])
            yield ChangedRow(row_id, run, day, new, replacer.example(first or ""))


def _in_json(text: str, column: str, replacer: Replacer) -> str:
    try:
        value = msgspec.json.decode(text)
        if column == "trace":
            new = [[*step[:2], *_in_value(step[2:], "output", replacer)] for step in value]
        elif column == "change":  # a request that was built from the outputs of other runs
            new = _in_value(value, "output", replacer)
        else:
            new = _in_value(value, column, replacer)
    except msgspec.DecodeError, RecursionError:  # external data that is nested too deeply
        return text
    return text if new == value else msgspec.json.encode(new).decode()


def _in_value(value: Any, field: str, replacer: Replacer) -> Any:
    """Replace a text in the output fields of a JSON value, at any depth."""
    is_output = field in _OUTPUT_FIELDS
    if isinstance(value, str):
        return replacer.replace(value) if is_output else value
    if isinstance(value, list):
        return [_in_value(part, field, replacer) for part in value]
    if not isinstance(value, dict) or field == "inputs":
        return value
    if field == "upstream":
        return {job: _in_value(outputs, "outputs", replacer) for job, outputs in value.items()}
    if field == "outputs":
        return {
            replacer.replace(name): _in_value(part, field, replacer.for_data())
            for name, part in value.items()
        }
    return {
        key: _in_value(part, field if is_output else key, replacer) for key, part in value.items()
    }


def redact_history(history: History, redaction: Redaction, replacer: Replacer) -> None:
    """Apply a redaction to this node's tables. If they need no change, it only reads them."""
    if redaction.withheld:
        _withhold_files(history, redaction)
    with history.cursor() as db:
        _choose(db, [*redaction.runs])
        tables = [
            table for table in OUTPUT_COLUMNS if any(changed_rows(db, table, table.name, replacer))
        ]
    if not tables:
        return
    with history.exclusive_transaction() as db:
        for table in tables:
            for day in redact_rows(db, table, table.name, redaction, replacer):
                mark_for_rewrite(db, table.name, day)


def _withhold_files(history: History, redaction: Redaction) -> None:
    """Give files the problem that readers get instead. Their hashes stay, so they stay stored."""
    with history.exclusive_transaction() as db:
        _choose(db, [*redaction.runs])
        reasons = {"digests": [*redaction.withheld], "reasons": [*redaction.withheld.values()]}
        if db.execute(_WITHHOLD, reasons).fetchall() != [(0,)]:
            mark_for_rewrite(db, schema.RUN_FILES.name)


def redact_rows(
    db: duckdb.DuckDBPyConnection,
    table: Table,
    source: str,
    redaction: Redaction,
    replacer: Replacer,
) -> set[str]:
    """Apply a redaction to a table or a copy of some of its rows, and return the changed days."""
    days: set[str] = set()
    names, runs = OUTPUT_COLUMNS[table][1], iter(redaction.runs)
    changes = ", ".join(f'"{name}" = page."{name}"' for name in names)
    while page := [*islice(runs, PAGE_ROWS)]:
        _choose(db, page)
        if rows := [*changed_rows(db, table, source, replacer)]:
            days.update(row.day for row in rows)
            values = [{"row_id": row.row_id, **row.values} for row in rows]
            db.register("page", pa.Table.from_pylist(values))
            # trusted table names
            db.execute(f"UPDATE {source} AS t SET {changes} FROM page WHERE t.rowid = page.row_id")  # noqa: S608
            db.unregister("page")
    return days


def _choose(db: duckdb.DuckDBPyConnection, runs: list[ExecutionId]) -> None:
    db.execute(
        "CREATE OR REPLACE TEMP TABLE chosen AS SELECT unnest(string_split(?, ',')) AS id",
        [",".join(runs)],
    )
