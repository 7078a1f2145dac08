"""Converts a schedule as users write it, in words or as an expression, to the fields of a job."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from engine.core.errors import InvalidDocument, Problem

if TYPE_CHECKING:
    from engine.core.ids import Instant
    from engine.timing.schedule_grammar.parsing import ParsedSchedule

EXPRESSION: Final = re.compile(r"\s*([@*]|\w+[=(]|[\d,/-]+ .*\*|[\d\s,/-]*$|([-\d*/,H()]+ +){2})")
"""Matches text that is meant as an expression, even if it is not a valid one."""
_DATE_AND_TIME: Final = re.compile(r"\s*\d{4}-\d\d-\d\d \d\d?:\d\d")
_EARLY_TIME: Final = re.compile(r"(?<![\w:+-])[1-7]:\d\d(?![\w:])")
_WORD: Final = re.compile(r"[^\W\d]{2}")
_SAMPLE_TIMES_US: Final = (1_578_268_800_000_000, 1_613_088_000_000_000)
"""2020-01-06 and 2021-02-12. The words of a document must mean the same at both times.

The first also decides on which days "every other day" is, so changing it would move such jobs.
"""
_HINT: Final = 'write words such as "every day at 2:00", or a cron expression'


class ScheduleReading(NamedTuple):
    """A schedule as it is stored.

    Attributes:
        fields: the job's `schedule`, and any of `timezone`, `starts_at` and `ends_at` that the
            words set.
        notes: how words with more than one meaning were read.
    """

    fields: dict[str, str]
    notes: tuple[str, ...] = ()


def is_in_words(text: object) -> bool:
    """Return whether a schedule is written in words.

    >>> is_in_words("daily at 3am"), is_in_words("0 3 * * MON"), is_in_words("@every 2h")
    (True, False, False)
    """
    if not isinstance(text, str) or "*" in text or EXPRESSION.match(text):
        return False
    from engine.timing.parse import parse_schedule  # slow to import

    with suppress(InvalidDocument):
        parse_schedule(text)
        return False
    return bool(_WORD.search(text) or _DATE_AND_TIME.match(text))


def read_schedule(
    text: str, zone: str = "", now_us: Instant | None = None, *, current: str = ""
) -> ScheduleReading:
    """Convert words to an expression. An expression is returned as it is, and is not validated.

    >>> read_schedule("every day at 2:00").fields, read_schedule("@daily").fields
    ({'schedule': '0 2 * * *'}, {'schedule': '@daily'})

    Args:
        text: the user's input.
        zone: the job's time zone, which is UTC by default. The words of a document cannot name
            another one.
        now_us: the time at which a command is given. A document has none, because it must mean
            the same whenever it is applied, so it cannot say "tomorrow".
        current: the job's stored schedule. An interval such as "every two weeks" keeps its days.

    Raises:
        InvalidDocument: the words are unclear, or the time zone is unknown.
    """
    if not is_in_words(text):
        return ScheduleReading({"schedule": text})
    from engine.timing.schedule_grammar.day_intervals import on_days_of  # slow to import

    # A command shows how it has read the words, whereas a document may be applied unseen.
    is_command = now_us is not None
    times_us = _SAMPLE_TIMES_US if now_us is None else (now_us,)
    parsed, *others = (
        _parse_words(text, zone or "UTC", at_us, guesses=is_command) for at_us in times_us
    )
    for other in others:
        if other._replace(schedule=on_days_of(parsed.schedule, other.schedule)) != parsed:
            hint = "in a document, write dates with their year, such as 2027-01-08"
            raise InvalidDocument(
                [Problem("schedule", "its meaning depends on today's date", hint)]
            )
    if not is_command and (conflict := zone_conflict(parsed.timezone, zone)):
        raise InvalidDocument([conflict])
    fields = {
        "schedule": parsed.schedule if parsed.starts_at else on_days_of(current, parsed.schedule),
        "timezone": parsed.timezone,
        "starts_at": parsed.starts_at,
        "ends_at": parsed.ends_at,
    }
    return ScheduleReading({name: value for name, value in fields.items() if value}, parsed.notes)


def zone_conflict(zone_in_words: str | None, given_zone: str) -> Problem | None:
    """Return the problem if a schedule's words name another time zone than the one given."""
    if not (zone_in_words and given_zone) or zone_in_words.lower() == given_zone.lower():
        return None
    reason = f"names the time zone {zone_in_words}, but the timezone is given as {given_zone}"
    return Problem("schedule", reason, "leave one of them out")


def dialect_conflict(dialect: object) -> Problem:
    """Return the problem of a schedule in words that has a dialect other than the default."""
    reason = f"is in words, which cannot be combined with the dialect {dialect}"
    return Problem("schedule", reason, "leave out the dialect, or write an expression")


def _parse_words(text: str, zone: str, now_us: Instant, *, guesses: bool) -> ParsedSchedule:
    from engine.timing.schedule_grammar.parsing import UnclearPhrase
    from engine.timing.schedule_grammar.phrases import parse_schedule_phrase

    try:
        parsed = parse_schedule_phrase(text, zone, now_us, prefers_24_hours=True, guesses=guesses)
    except UnclearPhrase as error:
        hint = f"add one of: {', '.join(error.choices)}" if error.choices else ""
        problem = Problem("schedule", error.question, hint)
    else:
        if parsed.task:
            problem = Problem("schedule", f"{parsed.task!r} is not part of a schedule", _HINT)
        elif parsed.holidays is not None:
            hint = "leave them out, and set the job's calendar"
            problem = Problem("schedule", "holidays need a calendar", hint)
        else:
            return parsed
    raise InvalidDocument([problem])


def on_24_hour_clock(words: str) -> str:
    """Add a zero to the times that `read_schedule` puts on the 24-hour clock.

    This is for text that is sent to the assistant, which would ask about them.

    >>> on_24_hour_clock("daily at 7:30"), on_24_hour_clock("every evening at 7:30")
    ('daily at 07:30', 'every evening at 7:30')
    """
    from engine.timing.schedule_grammar.clock_convention import with_24_hour_clock
    from engine.timing.schedule_grammar.parsing import UnclearPhrase
    from engine.timing.schedule_grammar.scanner import scan
    from engine.timing.schedule_grammar.terms import Time

    try:
        terms = with_24_hour_clock(scan(words))
    except UnclearPhrase:
        return words
    times = [term.clock for term in terms if isinstance(term, Time)]
    if not times or any(clock.is_bare and not clock.half for clock in times):
        return words
    decided = {f"{clock.hour}:{clock.minute:02}" for clock in times if clock.half == "24"}
    return _EARLY_TIME.sub(lambda time: f"0{time[0]}" if time[0] in decided else time[0], words)
