"""Turns a report's filters into SQL conditions, so that they apply to every query in it."""

from __future__ import annotations

import re
from typing import Final

from msgspec.structs import replace

from analytics.reports.parameters import ReportParameters
from engine.core.clock import rfc3339
from engine.history.retention.expiry import JOB_REFERENCES, OWNER_ID
from engine.history.storage.schema import EXECUTIONS, JOBS, Table
from engine.history.storage.views import COMPUTED, EXPORTED, NAMED_RUNS, PUBLISHED, RUNS, STEP_RUNS
from engine.model.kinds.query import QuerySpec
from engine.model.parameter import as_subquery, names_in, quote_literal, tag_condition

_ENDED: Final = "completed_at >= {since} AND completed_at < {until}"
_PERIOD_TESTS: Final = {
    **dict.fromkeys(
        ("executions", "runs", "named_runs", "step_runs", "work", "workflow_steps"), _ENDED
    ),
    **dict.fromkeys(
        ("attempts", "attempt_reports", "steps", "run_metrics", "run_files", "run_contexts"),
        f"execution_id IN (SELECT id FROM executions WHERE {_ENDED})",  # noqa: S608  # a constant
    ),
    **dict.fromkeys(
        ("anomalies", "findings", "measure_changes"), "last_at >= {since} AND first_at < {until}"
    ),
    "incidents": "happened_at >= {since} AND happened_at < {until}",
    "costs": "timezone({zone}, (day + 1)::TIMESTAMP) > {since} "
    "AND timezone({zone}, day::TIMESTAMP) < {until}",
}
"""The rows of a period. Those about a run go with that run, so that joins lose nothing."""
_TIME_TYPES: Final = ("date", "timestamp")
_OWN_PERIOD: Final = re.compile(
    r"'\d{4}-\d\d-\d\d|\b(now\s*\(|today\s*\(|current_date|current_timestamp|main\.)", re.IGNORECASE
)
"""Matches a date, the current time, and a table's full name, which cannot be replaced."""


def row_filters(parameters: ReportParameters) -> dict[str, str]:
    """Return the condition for each table's rows. A filter needs the table to have its column."""
    tests = {name: _tests(table, parameters) for name, table in (EXPORTED | COMPUTED).items()}
    return {name: " AND ".join(parts) for name, parts in tests.items() if parts}


def filtered_sql(sql: str, parameters: ReportParameters, *, has_steps: bool) -> str:
    """Return a query with the report's filters written into it, for use outside the report.

    Each table that the query names is replaced by a common table expression of the same name.
    """
    words = set(re.findall(r"\w+", sql.lower()))
    views = (RUNS.name, NAMED_RUNS.name) if has_steps else ()
    sources = {name: f"(FROM {name} UNION ALL FROM step_runs)" for name in views}
    tables = [
        f"{name} AS (FROM {sources.get(name, name)} WHERE {' AND '.join(tests)})"
        for name, table in PUBLISHED.items()
        if name in words and (tests := _tests(table, replace(parameters, upto=None)))
    ]
    return _with_tables(sql, tables)


def sql_in_period(query: QuerySpec, parameters: ReportParameters) -> str | None:
    """Return a query that reads only the rows of the report's period, or None if it cannot."""
    sql = query.sql
    words, names = set(re.findall(r"\w+", sql.lower())), set(names_in(sql))
    has_start = not names.isdisjoint(("since", "previous"))
    if has_start and "until" in names:
        return sql
    # Any other parameter may be a date, unless it is declared as something else.
    timeless = {given.name.lower() for given in query.parameters if given.type not in _TIME_TYPES}
    has_own_period = names - timeless - {"since", "previous", "zone", "slo"} or _OWN_PERIOD.search(
        sql
    )
    if has_own_period or words.isdisjoint(_PERIOD_TESTS):
        return None
    since = "-infinity" if has_start else rfc3339(parameters.since_us)
    values = {"since": since, "until": rfc3339(parameters.until_us), "zone": parameters.zone}
    literals = {name: quote_literal(value) for name, value in values.items()}
    tests = {name: test.format(**literals) for name, test in _PERIOD_TESTS.items() if name in words}
    return _with_tables(sql, [f"{name} AS (FROM {name} WHERE {tests[name]})" for name in tests])


def _with_tables(sql: str, tables: list[str]) -> str:
    return "WITH " + ",\n".join(tables) + f"\nFROM {as_subquery(sql)}" if tables else sql


def _tests(table: Table, parameters: ReportParameters) -> list[str]:
    tests = []
    if parameters.upto is not None and "raft_index" in table.names:
        tests.append(f"raft_index <= {int(parameters.upto)}")
    if parameters.namespace and "namespace" in table.names:
        tests.append(f"namespace = {quote_literal(parameters.namespace)}")
    if table is JOBS or table.name in (EXECUTIONS.name, RUNS.name, NAMED_RUNS.name, STEP_RUNS.name):
        references = "[id, namespace || '/' || name]" if table is JOBS else JOB_REFERENCES
        tests += _job_tests(parameters, references)
    elif "job_id" in table.names and (of_job := _job_tests(parameters, JOB_REFERENCES)):
        jobs = f"SELECT {OWNER_ID} FROM executions WHERE {' AND '.join(of_job)}"  # noqa: S608  # literals are quoted
        tests.append(f"{OWNER_ID} IN ({jobs})")
    return tests


def _job_tests(parameters: ReportParameters, references: str) -> list[str]:
    tests = [tag_condition(key, value) for key, value in parameters.tags]
    if parameters.job:
        tests.append(f"list_contains({references}, {quote_literal(parameters.job)})")
    return tests
