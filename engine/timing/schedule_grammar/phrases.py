"""Parses a phrase such as "every weekday at 9am, Berlin time" into a schedule."""

from __future__ import annotations

import re
from collections.abc import Collection
from contextlib import suppress
from datetime import datetime
from functools import partial
from typing import Final
from zoneinfo import ZoneInfo

from engine.core import limits
from engine.core.clock import from_datetime
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.timing.parse import Timing, schedule_of
from engine.timing.schedule_grammar.builder import build_schedule
from engine.timing.schedule_grammar.clauses import Clause
from engine.timing.schedule_grammar.clock_convention import with_24_hour_clock
from engine.timing.schedule_grammar.parsing import ParsedSchedule, UnclearPhrase
from engine.timing.schedule_grammar.scanner import scan
from engine.timing.schedule_grammar.tasks import (
    CONFIRMATION,
    TARGET,
    is_part_of_name,
    name_words,
    require_clear_end,
    separate_task,
)
from engine.timing.schedule_grammar.terms import (
    And,
    BusinessHours,
    ClockValues,
    DayPart,
    Frequency,
    Interval,
    MonthDays,
    Months,
    NthWeekdays,
    Term,
    Time,
    Weekdays,
    WindowStart,
    Word,
)
from engine.timing.schedule_grammar.vocabulary import ARTICLES
from engine.timing.zones import find_zone

_ADJECTIVE: Final = re.compile(
    r"(?:an? |the )?(hourly|daily|nightly|weekly|monthly|quarterly|yearly|annual"
    r"|morning|evening)"
)
_NOT_NOUNS: Final = (TARGET, "to", "for", "run", "please")
_DAY_PARTS: Final = ("nightly", "morning", "evening")
_DAILY: Final = Interval(1, "day", text="every day")
_CONFIRMED: Final = re.compile(rf", *([^\s,]+) {CONFIRMATION}\b", re.IGNORECASE)


def parse_schedule_phrase(
    phrase: str,
    timezone: str,
    now: Instant,
    *,
    prefers_24_hours: bool = False,
    guesses: bool = False,
) -> ParsedSchedule:
    """Parse an English phrase into a schedule, interpreted in the given time zone.

    With `prefers_24_hours`, a time such as 7:30 is on the 24-hour clock instead of being unclear.
    With `guesses`, that also holds in a list such as "10:00 and 2:00".

    Raises:
        UnclearPhrase: the phrase is ambiguous or does not describe a schedule.
        InvalidDocument: the time zone is unknown.
    """
    if len(phrase) > limits.ASSISTANT_QUESTION.maximum:
        raise UnclearPhrase(
            f"describe the schedule in at most {limits.ASSISTANT_QUESTION.amount}",
            example="every day at 6am",
        )
    text = phrase.replace(TARGET, "").strip(" ,")
    written = ParsedSchedule(re.sub(r"^cron:?\s+", "", text, flags=re.IGNORECASE))
    if re.match(r"[@*\d]", written.schedule) and _is_valid(written, timezone):
        return written
    local_now = datetime.fromtimestamp(now / 1e6, ZoneInfo(find_zone(timezone).name))
    confirmed = {word.lower() for word in _CONFIRMED.findall(phrase)}
    terms = scan(_CONFIRMED.sub("", phrase))
    if prefers_24_hours:
        terms = with_24_hour_clock(terms, guesses=guesses)
    parsed = _parse_terms(terms, confirmed, local_now)
    if not _is_valid(parsed, timezone):
        raise UnclearPhrase(
            f"the text describes the schedule {parsed.schedule}, which never fires",
            example="on the last day of February at 9am",
        )
    return parsed


def _parse_terms(terms: list[Term], confirmed: Collection[str], now: datetime) -> ParsedSchedule:
    """Give each word to either the task or the schedule, and build the schedule.

    An adjective, as in "the weekly report", can belong to either. It is part of the task if the
    schedule is the same without it, or if it describes a verb's object and other words say how
    often the job runs. Otherwise it is part of the schedule.
    """

    def build(schedule: list[Term], task: list[str]) -> ParsedSchedule:
        return build_schedule(schedule, now)._replace(task=" ".join(task))

    first = next((at for at, term in enumerate(terms) if not isinstance(term, Word)), 0)
    adjective = _ADJECTIVE.fullmatch(terms[first].text) if terms else None
    stop = first + 1 + (adjective is not None and adjective[1] == "nightly")
    noun = terms[stop] if stop < len(terms) else None
    if not (adjective and isinstance(noun, Word) and noun.text not in _NOT_NOUNS):
        return build(*separate_task(terms, confirmed))
    word, article = adjective[1], [Word(text="the")] if adjective[0] != adjective[1] else []
    if first and not article and terms[first - 1].text not in ARTICLES:  # "the bi weekly report"
        require_clear_end(terms[:first], terms[first:], confirmed)
    rest = [*terms[:first], *article, *terms[stop:]]
    end = next((at for at in range(first, len(rest)) if not isinstance(rest[at], Word)), len(rest))
    opening = [term for term in rest[end : end + 1] if not isinstance(term, And)]
    task = separate_task([*rest[:end], *opening, _DAILY], confirmed).task
    timing, more = separate_task([*terms[first:stop], *rest[end:]], confirmed)
    others, verb = timing[stop - first :], name_words(terms[:first])
    in_task = partial(build, others, [*verb, word, *task[len(verb) :], *more])
    in_schedule = partial(build, timing, [*task, *more])
    if word in confirmed:
        return in_task()
    prefers_task = bool(verb) and _says_how_often(others, needs_time=word in _DAY_PARTS)
    if word == "hourly" and _may_limit_hourly_runs(others, has_verb=bool(verb)):
        raise is_part_of_name(word)
    try:
        parsed = in_task() if prefers_task else in_schedule()
    except UnclearPhrase:
        if prefers_task or _says_how_often(others, needs_time=True):
            with suppress(UnclearPhrase):
                return in_schedule() if prefers_task else in_task()
        raise
    with suppress(UnclearPhrase):
        if (named := in_task()).schedule == parsed.schedule:
            return named
    return parsed


def _says_how_often(terms: list[Term], *, needs_time: bool) -> bool:
    repeats = any(isinstance(t, Interval | Frequency) or t.text.startswith("every ") for t in terms)
    return repeats and (not needs_time or Clause(terms).has(Time, ClockValues, DayPart))


def _may_limit_hourly_runs(terms: list[Term], *, has_verb: bool) -> bool:
    """Return whether terms such as "on weekdays" may be the days of an hourly job, or its runs."""
    clause = Clause(terms)
    if clause.has(Time, ClockValues, WindowStart, BusinessHours):
        return False
    weekdays = clause.take(Weekdays)
    if not has_verb:  # "hourly sync every weekday" is clear
        is_several = weekdays is not None and len(weekdays.values) > 1
        return _says_how_often(terms, needs_time=False) and not is_several
    if clause.has(Interval, Frequency):
        return False
    if weekdays:
        return len(weekdays.values) > 1 or not weekdays.text.startswith("every ")
    return clause.has(MonthDays, NthWeekdays, Months)


def _is_valid(parsed: ParsedSchedule, timezone: str) -> bool:
    starts, ends = (
        from_datetime(datetime.fromisoformat(text)) if text else None
        for text in (parsed.starts_at, parsed.ends_at)
    )
    try:
        schedule_of(
            Timing(parsed.schedule, parsed.timezone or timezone, starts_us=starts, ends_us=ends)
        )
    except InvalidDocument:
        return False
    return True
