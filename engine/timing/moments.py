"""Parses times as users write them: "02:00", "yesterday 02:00", "25 Nov 14:30", "2 h ago".

Every format in which Chronos displays a time parses back to the same instant, in the time zone in
which it was displayed.
"""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from typing import Final, Literal
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from engine.core.clock import SECOND_US, from_datetime, to_datetime
from engine.core.durations import parse_duration
from engine.core.english import SHORT_WEEKDAYS
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.timing.fields import MONTH_WORDS

Direction = Literal["past", "any", "start", "end"]
"""What a time is for: looking back, looking either way, or the start or the end of a plan."""
HINT: Final = 'such as "02:00", "yesterday 02:00", "2026-12-18 02:00" or "2 h ago"'
FUTURE_HINT: Final = 'such as "06:00", "tomorrow 6am", "Friday 18:00" or "in 2 h"'
_NAMED: Final = {"yesterday": -1, "today": 0, "tomorrow": 1}
_MONTHS: Final = "|".join(MONTH_WORDS)
_UNITS: Final = {"s": 1, "m": 60, "h": 3_600, "d": 86_400, "w": 604_800}
_LATEST_US: Final = from_datetime(datetime(9999, 1, 1, tzinfo=UTC))
_AMOUNT: Final = re.compile(
    r"(?P<count>\d{1,6}) ?(?P<unit>s|seconds?|m|min|minutes?|h|hours?|d|days?|w|weeks?)",
    re.IGNORECASE,
)
_RELATIVE: Final = re.compile(r"^(?P<ahead>in )?(?P<duration>.+?)(?P<past> ago)?$", re.IGNORECASE)
_TIME_FIRST: Final = re.compile(rf"^(\d\d?:\d\d(?::\d\d)?) ({'|'.join(_NAMED)})\b", re.IGNORECASE)
"""Matches the console's "02:00 today", which is read as "today 02:00"."""
_SPOKEN_TIME: Final = re.compile(
    r"\b(?:at )?(?:(?P<word>noon|midnight)"
    r"|(?<!:)(?P<hour>1[0-2]|0?[1-9])(?P<minute>:\d\d)? ?(?P<half>[ap])m)\b",
    re.IGNORECASE,
)
_ABSOLUTE: Final = re.compile(
    rf"""(?: (?P<named>{"|".join(_NAMED)})
           | (?P<iso>\d{{4}}-\d\d-\d\d)
           | (?P<weekday>(?:{"|".join(SHORT_WEEKDAYS)})[a-z]*)?[, ]*
             (?:(?: (?P<day>\d{{1,2}})[ ](?P<month>(?:{_MONTHS})[a-z]*)
                  | (?P<month_first>(?:{_MONTHS})[a-z]*)[ ](?P<day_after>\d{{1,2}})(?!:))
                (?:,?[ ](?P<year>\d{{4}}))?)?
         )
         (?:(?:^|,?[ ]|(?<=\d)T)(?P<hour>\d{{1,2}}):(?P<rest>\d\d(?::\d\d(?:\.\d{{1,6}})?)?))?
         (?:[ ](?P<zone>[A-Z]+/[\w/+-]+|[A-Z]{{2,5}}|[+-]\d\d(?:\d\d)?))?""",
    re.IGNORECASE | re.VERBOSE,
)


def parse_moment(
    text: str,
    zone: str | None,
    now_us: Instant,
    field: str = "moment",
    *,
    looks_ahead: bool = False,
) -> Instant:
    """Parse a human-written time into an instant.

    A time without a date means today. A weekday, or a date without a year, means the most recent
    such day. A date without a time means midnight. In the hour that repeats when daylight saving
    time ends, the first occurrence is used unless the text names the other, as in "02:30 CET".

    >>> from engine.core.clock import rfc3339
    >>> now = 1_795_617_000_000_000  # 2026-11-25T14:30:00Z
    >>> rfc3339(parse_moment("yesterday 02:00", "Europe/Berlin", now))
    '2026-11-24T01:00:00Z'
    >>> [rfc3339(parse_moment(day, "UTC", now, looks_ahead=True)) for day in ("Monday", "4 Jan")]
    ['2026-11-30T00:00:00Z', '2027-01-04T00:00:00Z']

    Args:
        text: the user's input.
        zone: the IANA name of the time zone to use if the text has none. None means the machine's
            zone.
        now_us: the current time, in microseconds UTC.
        field: the field name to report in an error.
        looks_ahead: whether a weekday, or a date without a year, means the next such day.

    Raises:
        InvalidDocument: the text is not a valid time.
    """
    normalized = with_digits(text)
    try:
        tz = ZoneInfo(zone) if zone else None
        return from_datetime(
            _parse_rfc3339(normalized)
            or _parse_relative(normalized, now_us)
            or _parse_absolute(normalized, tz, now_us, looks_ahead=looks_ahead)
        )
    except _Contradiction as error:
        reason = str(error)
    except ValueError, OverflowError, ZoneInfoNotFoundError:
        reason = f"{text[:60]!r} is not a time"
    raise InvalidDocument([Problem(field, reason, HINT)])


def parse_time(
    text: str,
    zone: str | None,
    now_us: Instant,
    field: str = "time",
    *,
    direction: Direction = "past",
) -> Instant:
    """Parse a time whose purpose is known, so that a bare duration such as "1d" is one too.

    A duration counts from now on, except for the past. For a start or an end, a weekday or a date
    without a year is the next such day. A start may be earlier today, whereas an end is still to
    come.

    >>> from engine.core.clock import rfc3339
    >>> now = 1_795_617_000_000_000  # 2026-11-25T14:30:00Z
    >>> [rfc3339(parse_time(text, "UTC", now, direction="end")) for text in ("1d", "06:00")]
    ['2026-11-26T14:30:00Z', '2026-11-26T06:00:00Z']

    Raises:
        InvalidDocument: the text is not a valid time.
    """
    text = with_digits(text)
    if _may_mean_months(text):
        reason = f"{text!r} may mean minutes or months"
        raise InvalidDocument([Problem(field, reason, 'such as "1m" or "30d"')])
    if (duration_us := _duration_us(text)) is not None:
        at_us = now_us - duration_us if direction == "past" else now_us + duration_us
        return min(max(at_us, 0), _LATEST_US)
    latest_us = parse_moment(text, zone, now_us, field)
    if direction in ("past", "any"):
        return latest_us
    earliest_us = parse_moment("today", zone, now_us) if direction == "start" else now_us
    if latest_us >= earliest_us:
        return latest_us
    upcoming = f"tomorrow {text}" if is_time_of_day(text) else text
    return parse_moment(upcoming, zone, now_us, field, looks_ahead=True)


def parse_end(
    text: str, zone: str | None, now_us: Instant, start_us: Instant, *, direction: Direction
) -> Instant:
    """Parse the end of a period, which may turn out not to be after its start.

    If the latest such time is not after the start, a time of day or a weekday is the first one
    that is. A duration counts from the start, except for the past.

    Raises:
        InvalidDocument: the text is not a valid time.
    """
    if direction != "past" and parse_length(text) is not None:
        return parse_time(text, zone, start_us, direction="end")
    latest_us = parse_time(text, zone, now_us)
    if latest_us > start_us:
        return latest_us
    if is_time_of_day(text) or _is_weekday(text):
        return parse_time(text, zone, start_us + 1, direction="end")
    return parse_time(text, zone, now_us, direction=direction)


def parse_length(text: str) -> int | None:
    """Parse a duration such as "1h30m", "1w" or "2 hours" into microseconds, or return None."""
    text = " ".join(text.split())
    return None if _may_mean_months(text) else _duration_us(text)


def _may_mean_months(text: str) -> bool:
    match = _AMOUNT.fullmatch(text)
    return match is not None and match["unit"] == "M"


def with_digits(text: str) -> str:
    """Return a time in its standard spelling, with the time of day last and in digits.

    >>> with_digits("6pm tomorrow"), with_digits("Friday at noon")
    ('tomorrow 18:00', 'Friday 12:00')
    """
    text = " ".join(text.split())
    standard = _TIME_FIRST.sub(r"\2 \1", _SPOKEN_TIME.sub(_in_digits, text))
    return standard if _ABSOLUTE.fullmatch(standard) else text


def _in_digits(match: re.Match[str]) -> str:
    if match["word"]:
        return "12:00" if match["word"].lower() == "noon" else "00:00"
    hour = int(match["hour"]) % 12 + (12 if match["half"].lower() == "p" else 0)
    return f"{hour:02}{match['minute'] or ':00'}"


def is_time_of_day(text: str) -> bool:
    """Return whether a text is a time without a day, such as "06:00" or "6am UTC"."""
    match = _ABSOLUTE.fullmatch(with_digits(text))
    return match is not None and match.start("hour") == 0


def depends_on_zone(text: str) -> bool:
    """Return whether a text has a time of day, but no time zone."""
    match = _ABSOLUTE.fullmatch(with_digits(text))
    return bool(match and match["hour"] and not match["zone"])


def _is_weekday(text: str) -> bool:
    match = _ABSOLUTE.fullmatch(with_digits(text))
    return bool(match and match["weekday"] and not (match["day"] or match["day_after"]))


def is_relative(text: str) -> bool:
    """Return whether a text counts from now, as "1d" and "2 h ago" do."""
    text = " ".join(text.split())
    return _duration_us(_RELATIVE.sub(r"\g<duration>", text)) is not None


def zone_abbreviation(text: str) -> str:
    """Return the abbreviation with which a time ends, such as CET, or ""."""
    match = _ABSOLUTE.fullmatch(" ".join(text.split()))
    return match["zone"] if match and match["hour"] and (match["zone"] or "").isalpha() else ""


def _duration_us(text: str) -> int | None:
    """Parse a duration such as "1h30m" or "2 weeks", or return None."""
    if match := _AMOUNT.fullmatch(text):
        return int(match["count"]) * _UNITS[match["unit"][0].lower()] * SECOND_US
    with suppress(InvalidDocument):
        return parse_duration(text)
    return None


def is_day(text: str) -> bool:
    """Return whether a text names a day, without a time or a time zone.

    >>> is_day("2026-11-30"), is_day("yesterday"), is_day("30 Nov 00:00"), is_day("now")
    (True, True, False, False)
    """
    match = _ABSOLUTE.fullmatch(" ".join(text.split()))
    return bool(match and match[0] and not (match["hour"] or match["zone"]))


class _Contradiction(ValueError):
    """Raised when the parts of a written time contradict each other."""


def _parse_rfc3339(text: str) -> datetime | None:
    """Parse an RFC 3339 time with a UTC offset, or return None."""
    try:
        moment = datetime.fromisoformat(text)
    except ValueError:
        return None
    return moment if moment.tzinfo else None


def _parse_relative(text: str, now_us: Instant) -> datetime | None:
    """Parse a time relative to now, such as "2 h ago" or "in 5 min", or return None."""
    now = to_datetime(now_us)
    if text.lower() == "now":
        return now
    match = _RELATIVE.fullmatch(text)
    if match is None or bool(match["ahead"]) == bool(match["past"]):
        return None
    if (duration_us := _duration_us(match["duration"])) is None:
        return None
    span = timedelta(microseconds=duration_us)
    return now + span if match["ahead"] else now - span


def _parse_absolute(
    text: str, tz: tzinfo | None, now_us: Instant, *, looks_ahead: bool
) -> datetime:
    """Parse a day, a time or both, with an optional time zone."""
    match = _ABSOLUTE.fullmatch(text)
    if match is None or not text:
        return _parse_phrase(text.lower(), to_datetime(now_us).astimezone(tz))
    name = match["zone"] or ""
    if "/" in name or name.upper() in ("UTC", "GMT"):
        tz, name = ZoneInfo(name), ""
    day = _day(match, to_datetime(now_us).astimezone(tz).date(), looks_ahead=looks_ahead)
    time_of_day = (
        time.fromisoformat(f"{match['hour']:0>2}:{match['rest']}") if match["hour"] else time()
    )
    # Only the zone's abbreviation distinguishes the two occurrences of a repeated hour.
    for fold in (0, 1):
        local = datetime.combine(day, time_of_day).replace(tzinfo=tz, fold=fold).astimezone(tz)
        if not name or f"{local:%Z}".upper() == name.upper():
            return local.astimezone(UTC)
    raise _Contradiction(f"{name} is not the time zone's abbreviation at that time")


def _parse_phrase(text: str, now: datetime) -> datetime:
    """Return the start of a period such as "last week", as search and questions read it."""
    from engine.timing.time_ranges import parse_start  # slow to import

    return parse_start(text, now)


def _day(match: re.Match[str], today: date, *, looks_ahead: bool) -> date:
    if match["named"]:
        return today + timedelta(days=_NAMED[match["named"].lower()])
    if match["iso"]:
        return date.fromisoformat(match["iso"])
    weekday = SHORT_WEEKDAYS.index(match["weekday"][:3].lower()) if match["weekday"] else None
    number, month = match["day"] or match["day_after"], match["month"] or match["month_first"]
    if number is None:
        if weekday is None:
            return today
        latest = today - timedelta((today.weekday() - weekday) % 7)
        return latest + timedelta(weeks=1) if looks_ahead else latest
    month_number = MONTH_WORDS.index(month[:3].lower()) + 1
    day = date(int(match["year"] or today.year), month_number, int(number))
    has_year = match["year"] or weekday == day.weekday()  # the weekday rules out adjacent years
    if looks_ahead and day < today and not has_year:
        day = day.replace(year=day.year + 1)
    elif not looks_ahead and day > today and not has_year:
        day = day.replace(year=day.year - 1)
    if weekday not in (None, day.weekday()):
        raise _Contradiction(f"the weekday does not match the date: {day} is a {day:%A}")
    return day
