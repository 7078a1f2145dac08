"""The properties by which sampled runs are compared, and the words for a difference in one."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from datetime import datetime, time
from functools import partial
from itertools import pairwise
from typing import Final

import numpy as np

from analytics.charts.aggregation import DAYS, in_natural_order
from analytics.charts.units import format_cell
from analytics.charts.view_sql import NO_GROUP, measure_of
from analytics.stats.differences import VALUES_MAX, Comparison, Difference, Family, Property
from analytics.stats.statements import (
    Relation,
    Statement,
    about_cycle,
    about_dates,
    about_days_of_month,
    about_numbers,
    about_texts,
)
from app.features.explore.sample import NUMBERS, RunCode, Sample, SampledRun
from engine.core.english import counted
from engine.model.run_view import INPUT, MEASURES, METRIC, OUTPUT

DATE: Final = "date"
DAY_OF_MONTH: Final = "day of the month"
NEIGHBOR: Final = "neighbor:"
CODES_MAX: Final = 30
"""The packages are read for this many versions of code: those of the most runs."""
NAMES_MAX: Final = 200
"""How many metrics, inputs, outputs or packages are compared: those that the most runs have."""
RANGE_RUNS_MIN: Final = 10
"""The fewest runs whose range shows what is usual for a metric."""
_GROUPING_FAMILIES: Final = {
    "host": Family.SETTING,
    "trigger": Family.SETTING,
    "status": Family.RESULT,
    "cause": Family.RESULT,
}
_CYCLES: Final = {"weekday": DAYS, "hour": [f"{hour:02}:00" for hour in range(24)]}

PackageReader = Callable[[Sequence[RunCode]], Mapping[RunCode, Mapping[str, str]]]
"""Returns the version of each locked package, for those versions of code that are available."""


def properties_of_jobs(runs: Sequence[SampledRun]) -> Iterator[Property]:
    """Yield what whole jobs may have in common."""
    yield _grouping(runs, "job", Family.JOB)
    yield _grouping(runs, "namespace", Family.SETTING)
    yield _grouping(runs, "host", Family.SETTING)


def properties_of_runs(
    sample: Sample, comparison: Comparison, read_packages: PackageReader
) -> Iterator[Property]:
    """Yield what may differ among the runs of one job."""
    runs, is_selected = sample.paired, comparison.is_selected
    numbers = partial(about_numbers, selected=int(is_selected.sum()))
    times = np.array([run.local_start for run in runs], dtype="datetime64[us]")
    yield Property(DATE, Family.DATE, partial(about_dates, times, comparison.weights))
    yield Property(DAY_OF_MONTH, Family.CALENDAR, partial(about_days_of_month, times, is_selected))
    for name in _CYCLES:
        yield Property(name, Family.CALENDAR, partial(_about_cycle, runs, name, comparison))
    yield from (_grouping(runs, name, family) for name, family in _GROUPING_FAMILIES.items())
    yield Property("version", Family.VERSION, partial(_about_versions, runs, _version_label))
    yield Property("code", Family.CODE, partial(_about_versions, runs, _code_label))
    for name in NUMBERS:
        yield Property(
            name, Family.RESULT, partial(numbers, [run.properties[name] for run in runs])
        )
    for name, values in _columns([run.metrics for run in runs]):
        yield Property(METRIC + name, Family.METRIC, partial(numbers, values))
    for prefix, family, rows in (
        ("input ", Family.INPUT, [run.inputs for run in runs]),
        ("output ", Family.OUTPUT, [run.outputs for run in runs]),
    ):
        for name, texts in _columns(rows):
            known = [text or NO_GROUP for text in texts]
            yield Property(prefix + name, family, partial(about_texts, known))
    for name, texts in _columns(_packages(runs, read_packages)):
        yield Property(f"package {name}", Family.PACKAGE, partial(about_texts, texts))
    for job, beside in sample.neighbors.items():
        yield Property(NEIGHBOR + job, Family.NEIGHBOR, partial(_about_neighbor, runs, beside))


def extreme_metrics(runs: Sequence[SampledRun]) -> Iterator[Difference]:
    """Yield the metrics in which the only selected run is far outside the range of the others.

    A test of ranks cannot tell one run from chance. So the value must be further from that range
    than the range is wide.
    """
    is_selected = np.array([run.is_selected for run in runs], dtype=bool)
    for name, column in _columns([run.metrics for run in runs]):
        values = np.array(column, dtype=float)
        others = values[~is_selected & ~np.isnan(values)]
        if len(others) < RANGE_RUNS_MIN:
            continue
        value, low, high = float(values[is_selected][0]), others.min(), others.max()
        if value > high + (high - low) or value < low - (high - low):
            relation: Relation = "is at least" if value > high else "is at most"
            statement = Statement(relation, (value,), is_selected)
            yield Difference(METRIC + name, Family.METRIC, statement, 1.0, 0.0)


def running_totals(runs: Sequence[SampledRun]) -> set[str]:
    """Return the metrics that grow with most runs and never fall, so that they tell the date."""
    latest, steps = dict[tuple[str, str], float](), defaultdict[str, list[float]](list)
    for run in sorted(runs, key=lambda run: run.local_start):
        for name, value in run.metrics.items():
            if value is None:
                continue
            if (run.job_id, name) in latest:
                steps[name].append(value - latest[run.job_id, name])
            latest[run.job_id, name] = value
    return {METRIC + name for name, own in steps.items() if min(own) >= 0 and np.median(own) > 0}


def property_of(grouping: str) -> str:
    """Return the name of the property that a view's grouping shows."""
    is_reported = grouping.startswith((INPUT, OUTPUT))
    return grouping.replace(":", " ", 1) if is_reported else grouping


def _grouping(runs: Sequence[SampledRun], name: str, family: Family) -> Property:
    texts = [run.properties[name] for run in runs]
    if name == "cause":  # that a run has none is its status
        texts = [None if text == NO_GROUP else text for text in texts]
    return Property(name, family, partial(about_texts, texts))


def _about_cycle(
    runs: Sequence[SampledRun], name: str, comparison: Comparison
) -> Iterator[Statement]:
    """Yield single hours or weekdays, and a range of more of them than can be listed."""
    texts = [run.properties[name] for run in runs]
    yield from about_texts(texts)
    yield from about_cycle(texts, _CYCLES[name], comparison.weights, VALUES_MAX + 1)


def _columns[Value](
    rows: Sequence[Mapping[str, Value]],
) -> Iterator[tuple[str, list[Value | None]]]:
    """Yield each name whose value varies, with its value in each row."""
    pairs = Counter(pair for row in rows for pair in row.items())
    names = Counter[str]()
    for (name, _), count in pairs.items():
        if count < len(rows):
            names[name] += count
    for name, _ in names.most_common(NAMES_MAX):
        yield name, [row.get(name) for row in rows]


def _packages(runs: Sequence[SampledRun], read: PackageReader) -> list[Mapping[str, str]]:
    """Return each run's version of the packages that have changed within a job."""
    codes_of_job = defaultdict[str, set[RunCode]](set)
    for run in runs:
        if run.code:
            codes_of_job[run.job_id].add(run.code)
    codes = Counter(run.code for run in runs if run.code and len(codes_of_job[run.job_id]) > 1)
    packages = read([code for code, _ in codes.most_common(CODES_MAX)])
    changed = set[str]()
    for own in codes_of_job.values():
        if locks := [set(packages[code].items()) for code in own if code in packages]:
            first, *later = locks
            changed.update(name for lock in later for name, _ in first ^ lock)
    versions = {
        code: {name: locked.get(name, "absent") for name in sorted(changed)}
        for code, locked in packages.items()
    }
    return [versions.get(run.code, {}) if run.code else {} for run in runs]


def _about_versions(
    runs: Sequence[SampledRun], label_of: Callable[[SampledRun], str | None]
) -> Iterator[Statement]:
    """Yield that a job's run has a label that its version sets, or has that or a later one."""
    jobs, labels = np.array([run.job_id for run in runs]), [*map(label_of, runs)]
    if len(set(jobs)) > 1:
        labels = [
            label and f"{label} of {run.properties['job']}"
            for label, run in zip(labels, runs, strict=True)
        ]
    versions = np.array([run.version for run in runs])
    by_version = {(run.job_id, run.version): label for run, label in zip(runs, labels, strict=True)}
    changes = [
        (job, version, label)
        for ((earlier_job, _), earlier), ((job, version), label) in pairwise(
            sorted(by_version.items())
        )
        if job == earlier_job and label != earlier
    ]
    changed_jobs = {job for job, _, _ in changes}
    yield from about_texts(
        [label if job in changed_jobs else None for job, label in zip(jobs, labels, strict=True)]
    )
    for job, version, label in changes:
        if label:
            runs_since = (jobs == job) & (versions >= version)
            yield Statement("is or follows", (label,), runs_since, fitted=1)


def _version_label(run: SampledRun) -> str | None:
    return str(run.version) if run.version else None  # an imported run has none


def _code_label(run: SampledRun) -> str | None:
    if run.code is None:
        return None
    return run.code.digest[:4] + (f" (commit {run.code.commit[:10]})" if run.code.commit else "")


def _about_neighbor(runs: Sequence[SampledRun], beside: Collection[str]) -> Iterator[Statement]:
    is_beside = np.array([run.id in beside for run in runs])
    yield Statement("is", ("running at the same time",), is_beside)


def describe(difference: Difference) -> str:
    """Return a difference as a phrase, such as "host is web-2" or "since 8 December 2026"."""
    name, (relation, values, *_) = difference.name, difference.statement
    first, last = values[0], values[-1]
    if isinstance(first, datetime) and isinstance(last, datetime):
        return _describe_dates(relation, first, last)
    if name == DAY_OF_MONTH:
        if relation == "is among the last":
            days = "day" if first == 1 else counted(int(str(first)), "day")
            return f"on the last {days} of the month"
        days = f"day {first}" if first == last else f"days {first} to {last}"
        return f"on {days} of the month"
    # A float is a threshold of a measure. Any other value is one of a property's categories.
    if isinstance(first, float):
        measure = measure_of(name)
        unit = measure.unit if name in MEASURES else "exact"
        return f"{measure.title} {relation} {format_cell(first, unit)}"
    subject = name.removeprefix(NEIGHBOR).removeprefix("output ")
    if relation == "between":
        return f"{subject} is from {first} to {last}"
    if relation == "is or follows":
        return f"{subject} is {first} or later"
    return f"{subject} {relation} {' or '.join(in_natural_order(map(str, values), name))}"


def _describe_dates(relation: str, first: datetime, last: datetime) -> str:
    has_time = first.time() != time() or last.time() != time()
    clock = ", %H:%M:%S" if first.second or last.second else ", %H:%M" * has_time
    start, end = (f"{at.day} {at.strftime(f'%B %Y{clock}')}" for at in (first, last))
    if relation != "between":
        return f"{relation} {start}"
    return f"on {start}" if start == end else f"from {start} to {end}"
