"""Builds the query plan for a question. Each step takes the parts that it puts into the plan."""

from __future__ import annotations

from datetime import datetime

from app.features.assistant.questions.aggregation import aggregate_rows
from app.features.assistant.questions.catalog import Catalog
from app.features.assistant.questions.draft import Draft
from app.features.assistant.questions.grouping import (
    take_groups,
)
from app.features.assistant.questions.listing import is_list_of_rows, list_rows
from app.features.assistant.questions.measures import (
    convert_durations,
)
from app.features.assistant.questions.parts import (
    Kind,
    Parts,
    UnclearQuestion,
    UnsupportedWords,
    is_a,
)
from app.features.assistant.questions.plan import QueryPlan
from app.features.assistant.questions.resolution import resolve
from app.features.assistant.questions.scanner import Scanner
from app.features.assistant.questions.selection import (
    prepare_conditions,
    take_group_conditions,
    take_row_conditions,
)
from app.features.assistant.questions.time_context import resolve_times
from engine.core import limits


def plan_question(question: str, now: datetime, catalog: Catalog) -> QueryPlan:
    """Return the query plan for an English question, to which every part of it has contributed.

    Args:
        question: the user's question.
        now: the current time in the user's time zone.
        catalog: the names that exist.

    Raises:
        UnclearQuestion: a word is unknown, or a part is left over or contradicts another.
    """
    if len(question) > limits.ASSISTANT_QUESTION.maximum:
        raise UnclearQuestion(f"ask the question in at most {limits.ASSISTANT_QUESTION.amount}")
    scanner = Scanner(" ".join(question.split()), now, catalog)
    parts = scanner.scan()
    if not parts.find(*(set(Kind) - {Kind.YES_NO, Kind.AND, Kind.COUNT, Kind.ALL})):
        raise UnsupportedWords(
            "what do you want to see: which jobs, which runs, or how many?", ("which jobs",)
        )
    resolve(parts)
    resolve_times(parts, now)
    draft = Draft(parts, now)
    draft.plan.corrections = scanner.corrections
    prepare_conditions(draft)
    take_groups(draft)
    take_group_conditions(draft)
    take_row_conditions(draft)
    if is_list_of_rows(draft):
        list_rows(draft)
    else:
        aggregate_rows(draft)
    convert_durations(draft)
    _take_filler(parts)
    parts.require_all_used()
    if draft.depends_on_time_zone:
        draft.plan.time_zone = str(now.tzinfo)
    return draft.plan


def _take_filler(parts: Parts) -> None:
    """Use "and", and the "all" that only stresses the noun in "list all jobs"."""
    parts.take(Kind.AND)
    for word in parts.find(Kind.ALL):
        following = parts.after(word, Kind.OUTCOME, Kind.SCOPE)
        word.is_used = is_a(following, Kind.NOUN) or is_a(following, Kind.MEASURE)
