"""Plans the columns for durations, rates and trends, and the thresholds on them."""

from __future__ import annotations

from typing import Final

from app.features.assistant.questions.columns import (
    JOB_COLUMNS,
    MEASURES,
    RUNS_TABLE,
    aggregate,
    is_measured,
)
from app.features.assistant.questions.conditions import Alternatives
from app.features.assistant.questions.counts import count_column, exclude_skipped
from app.features.assistant.questions.draft import Draft
from app.features.assistant.questions.empty_groups import include_empty_groups
from app.features.assistant.questions.parts import (
    Condition,
    Kind,
    Part,
    Parts,
    UnclearQuestion,
    conflict,
    misfit,
)
from app.features.assistant.questions.patterns import period_condition
from app.features.assistant.questions.plan import Column
from app.features.assistant.questions.reading import describe_rows, plural
from app.features.assistant.questions.resolution import threshold_words
from engine.timing.numbers import format_number
from engine.timing.time_ranges import Span

TREND_FACTOR: Final = 1.2
"""The factor by which the median duration must change for a job to count as slower or faster."""
_DECIDED: Final = Condition(
    "status",
    "evaluated > 0",
    "that a user skipped or cancelled",
    is_exception=True,
)
"""The runs that success and failure rates are based on, as in the job statistics."""
_AVERAGE: Final = Part(Kind.AGGREGATE, "average")
_DISTRIBUTION: Final = (
    _AVERAGE,
    Part(Kind.AGGREGATE, "median"),
    Part(Kind.AGGREGATE, "p95", number=0.95),
    Part(Kind.AGGREGATE, "maximum"),
)
_COPULAS: Final = frozenset({"is", "are", "was", "were", "came", "come", "comes", "happened"})


def take_measures(draft: Draft) -> list[Column]:
    """Use the measures. Asking for the frequency leaves none, because counting is implied."""
    found = draft.parts.take(Kind.MEASURE)
    if found and draft.table is not RUNS_TABLE and found[0].value != "count":
        raise misfit(*found)
    for other in found:
        if (other.value == "count") != (found[0].value == "count"):
            raise conflict(found[0], other)
    names = dict.fromkeys(measure.value for measure in found)
    return [MEASURES[name] for name in names if name != "count"]


def take_aggregates(
    draft: Draft, measures: list[Column], is_ranked: bool, is_descending: bool
) -> list[Column]:
    """Return the requested aggregates of measures, or the usual ones if none is named."""
    parts, noun = draft.parts, draft.row_noun
    functions, counts = parts.take(Kind.AGGREGATE), parts.take(Kind.COUNT)
    is_timing = measures[0].unit == "ms"
    if counts and is_timing and not parts.find(Kind.AND):
        raise misfit(*counts)
    if not functions and not is_timing:
        functions = [Part(Kind.AGGREGATE, "total")]
    elif not functions and is_ranked:
        extreme = Part(Kind.AGGREGATE, "maximum" if is_descending else "minimum")
        is_single = noun is not None and not noun.is_plural and noun.text.lower() != "time"
        functions = [extreme] if is_single else [_AVERAGE, extreme]
    columns = [
        aggregate(function, measure)
        for measure in measures
        for function in functions or _DISTRIBUTION
    ]
    is_least_total = not is_descending and {function.value for function in functions} == {"total"}
    if is_least_total and not draft.plan.outcomes:
        include_empty_groups(draft, draft.plan.groups)  # their total is zero
    if is_timing and counts:
        exclude_skipped(draft)
        columns.append(count_column(draft))
    elif is_timing and not (draft.plan.having or is_least_total):
        draft.plan.outcomes.append(is_measured(measures[0]))
    return list(dict.fromkeys(columns))


def take_rate(draft: Draft) -> list[Column]:
    """Return a percentage, its numerator and its denominator."""
    parts, plan, noun = draft.parts, draft.plan, draft.row_noun
    rates = parts.take(Kind.RATE)
    if len(plan.outcomes) == 1 and noun and rates[0].value:
        for count in parts.find(Kind.COUNT):  # the result shows the number of runs too
            count.is_used = parts.after(count) is noun
    for function in parts.find(Kind.AGGREGATE):
        function.is_used = function.value in ("average", "total") and not plan.groups
    if len(rates) > 1 or not (filters := _numerator_filters(draft, rates[0])):
        raise misfit(rates[-1])
    conditions = [group.condition for group in filters]
    plan.scope = [condition for condition in plan.scope if condition not in conditions]
    plan.outcomes = [condition for condition in plan.outcomes if condition not in conditions]
    if rates[0].value == "named":
        plan.outcomes.append(_DECIDED)
    matching, runs = count_column(draft, conditions, "matching"), count_column(draft)
    sql = f"100 * {matching.sql} / nullif({runs.sql}, 0)"
    words = f"percentage of {describe_rows(plural(plan.noun), conditions)}"
    percent = Column("percent", sql, words, digits=2, unit="percent")
    return [percent, matching._replace(words=""), runs._replace(words="")]


def _numerator_filters(draft: Draft, rate: Part) -> list[Alternatives]:
    """Return the filters whose share is requested: those in the rate's name, or after the noun."""
    parts, noun = draft.parts, draft.row_noun
    in_name = [group for group in draft.filters if parts.before(rate) in group.members]
    outcomes = [group for group in draft.filters if group.condition in draft.plan.outcomes]
    after_noun = [
        group
        for group in draft.filters
        if noun
        and parts.precedes(noun, group.members[0])
        and (group in outcomes or (not rate.value and _COPULAS & set(group.members[0].lead)))
    ]
    return in_name or after_noun or outcomes


def take_trend(draft: Draft, trend: Part) -> list[Column]:
    """Return the columns that compare a period's median duration with the preceding period's."""
    plan, now = draft.plan, draft.now
    periods = [group for group in draft.filters if group.members[0].span]
    span = periods[0].members[0].span if len(periods) == 1 else None
    if span is None or span.since is None or periods[0].negation or periods[0].members[1:]:
        raise UnclearQuestion(f'"{trend.text}" in which period? Add, for example, "this month"')
    if not draft.subject.each:
        plan.groups += [column for column in JOB_COLUMNS if column not in plan.groups]
    start = span.since - (min(span.until or now, now) - span.since)
    current = periods[0].condition
    earlier = draft.on_time_column(period_condition(Span(start, span.since)))
    both = draft.on_time_column(period_condition(Span(start, span.until)))
    plan.scope.remove(current)
    plan.scope.append(both._replace(words=f"{current.words} (compared with those {earlier.words})"))
    before, after = (f"median(duration_ms) FILTER ({period.sql})" for period in (earlier, current))
    ratio, change = (
        (f"{after} / {before}", "slowdown")
        if trend.value == "slower"
        else (f"{before} / {after}", "speedup")
    )
    columns = [
        Column("factor", ratio, f"{change} in the median duration", digits=2),
        Column("before_ms", before, unit="ms"),
        Column("after_ms", after, unit="ms"),
    ]
    test = Condition("threshold", f"{ratio} >= {TREND_FACTOR}", f"at least {TREND_FACTOR} times")
    if draft.subject.each:
        plan.having.append(test)
    elif draft.parts.take(Kind.YES_NO):
        columns.insert(0, Column("answer", test.sql))
    return columns


def take_thresholds(parts: Parts, column: Column) -> list[Condition]:
    """Use the thresholds that have a column's unit, and return them as conditions on it."""
    conditions = []
    for threshold in parts.find(Kind.THRESHOLD):
        if column.unit == ("" if threshold.unit == "times" else threshold.unit):
            threshold.is_used = True
            sql = f"{column.sql} {threshold.value} {format_number(threshold.number)}"
            conditions.append(Condition("threshold", sql, threshold_words(threshold)))
    return conditions


def convert_durations(draft: Draft) -> None:
    """Show durations in the unit that the question asks for."""
    columns = draft.plan.columns
    for unit in draft.parts.find(Kind.UNIT):
        for index, column in enumerate(columns):
            if column.unit == "ms":
                name = f"{column.name.removesuffix('ms')}{unit.value}"
                sql = f"{column.sql} / {format_number(unit.number)}"
                columns[index] = column._replace(name=name, sql=sql, digits=3, unit=unit.value)
                unit.is_used = True
