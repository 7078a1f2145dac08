"""Reads the times in a question in the context of its other times, and of its tense."""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import datetime, time, timedelta
from typing import Final

from app.features.assistant.questions.columns import TIME_NOUNS
from app.features.assistant.questions.conditions import condition_of
from app.features.assistant.questions.parts import (
    TIME_KINDS,
    Kind,
    Part,
    Parts,
    UnclearQuestion,
    is_a,
    misfit,
)
from app.features.assistant.questions.patterns import period_condition
from engine.timing.time_ranges import (
    DAY_OF_MONTH,
    MONTH,
    WEEKDAY,
    Span,
    parse_moment,
)

_DATE: Final = rf"{MONTH} (?:the )?\d\d?\w*|(?:the )?\d\d?\w* (?:of )?{MONTH}"
_RECURRING: Final = f"{DAY_OF_MONTH}|{WEEKDAY}|{MONTH}|{_DATE}"
"""Pattern for the periods that do not say which week, month or year they are in."""
_PAST: Final = r"\b(?:did|was|were|ha[sd]|have|been|last|past|previous|yesterday|ago|since)"
_PRESENT_VERB: Final = r"run|execute|fire|starts?|finish(?:es)?|completes?"
_ABOUT_HISTORY: Final = (Kind.OUTCOME, Kind.MEASURE, Kind.AGGREGATE, Kind.RATE, Kind.RECENCY)


def resolve_times(parts: Parts, now: datetime) -> None:
    """Correct the periods whose meaning depends on another part.

    Raises:
        UnclearQuestion: the question is about schedules, or its times do not fit together.
    """
    _reject_present_tense(parts)
    for period in parts.find(Kind.PERIOD):
        _place_in_other_period(parts, period, now)
    for clock in parts.find(Kind.CLOCK):
        if clock.hours and time() < clock.hours[1] < clock.hours[0]:
            _extend_past_midnight(parts, clock, *clock.hours, now)


def _reject_present_tense(parts: Parts) -> None:
    """Refuse "which jobs run on Sundays", because past runs do not show today's schedules."""
    words = " ".join(word for part in parts for word in (*part.lead, part.text.lower()))
    has_time = parts.find(*TIME_KINDS) or any(is_a(part, Kind.GROUP, *TIME_NOUNS) for part in parts)
    is_present = any(
        re.fullmatch(_PRESENT_VERB, verb.text.lower()) for verb in parts.find(Kind.RAN)
    )
    is_present |= bool(re.search(r"\b(?:what|(?:which|what) job|that) runs\b", words))
    if is_present and has_time and not (parts.find(*_ABOUT_HISTORY) or re.search(_PAST, words)):
        raise UnclearQuestion(
            'do you mean past runs or schedules? For past runs, write "ran" or "did run". '
            'For schedules, ask "what is the schedule of each job?"'
        )


def _negation(parts: Parts, part: Part) -> Part | None:
    """Return the "not" or "except" before a time, or before the list that it is in."""
    previous = parts.before(part)
    if previous and previous.kind in (Kind.AND, Kind.OR):
        member = parts.before(previous)
        return _negation(parts, member) if member and member.kind is part.kind else None
    return previous if previous and previous.kind in (Kind.NOT, Kind.EXCEPT) else None


def _set_span(period: Part, span: Span) -> None:
    period.span, period.condition = span, period_condition(span, period.value)


def _place_in_other_period(parts: Parts, period: Part, now: datetime) -> None:
    """Read "the 5th" as a day of November in "in November except the 5th"."""
    text, negation = period.text.lower(), _negation(parts, period)
    others = [
        (other, other.span)
        for other in parts.find(Kind.PERIOD)
        if other.span and other is not period and not _negation(parts, other)
    ]
    assert period.span is not None  # every period has one
    if negation and len(others) == 1:
        other, outer = others[0]
        if re.fullmatch(_RECURRING, text) and not outer.overlaps(period.span) and outer.until:
            # A weekday is looked for before the given day, and a date up to that day.
            is_weekday = re.fullmatch(WEEKDAY, text)
            span = _read(period, outer.until - timedelta(seconds=not is_weekday))
            if outer.overlaps(span):
                _set_span(period, span)
        length = (outer.until or now) - outer.since if outer.since else timedelta.max
        if re.fullmatch(WEEKDAY, text) and length.days > 7 and outer.overlaps(period.span):
            raise UnclearQuestion(f'which {period.text}? Write a date, or "{period.text}s" for all')
        if negation.kind is Kind.EXCEPT and not outer.overlaps(period.span):
            raise UnclearQuestion(f'"{period.text}" is not in "{other.text}"; write the full date')
    elif re.fullmatch(DAY_OF_MONTH, text):  # "on the 5th or the 7th of November"
        months = {
            f"{span.since:%B %Y}".lower()
            for other, span in others
            if span.since and re.search(rf"\b{MONTH}\b", other.text.lower())
        }
        if len(months) > 1:
            raise UnclearQuestion(f'"{period.text}" of which month? Write the full date')
        if months:
            _set_span(period, _read(replace(period, text=f"{text} of {months.pop()}"), now))


def _read(period: Part, now: datetime) -> Span:
    try:
        return Span(*parse_moment(period.text.lower(), now))
    except ValueError as error:
        raise UnclearQuestion(f'which date is "{period.text}"? Write the full date') from error


def _extend_past_midnight(parts: Parts, clock: Part, start: time, end: time, now: datetime) -> None:
    """Let "between 10pm and 2am" end on the day after the one that the question names."""
    if _negation(parts, clock):
        return
    for part in parts.find(*TIME_KINDS):
        since, until = part.span or Span(None)
        if part.value == "weekdays":
            condition = condition_of(part)
            earlier = f"{{local}} - INTERVAL {60 * end.hour + end.minute} MINUTE"
            part.condition = condition._replace(
                sql=condition.sql.replace("{local}", earlier),
                words=f"{condition.words} (until {end:%H:%M} the next day)",
            )
        elif since and until and since.time() == time() and until - since == timedelta(days=1):
            since = datetime.combine(since.date(), start, now.tzinfo)
            if since > now:
                raise UnclearQuestion(f'"{clock.text}" is still to come; do you mean "last night"?')
            _set_span(part, Span(since, datetime.combine(until.date(), end, now.tzinfo)))
        else:
            continue
        if sum(other.value == "hours" for other in parts) > 1:
            raise misfit(clock)
