"""Lists the runs in a part of a chart, and compares a sample of them with the other runs."""

# ruff: noqa: S608  # users' text is quoted
from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from typing import Any, Final

import orjson

from analytics.charts.aggregation import RunSql, in_natural_order
from analytics.charts.period import Period
from analytics.charts.units import format_cell
from analytics.charts.view_sql import (
    NO_GROUP,
    grouping_of,
    grouping_sql,
    literals,
    measure_of,
    points_sql,
    recorded_since,
)
from analytics.stats.differences import Difference, Properties, candidates, rank
from app.api.problems import invalid
from app.features.explore.schemas import RunSelection, SelectedRuns
from engine.core.clock import MINUTE_US
from engine.model.run_view import GROUPINGS, MEASURES, METRIC, RunView, is_tally

RUNS_LISTED: Final = 100
SAMPLE_RUNS: Final = 1_000
"""About how many runs of each side are compared."""
DIFFERENCES_MAX: Final = 8
NEIGHBOR: Final = "neighbor:"
_NUMBERS: Final = ("duration", "lateness", "attempts", "cpu", "memory")
_LISTED: Final = ("id", "job", "status", "completed_at", "value", "cause")
_PROPERTIES: Final = """
SELECT is_selected, properties, metrics, inputs FROM sampled
LEFT JOIN (
  SELECT execution_id AS id, json_group_object(name, value)::VARCHAR AS metrics FROM run_metrics
  WHERE {days} AND execution_id IN (SELECT id FROM sampled) GROUP BY 1
) USING (id)
LEFT JOIN (
  SELECT execution_id AS id, json_group_object(key, left(atom ->> '$', 200))::VARCHAR AS inputs
  FROM (FROM run_contexts WHERE {days} AND execution_id IN (SELECT id FROM sampled)),
    json_each(data, '$.inputs')
  GROUP BY 1  -- a sensitive input is an object, which has no atom
) USING (id)
ORDER BY id
"""
# A slow run would meet more jobs merely by being slow, so each counts with its job's usual length.
_NEIGHBORS: Final = """
SELECT other.job, count(DISTINCT own.id) FILTER (is_selected),
  count(DISTINCT own.id) FILTER (NOT is_selected)
FROM (
  SELECT job_id, job, epoch_us(started_at) AS start_us, epoch_us(completed_at) AS end_us, {slots}
  FROM runs WHERE {days} AND is_run
) AS other JOIN (
  SELECT *, {slots} FROM (
    SELECT id, job_id, is_selected, epoch_us(started_at) AS start_us,
      start_us + (1000 * quantile_cont(duration_ms, 0.25) OVER (PARTITION BY job_id))::BIGINT
        AS end_us
    FROM sampled
  )
) AS own USING (slot)
WHERE other.job_id <> own.job_id AND other.start_us <= own.end_us AND own.start_us < other.end_us
GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 10000
"""
_SLOT_US: Final = 10 * MINUTE_US
_SLOTS: Final = f"unnest(generate_series(start_us // {_SLOT_US}, end_us // {_SLOT_US})) AS slot"


def selected_runs(
    run: RunSql, view: RunView, period: Period, selection: RunSelection
) -> SelectedRuns:
    """List and compare the selected runs of a view that names its jobs by their IDs."""
    conditions = [*_conditions(view, selection)]
    if view.measure in ("failures", "failure_rate"):  # they are compared with all other runs
        conditions.append("is_failure")
    is_selected = " AND ".join(conditions) or "true"
    names = [*GROUPINGS, *_NUMBERS]
    implied = _implied(view, selection)
    measure = "runs" if is_tally(view.measure) else view.measure
    view = view.model_copy(update={"previous": False, "measure": measure})
    listed = points_sql(view, period, "status, completed_at, cause_line AS cause")
    points = f"WITH points AS (\n{listed}\n)\n"
    sql = (
        f"{points}SELECT {', '.join(_LISTED)}\nFROM points\nWHERE {is_selected}\n"
        "ORDER BY value DESC, completed_at DESC"
    )
    ((total, everything),) = run(
        f"{points}SELECT count(*) FILTER ({is_selected}), count(*) FROM points"
    )
    runs: list[Any] = [
        dict(zip(_LISTED, row, strict=True)) for row in run(f"{sql} LIMIT {RUNS_LISTED}")
    ]
    result = SelectedRuns(
        total=total, others=everything - total, runs=runs, differences=[], sql=sql
    )
    if not 1 < total < everything:
        return result
    values = (
        f"'{name}': {MEASURES[name].sql if name in MEASURES else grouping_sql(name)}"
        for name in names
    )
    columns = "job_id, started_at, duration_ms", f"{{{', '.join(values)}}} AS properties"
    one_in = (-(-count // SAMPLE_RUNS) for count in (total, everything - total))
    sampled = (
        f"WITH sampled AS MATERIALIZED (SELECT *, {is_selected} AS is_selected "
        f"FROM ({points_sql(view, period, *columns)}) "
        f"WHERE hash(id) % if(is_selected, {', '.join(map(str, one_in))}) = 0)"
    )
    days = recorded_since(period.since_us)
    rows = run(sampled + _PROPERTIES.format(days=days))
    own, rest = ([_properties(row) for row in rows if row[0] is side] for side in (True, False))
    statements = [
        difference
        for difference in candidates(own, rest)
        if difference.name not in implied
        and (difference.name, *difference.values) != ("cause", NO_GROUP)
    ]
    for job, *counts in run(sampled + _NEIGHBORS.format(days=days, slots=_SLOTS)):
        statements.append(Difference(NEIGHBOR + job, "is", ("running at the same time",), *counts))
    result["differences"] = [
        {
            "name": difference.name,
            "text": _describe(difference),
            "selected": difference.selected / len(own),
            "others": difference.others / len(rest),
        }
        for difference in rank(statements, len(own), len(rest))[:DIFFERENCES_MAX]
    ]
    return result


def _times(selection: RunSelection) -> list[datetime]:
    try:
        times = [datetime.fromisoformat(text) for text in selection.time or ()]
    except ValueError:
        times = None
    if times is None or any(time.tzinfo for time in times):
        raise invalid("selection.time", "is not a range of local times", "as in 2027-03-12T02:00")
    return times


def _conditions(view: RunView, selection: RunSelection) -> Iterator[str]:
    if selection.against and not view.against:
        raise invalid("selection.against", "applies only to a scatter plot", "remove it")
    ranges: dict[str, Sequence[object] | None] = {
        "time": _times(selection),
        "value": selection.value,
        "against": selection.against,
    }
    for column, ends in ranges.items():
        if ends:
            yield f"{column} BETWEEN '{ends[0]}' AND '{ends[1]}'"
    lists = {
        "series IN": selection.groups,
        "series NOT IN": selection.except_groups or None,
        f"{GROUPINGS['hour']} IN": selection.hours,
        "date_trunc('week', local_start)::DATE::VARCHAR IN": selection.weeks,
    }
    yield from (f"{test} {literals(texts)}" for test, texts in lists.items() if texts is not None)


def _implied(view: RunView, selection: RunSelection) -> set[str]:
    """Return the properties that differ merely because of how the runs were selected."""
    times = _times(selection)
    span = times[1] - times[0] if times else timedelta.max
    reasons = (
        (view.measure, selection.value),
        (view.against, selection.against),
        (grouping_of(view), selection.groups or selection.except_groups),
        ("hour", selection.hours or span < timedelta(hours=23)),
        ("weekday", span < timedelta(days=6)),
        ("status", view.measure in ("failures", "failure_rate")),
    )
    return {name for name, reason in reasons if reason}


def _properties(row: Sequence[Any]) -> Properties:
    _, properties, metrics, inputs = row
    for prefix, document in ((METRIC, metrics), ("input ", inputs)):
        properties |= {
            prefix + name: value for name, value in orjson.loads(document or "{}").items()
        }
    return dict(properties)


def _describe(difference: Difference) -> str:
    name, (first, *_) = difference.name.removeprefix(NEIGHBOR), difference.values
    if isinstance(first, str):
        texts = in_natural_order(map(str, difference.values), name)
        return f"{name} {difference.relation} {' or '.join(texts)}"
    measure = measure_of(name)
    unit = measure.unit if name in MEASURES else "exact"
    return f"{measure.title} {difference.relation} {format_cell(first, unit)}"
