"""Plans a question whose result is figures about rows, overall or for each group."""

from __future__ import annotations

from typing import Final

from app.features.assistant.questions.columns import (
    JOB_COLUMNS,
)
from app.features.assistant.questions.counts import take_counts
from app.features.assistant.questions.draft import Draft
from app.features.assistant.questions.grouping import (
    take_comparison_groups,
    take_reasons,
)
from app.features.assistant.questions.measures import (
    take_aggregates,
    take_measures,
    take_rate,
    take_thresholds,
    take_trend,
)
from app.features.assistant.questions.ordering import (
    by_time,
    order_groups,
    take_direction,
    take_window,
)
from app.features.assistant.questions.parts import (
    TIME_KINDS,
    Condition,
    Kind,
    UnclearQuestion,
    is_a,
)
from app.features.assistant.questions.plan import Column
from app.features.assistant.questions.resolution import is_about_present
from app.features.assistant.questions.summaries import answer_yes_or_no, summarize_groups

_ANY_WORDS: Final = frozenset({"any", "some", "ever", "there"})


def aggregate_rows(draft: Draft) -> None:
    """Choose the rows, groups, figures and order of an aggregated result."""
    parts, plan, each = draft.parts, draft.plan, draft.subject.each
    _refuse_date_of_last_run(draft)
    _choose_window(draft)
    _require_all_or_any(draft)
    take_comparison_groups(draft)
    plan.groups = [*draft.per, *(draft.columns_for(each) if each else ())]
    take_reasons(draft)
    if plan.required_runs > 1 and any(test.column == "all" for test in plan.having):
        plan.having.append(Condition("", f"count(id) >= {plan.required_runs}", ""))
    is_ranked = bool(parts.find(Kind.RANK, Kind.TOP))
    rank, is_descending = take_direction(parts) if plan.groups else (None, True)
    if parts.find(Kind.YES_NO) and not each and not parts.find(Kind.TREND):
        # A job without runs must get the answer "no" rather than no answer.
        plan.includes_idle_jobs = plan.groups == [*JOB_COLUMNS]
    plan.columns = _take_figures(draft, is_ranked, is_descending)
    if parts.find(Kind.YES_NO) and not each:
        answer_yes_or_no(draft)
        return
    if plan.groups:
        plan.having += take_thresholds(parts, plan.columns[0])
        order_groups(draft, rank, is_descending)
    summarize_groups(draft)


def _take_figures(draft: Draft, is_ranked: bool, is_descending: bool) -> list[Column]:
    if trend := draft.parts.take_one(Kind.TREND):
        return take_trend(draft, trend)
    if draft.parts.find(Kind.RATE) and not draft.subject.total:
        return take_rate(draft)
    if measures := take_measures(draft):
        return take_aggregates(draft, measures, is_ranked, is_descending)
    return take_counts(draft, is_descending)


def _refuse_date_of_last_run(draft: Draft) -> None:
    """Refuse "which jobs last ran yesterday", because a period selects runs before "last" does."""
    parts, subject = draft.parts, draft.subject
    is_about_jobs = any(is_a(noun, Kind.NOUN, "job") for noun in (subject.each, subject.total))
    if not (is_about_jobs and any(part.kind in TIME_KINDS for part in parts)):
        return
    for recency in parts.find(Kind.RECENCY):
        following = parts.after(recency)
        is_event = following is not None and following.kind in (Kind.RAN, Kind.OUTCOME, Kind.CHANGE)
        if is_event or is_a(following, Kind.NOUN, "run") or recency.text.lower().endswith("time"):
            raise UnclearQuestion(
                f"jobs cannot be filtered by the time of their {recency.value} run. Leave out "
                f'"{recency.text}", or ask "when did each job {recency.value} run?" or "which jobs '
                'ran yesterday but not today?"'
            )


def _choose_window(draft: Draft) -> None:
    parts = draft.parts
    recency = next(iter(parts.find(Kind.RECENCY)), None)
    noun = recency and parts.after(recency, Kind.NUMBER, Kind.OUTCOME)
    if recency and (not draft.subject.each or is_a(noun, Kind.NOUN, "run")):
        take_window(draft)
    elif any(is_about_present(parts, part) for part in parts):  # such as "currently late"
        draft.plan.window = by_time(draft.time, None, 1, JOB_COLUMNS)


def _require_all_or_any(draft: Draft) -> None:
    """Refuse "did it succeed in its last 3 runs", which may be about all of them or about one."""
    parts, plan = draft.parts, draft.plan
    if not (plan.window and plan.window.limit > 1 and plan.outcomes) or plan.having:
        return
    is_test = parts.find(Kind.YES_NO) or is_a(draft.subject.each, Kind.NOUN, "job")
    figures = (Kind.THRESHOLD, Kind.RATE, Kind.RANK, Kind.TOP, Kind.MEASURE)
    if not is_test or parts.find(Kind.ALL, Kind.ALWAYS, *figures):
        return
    recency = next(part for part in parts if part.kind is Kind.RECENCY)
    words = {word for part in parts for word in (*part.lead, part.text.lower())}
    has_noun = is_a(parts.before(recency), Kind.NOUN, "run")  # "had failures in its last 3 runs"
    if not (has_noun or words & _ANY_WORDS):
        runs = f"of the {recency.value} {plan.window.limit} runs"
        raise UnclearQuestion(
            f'do you mean all of these runs, or at least one? Write "all {runs}" or "any {runs}"',
            (f"all {runs}", f"any {runs}"),
        )
