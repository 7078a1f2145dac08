"""Plans the columns that answer "how many"."""

from __future__ import annotations

from collections.abc import Sequence

from app.features.assistant.questions.clauses import STARTED
from app.features.assistant.questions.columns import (
    MEASURES,
    RUNS_TABLE,
    aggregate,
)
from app.features.assistant.questions.conditions import condition_of
from app.features.assistant.questions.draft import Draft
from app.features.assistant.questions.empty_groups import align_periods, include_empty_groups
from app.features.assistant.questions.parts import (
    Condition,
    Kind,
    Part,
    is_a,
    misfit,
)
from app.features.assistant.questions.plan import Column, Count
from app.features.assistant.questions.reading import describe_rows, plural
from app.features.assistant.questions.vocabulary import RETRIED


def count_column(draft: Draft, conditions: Sequence[Condition] = (), name: str = "") -> Column:
    """Return the column that counts the rows, or the counted noun, that meet conditions."""
    counted = draft.subject.counted
    argument, noun = draft.plan.counted_row, draft.plan.noun
    if counted:
        keys = ", ".join(column.sql for column in draft.columns_for(counted))
        argument, noun = f"DISTINCT ({keys})", counted.value
    tests = [condition.sql for condition in conditions]
    tests += [draft.clause_rows] if draft.clause_rows else []
    if counted and draft.plan.counted_row != "*":
        tests.append("id IS NOT NULL")
    where = f" FILTER ({' AND '.join(tests)})" if tests else ""
    is_of_runs = draft.table is RUNS_TABLE and not counted  # a skipped range has several
    sql = f"coalesce(sum(fires){where}, 0)" if is_of_runs else f"count({argument}){where}"
    words = f"number of {describe_rows(plural(noun), conditions)}"
    return Column(name or f"{noun}s", sql, words, counts=Count(noun, tuple(conditions)))


def take_counts(draft: Draft, is_descending: bool) -> list[Column]:
    """Return the count that a question asks for, followed by any that help to interpret it."""
    parts, plan = draft.parts, draft.plan
    counts = parts.take(Kind.COUNT)
    for function in parts.find(Kind.AGGREGATE):
        function.is_used = function.value == "total"  # a count is a total
    if len(counts) > 1 and is_a(draft.subject.total, Kind.NOUN):
        raise misfit(counts[1])
    allows_zero = any(map(_allows_zero, parts.find(Kind.THRESHOLD)))
    is_per_job = is_a(draft.subject.each, Kind.NOUN, "job") and draft.table is RUNS_TABLE
    exclude_skipped(draft)
    _count_zeros(draft, allows_zero or not is_descending)
    outcomes, listed = plan.outcomes, draft.listed(Kind.OUTCOME)
    if len(counts) > 1 and outcomes and not listed and not draft.is_grouped_by("period"):
        return _count_all_and_matching(draft, counts[-1])
    if allows_zero or not is_descending or parts.find(Kind.AGGREGATE, Kind.YES_NO, Kind.RATE):
        plan.outcomes = []  # groups without a matching row must be kept
        return [count_column(draft, outcomes)]
    if STARTED in plan.scope and not plan.groups and not plan.window:
        plan.scope.remove(STARTED)
        return [
            count_column(draft, [STARTED]),
            Column("including_skipped", count_column(draft).sql),
        ]
    columns = [count_column(draft)]
    if listed and not draft.subject.total:
        parts.take(Kind.VERSUS)
        columns += [
            Column(f"{member.value}_runs", count_column(draft, [condition_of(member)]).sql)
            for member in listed
        ]
    if condition_of(RETRIED) in outcomes and counts:
        columns.append(aggregate(Part(Kind.AGGREGATE, "total"), MEASURES["retries"]))
    if is_per_job:
        rows = f" FILTER ({draft.clause_rows})" if draft.clause_rows else ""
        columns.append(Column("latest", f"max({draft.time}){rows}"))
    return columns


def exclude_skipped(draft: Draft) -> None:
    """Count runs as the statistics do, without skipped ones, unless outcomes are asked about."""
    plan = draft.plan
    is_about_outcomes = bool(plan.outcomes or plan.having or plan.window) or any(
        map(draft.is_grouped_by, ("status", "why"))
    )
    if draft.table is RUNS_TABLE and not is_about_outcomes and STARTED not in plan.scope:
        plan.scope.append(STARTED)


def _count_zeros(draft: Draft, can_select_zero: bool) -> None:
    """Include the groups without runs if they can be in the result, or change an average."""
    parts, plan, total = draft.parts, draft.plan, draft.subject.total
    is_averaged = any(function.value != "maximum" for function in parts.find(Kind.AGGREGATE))
    is_share = bool(total and parts.find(Kind.RATE))
    is_absence = bool(plan.having) and all(test.column == "absence" for test in plan.having)
    if can_select_zero or is_averaged or is_share or is_absence:
        include_empty_groups(draft, draft.per if total and draft.per else plan.groups)
    if is_averaged:
        align_periods(draft)


def _allows_zero(threshold: Part) -> bool:
    return threshold.value in ("<", "<=") or (threshold.value != ">" and not threshold.number)


def _count_all_and_matching(draft: Draft, second_count: Part) -> list[Column]:
    """Return both counts of "how many runs were there, and how many failed"."""
    parts, plan = draft.parts, draft.plan
    outcome = next((part for part in parts if part.kind is Kind.OUTCOME), second_count)
    if not parts.precedes(second_count, outcome) or any(
        part.condition for part in parts.between(second_count, outcome)
    ):
        raise misfit(second_count)
    outcomes, plan.outcomes = plan.outcomes, []
    return [count_column(draft, [STARTED]), count_column(draft, outcomes, "matching")]
