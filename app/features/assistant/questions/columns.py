"""The tables that questions read, and the SQL for their groups and aggregates."""

from __future__ import annotations

from typing import Final, NamedTuple

from app.features.assistant.questions.parts import Condition, Part
from app.features.assistant.questions.plan import Column
from engine.timing.numbers import format_number

_WHY: Final = "coalesce({}, nullif(error, ''), reason)"
CALENDAR_UNITS: Final = ("hour", "day", "week", "month", "year")
TIME_NOUNS: Final = (*CALENDAR_UNITS, "weekday", "hour_of_day")
_RETRIED: Final = ("most retried", "least retried")
MEASURES: Final = {
    "duration": Column(
        "duration_ms", "duration_ms", "duration", unit="ms", superlatives=("longest", "shortest")
    ),
    "lateness": Column(
        "lateness_ms",
        "lateness_ms",
        "start delay",
        unit="ms",
        superlatives=("most delayed", "least delayed"),
    ),
    "attempts": Column("attempts", "attempts", "number of attempts", superlatives=_RETRIED),
    "retries": Column(
        "retries", "greatest(attempts - 1, 0)", "number of retries", superlatives=_RETRIED
    ),
    "failed_attempts": Column(
        "failed_attempts",
        "greatest(attempts - is_success::INTEGER, 0)",
        "number of failed attempts",
        superlatives=("most often failed", "least often failed"),
    ),
}
_FUNCTIONS: Final = {
    "average": "avg",
    "median": "median",
    "maximum": "max",
    "minimum": "min",
    "total": "sum",
    "stddev": "stddev_samp",
}


class Table(NamedTuple):
    """A table that questions can read.

    Attributes:
        noun: what one row is.
        listed: the columns that a list of rows shows.
        nouns: the column for each noun that rows can be grouped by, other than jobs and times.
    """

    name: str
    noun: str
    time: str
    listed: tuple[Column, ...]
    nouns: dict[str, Column]


def _plain(*names: str) -> tuple[Column, ...]:
    return tuple(Column(name, name) for name in names)


_NAMESPACE: Final = Column("namespace", "namespace", "namespace")
RUNS_TABLE: Final = Table(
    "named_runs",
    "run",
    "completed_at",
    (
        *_plain("scheduled_time", "namespace", "job_name", "status"),
        MEASURES["duration"],
        *_plain("attempts", "status_code"),
        Column("why", _WHY.format("cause_line")),
        Column("id", "id"),
    ),
    {
        "namespace": _NAMESPACE,
        "node": Column("node_id", "node_id", "node"),
        "status": Column("status", "status", "status"),
        "code": Column("status_code", "status_code", "status code"),
        "trigger": Column("trigger", "trigger", "trigger"),
        "message": Column("why", _WHY.format("cause"), "error or reason"),
    },
)
JOBS_TABLE: Final = Table(
    "jobs",
    "job",
    "",
    _plain("namespace", "name", "enabled", "schedule", "health"),
    {"namespace": _NAMESPACE},
)
CHANGES_TABLE: Final = Table(
    "job_versions",
    "change",
    "recorded_at",
    _plain("recorded_at", "namespace", "job_name", "change", "version", "changed_by", "comment"),
    {"namespace": _NAMESPACE, "user": Column("changed_by", "changed_by", "user")},
)
JOB_COLUMNS: Final = (Column("namespace", "namespace"), Column("job_name", "job_name", "job"))


def group_columns(table: Table, noun: str, local_time: str) -> tuple[Column, ...]:
    """Return the columns that group a table by a noun, or none if the table lacks it."""
    if noun in table.nouns:
        return (table.nouns[noun],)
    if not table.time:
        return ()
    if noun == "job":
        return JOB_COLUMNS
    if noun == "weekday":
        return (
            Column("weekday_number", f"isodow({local_time})", is_time=True),
            Column("weekday", f"dayname({local_time})", "day of the week", is_time=True),
        )
    if noun == "hour_of_day":
        return (Column(noun, f"hour({local_time})", "hour of the day", is_time=True),)
    if noun in CALENDAR_UNITS:
        cast = "" if noun == "hour" else "::DATE"
        return (Column(noun, f"date_trunc('{noun}', {local_time}){cast}", noun, is_time=True),)
    return ()


def aggregate(function: Part, measure: Column) -> Column:
    """Return the column that applies an aggregate, such as the average, to a measure."""
    if function.value in _FUNCTIONS:
        sql = f"{_FUNCTIONS[function.value]}({measure.sql})"
    else:
        sql = f"quantile_cont({measure.sql}, {format_number(function.number)})"
    if function.value == "total":
        sql = f"coalesce({sql}, 0)"
    name = "standard deviation of the" if function.value == "stddev" else function.value
    words = f"{name.replace('_', '.')} {measure.words}".strip()
    return Column(
        f"{function.value}_{measure.name}",
        sql,
        words,
        digits=3,
        unit=measure.unit,
        function=function.value,
    )


def is_measured(measure: Column) -> Condition:
    """Return the condition that a run has a value for a measure, which skipped runs do not."""
    return Condition("", f"{measure.sql} IS NOT NULL", "")
