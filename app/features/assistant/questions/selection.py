"""Plans the conditions that select rows and groups."""

from __future__ import annotations

from app.features.assistant.questions.clauses import STARTED, take_clauses
from app.features.assistant.questions.columns import (
    CHANGES_TABLE,
    JOBS_TABLE,
    RUNS_TABLE,
    TIME_NOUNS,
)
from app.features.assistant.questions.conditions import condition_of, take_filters
from app.features.assistant.questions.draft import Draft
from app.features.assistant.questions.parts import (
    Condition,
    Kind,
    UnclearQuestion,
    is_a,
    misfit,
)
from app.features.assistant.questions.vocabulary import FAILED


def prepare_conditions(draft: Draft) -> None:
    """Fill in the time column, and reject conditions that the table cannot test."""
    for part in draft.parts:
        if part.condition and part.kind in (Kind.PERIOD, Kind.CLOCK):
            part.condition = draft.on_time_column(part.condition)
        is_run_filter = part.kind is Kind.OUTCOME or is_a(part, Kind.SCOPE, "node", "tag")
        if draft.table is CHANGES_TABLE and is_run_filter:
            raise misfit(part)
        if part.kind is Kind.CHANGE and part.condition is None:
            part.is_used = True  # it has selected the table


def take_group_conditions(draft: Draft) -> None:
    """Use clauses such as "never failed", and include jobs without runs if they can match."""
    parts, plan, each = draft.parts, draft.plan, draft.subject.each
    is_rate_of_runs = parts.find(Kind.RATE) and not draft.subject.total
    if not each or draft.table is not RUNS_TABLE or is_rate_of_runs:
        return
    plan.having, draft.clause_rows = take_clauses(parts, each)
    if plan.having and all(clause.column == "absence" for clause in plan.having):
        plan.includes_idle_jobs = each.value in ("job", "namespace") and not draft.per
        is_about_outcome = any(part.kind is Kind.OUTCOME for part in parts)
        if not (plan.includes_idle_jobs or is_about_outcome or each.value in TIME_NOUNS):
            raise UnclearQuestion(
                f"the history has no rows for {each.text} without runs; ask how many runs each had"
            )


def take_row_conditions(draft: Draft) -> None:
    """Use the remaining filters, and add those that "ran" and "why" imply."""
    parts, plan = draft.parts, draft.plan
    draft.filters = take_filters(parts)
    for group in draft.filters:
        is_outcome = any(member.kind in (Kind.OUTCOME, Kind.CHANGE) for member in group.members)
        (plan.outcomes if is_outcome else plan.scope).append(group.condition)
        if draft.table is JOBS_TABLE and not group.condition.for_jobs:
            raise misfit(*group.members)
    _take_verbs(draft)
    asks_for_errors = parts.find(Kind.WHY) or is_a(draft.subject.each, Kind.NOUN, "message")
    if asks_for_errors and not plan.outcomes and not plan.having:
        plan.outcomes.append(condition_of(FAILED))


def _take_verbs(draft: Draft) -> None:
    """Read "did not run" as skipped, and "ran" as not skipped unless more is said about it."""
    parts, plan = draft.parts, draft.plan
    is_unconditional = not (
        plan.outcomes
        or plan.having
        or parts.find(Kind.RATE, Kind.MEASURE)
        or draft.is_grouped_by("status")
    )
    for verb in parts.take(Kind.RAN):
        negation = parts.before(verb)
        if negation and negation.kind is Kind.NOT and not negation.is_used:
            negation.is_used = True
            plan.outcomes.append(Condition("", "NOT is_run", "that were skipped", "skipped"))
        elif draft.table is CHANGES_TABLE:
            raise misfit(verb)
        elif is_unconditional and draft.table is RUNS_TABLE and STARTED not in plan.scope:
            plan.scope.append(STARTED)
