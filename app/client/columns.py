"""Maps the columns of an imported history file to run fields, without any I/O.

The mapping is guessed from the column names and their first values. It is reported to the user, who
can override it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from app.client.outcomes import GOING_ON, plain, status_of
from app.client.row_values import is_placeholder
from app.client.titles import (
    UNIT_NAMES,
    UNITS,
    has_unknown_unit,
    has_unsupported_unit,
    split_possible_zone,
    split_zone,
    unit_in,
)
from app.formats.spelled import Spelling, Unreadable, date_of, is_time_of_day, number_of, shown
from engine.core.errors import InvalidDocument, Problem
from engine.model.runs.report import BUILT_IN_METRICS, NAME

IGNORED: Final = "-"
DURATIONS: Final = {
    "duration": "",
    "duration_s": "s",
    "duration_ms": "ms",
    "duration_us": "us",
    "duration_min": "min",
    "duration_h": "h",
}
"""The unit of the numbers in each duration field. Text values include a unit."""
UNIT_FIELDS: Final = ", ".join(target for target, unit in DURATIONS.items() if unit)
DATES: Final = {
    "started_at": "started_date",
    "completed_at": "completed_date",
    "scheduled_time": "scheduled_date",
}
"""For a field that may contain only a time of day, the field that then contains its date."""
METRIC: Final = "metric"
"""Maps a column to a metric with the column's name. `metric:NAME` chooses another name."""
USAGE: Final = {
    "cpu_ms": ("cpu_ms", 1),
    "cpu_s": ("cpu_ms", 1000),
    "peak_memory_bytes": ("peak_memory_bytes", 1),
    "peak_memory_kb": ("peak_memory_bytes", 1 << 10),
    "peak_memory_mb": ("peak_memory_bytes", 1 << 20),
}
"""For each field of resource usage, the field in a run's document and the factor to its unit."""
_COUNT_NAME: Final = re.compile(
    r"metrics?_.+|count|(?:.+_)?(?:rows|records|files|items|bytes|(?:row|record|file|item)_?count)"
    r"|(?:rows|records|files|items|bytes)_.+"
)

_DURATION_NAMES: Final = (
    *("duration", "elapsed", "runtime", "run_time", "total_run_time", "took", "run_duration"),
    *("elapsed_time", "execution_time", "time_taken"),
)


def _with_units(*units: str) -> tuple[str, ...]:
    """Return the names of duration columns that end in a unit, as "Duration (min)" does."""
    return tuple(
        f"{name}{joint}{spelling}"
        for name in _DURATION_NAMES
        for joint in ("_", "_in_")
        for unit in units
        for spelling in UNIT_NAMES[unit]
    )


GUESSES: Final[Mapping[str, tuple[str, ...]]] = {
    "job_name": (
        *("job_name", "jobname", "job", "dag_id", "event_title", "task", "task_name", "flow_name"),
        *("workflow_name", "workflow", "pipeline_name", "metadata_owner_references_name"),
        *("metadata_name", "name"),
    ),
    "job_id": ("job_id",),
    "job_group": ("job_group",),
    "namespace": (*("namespace", "ns", "metadata_namespace", "project", "job_project", "queue"),),
    "scheduled_time": (
        *("scheduled_time", "scheduled_at", "scheduled", "logical_date", "execution_date"),
        *("expected_start_time", "fire_time", "due", "due_at"),
    ),
    "due_time": ("due_time", "run_after", "data_interval_end"),
    "started_at": (
        *("started_at", "run_started_at", "start_time", "starttime", "start_date", "start"),
        *("started", "begin", "began", "begin_time", "started_on", "time_start"),
        *("actual_start_date", "date_started_date", "status_start_time", "timestamp"),
    ),
    "completed_at": (
        *("completed_at", "finished_at", "ended_at", "end_time", "end_date", "completion_time"),
        *("completed", "finished", "ended", "end", "stop", "stopped_at", "finish_time"),
        *("endtime", "finish", "time_end", "stop_date", "date_ended_date"),
        *("status_conditions_last_transition_time", "status_completion_time", "updated_at"),
    ),
    "started_date": ("started_date", "start_day", "begin_date"),
    "completed_date": ("completed_date", "end_day", "finish_date", "completion_date"),
    "scheduled_date": ("scheduled_date", "due_date"),
    "duration_ms": _with_units("ms"),
    "duration_us": _with_units("us"),
    "duration_s": (
        *_with_units("s"),
        *("run_seconds", "seconds", "job_runtime"),
    ),
    "duration": (*_DURATION_NAMES, *_with_units("hh:mm:ss", "ns", "mm:ss", "hh:mm", "d")),
    "duration_min": (*_with_units("min"), "minutes"),
    "duration_h": (*_with_units("h"), "hours"),
    "duration_unit": ("duration_unit", "duration_units", "time_unit", "unit", "units"),
    "timezone": ("timezone", "time_zone", "tz"),
    "status": (
        *("conclusion", "result_state", "state_result_state", "outcome", "result", "status"),
        *("state", "state_name", "phase", "status_phase", "status_conditions_type", "success"),
        *("succeeded", "successful", "is_success", "job_status", "run_status", "build_status"),
    ),
    "exit_code": (
        *("exit_code", "exitcode", "exit_status", "exitstatus", "exit_value", "exitval"),
        *("return_code", "returncode", "rc", "exit", "ret", "last_task_result"),
    ),
    "attempts": ("attempts", "try_number", "tries", "attempt", "run_attempt", "run_count"),
    "status_code": (
        *("status_code", "http_status", "http_code", "http_status_code", "response_code", "code"),
    ),
    "error": ("error", "error_message", "message", "reason", "stderr", "return_message"),
    "trigger": ("trigger", "triggered_by", "run_type"),
    "run_id": (
        *("run_id", "runid", "dag_run_id", "execution_id", "build_number", "build_id"),
        *("run_number", "number", "metadata_uid"),
    ),
    "cpu_ms": ("cpu_ms", "cpu_time_ms"),
    "cpu_s": ("cpu_s", "cpu_time_s", "cpu_seconds", "cpu_time_seconds"),
    "peak_memory_bytes": ("peak_memory_bytes", "max_rss_bytes", "memory_bytes"),
    "peak_memory_kb": ("peak_memory_kb", "max_rss_kb", "memory_kb"),
    "peak_memory_mb": ("peak_memory_mb", "max_rss_mb", "memory_mb"),
}
"""For each run field, the column names that are recognized as it, best match first."""

_RUN_DATES: Final = ("run_date", "date", "day", "execution_date", "scheduled_date")
"""Names of date columns that do not say whether the run started or ended on that date."""
_LOGICAL_DATES: Final = ("logical_date", "execution_date")
_HTTP: Final = range(200, 600)


@dataclass(frozen=True)
class Plan:
    """The column to read for each run field, with notes about the mapping for the user."""

    columns: dict[str, str]
    unused: tuple[str, ...]
    notes: tuple[str, ...]

    @cached_property
    def duration_field(self) -> str:
        """The duration field that has a column, or ""."""
        return next((target for target in DURATIONS if target in self.columns), "")

    @cached_property
    def metrics(self) -> dict[str, str]:
        """The field of each metric that has a column, by the metric's name."""
        return {target.partition(":")[2]: target for target in self.columns if ":" in target}

    @cached_property
    def duration_unit(self) -> str:
        """The unit that the duration's field or else its column title names, or ""."""
        target = self.duration_field
        return target and (DURATIONS[target] or unit_in(self.columns[target]))

    @cached_property
    def zones(self) -> dict[str, str]:
        """For each time field, the time zone in its column title or else its date's, or ""."""
        named = {target: split_zone(column)[1] for target, column in self.columns.items()}
        shared = next((named[target] for target in DATES.values() if named.get(target)), "")
        return {
            target: named.get(target) or named.get(date_target, shared)
            for target, date_target in DATES.items()
        }

    @cached_property
    def unused_times(self) -> dict[str, str]:
        """For each time field without a column, an unused one whose title may name a zone."""
        return _times_with_zones(self.columns, self.unused)


def make_plan(
    columns: Sequence[str],
    said: Mapping[str, str],
    *,
    job: str = "",
    sample: Sequence[Mapping[str, Any]] = (),
) -> Plan:
    """Map columns to run fields, applying the user's mapping first and guessing the rest.

    >>> make_plan(["dag_id", "end", "rc"], {}).columns
    {'job_name': 'dag_id', 'completed_at': 'end', 'exit_code': 'rc'}
    >>> make_plan(["job", "status", "conclusion", "end"], {}).columns["status"]
    'conclusion'

    Args:
        columns: the column names in the file.
        said: the user's mapping from column to field; `-` ignores a column.
        job: the job name to use for every row, if all rows belong to one job.
        sample: the first rows, used to interpret columns with ambiguous names.

    Raises:
        InvalidDocument: the user's mapping is invalid, or a required field has no column.
    """
    chosen = _said(columns, said)
    free = {plain(name): name for name in reversed(columns) if name not in said}
    _add_titles_with_zones(chosen, free)
    _pair_dates_with_times(chosen, free, sample)
    for target, guesses in GUESSES.items():
        # A time zone column often has the zone of the job's schedule, beside times in UTC.
        if target in chosen or target in (*DATES.values(), "timezone"):
            continue
        candidates = [free[name] for name in guesses if name in free]
        if target == "status":
            candidates = sorted(candidates, key=lambda column: not _says_an_end(sample, column))
        if target == "duration_unit":
            candidates = [column for column in candidates if _has_units(sample, column)]
        if candidates:
            chosen[target] = candidates[0]
            free = {name: column for name, column in free.items() if column != candidates[0]}
    notes = _tell_codes_apart(chosen, said, sample)
    notes += _drop_needless(chosen, said)
    _check_whole(chosen, columns, job)
    if "timezone" not in chosen:
        notes += [
            f"{free[name]!r} is not used, because it may be the zone of the job's schedule; if the "
            "times are in that zone, map the column to timezone"
            for name in GUESSES["timezone"]
            if name in free
        ]
    notes += _add_metrics(chosen, [*reversed(free.values())], sample)
    used = set(chosen.values())
    ordered = {target: chosen[target] for target in GUESSES if target in chosen} | chosen
    unused = tuple(name for name in columns if name not in used)
    for target, column in _times_with_zones(chosen, unused).items():
        notes.append(
            f"{column!r} is not used, because the run can be imported without it; to use it, map "
            f"it to {target}"
        )
    return Plan(ordered, unused, (*notes, *_assumptions(chosen), *_unit_warnings(chosen)))


def _metric_field(column: str) -> str:
    """Return the field of the metric that is named after a column."""
    return f"{METRIC}:{re.sub(r'^metrics?_', '', plain(column))}"


def _add_metrics(
    chosen: dict[str, str], columns: Sequence[str], sample: Sequence[Mapping[str, Any]]
) -> list[str]:
    """Map the numeric columns that are named like counts, and return notes on the other ones.

    Those are left to the user, because most are IDs or settings, which would raise anomalies.
    """
    notes, others = [], []
    for column in columns:
        values = [value for value in _values(sample, column) if not is_placeholder(value)]
        target = _metric_field(column)
        is_numeric = 2 * sum(map(_is_number, values)) > len(values)
        # In a file that is sorted by job, another job's metric is empty in all of the first rows.
        is_wanted = is_numeric or not values or plain(column).startswith(("metric_", "metrics_"))
        is_count = _COUNT_NAME.fullmatch(plain(column))
        if is_wanted and is_count and _is_metric(target) and target not in chosen:
            chosen[target] = column
        elif is_numeric:
            others.append(repr(column))
        elif is_count and not is_wanted:
            example = next(value for value in values if not _is_number(value))
            notes.append(
                f"{column!r} is not used, because it has values such as {shown(example)} that are "
                f"not plain numbers; correct them, or map it to {METRIC} to import only its numbers"
            )
    if listed := ", ".join(others[:10]):
        notes.append(f"to import the numbers in {listed}, map each column to {METRIC}")
    return notes


def _is_metric(target: str) -> bool:
    kind, _, name = target.partition(":")
    return kind == METRIC and bool(NAME.fullmatch(name)) and name not in BUILT_IN_METRICS


def _is_number(value: Any) -> bool:
    try:
        return number_of(value, Spelling()) is not None
    except Unreadable:  # its separator is ambiguous
        return True


def _times_with_zones(chosen: Mapping[str, str], columns: Sequence[str]) -> dict[str, str]:
    """For each time field that has no column, find one whose title has or may have a time zone."""
    return {
        target: column
        for column in columns
        for target in DATES
        if target not in chosen
        and plain(column) not in GUESSES[target]
        and split_possible_zone(column)[0] in GUESSES[target]
    }


def _unit_warnings(chosen: Mapping[str, str]) -> list[str]:
    """Return a warning if the duration's title may name another unit than the one that is used."""
    for target, unit in DURATIONS.items():
        column = chosen.get(target, "")
        if unit and (has_unsupported_unit(column) or unit_in(column) not in ("", unit)):
            return [f"{column!r} names another unit, but is read as {target}, as it was mapped"]
        if not unit and has_unknown_unit(column) and not has_unsupported_unit(column):
            reading = f", so numbers are read as {found}" if (found := unit_in(column)) else ""
            return [
                f"the brackets in {column!r} do not contain a known unit{reading}; to specify the "
                f"unit, map the column to one of {UNIT_FIELDS}"
            ]
    return []


def _assumptions(chosen: Mapping[str, str]) -> list[str]:
    """Return notes on how the times and durations in the chosen columns are interpreted."""
    notes = []
    has_times = "started_at" in chosen and "completed_at" in chosen
    duration = next((chosen[target] for target in DURATIONS if target in chosen), None)
    if has_times and duration is not None:
        notes.append(f"{duration!r} is used only if a run's start or end is ambiguous")
    elif (
        "duration" in chosen
        and "duration_unit" not in chosen
        and not (unit_in(chosen["duration"]) or has_unsupported_unit(chosen["duration"]))
    ):
        notes.append(
            f"numbers in {duration!r} are read as seconds, or as milliseconds if the "
            "timestamps are in milliseconds; map the column to duration_s or duration_ms "
            "to override this"
        )
    is_airflow = plain(chosen.get("job_name", "")) == "dag_id"
    scheduled = chosen.get("scheduled_time", "")
    if is_airflow and plain(scheduled) in _LOGICAL_DATES and "due_time" not in chosen:
        notes.append(
            f"in Airflow 2, {scheduled!r} is the start of the data interval, so runs appear late "
            "by one interval; also export data_interval_end"
        )
    # Some files have a date column beside two columns that hold only times of day.
    has_one_date = ("started_date" in chosen) != ("completed_date" in chosen)
    if has_one_date and has_times and duration is None:
        notes.append(
            "there is only one date column, so runs are taken to be shorter than a day: an end "
            "time before the start time is on the next day"
        )
    return notes


def _add_titles_with_zones(chosen: Mapping[str, str], free: dict[str, str]) -> None:
    """List a column such as "Start (UTC)" in `free` under its name without the time zone.

    If other columns give the start and the end, only date columns are added. Reading one more time
    would change the identity of runs that were already imported from the file.
    """
    present = [
        any(target in chosen or not free.keys().isdisjoint(GUESSES[target]) for target in targets)
        for targets in (["started_at"], ["completed_at"], DURATIONS)
    ]
    names = {*_RUN_DATES, *(name for target in DATES.values() for name in GUESSES[target])}
    if sum(present) < 2:
        names.update(name for target in DATES for name in GUESSES[target])
        names.add("time")
    else:
        names.difference_update(GUESSES["scheduled_time"])
    for key, column in list(free.items()):
        name = plain(split_zone(column)[0])
        if name in names and name not in free:
            free[name] = free.pop(key)


def _has_units(sample: Sequence[Mapping[str, Any]], column: str) -> bool:
    """Return whether a column has units of time, and not systemd units or business units."""
    values = _values(sample, column)
    return plain(column).startswith("duration") or any(
        plain(str(value)) in UNITS for value in values
    )


def _values(sample: Sequence[Mapping[str, Any]], column: str) -> list[Any]:
    return [row[column] for row in sample if row.get(column) not in (None, "")]


def _pair_dates_with_times(
    chosen: dict[str, str], free: dict[str, str], sample: Sequence[Mapping[str, Any]]
) -> None:
    """Move the date and time columns of each split timestamp from `free` to `chosen`.

    The values decide this, because a column named `start_date` often has whole timestamps.
    """

    def contains(column: str, is_kind: Callable[[Any], bool]) -> bool:
        values = _values(sample, column)
        return bool(values) and 2 * sum(map(is_kind, values)) >= len(values)

    has_end = "completed_at" in chosen or not free.keys().isdisjoint(GUESSES["completed_at"])
    for target, date_target in DATES.items():
        # Beside an end, a column named "time" may well be the duration.
        names = GUESSES[target] if has_end or target != "started_at" else (*GUESSES[target], "time")
        columns = [free[name] for name in names if name in free and _values(sample, free[name])]
        times = (column for column in columns if not contains(column, _is_date))
        time_column = chosen.get(target) or next(times, "")
        if not any(map(is_time_of_day, _values(sample, time_column))):
            continue
        if target not in chosen:
            chosen[target] = free.pop(next(name for name in names if free.get(name) == time_column))
        dates = [name for name in (*GUESSES[date_target], *names) if name in free]
        dates = [name for name in dates if contains(free[name], _is_date)]
        if chosen.keys().isdisjoint(DATES.values()):
            dates += [name for name in _RUN_DATES if name in free]
        if dates and date_target not in chosen:
            chosen[date_target] = free.pop(dates[0])


def _is_date(value: Any) -> bool:
    """Return whether a value is a date without a time, in either order of day and month."""
    for spelling in (Spelling(dates="dmy"), Spelling(dates="mdy")):
        with suppress(Unreadable):
            return bool(date_of(value, spelling))
    return False


def _says_an_end(sample: Sequence[Mapping[str, Any]], column: str) -> bool:
    """Return whether at least half of a column's sample values are known run statuses."""
    values = [str(value) for value in _values(sample, column)]
    statuses = [value for value in values if status_of(value, {}) or plain(value) in GOING_ON]
    return not sample or (bool(values) and 2 * len(statuses) >= len(values))


def _tell_codes_apart(
    chosen: dict[str, str], said: Mapping[str, str], sample: Sequence[Mapping[str, Any]]
) -> list[str]:
    """Remap a column named `code` to exit codes if its values are not HTTP status codes."""
    column = chosen.get("status_code", "")
    if plain(column) != "code" or column in said or "exit_code" in chosen:
        return []
    try:
        numbers = [number_of(value, Spelling()) for value in _values(sample, column)]
    except Unreadable:
        return []
    if not numbers or all(number is not None and int(number) in _HTTP for number in numbers):
        return []
    chosen["exit_code"] = chosen.pop("status_code")
    return [
        f"{column!r} is read as exit codes, because not all of its values are HTTP status codes"
    ]


def _said(columns: Sequence[str], said: Mapping[str, str]) -> dict[str, str]:
    problems = []
    chosen: dict[str, str] = {}
    for column, written in said.items():
        target = _metric_field(column) if written == METRIC else written
        if column not in columns:
            hint = "one of " + ", ".join(columns)
            problems.append(Problem("map", f"the file has no column {column!r}", hint))
        elif target == IGNORED:
            continue
        elif target not in GUESSES and not _is_metric(target):
            fields = ", ".join((*GUESSES, METRIC, f"{METRIC}:NAME"))
            hint = f"use one of {fields}, or {IGNORED} to ignore the column"
            problems.append(Problem("map", f"there is no field {target!r}", hint))
        elif target in chosen:
            problems.append(
                Problem(
                    "map",
                    f"two columns are mapped to {target}",
                    "map only one column to each field",
                )
            )
        else:
            chosen[target] = column
    InvalidDocument.raise_if_any(problems)
    return chosen


def _drop_needless(chosen: dict[str, str], said: Mapping[str, str]) -> list[str]:
    """Remove redundant columns from the mapping, and return a note for each.

    One duration column is enough, and it needs a unit column only if it has no unit of its own. A
    job name takes precedence over a job ID.
    """
    durations = [target for target in chosen if target in DURATIONS]
    keep = [target for target in durations if chosen[target] in said] or durations
    needless = [target for target in durations if target != keep[0]]
    if "duration_unit" in chosen and (keep[:1] != ["duration"] or unit_in(chosen["duration"])):
        needless.append("duration_unit")
    notes = [
        f"{chosen.pop(target)!r} is not needed: other columns already give the duration"
        for target in needless
    ]
    if chosen.get("scheduled_time") in said and chosen.get("due_time") not in said:
        chosen.pop("due_time", None)
    if "job_name" in chosen and chosen.get("job_id", "") not in said and "job_id" in chosen:
        notes.append(f"{chosen.pop('job_id')!r} is ignored: jobs are matched by name")
    return notes


def _check_whole(chosen: Mapping[str, str], columns: Sequence[str], job: str) -> None:
    available = "the columns are " + ", ".join(columns)
    problems = []
    if not job and not {"job_name", "job_id"} & set(chosen):
        problems.append(
            Problem("job_name", f"no column contains the job name: {available}", "--map or --job")
        )
    if "completed_at" not in chosen and not (
        "started_at" in chosen and set(DURATIONS) & set(chosen)
    ):
        hint = "--map COLUMN=completed_at, or started_at and duration_s"
        reason = f"no column contains the run's end time: {available}"
        # The column may be there, and go unrecognized only because of its unit or its time zone.
        for column in columns:
            name, bracket, _ = column.replace("[", "(").partition("(")
            is_duration = bracket and plain(name) in _DURATION_NAMES
            if is_duration and "started_at" in chosen and not unit_in(column):
                reason = f"the unit of {column!r} is not recognized, and {reason}"
                hint = f"use one of the units {', '.join(UNIT_NAMES)} in the title, or {hint}"
                break
        for column in _times_with_zones(chosen, columns).values():
            if split_possible_zone(column)[1]:
                reason = f"{column!r} may name a time zone that is not recognized, and {reason}"
                hint = f"{hint}, and specify the zone with --timezone"
                break
        problems.append(Problem("completed_at", reason, hint))
    if not {"status", "exit_code", "status_code"} & set(chosen):
        hint = "--map COLUMN=status, exit_code or status_code"
        problems.append(
            Problem("status", f"no column contains the run's outcome: {available}", hint)
        )
    InvalidDocument.raise_if_any(problems)
