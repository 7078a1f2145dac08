"""Parses past time ranges in English: "last night", "in November", "since Monday at 6pm".

All text is in lower case, and `now` is in the user's time zone. The functions raise `ValueError` or
`OverflowError` for a date or time that does not exist.
"""

from __future__ import annotations

import re
from calendar import monthrange
from collections.abc import Callable
from datetime import UTC, date, datetime, time, timedelta
from typing import Final, NamedTuple

from engine.core.english import MONTHS, WEEKDAYS
from engine.timing.numbers import AMOUNT, NUMBER, parse_number


class Span(NamedTuple):
    """A time range that excludes its end. None leaves a side open."""

    since: datetime | None
    until: datetime | None = None

    def overlaps(self, other: Span) -> bool:
        return not (self._ends_before(other) or other._ends_before(self))

    def _ends_before(self, other: Span) -> bool:
        return bool(self.until and other.since and self.until <= other.since)


PARTS_OF_DAY: Final = {
    "morning": (0, 12),
    "afternoon": (12, 18),
    "evening": (18, 24),
    "night": (18, 6),
}
"""The hours at which each part of the day starts and ends."""
WEEKDAY: Final = f"(?:{'|'.join(WEEKDAYS)})"
TIME: Final = r"(?:\d\d?(?::\d\d)? ?[ap]\.?m\b\.?|\d\d?:\d\d|noon|midday|midnight)"
TO: Final = r"(?: (?:to|until|till|through|thru) | ?[-\u2013] ?)"
MONTH: Final = f"(?:{'|'.join(MONTHS)}|sept|{'|'.join(name[:3] for name in MONTHS)})"
_YEAR: Final = r"(?:19|20)\d\d"
_DAY: Final = r"\d\d?(?:st|nd|rd|th)?"
DAY_OF_MONTH: Final = r"the \d\d?(?:st|nd|rd|th)"
_UNIT: Final = "minute|min|hour|hr|h|day|d|week|fortnight|month|quarter|year"
_MONTHS_IN: Final = {"month": 1, "quarter": 3, "year": 12}
_HOURS_IN: Final = {"m": 1 / 60, "h": 1, "d": 24, "w": 168, "f": 336}
_ORDINALS: Final = ("first", "second", "third", "fourth")

_Reader = Callable[[re.Match[str], datetime], tuple[datetime, datetime | None]]
_READERS: Final[list[tuple[str, _Reader]]] = []


def _period(pattern: str) -> Callable[[_Reader], _Reader]:
    """Register the function that reads a period. Longer forms must be registered first."""

    def register(read: _Reader) -> _Reader:
        _READERS.append((pattern, read))
        return read

    return register


def _midnight(day: datetime, days: int = 0) -> datetime:
    """Return midnight at the start of `day` plus `days`, correct across DST changes."""
    return datetime.combine(day.date() + timedelta(days=days), time(), day.tzinfo)


def _whole_day(day: datetime, days: int = 0) -> tuple[datetime, datetime]:
    return _midnight(day, days), _midnight(day, days + 1)


def add_months[DateT: date](moment: DateT, months: int) -> DateT:
    """Return the same day in another month, or that month's last day if it is shorter."""
    year, month = divmod(moment.year * 12 + moment.month - 1 + months, 12)
    day = min(moment.day, monthrange(year, month + 1)[1])
    return moment.replace(year=year, month=month + 1, day=day)


def _calendar_unit(now: datetime, unit: str, back: int) -> tuple[datetime, datetime]:
    """Return the day, week, month, quarter or year that is `back` before the current one."""
    if unit == "day":
        return _whole_day(now, -back)
    if unit == "week":
        start = _midnight(now, -now.weekday() - 7 * back)
        return start, _midnight(start, 7)
    size = _MONTHS_IN[unit]
    start = add_months(_midnight(now).replace(day=1), -((now.month - 1) % size) - size * back)
    return start, add_months(start, size)


def start_of(moment: datetime, unit: str) -> datetime:
    """Return the start of the hour, day, week, month or year that a moment is in."""
    if unit == "hour":
        return moment.replace(minute=0, second=0, microsecond=0)
    return _calendar_unit(moment, unit, 0)[0]


def previous_period(name: str, now: datetime) -> tuple[datetime, datetime]:
    """Return the start and the end, in UTC, of a period such as `previous-month`."""
    start, end = _calendar_unit(now, name.removeprefix("previous-"), 1)
    return start.astimezone(UTC), end.astimezone(UTC)


def _latest_date(now: datetime, month: int, day: int, year: str | None) -> datetime:
    """Return a date in the given year, or else the latest such date that is not in the future."""
    if year is None or not year.isdigit():
        is_earlier = year == "last year" or (year is None and (month, day) > (now.month, now.day))
        return datetime(now.year - is_earlier, month, day, tzinfo=now.tzinfo)
    return datetime(int(year), month, day, tzinfo=now.tzinfo)


def _month_number(name: str) -> int:
    return [month[:3] for month in MONTHS].index(name[:3]) + 1


def _latest_weekday(now: datetime, name: str) -> datetime:
    return _midnight(now, -((now.weekday() - WEEKDAYS.index(name)) % 7 or 7))


@_period(r"(\d{4}-\d\d-\d\d)")
def _iso_date(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    return _whole_day(datetime.fromisoformat(match[1]).replace(tzinfo=now.tzinfo))


@_period(
    rf"(?:the )?(first|last) (?:({NUMBER}) )?(day|week)s? (?:of|in) "
    rf"({MONTH}(?: {_YEAR})?|(?:this|last) (?:month|year))"
)
def _edge_of_month(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    since, until = _read_period(match[4], now)
    days = int(parse_number(match[2] or "1")) * (7 if match[3] == "week" else 1)
    assert until is not None  # months and years have an end
    if match[1] == "first":
        return since, _midnight(since, days)
    return _midnight(until, -days), until


@_period(rf"(?:the )?({_DAY}) (?:of )?({MONTH})(?:,? ({_YEAR}))?")
@_period(rf"({MONTH}) (?:the )?({_DAY})(?:,? ({_YEAR}))?")
def _date(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    day, month = sorted((match[1], match[2]))  # digits sort before letters
    return _whole_day(_latest_date(now, _month_number(month), int(day.rstrip("stndrh")), match[3]))


@_period(rf"(last |this |the month of )?({MONTH})(?: (?:of )?({_YEAR}|last year|this year))?")
def _named_month(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    month = _month_number(match[2])
    implied = "last year" if match[1] == "last " and month == now.month else None
    start = _latest_date(now, month, 1, match[3] or implied)
    return start, add_months(start, 1)


@_period(rf"(?:q([1-4])|the ({'|'.join(_ORDINALS)}) quarter)(?: (?:of )?({_YEAR}))?")
def _quarter(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    index = int(match[1]) - 1 if match[1] else _ORDINALS.index(match[2])
    start = _latest_date(now, 3 * index + 1, 1, match[3])
    return start, add_months(start, 3)


@_period(rf"({_YEAR})(?:-(\d\d))?")
def _year_or_iso_month(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    start = datetime(int(match[1]), int(match[2] or 1), 1, tzinfo=now.tzinfo)
    return start, add_months(start, 1 if match[2] else 12)


@_period(r"the (\d\d?)(?:st|nd|rd|th)(?! (?:percentile|attempt|try|run|[a-z]+est))")
def _day_of_month(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    day = int(match[1])
    return _whole_day(_calendar_unit(now, "month", int(day > now.day))[0].replace(day=day))


@_period(r"(?:the )?(day|week|month|year) before (?:yesterday|last)")
def _before_last(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    return _calendar_unit(now, match[1], 2)


@_period(rf"({AMOUNT}) (day|week|month|year)s? ago")
def _ago(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    return _calendar_unit(now, match[2], int(parse_number(match[1])))


@_period(rf"(?:the )?(?:last|past|previous) ({NUMBER}|half an?|half) ?({_UNIT})s?")
@_period(rf"(?:the last|(?:the |this )?past|last(?= (?:min|hour|day|fort)))() ({_UNIT})")
def _rolling(match: re.Match[str], now: datetime) -> tuple[datetime, None]:
    count = 0.5 if match[1] == "half" else parse_number(match[1] or "1")
    if match[2] in _MONTHS_IN:
        if count % 1:
            raise ValueError("a fraction of a month has no fixed length")
        return add_months(now, -int(count) * _MONTHS_IN[match[2]]), None
    back = timedelta(hours=count * _HOURS_IN[match[2][0]])
    return (now.astimezone(UTC) - back).astimezone(now.tzinfo), None


@_period(r"(?:the )?(this|current|last|previous) (?:calendar )?(week|month|quarter|year)")
def _this_or_last(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    return _calendar_unit(now, match[2], int(match[1] in ("last", "previous")))


@_period(r"the (?:start|beginning) of (?:the|this) (day|week|month|quarter|year)")
@_period(r"(week|month|quarter|year)[ -]to[ -]date")
def _to_date(match: re.Match[str], now: datetime) -> tuple[datetime, None]:
    return _calendar_unit(now, match[1], 0)[0], None


@_period(r"(?:the last|(?:the |this )?past|the|last|this) weekend")
def _weekend(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    days = (now.weekday() - WEEKDAYS.index("saturday")) % 7
    is_over = days > 1
    start = _midnight(now, -days - (7 if "last" in match[0] and not is_over else 0))
    return start, _midnight(start, 2)


@_period(rf"(?:last )?(last|this|yesterday|{WEEKDAY}) ({'|'.join(PARTS_OF_DAY)})")
@_period(r"(over)(night)")
def _part_of_day(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    day = _midnight(now, -(match[1] != "this"))
    if match[1] in WEEKDAYS:
        day = _latest_weekday(now, match[1])
    start, end = PARTS_OF_DAY[match[2]]
    return day + timedelta(hours=start), day + timedelta(days=end < start, hours=end)


@_period(rf"({WEEKDAY}) (?:of )?(this|last) week")
def _weekday_of_week(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    monday, _ = _calendar_unit(now, "week", int(match[2] == "last"))
    return _whole_day(monday, WEEKDAYS.index(match[1]))


@_period(rf"(?:last |this past )?({WEEKDAY})")
def _weekday(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    return _whole_day(_latest_weekday(now, match[1]))


@_period(r"today|yesterday")
def _today(match: re.Match[str], now: datetime) -> tuple[datetime, datetime]:
    return _whole_day(now, -(match[0] == "yesterday"))


PERIOD: Final = "(?:{})".format(
    "|".join(re.sub(r"\((?!\?)", "(?:", pattern) for pattern, _ in _READERS)
)
"""Pattern for any period. It has no capturing groups."""
MOMENT: Final = rf"(?:{TIME} (?:on )?{PERIOD}|{PERIOD}(?:,? (?:at )?{TIME})?)"
"""Pattern for a period with an optional time of day."""
_SHORT_TIME_AGO: Final = rf"{AMOUNT} ?(?:minute|min|hour|hr|h)s? ago"
START: Final = rf"(?:{_SHORT_TIME_AGO}|{MOMENT}|{TIME})"
"""Pattern for what can follow the word "since"."""
DAYS_OF_MONTH: Final = (
    rf"(?:(?:from|between) )?(?:(?:the )?({_DAY})(?:{TO}| and )(?:the )?({_DAY}) (?:of )?({MONTH})"
    rf"|({MONTH}) ({_DAY})(?:{TO}| and )(?:the )?({_DAY}))(?:,? ({_YEAR}))?"
)
"""Pattern for a range that names its month once, such as "from 1 to 15 January"."""


def _read_period(text: str, now: datetime) -> tuple[datetime, datetime | None]:
    for pattern, read in _READERS:
        if match := re.fullmatch(pattern, text):
            return read(match, now)
    raise ValueError(f"{text} is not a period")


def spelled_dates(text: str) -> tuple[str, ...]:
    """Return each day that a numeric date can mean, in words that `PERIOD` matches.

    >>> spelled_dates("12/10"), spelled_dates("25.12.2026"), spelled_dates("2026/12/10")
    (('10 December', '12 October'), ('25 December 2026',), ('10 December 2026',))
    """
    if match := re.fullmatch(rf"({_YEAR})[-/.](\d\d?)[-/.](\d\d?)", text):
        year, readings = match[1], [(int(match[2]), int(match[3]))]
    elif match := re.fullmatch(rf"(\d\d?)[-/.](\d\d?)(?:[-/.]({_YEAR}|\d\d))?", text):
        year = f"20{match[3]}"[-4:] if match[3] else ""
        readings = [(int(match[1]), int(match[2])), (int(match[2]), int(match[1]))]
    else:
        return ()
    return tuple(
        f"{day} {MONTHS[month - 1].title()} {year}".strip()
        for month, day in dict.fromkeys(readings)
        if 1 <= month <= 12 and 1 <= day <= monthrange(int(year or 2000), month)[1]
    )


def parse_time(text: str) -> time:
    """Return the time of day for a match of `TIME`.

    >>> parse_time("12:30 am"), parse_time("6pm")
    (datetime.time(0, 30), datetime.time(18, 0))
    """
    if not text[0].isdigit():
        return time(0 if text == "midnight" else 12)
    hour, *minute = map(int, re.findall(r"\d+", text))
    if "m" in text:
        if not 1 <= hour <= 12:
            raise ValueError(f"{text} is not a time")
        hour = hour % 12 + 12 * ("p" in text)
    return time(hour, minute[0] if minute else 0)


def parse_moment(text: str, now: datetime) -> tuple[datetime, datetime | None]:
    """Return the start and end of a match of `MOMENT` or `TIME`. They are equal for an instant."""
    clock = re.search(rf",? ?(?:at )?\b({TIME})(?: on)? ?", text)
    if clock is None:
        return _read_period(text, now)
    time_of_day, period = parse_time(clock[1]), text.replace(clock[0], "")
    since, until = _read_period(period, now) if period else (now - timedelta(days=1), now)
    instant = datetime.combine(since.date(), time_of_day, now.tzinfo)
    if instant < since:
        instant += timedelta(days=1)
    if until is None or instant + timedelta(days=1) < until:
        raise ValueError(f"{period} is longer than a day")
    return instant, instant


def parse_start(text: str, now: datetime) -> datetime:
    """Return the time at which a match of `START` begins.

    >>> print(parse_start("an hour ago", datetime(2027, 3, 10, 12, 30, tzinfo=UTC)))
    2027-03-10 11:30:00+00:00
    """
    if re.fullmatch(_SHORT_TIME_AGO, text):
        text = "last " + re.sub(r"^an?", "1", text.removesuffix(" ago"))
    return parse_moment(text, now)[0]


def parse_range(first: str, last: str, now: datetime) -> Span:
    """Return the range from the start of one moment to the end of another."""
    year = re.search(rf" {_YEAR}$", last)
    if year and re.search(MONTH, first) and not re.search(_YEAR, first):
        first += year[0]
    since, _ = parse_moment(first, now)
    if re.fullmatch(DAY_OF_MONTH, last) and re.search(MONTH, first):
        last += f" of {MONTHS[since.month - 1]} {since.year}"
    _, until = parse_moment(last, now)
    if until is not None and until <= since:  # the end is still to come, as in "Monday to Friday"
        if re.fullmatch(WEEKDAY, last):
            _, until = parse_moment(last, since + timedelta(days=7))
        elif re.search(MONTH, last) and (next_year := parse_moment(last, add_months(now, 12))[1]):
            until = next_year if next_year < add_months(since, 6) else until
    return Span(since, until)
