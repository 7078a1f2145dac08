"""Translates a view of runs into SQL over the published tables, with one row for each run."""

# ruff: noqa: S608  # users' text is quoted
from __future__ import annotations

from collections.abc import Iterable
from datetime import timedelta
from typing import Final

from analytics.charts.period import Period
from analytics.charts.units import metric_unit
from engine.core.clock import DAY_US, rfc3339, to_datetime
from engine.core.ids import Instant
from engine.model.jobs.tags import split_tag
from engine.model.parameter import quote_literal, tag_condition
from engine.model.run_view import (
    DEFAULT_GROUPINGS,
    GROUPINGS,
    INPUT,
    MEASURES,
    METRIC,
    OUTPUT,
    TAG,
    Measure,
    RunView,
)
from engine.model.workflows.workflow import is_step

NO_GROUP: Final = "(none)"
_COST_JOIN: Final = """
JOIN (  -- a job's cost on one day, divided among its runs by their durations
  SELECT id, total * weight / sum(weight) OVER (PARTITION BY job_id, day) AS cost
  FROM (
    SELECT id, job_id, make_timestamp(epoch_us(completed_at))::DATE AS day,
      greatest(duration_ms, 1) AS weight
    FROM runs WHERE {runs}
  ) JOIN (
    SELECT split_part(job_id, '.', 1) AS job_id, day, sum(cost) AS total FROM costs GROUP BY 1, 2
  ) USING (job_id, day)
) USING (id)"""


def measure_of(name: str, column: str = "metric") -> Measure:
    """Return a built-in measure, or one for a reported metric that is joined as `column`."""
    if not name.startswith(METRIC):
        return MEASURES[name]
    name = name.removeprefix(METRIC)
    match metric_unit(name):
        case "s":
            return Measure(name, f"1000 * {column}", "ms")
        case "ms":
            return Measure(name, column, "ms")
        case unit:
            return Measure(name, column, "bytes" if unit == "bytes" else "exact")


def view_measure(view: RunView) -> Measure:
    """Return a view's measure, with the view's statistic if it has one."""
    measure = measure_of(view.measure)
    return measure._replace(statistic=view.statistic or measure.statistic)


def title_of(view: RunView) -> str:
    """Return the default title of a view's tile."""
    subject = ", ".join(view.jobs) or view.tag or view.namespace or "all jobs"
    return f"{measure_of(view.measure).title} of {subject}"


def grouping_of(view: RunView) -> str:
    """Return the grouping of a view. Bars and heatmaps always have one."""
    return view.by or DEFAULT_GROUPINGS.get(view.kind, "")


def grouping_sql(name: str) -> str:
    """Return the SQL for the name of a run's group."""
    if name.startswith((OUTPUT, INPUT)):
        text = "group_value"  # see `_group_join`
    else:
        text = (
            GROUPINGS.get(name) or f"json_extract_string(tags, {_pointer(name.removeprefix(TAG))})"
        )
    if name in ("job", "weekday", "hour"):  # never empty, and `nullif` would compute them twice
        return text
    return f"coalesce(nullif({text}, ''), '{NO_GROUP}')"


def _pointer(*keys: str) -> str:
    """Return the literal of a JSON pointer."""
    return quote_literal("".join("/" + key.replace("~", "~0").replace("/", "~1") for key in keys))


def _group_join(by: str, rows: str) -> str:
    """Return the join that gives each run the output or input by which it is grouped."""
    if by.startswith(OUTPUT):
        value = f"json_extract_string(outputs, {_pointer(by.removeprefix(OUTPUT))})"
        return (
            f"\nLEFT JOIN (SELECT execution_id AS id, attempt AS attempts, left({value}, 200) "
            f"AS group_value\n  FROM attempt_reports WHERE {rows}) USING (id, attempts)"
        )
    # A sensitive input is an object, for which `json_value` is NULL.
    value = f"json_value(data, {_pointer('inputs', by.removeprefix(INPUT))})::JSON ->> '$'"
    return (
        f"\nLEFT JOIN (SELECT execution_id AS id, any_value(left({value}, 200)) AS group_value"
        f"\n  FROM run_contexts WHERE {rows} GROUP BY 1) USING (id)"
    )


def literals(texts: Iterable[str]) -> str:
    """Return texts as the list of an `IN`."""
    return f"({', '.join(map(quote_literal, texts)) or 'NULL'})"


def job_conditions(view: RunView, tags_in: str = "") -> list[str]:
    """Return the conditions for a view's jobs, which it must name by their IDs.

    A table without the column `tags` looks them up in the table `tags_in`.
    """
    conditions = []
    if view.jobs:
        conditions.append(f"job_id IN {literals(view.jobs)}")
    if view.namespace:
        conditions.append(f"namespace = {quote_literal(view.namespace)}")
    if view.tag:
        has_tag = tag_condition(*split_tag(view.tag))
        conditions.append(
            f"job_id IN (SELECT id FROM {tags_in} WHERE {has_tag})" if tags_in else has_tag
        )
    return conditions


def recorded_since(since_us: Instant) -> str:
    """Return a condition that skips the files of earlier days. It allows for clock skew."""
    return f"d >= '{to_datetime(max(0, since_us - DAY_US)).date()}'"


def points_sql(view: RunView, period: Period, *more_columns: str) -> str:
    """Return the query for the points of a view, with the columns of `Aggregator`."""
    since_us = period.previous_us if view.previous else period.since_us
    time, is_previous = period.position_sql("completed_at"), "false"
    if view.previous:
        # The previous period's runs are moved forward, so that they are drawn over this period's.
        shift = period.position(period.since_us) - period.position(since_us)
        is_previous = f"completed_at < '{rfc3339(period.since_us)}'"
        time += f" + to_microseconds(if(is_previous, {shift // timedelta.resolution}, 0))"
    by = grouping_of(view)
    columns = [
        "id, job_id, job, is_failure",
        f"{is_previous} AS is_previous",
        f"{time} AS time",
        f"{period.local_sql('coalesce(started_at, completed_at)')} AS local_start",
        f"{grouping_sql(by) if by else quote_literal('')} AS series",
        *more_columns,
    ]
    # Names, steps, costs and metrics are joined only if the view uses them.
    source = "named_runs" if by == "job" or more_columns else "runs"
    if any(map(is_step, view.jobs)):
        source = f"(FROM {source} UNION ALL FROM step_runs)"
    runs = ["is_run", recorded_since(since_us), *job_conditions(view)]
    conditions = [
        *runs,
        f"completed_at >= '{rfc3339(since_us)}' AND completed_at < '{rfc3339(period.until_us)}'",
    ]
    if by.startswith((OUTPUT, INPUT)):
        source += _group_join(by, recorded_since(since_us))
    if "cost" in (view.measure, view.against):
        source += _COST_JOIN.format(runs=" AND ".join(runs))
    for column, name in (("value", view.measure), ("against", view.against)):
        if name:
            columns.append(f"({measure_of(name, f'{column}_metric').sql})::DOUBLE AS {column}")
            conditions.append(f"{column} IS NOT NULL")
        if name.startswith(METRIC):
            rows = [f"name = {quote_literal(name.removeprefix(METRIC))}", recorded_since(since_us)]
            source += (
                f"\nJOIN (SELECT execution_id AS id, value AS {column}_metric FROM run_metrics"
                f"\n  WHERE {' AND '.join(rows)}) USING (id)"
            )
    return (
        "SELECT " + ",\n  ".join(columns) + f"\nFROM {source}\nWHERE " + "\n  AND ".join(conditions)
    )
