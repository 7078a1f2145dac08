"""The published views over the history's tables, and the tables that a node computes on demand."""

from __future__ import annotations

from dataclasses import asdict
from typing import Final, NamedTuple

from engine.history.storage.schema import (
    ATTEMPT_REPORTS,
    ATTEMPTS,
    DAY,
    EXECUTIONS,
    FINDINGS,
    JOB_VERSIONS,
    JOBS,
    RUN_CONTEXTS,
    RUN_METRICS,
    STEPS,
    STORED,
    TIMESTAMPTZ,
    WORKFLOW_RECORDS,
    Column,
    Table,
)
from engine.history.storage.sqlfiles import expand, sql
from engine.model.jobs.job import Document


class SqlView(NamedTuple):
    """A published view, the tables that it reads, and its query."""

    table: Table
    sources: tuple[Table, ...]
    definition: str


def _columns_of(table: Table, *names: str) -> tuple[Column, ...]:
    """Return some columns of a stored table, with zone-aware times."""
    by_name = {column.name: column for column in table.columns}
    return tuple(
        Column(column.name, TIMESTAMPTZ, column.description.replace(", UTC", ""))
        if column.type == "TIMESTAMP"
        else column
        for column in map(by_name.__getitem__, names)
    )


def _view(table: Table, rows: str, *sources: Table) -> SqlView:
    # A cast to TIMESTAMPTZ would depend on the session's time zone, and is five times slower.
    columns = ", ".join(
        f'make_timestamptz(epoch_us("{column.name}")) AS "{column.name}"'
        if column.type == TIMESTAMPTZ
        else f'"{column.name}"'
        for column in table.columns
    )
    return SqlView(table, sources, f"SELECT {columns} FROM {rows}")  # noqa: S608  # trusted SQL


_JOB: Final = (
    *_columns_of(FINDINGS, "job_id", "namespace", "job_name"),
    Column("job", "VARCHAR", "The job as namespace/name"),
)
RUNS: Final = Table(
    "runs",
    "One row per finished run of a job or workflow, and one per range of skipped fire times",
    (
        *_columns_of(EXECUTIONS, "id"),
        *_JOB,
        *_columns_of(EXECUTIONS, "job_version", "trigger", "status"),
        Column("outcome", "VARCHAR", "succeeded, failed, missed, or skipped by a user's decision"),
        Column("is_run", "BOOLEAN", "Whether the row is a run, and not a range of skipped ones"),
        Column("is_success", "BOOLEAN", "Whether the run succeeded"),
        Column(
            "is_failure",
            "BOOLEAN",
            "Whether it failed or its result is unknown, unless a user stopped it",
        ),
        Column("skipped", "INTEGER", "Number of fire times that were skipped, for any reason"),
        Column(
            "missed", "INTEGER", "Number of fire times that were lost without a user's decision"
        ),
        Column("evaluated", "INTEGER", "Number of successes, failures and missed fire times"),
        *_columns_of(EXECUTIONS, "fires", "scheduled_time", "scheduled_until", "started_at"),
        Column(
            "completed_at",
            TIMESTAMPTZ,
            "When the run ended; a period has the runs that ended in it",
        ),
        Column(
            "duration_ms",
            "DOUBLE",
            "Time from start to end in ms, with retries, whatever the status",
        ),
        Column(
            "lateness_ms", "DOUBLE", "Start delay in ms of a scheduled run; null for other runs"
        ),
        *_columns_of(EXECUTIONS, "attempts", "status_code", "reason", "error", "node_id"),
        *_columns_of(EXECUTIONS, "url", "method", "tags"),
        DAY,
        Column(
            "cause",
            "VARCHAR",
            "Why the run failed, with what varies masked; null unless it failed or is unknown",
        ),
        *_columns_of(EXECUTIONS, "cause_line", "cpu_ms", "peak_memory_bytes", "warnings"),
    ),
)
STEP_RUNS: Final = Table(
    "step_runs", "The runs of the inline steps of workflows, with the columns of runs", RUNS.columns
)
NAMED_RUNS: Final = Table(
    "named_runs",
    "The rows and columns of runs, in which a renamed job has its present name throughout",
    RUNS.columns,
)
RUN_RESULTS: Final = Table(
    "run_results",
    "The rows and columns of named_runs, with what each run reported",
    (
        *RUNS.columns,
        Column("metrics", "JSON", "The run's metrics, as an object of numbers"),
        Column("outputs", "JSON", "The outputs of its last attempt, as an object of strings"),
    ),
)
METRIC_VALUES: Final = Table(
    "metric_values",
    "One row per metric of a run or step, with the job's present name and a time with a zone",
    (
        *_columns_of(RUN_METRICS, "execution_id"),
        *_JOB,
        *_columns_of(RUN_METRICS, "status", "scheduled_time", "name", "value"),
        DAY,
    ),
)
WORK: Final = Table(
    "work",
    "One row per finished fire time, manual start or event, with its outcome after all repeats",
    (
        Column("work", "VARCHAR", "Key that all runs of the work share"),
        *_JOB,
        Column("kind", "VARCHAR", "fire_time, or request for a manual start or an event"),
        Column("fire_time", TIMESTAMPTZ, "Original fire time, or the time of the request"),
        Column(
            "scheduled_time", TIMESTAMPTZ, "The same time, after a calendar or a trial moved it"
        ),
        Column("outcome", "VARCHAR", "succeeded, failed, missed, or skipped by a user's decision"),
        Column("fires", "INTEGER", "1, or the fire times that remain of a long skipped range"),
        Column("last_fire_time", TIMESTAMPTZ, "End of such a range; otherwise null"),
        Column("execution_id", "VARCHAR", "ID of the run or skip that decided the outcome"),
        Column("is_repeated", "BOOLEAN", "Whether that run was a repeat, such as a repair"),
        Column("reason_code", "VARCHAR", "Why it was skipped or cancelled, as a code"),
        *_columns_of(EXECUTIONS, "reason", "cause_line", "completed_at"),
    ),
)
ANOMALIES: Final = Table(
    "anomalies",
    "One row per anomaly, in its current state",
    (
        *_columns_of(FINDINGS, "id"),
        *_JOB,
        Column(
            "type",
            "VARCHAR",
            "What is unusual: slowdown, speedup, failures, irregular, outlier, metric or table",
        ),
        *_columns_of(FINDINGS, "state", "first_at", "last_at", "runs", "score", "value", "low"),
        *_columns_of(FINDINGS, "high", "unit", "execution_id", "evidence", "changed_by", "note"),
        *_columns_of(FINDINGS, "metric"),
        Column("harm", "VARCHAR", "How much the anomaly is likely to cost: high, medium or low"),
    ),
)

MEASURE_CHANGES: Final = Table(
    "measure_changes",
    "One row per anomaly that shows a change in a job's durations, metrics or failures",
    (
        *_columns_of(ANOMALIES, "id"),
        *_JOB,
        *_columns_of(ANOMALIES, "type"),
        Column("metric", "VARCHAR", "The metric that changed; empty for durations and failures"),
        Column(
            "change", "VARCHAR", "Rose, Fell, Dropped to zero, Stopped moving or No longer reported"
        ),
        *_columns_of(ANOMALIES, "harm", "score", "state", "first_at", "last_at"),
        Column("detected_at", TIMESTAMPTZ, "When the anomaly was first recorded"),
        *_columns_of(ANOMALIES, "evidence"),
    ),
)


def _named(rows: str) -> str:
    """Return rows with the present names of their jobs."""
    return f"({sql('named_runs').replace('{source}', rows)})"


def _run_views(rows: str) -> tuple[SqlView, ...]:
    """Return the views `runs`, `named_runs` and `run_results` over some of the runs."""
    results = f"({sql('run_results').replace('{source}', _named(rows))})"
    return (
        _view(RUNS, rows, EXECUTIONS),
        _view(NAMED_RUNS, _named(rows), EXECUTIONS, JOB_VERSIONS),
        _view(RUN_RESULTS, results, EXECUTIONS, JOB_VERSIONS, RUN_METRICS, ATTEMPT_REPORTS),
    )


_METRICS: Final = "(SELECT *, namespace || '/' || job_name AS job FROM run_metrics)"
VIEWS: Final = {
    view.table.name: view
    for view in (
        *_run_views(expand("{runs}")),
        _view(STEP_RUNS, expand("{all_runs} WHERE contains(job_id, '.')"), EXECUTIONS),
        _view(METRIC_VALUES, _named(_METRICS), RUN_METRICS, JOB_VERSIONS),
        _view(WORK, f"({sql('published_work')})", EXECUTIONS, RUN_CONTEXTS, WORKFLOW_RECORDS),
        _view(ANOMALIES, f"({sql('anomalies')})", FINDINGS),
        _view(
            MEASURE_CHANGES,
            f"({sql('measure_changes').replace('{source}', sql('anomalies'))})",
            FINDINGS,
        ),
        SqlView(STEPS, (ATTEMPTS,), sql(STEPS.name)),
    )
}
VIEWS_WITH_STEPS: Final = VIEWS | {
    view.table.name: view for view in _run_views(expand("{all_runs}"))
}
"""The views for a report on an inline step, in which steps count as runs."""

COSTS: Final = Table(
    "costs",
    "One row per priced job and day of the last 366 days, and one per day for idle machines",
    (
        Column(
            "day",
            "DATE",
            "Day on which the runs ended, in UTC or the zone of the report or of `$zone`",
        ),
        *_JOB,
        Column("runs", "BIGINT", "Number of runs"),
        Column("busy_ms", "BIGINT", "Billed time in ms, including retries"),
        Column("cost", "DOUBLE", "Cost in US dollars"),
        Column("retries_cost", "DOUBLE", "The part of the cost that was spent on retries"),
    ),
)
RECOMMENDATIONS: Final = Table(
    "recommendations",
    "One row per recommendation, for the 500 with the largest gain",
    (
        *_JOB,
        Column("part", "VARCHAR", "What to change: schedule, retry, timeout, overlap or version"),
        Column("reason", "VARCHAR", "The recommendation and its evidence, in words"),
        Column("failures_saved", "BIGINT", "Estimated number of failed runs avoided in 30 days"),
        Column("time_saved_ms", "BIGINT", "Estimated time saved in 30 days, in ms"),
        Column("retries_saved", "BIGINT", "Estimated number of retries avoided in 30 days"),
    ),
)
FORECASTS: Final = Table(
    "forecasts",
    "One row per forecast value in the next 48 hours; the cluster's load has no job",
    (
        *_JOB,
        Column("measure", "VARCHAR", "duration_ms of a run, or runs or busy_seconds of an hour"),
        Column("forecast_for", TIMESTAMPTZ, "Fire time of the run, or start of the hour"),
        Column("mean", "DOUBLE", "Expected value"),
        Column("low", "DOUBLE", "Lower end of the prediction interval"),
        Column("high", "DOUBLE", "Upper end of the prediction interval"),
    ),
)
COMPUTED: Final = {table.name: table for table in (COSTS, RECOMMENDATIONS, FORECASTS)}
"""Tables whose rows the node computes for the caller, when a query reads them."""
EXPORTED: Final = {
    **{table.name: Table(table.name, table.description, (*table.columns, DAY)) for table in STORED},
    JOBS.name: JOBS,
}
"""Tables that are read from the export's files."""
PUBLISHED: Final = EXPORTED | {name: view.table for name, view in VIEWS.items()} | COMPUTED


def published_schema() -> list[Document]:
    """Return each published table's name, description and columns, and a view's SQL."""
    return [
        {
            "name": name,
            "description": table.description,
            "columns": [*map(asdict, table.columns)],
            **({"definition": VIEWS[name].definition} if name in VIEWS else {}),
        }
        for name, table in PUBLISHED.items()
    ]
