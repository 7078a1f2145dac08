"""Conditions on all runs of a job or group: "never failed", "failed yesterday but not today"."""

from __future__ import annotations

from collections import Counter
from itertools import pairwise
from typing import Final

from app.features.assistant.questions.columns import CALENDAR_UNITS, TIME_NOUNS
from app.features.assistant.questions.conditions import condition_of, take_filters
from app.features.assistant.questions.parts import (
    TIME_KINDS,
    Condition,
    Kind,
    Part,
    Parts,
    is_a,
    misfit,
)
from app.features.assistant.questions.plan import all_of
from app.features.assistant.questions.reading import describe_rows

STARTED: Final = Condition("status", "is_run", "that were skipped", is_exception=True)
"""The meaning of "ran"."""
_OWNERS_OF_RUNS: Final = ("job", "namespace", "node", *TIME_NOUNS)


def take_clauses(parts: Parts, subject: Part) -> tuple[list[Condition], str]:
    """Use the clauses of a question about groups of runs.

    Returns:
        The HAVING conditions, and SQL for the runs that a result should count, if not all of them.
        Both are empty if the question only asks for the groups that have some matching run.
    """
    clauses = _split(parts, subject)
    if len(clauses) == 1 and not (_absence(clauses[0], True) or _universal(clauses[0])):
        return [], ""
    has_own_times = sum(bool(clause.find(*TIME_KINDS)) for clause in clauses) > 1
    having, inherited = [], list[Condition]()
    required, periods = list[str](), list[str]()
    absence = universal = None
    shared = _shared_times(clauses)
    for clause in clauses:
        is_first = clause is clauses[0]
        if not _is_only_time(clause):  # else the "not" of "not on Monday and Tuesday" still applies
            absence, universal = _absence(clause, is_first), _universal(clause)
        has_verb = bool(clause.take(Kind.RAN)) or any(
            is_a(part, Kind.NOUN, "run") for part in clause
        )
        is_timed = has_own_times or not (has_verb or clause.find(Kind.OUTCOME))
        own = [
            part
            for part in clause
            if part not in (absence, *shared)
            and part.kind is not Kind.SCOPE
            and (is_timed or part.kind not in TIME_KINDS)
        ]
        groups = take_filters(Parts(own))
        tests = [group.condition for group in groups if group.members[0].kind not in TIME_KINDS]
        times = [group.condition for group in groups if group.members[0].kind in TIME_KINDS]
        tests = inherited = tests or ([STARTED] if has_verb or is_first else inherited)
        matching = describe_rows("runs", [*tests, *times])
        count = f"count(id) FILTER ({all_of([*tests, *times])})"
        if absence:
            absence.is_used = True
            sql, words = f"{count} = 0", f"with no {matching}"
        elif universal:
            universal.is_used = True
            runs = f"count(id) FILTER ({all_of(times)})" if times else "count(id)"
            sql, words = f"{count} = nullif({runs}, 0)", f"with only {matching}"
        else:
            sql, words = f"{count} > 0", f"with {matching}"
        periods.append(all_of(times))
        required += [] if absence else [all_of([*tests, *times])]
        having.append(Condition("absence" if absence else "all" if universal else "", sql, words))
    if thresholds := parts.find(Kind.THRESHOLD, Kind.RANK):
        raise misfit(*thresholds)
    rows = required or (periods if all(periods) else [])
    return having, f"({' OR '.join(rows)})" if rows else ""


def _is_only_time(clause: Parts) -> bool:
    """Return whether a clause only continues a list of times, as "and today" does."""
    return all(part.kind in (Kind.AND, Kind.OR, Kind.SCOPE, *TIME_KINDS) for part in clause)


def _shared_times(clauses: list[Parts]) -> list[Part]:
    """Return the times that apply to a whole list, such as May in "Mondays and Fridays in May"."""
    if not any(map(_is_only_time, clauses)):
        return []
    times = [clause.find(*TIME_KINDS) for clause in clauses]
    outcomes = [found[0] for clause in clauses if (found := clause.find(Kind.OUTCOME))]
    if len(outcomes) > 1 and not all(times):
        raise misfit(outcomes[0])  # the list may apply to each outcome
    kinds = Counter(kind for own in times for kind in {part.value for part in own})
    return [
        part
        for own in times
        for part in own
        if kinds[part.value] == 1 and any(kinds[other.value] > 1 for other in own)
    ]


def _split(parts: Parts, subject: Part) -> list[Parts]:
    """Split a question at "but", and at an "and" that joins two separate requirements."""
    has_both = bool(parts.find(Kind.BOTH))
    cuts = [0]
    for index, part in enumerate(parts.items):
        left, right = Parts(parts.items[cuts[-1] : index]), Parts(parts.items[index + 1 :])
        is_continued = len(cuts) > 1 or left.find(Kind.OUTCOME, Kind.RAN)
        if part.kind not in (Kind.AND, Kind.BUT) or not is_continued:
            continue
        following = parts.after(part, Kind.NOT)
        if following is None or following.kind is Kind.SCOPE:
            continue
        is_contrast = part.kind is Kind.BUT or is_a(parts.after(part), Kind.NOT)
        is_exception = left.find(Kind.EXCEPT) and is_a(parts.before(part), following.kind)
        if (part.text == "," and not _is_in_list_with_and(parts, part)) or (
            is_exception and not is_contrast
        ):
            continue
        if (
            (is_contrast and not _describes_same_run(left, right))
            or has_both
            or (subject.value not in CALENDAR_UNITS and _have_separate_times(left, right))
            or (subject.value in _OWNERS_OF_RUNS and _joins_exclusive_outcomes(parts, part, left))
        ):
            part.is_used = True
            parts.take(Kind.BOTH)
            cuts.append(index)
        elif (
            part.kind is Kind.AND
            and following.kind in (Kind.OUTCOME, Kind.RAN)
            and (negation := _absence(left, True))
        ):
            raise misfit(negation)  # in "never failed and were late", it may cover both
    return [Parts(parts.items[start:end]) for start, end in pairwise([*cuts, len(parts.items)])]


def _is_in_list_with_and(parts: Parts, comma: Part) -> bool:
    """Return whether a comma stands for "and", as in "on Monday, Tuesday and Friday"."""
    member = parts.after(comma)
    if member is None or not is_a(parts.before(comma), member.kind):
        return False
    connector = parts.after(member)
    following = connector and parts.after(connector)
    if following and following.kind in (Kind.AND, Kind.OR):  # ", and"
        connector = following
    if connector is None or connector.kind is not Kind.AND:
        return False
    return connector.text != "," or _is_in_list_with_and(parts, connector)


def _have_separate_times(left: Parts, right: Parts) -> bool:
    return any(
        first.value == second.value
        for first in left.find(*TIME_KINDS)
        for second in right.find(*TIME_KINDS)
    )


def _joins_exclusive_outcomes(parts: Parts, connector: Part, left: Parts) -> bool:
    """Return whether "and" joins outcomes that one run cannot have: "failed and succeeded"."""
    first = parts.before(connector, Kind.NOUN, Kind.AND, Kind.SCOPE, *TIME_KINDS)
    second = parts.after(connector, Kind.RAN, Kind.ALWAYS)
    if not (first and second and first.kind is second.kind is Kind.OUTCOME):
        return False
    if parts.find(Kind.RANK, Kind.TOP, Kind.MEASURE):  # "the most failures and skips" is a sum
        return False
    is_exclusive = condition_of(first).column == condition_of(second).column
    if is_exclusive and left.find(Kind.NOT):
        raise misfit(*left.find(Kind.NOT))  # it may apply to one outcome or to both
    return is_exclusive


def _describes_same_run(left: Parts, right: Parts) -> bool:
    """Return whether the second clause adds a detail, as in "failed but was not retried"."""
    first, second = (
        {condition_of(part).column for part in side.find(Kind.OUTCOME)} for side in (left, right)
    )
    is_absolute = any(word.text.lower() in ("never", "no") for word in right.find(Kind.NOT))
    return bool(first and second) and not (first & second or is_absolute or right.find(*TIME_KINDS))


def _absence(clause: Parts, is_first: bool) -> Part | None:
    """Return the "not" that denies that there is a run, rather than describing a run."""
    for part in clause:
        if part.kind in (Kind.OUTCOME, Kind.RAN) or is_a(part, Kind.NOUN, "run"):
            return None
        following = clause.after(part, Kind.RECENCY)
        if part.kind is Kind.NOT and following is not None:
            is_time = following.kind in TIME_KINDS and not is_first
            is_run = following.kind in (Kind.OUTCOME, Kind.RAN) or is_a(following, Kind.NOUN, "run")
            if is_time or is_run:
                return part
    return None


def _universal(clause: Parts) -> Part | None:
    """Return the "always", or the "all" of "all runs", that applies an outcome to every run."""
    for part in clause.find(Kind.ALWAYS, Kind.ALL):
        is_all_runs = is_a(clause.after(part), Kind.NOUN, "run")
        if (part.kind is Kind.ALWAYS or is_all_runs) and clause.find(Kind.OUTCOME):
            return part
    return None
