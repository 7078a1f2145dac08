"""Lists the runs in a part of a chart, and compares a sample of them with the other runs."""

# ruff: noqa: S608  # users' text is quoted
from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from typing import Any, Final

import numpy as np

from analytics.charts.aggregation import RunSql
from analytics.charts.period import Period
from analytics.charts.view_sql import NO_GROUP, grouping_of, literals, points_sql
from analytics.stats.differences import SIZE_MIN, Comparison, Lead
from app.api.problems import invalid
from app.features.explore.properties import (
    DATE,
    DAY_OF_MONTH,
    PackageReader,
    describe,
    extreme_metrics,
    properties_of_jobs,
    properties_of_runs,
    property_of,
    running_totals,
)
from app.features.explore.sample import Sample, read_sample
from app.features.explore.schemas import RunSelection, SelectedRuns
from engine.model.run_view import GROUPINGS, RunView, is_tally

RUNS_LISTED: Final = 100
SAME_RUNS_MAX: Final = 6
"""The most statements of a lead besides its first."""
_LISTED: Final = ("id", "job", "status", "completed_at", "value", "cause")


def selected_runs(
    run: RunSql,
    view: RunView,
    period: Period,
    selection: RunSelection,
    read_packages: PackageReader,
) -> SelectedRuns:
    """List and compare the selected runs of a view that names its jobs by their IDs."""
    conditions = [*_conditions(view, selection)]
    if view.measure in ("failures", "failure_rate"):  # they are compared with all other runs
        conditions.append("is_failure")
    is_selected = " AND ".join(conditions) or "true"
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
    if not 0 < total < everything:
        return result
    sample = read_sample(run, view, period, is_selected, total, everything - total)
    if total == 1:
        leads = [[each] for each in extreme_metrics(sample.paired) if each.name not in implied]
    else:
        leads = _leads_within_jobs(sample, implied, read_packages)
        named = {difference.name for lead in leads for difference in lead}
        if "job" not in implied:
            leads += _lead_among_jobs(sample, implied | named)
    result["differences"] = [
        {
            "name": first.name,
            "text": describe(first),
            "selected": first.selected,
            "others": first.others,
            "same_runs": [*map(describe, rest[:SAME_RUNS_MAX])],
        }
        for first, *rest in sorted(leads, key=lambda lead: -max(each.score for each in lead))
    ]
    return result


def _lead_among_jobs(sample: Sample, implied: set[str]) -> list[Lead]:
    """Return which jobs were selected, in one lead: what else sets them apart follows from it."""
    runs = sample.uniform
    is_selected = np.array([run.is_selected for run in runs], dtype=bool)
    if len({run.job_id for run in runs}) == 1 or is_selected.all() or not is_selected.any():
        return []
    comparison = Comparison(is_selected, np.zeros(len(runs), dtype=np.int64))
    properties = [each for each in properties_of_jobs(runs) if each.name not in implied]
    return [[best] for best in comparison.differences(properties, SIZE_MIN)[:1]]


def _leads_within_jobs(
    sample: Sample, implied: set[str], read_packages: PackageReader
) -> list[Lead]:
    """Return how selected runs differ from the other runs of their own jobs."""
    if not (runs := sample.paired):
        return []
    is_selected = np.array([run.is_selected for run in runs])
    comparison = Comparison(
        is_selected, np.unique([run.job_id for run in runs], return_inverse=True)[1]
    )
    properties = properties_of_runs(sample, comparison, read_packages)
    other_causes = {run.properties["cause"] for run in runs if not run.is_selected} - {NO_GROUP}
    if "status" in implied and not other_causes:  # a cause would only repeat that the runs failed
        implied = implied | {"cause"}
    if DATE in implied:
        implied = implied | running_totals(runs)
    # A lead must matter for the whole selection, including jobs of which all runs are selected.
    compared_share = is_selected.sum() / sum(run.is_selected for run in sample.uniform)
    differences = comparison.differences(
        [each for each in properties if each.name not in implied], SIZE_MIN / compared_share
    )
    return comparison.leads(differences)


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
        (property_of(grouping_of(view)), selection.groups or selection.except_groups),
        (DATE, times or selection.weeks),
        (DAY_OF_MONTH, times or selection.weeks),
        ("hour", selection.hours or span < timedelta(hours=23)),
        ("weekday", span < timedelta(days=6)),
        ("status", view.measure in ("failures", "failure_rate")),
    )
    return {name for name, reason in reasons if reason}
