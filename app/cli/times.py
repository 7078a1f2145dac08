"""Reads and formats times on the command line, in the machine's time zone.

Every parameter that takes a time is declared with one of the constants at the end, as in
`typer.Option("--since", help="...", **PAST_TIME)`. All of them accept the same spellings.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from datetime import date, datetime, tzinfo
from typing import Any, Final, Literal, NamedTuple

import typer

from engine.core.errors import InvalidDocument

Direction = Literal["past", "any", "start", "end"]
"""A copy of the type in `engine.timing.moments`, which is slow to import."""
_RFC_3339: Final = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)")
_TIME_IN_SENTENCE: Final = re.compile(rf"(?<![^\s(])(?<!@at ){_RFC_3339.pattern}(?![\w/])")
_TIME_OF_DAY: Final = re.compile(r"\d\d?:\d\d(?::\d\d)?")


class TypedTime(NamedTuple):
    """A time as the user wrote it, and what its parameter is for."""

    text: str
    direction: Direction
    is_history: bool
    """Whether a period that starts in the future can hold nothing."""


def typed_times(context: Any) -> dict[str, TypedTime]:
    """Return the times that a command was given, by the names of their parameters."""
    times: dict[str, TypedTime] = context.meta.setdefault("typed_times", {})
    return times


def format_time(moment: datetime, zone: tzinfo | None = None) -> str:
    """Format a time for people, in the machine's zone by default. It is valid as input."""
    local = moment.astimezone(zone)
    name = local.tzname() or ""
    return f"{local:%Y-%m-%d %H:%M:%S} {name if name.isalpha() else local.strftime('%z')}"


def local_time(text: str | None) -> str:
    """Format an RFC 3339 time for people. Any other text is returned as it is."""
    if text is None:
        return "-"
    try:
        return format_time(datetime.fromisoformat(text)) if _RFC_3339.fullmatch(text) else text
    except ValueError, OverflowError:
        return text


def with_local_times(sentence: str) -> str:
    """Format the times in a sentence that a node wrote. Do not use it for a job's own output."""
    return _TIME_IN_SENTENCE.sub(lambda time: local_time(time[0]), sentence)


def as_rfc3339(text: str, day_zone: str | None = None, direction: Direction = "past") -> str:
    """Convert a time as users write it to RFC 3339. An empty string stays empty.

    A day without a time starts in `day_zone`, if that is given.

    Raises:
        InvalidDocument: the text is not a valid time.
    """
    if not text.strip():
        return ""
    # Slow to import, and most commands are given no time.
    from engine.core.clock import SystemClock, rfc3339
    from engine.timing.moments import is_day, parse_time
    from engine.timing.zones import find_zone

    zone = find_zone(day_zone).name if day_zone and is_day(text) else None
    return rfc3339(parse_time(text, zone, SystemClock().now_us(), direction=direction)) or ""


def _as_typed(text: str) -> str:
    as_rfc3339(text)
    return text


def _as_date(text: str) -> str:
    with suppress(ValueError):
        return date.fromisoformat(text).isoformat()
    time = as_rfc3339(text)
    return time and datetime.fromisoformat(time).astimezone().date().isoformat()


def _as_work_time(text: str) -> str:
    """Leave a time to the node, which knows the job's zone, unless it names this machine's zone."""
    from engine.timing.moments import with_digits, zone_abbreviation

    text = with_digits(text)
    if not zone_abbreviation(text):
        return _as_typed(text)
    try:
        return as_rfc3339(text)
    except InvalidDocument:  # it may be the abbreviation of the job's zone
        return text


def _as_work_date(text: str) -> str:
    from engine.timing.moments import is_relative

    return _as_date(text) if is_relative(text) else _as_work_time(text)


def _as_deadline(text: str) -> str:
    from engine.timing.moments import with_digits

    text = with_digits(text)
    return text if _TIME_OF_DAY.fullmatch(text) else as_rfc3339(text, direction="end")


def _as_time_of_day(text: str) -> str:
    if not text or _TIME_OF_DAY.fullmatch(text):
        return text
    return f"{datetime.fromisoformat(as_rfc3339(text, direction='end')).astimezone():%H:%M}"


def _as_duration(text: str) -> str:
    """Convert a duration such as "1w" to the form that a node reads. It reports what is invalid."""
    from engine.core.durations import format_duration, parse_duration
    from engine.timing.moments import parse_length

    with suppress(InvalidDocument):
        parse_duration(text)
        return text
    length_us = parse_length(text)
    return text if length_us is None else format_duration(length_us)


def _declaration(
    convert: Callable[[str], str], metavar: str = "TIME", *, looks_ahead: bool = False
) -> dict[str, Any]:
    def parse(text: str) -> str:
        try:
            return text and convert(text)
        except InvalidDocument as error:
            from engine.timing.moments import FUTURE_HINT, HINT

            problem = error.problems[0]
            hint = FUTURE_HINT if looks_ahead and problem.hint == HINT else problem.hint
            raise typer.BadParameter(f"{problem.reason}; write one {hint}") from None

    return {"parser": parse, "metavar": metavar}


def _instant_declaration(direction: Direction, *, may_be_ahead: bool = False) -> dict[str, Any]:
    """Declare a time that is converted to RFC 3339, and whose text `with_period` can read again."""
    parse = _declaration(
        lambda text: as_rfc3339(text, direction=direction), looks_ahead=direction != "past"
    )["parser"]

    is_history = direction == "past" and not may_be_ahead

    def read(context: typer.Context, parameter: typer.CallbackParam, text: str | None) -> Any:
        if text and text.strip():
            typed_times(context)[parameter.name or ""] = TypedTime(text, direction, is_history)
        return text and parse(text)

    return {"callback": read, "metavar": "TIME"}


PAST_TIME: Final = _instant_declaration("past")
"""`1d` is a day ago, and `Monday` the latest one. The command receives RFC 3339."""
ANY_TIME: Final = _instant_declaration("any")
"""For a preview of any day: `1d` is in a day, `Monday` is the latest one, and `06:00` is today."""
WINDOW_START: Final = _instant_declaration("past", may_be_ahead=True)
"""Like `PAST_TIME`, for a period that may also start in the future."""
FUTURE_TIME: Final = _instant_declaration("end")
"""`1d` is in a day, and `Monday` and `06:00` are the next ones."""
DURATION: Final = _declaration(_as_duration, "DURATION")
"""A length of time, in any of the spellings that a time accepts."""
TIME_AS_TYPED: Final = _declaration(_as_typed)
"""Like `PAST_TIME`, for a command that calls `as_rfc3339` with a zone of its own."""
WORK_TIME: Final = _declaration(_as_work_time)
"""Like `PAST_TIME`, but the node reads it in each job's zone, and a date is that of the work."""
WORK_DATE: Final = _declaration(_as_work_date, "DATE")
"""Like `WORK_TIME`, but `1d` is the whole of yesterday."""
DATE: Final = _declaration(_as_date, "DATE")
"""The date of a `PAST_TIME`, as YYYY-MM-DD."""
DEADLINE: Final = _declaration(_as_deadline, looks_ahead=True)
"""Like `FUTURE_TIME`, but the node reads a time of day in the job's zone."""
TIME_OF_DAY: Final = _declaration(_as_time_of_day, looks_ahead=True)
"""The hour and minute of a `FUTURE_TIME`."""
