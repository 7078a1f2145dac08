"""Parses times, durations and numbers in the formats that files use, without any I/O.

An ambiguous value, such as 03/04/2026 or 1,234, is rejected with both readings, unless the user or
the rest of the file settles which one applies. Values that a spreadsheet has rounded are rejected
too.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from decimal import Decimal
from typing import Any, Final, Literal
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.core.numbers import AmbiguousNumber, Separator, plain_number

Order = Literal["", "dmy", "mdy"]
Sign = Separator


class Unreadable(ValueError):
    """Raised when a value cannot be parsed as the expected type. Has a reason and a hint."""

    def __init__(self, reason: str, hint: str = ""):
        self.hint = hint
        super().__init__(reason)


@dataclass(frozen=True, slots=True)
class Spelling:
    """Options for parsing ambiguous times and numbers.

    Attributes:
        zone: the time zone of timestamps that do not include one.
        dates: the order of day and month in dates such as 03/04/2026; "" if unknown.
        decimal: the decimal separator; "" if unknown.
        commas: whether the file probably uses decimal commas, because its delimiter is ";".
    """

    zone: ZoneInfo = field(default_factory=lambda: ZoneInfo("UTC"))
    dates: Order = ""
    decimal: Sign = ""
    commas: bool = False


_MONTHS: Final = (
    "jan",
    "feb",
    "mar",
    "apr",
    "may",
    "jun",
    "jul",
    "aug",
    "sep",
    "oct",
    "nov",
    "dec",
)
_MONTH: Final = rf"(?P<month>{'|'.join(_MONTHS)})[a-z]*\.?"
_CLOCK: Final = r"""(?P<hour>\d{1,2})[:.h](?P<minute>\d\d)(?:[:.](?P<second>\d\d)
    (?:[.,:](?P<fraction>\d{1,9}))?)?(?:\s*(?P<half>[ap])\.?m\.?)?"""
_ZONE: Final = r"(?P<zone>Z|[+-]\d\d(?::?\d\d)?|[A-Za-z]+/[\w/+-]+|[A-Z]{2,5})"
_DAYS: Final = (
    r"(?P<year>\d{4})[-/.](?P<number>\d{1,2})[-/.](?P<day>\d{1,2})",
    r"(?P<first>\d{1,2})(?P<sign>[-/.])(?P<second_>\d{1,2})(?P=sign)(?P<year>\d{4}|\d\d)",
    rf"(?P<day>\d{{1,2}})(?:st|nd|rd|th)?[-/.\s]*{_MONTH}[-/,\s]*(?P<year>\d{{4}}|\d\d)",
    rf"{_MONTH}\s*(?P<day>\d{{1,2}})(?:st|nd|rd|th)?,?\s+(?P<year>\d{{4}})",
)
_SHAPES: Final = tuple(
    re.compile(rf"{day}(?:(?:[T\s,:]|\sat\s)\s*{_CLOCK})?(?:\s*{_ZONE})?", re.I | re.X)
    for day in _DAYS
)
_CTIME: Final = re.compile(
    rf"{_MONTH}\s+(?P<day>\d{{1,2}})\s+{_CLOCK}(?:\s+{_ZONE})?\s+(?P<year>\d{{4}})", re.I | re.X
)
_TIME_OF_DAY: Final = re.compile(rf"(?=\d\d?:){_CLOCK}(?:\s*{_ZONE})?", re.I | re.X)
_WEEKDAY: Final = re.compile(r"(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*[.,]?\s+", re.I)
_SECOND_ZONE: Final = re.compile(r"\s*[\[(][^])]*[])]\Z|(?<=[+-]\d{4})\s+[A-Z]{2,5}\Z")
_CUT: Final = re.compile(r"[0-5]\d:[0-5]\d[.,]\d")
_TWO_WAYS: Final = re.compile(r"(\d{1,2})([/-])(\d{1,2})\2(?:\d{4}|\d\d)(?!\d)")

_NUMBER: Final = re.compile(r"([+-]?)([0-9]{1,400}(?:\.[0-9]+)?)(?:[eE]([+-]?[0-9]{1,3}))?")
"""A number. Its size is limited so that arithmetic with it is fast and cannot overflow."""
_COMPACT: Final = re.compile(
    r"(?P<year>(?:19|20)\d\d)(?P<month>0[1-9]|1[0-2])(?P<day>0[1-9]|[12]\d|3[01])"
    r"(?:(?P<hour>[01]\d|2[0-3])(?P<minute>[0-5]\d)(?P<second>[0-5]\d)?(?P<fraction>\d{3})?)?"
)
_EPOCH_FROM: Final = 10**8  # 1973: a smaller number is not a plausible timestamp
_EPOCHS: Final = (
    (10**11, Decimal(1_000_000), "s"),
    (10**14, Decimal(1_000), "ms"),
    (10**17, Decimal(1), "us"),
    (10**20, Decimal("0.001"), "ns"),
)
_SHEET_DAYS: Final = (20_000, 80_000)  # spreadsheet serial dates from 1954 to 2119
_SECOND_DIGITS: Final = 10
_TIME_HINT: Final = "use a time such as 2026-11-03T02:00:00Z, or seconds or milliseconds since 1970"
_DATES_HINT: Final = "specify the order of day and month with --dates dmy or mdy"
_DECIMAL_HINT: Final = "specify the decimal separator with --decimal . or ,"

_LENGTH: Final = re.compile(
    r"""[+]?(?:(?P<days>\d+)(?:\s*days?,?\s*|[-\s]))?
        (?P<hours>\d{1,4}):(?P<minutes>[0-5]\d):(?P<seconds>[0-5]\d)(?:[.,](?P<fraction>\d{1,9}))?""",
    re.I | re.X,
)
_TWO_PARTS: Final = re.compile(r"(\d{1,6}):([0-5]\d(?:[.,]\d{1,9})?)")
_PADDED: Final = re.compile(r"(?!0+:00)\d{1,6}:[0-5]\d:00")
"""Minutes and seconds that a spreadsheet may have taken for hours and minutes."""
_ISO_LENGTH: Final = re.compile(
    r"P(?:(?P<days>\d+)D)?(?:T(?:(?P<hours>\d+)H)?(?:(?P<minutes>\d+)M)?(?:(?P<seconds>\d+(?:\.\d+)?)S)?)?"
)
_LONG_UNITS: Final = re.compile(
    r"(?P<unit>ms|millis|milliseconds?|sec|secs|seconds?|min|mins|minutes?|hr|hrs|hours?|days?)\b",
    re.I,
)


# ---- times --------------------------------------------------------------------------------------


def moment(value: Any, how: Spelling) -> datetime:
    """Parse a value as a timestamp, and return it in UTC.

    >>> at = moment("3 Nov 2026 2:00 PM", Spelling())
    >>> at == moment("20261103140000", Spelling()) == moment("03.11.2026 14:00", Spelling())
    True

    Raises:
        Unreadable: the value is not a time, or is ambiguous.
    """
    return in_utc(written_time(value, how), how.zone)


def written_time(value: Any, how: Spelling) -> datetime:
    """Parse a value as a timestamp, which has a time zone only if the value specifies one.

    Raises:
        Unreadable: the value is not a time, or is ambiguous.
    """
    if isinstance(value, datetime):  # includes pandas timestamps; drops nanoseconds
        return datetime.combine(value.date(), value.time(), value.tzinfo)
    if isinstance(value, date):
        return datetime.combine(value, time())
    if (digits := _digits(value)) is not None:
        return digits
    if (number := _epoch_number(value, how)) is not None:
        return _since_epoch(number, value)
    return _written(str(value).strip(), how)


def date_of(value: Any, how: Spelling) -> date:
    """Parse a date. Spreadsheets and databases may write it as a timestamp at midnight.

    Raises:
        Unreadable: the value is not a date, or is ambiguous.
    """
    written = written_time(value, how)
    if written.time() != time():
        raise Unreadable(f"{shown(value)} is not a date without a time", "such as 2026-11-03")
    return written.date()


def is_time_of_day(value: Any) -> bool:
    """Return whether a value is a time without a date.

    >>> is_time_of_day("2:00 PM"), is_time_of_day("2026-11-03 14:00"), is_time_of_day("03.11.26")
    (True, False, False)
    """
    return _TIME_OF_DAY.fullmatch(str(value).strip()) is not None


def in_utc(written: datetime, zone: tzinfo) -> datetime:
    """Convert a time to UTC, interpreting it in `zone` if it has no time zone.

    Raises:
        Unreadable: the time does not exist in the zone, or is out of range.
    """
    try:
        if written.tzinfo is not None:
            return written.astimezone(UTC)
        instant = written.replace(tzinfo=zone).astimezone(UTC)
        exists = instant.astimezone(zone).replace(tzinfo=None) == written
    except OverflowError:
        raise Unreadable(
            f"the time {shown(written)} is outside the supported range of dates"
        ) from None
    if not exists:  # the hour that is skipped when daylight saving time starts
        raise Unreadable(
            f"the local time {written.isoformat(' ')} did not exist in {zone}, "
            "because the clocks were set forward"
        )
    return instant


def _digits(value: Any) -> datetime | None:
    """Parse a date without separators, such as 20261103, or return None.

    Such a value cannot be a Unix timestamp, because it would be far from the present.
    """
    if isinstance(value, bool) or not isinstance(value, int | str):
        return None
    match = _COMPACT.fullmatch(str(value))
    if match is None or len(str(value)) == 10:
        return None
    try:
        return _made(match, int(match["month"]), int(match["year"]))
    except ValueError:
        return None


def _epoch_number(value: Any, how: Spelling) -> Decimal | None:
    match = _NUMBER.fullmatch(value.strip()) if isinstance(value, str) else None
    if match and match[3] and len(match[2].replace(".", "").strip("0")) < _SECOND_DIGITS:
        hint = "format the column as whole numbers in the spreadsheet, and save it again"
        raise Unreadable(f"{shown(value)} was rounded by a spreadsheet", hint)
    number = number_of(value, how)
    if number is not None and _SHEET_DAYS[0] <= number < _SHEET_DAYS[1]:
        # is naive
        day = datetime(1899, 12, 30) + timedelta(seconds=round(number * 86_400))  # noqa: DTZ001
        reason = f"{shown(value)} may be a spreadsheet's serial date for {day:%Y-%m-%d %H:%M}"
        raise Unreadable(reason, "format the column as dates in the spreadsheet, and save it again")
    return number


def _since_epoch(number: Decimal, value: Any) -> datetime:
    for limit, unit_us, _ in _EPOCHS:
        if _EPOCH_FROM <= number < limit:
            return datetime(1970, 1, 1, tzinfo=UTC) + timedelta(microseconds=int(number * unit_us))
    raise Unreadable(
        f"{shown(value)} is not a plausible Unix timestamp (time since 1970)", _TIME_HINT
    )


def epoch_unit(value: Any) -> str:
    """Return a Unix timestamp's unit (s, ms, us or ns), or "" for any other value."""
    try:
        number = number_of(value, Spelling()) if _digits(value) is None else None
    except Unreadable:
        return ""
    if number is None or number < _EPOCH_FROM:
        return ""
    return next((unit for limit, _, unit in _EPOCHS if number < limit), "")


def _written(text: str, how: Spelling) -> datetime:
    """Parse a date, with an optional time and time zone, in one of the common formats."""
    try:
        return datetime.fromisoformat(text)
    except ValueError:
        bare = _WEEKDAY.sub("", _SECOND_ZONE.sub("", text), count=1)
    match = next((candidate for shape in _SHAPES if (candidate := shape.fullmatch(bare))), None)
    match = match or _CTIME.fullmatch(bare)
    if match is None:
        if _CUT.fullmatch(text):
            reason = (
                f"{shown(text)} looks like a time that a spreadsheet cut to minutes, seconds "
                "and tenths"
            )
            raise Unreadable(
                reason, "format the column as date and time in the spreadsheet, and save it again"
            )
        raise Unreadable(f"{shown(text)} is not a time", _TIME_HINT)
    parts = match.groupdict()
    # A date such as 03/04/2027 does not say whether the day or the month comes first.
    if parts.get("sign"):
        day, month = _ordered(int(parts["first"]), int(parts["second_"]), parts["sign"], text, how)
    else:
        day = int(parts["day"])
        name = parts.get("month")
        month = _MONTHS.index(name[:3].casefold()) + 1 if name else int(parts["number"])
    year = int(parts["year"]) + (2000 if len(parts["year"]) == 2 else 0)
    try:
        written = _made(match, month, year, day)
    except (ValueError, OverflowError) as error:
        raise Unreadable(f"{shown(text)} is not a time: {error}", _TIME_HINT) from None
    return _zoned(written, parts["zone"], how.zone) if parts["zone"] else written


def _made(found: re.Match[str], month: int, year: int, day: int | None = None) -> datetime:
    """Build a datetime from the named groups of a regular expression match.

    Raises:
        ValueError: the date or time does not exist.
        OverflowError: the time is the end of the last supported day.
    """
    parts = found.groupdict()
    hour = int(parts["hour"] or 0)
    if parts.get("half"):
        if not 1 <= hour <= 12:
            raise ValueError("the hour must be from 1 to 12 in a time with AM or PM")
        hour = hour % 12 + (12 if parts["half"].lower() == "p" else 0)
    fraction = int((parts["fraction"] or "0").ljust(6, "0")[:6])
    minute, second = int(parts["minute"] or 0), int(parts["second"] or 0)
    day = int(parts["day"]) if day is None else day
    if (hour, minute, second, fraction) == (24, 0, 0, 0):  # the end of the day
        return datetime(year, month, day) + timedelta(days=1)  # noqa: DTZ001
    return datetime(year, month, day, hour, minute, second, fraction)  # noqa: DTZ001


def _ordered(first: int, second: int, sign: str, text: str, how: Spelling) -> tuple[int, int]:
    """Decide which of a date's two numbers is the day, and return (day, month)."""
    if sign == "." or how.dates == "dmy" or (not how.dates and first > 12):
        return first, second
    if how.dates == "mdy" or second > 12 or first == second:
        return second, first
    names = [_MONTHS[month - 1].title() for month in (second, first)]
    reason = f"{shown(text)} may be {first} {names[0]} or {second} {names[1]}"
    raise Unreadable(reason, _DATES_HINT)


def _zoned(written: datetime, name: str, here: ZoneInfo) -> datetime:
    if name.upper() in ("Z", "UTC", "GMT"):
        return written.replace(tzinfo=UTC)
    if name[0] in "+-":
        digits = name[1:].replace(":", "").ljust(4, "0")
        away = timedelta(hours=int(digits[:2]), minutes=int(digits[2:]))
        if away >= timedelta(days=1):
            raise Unreadable(f"{name} is not a valid offset from UTC", "such as +01:00")
        return written.replace(tzinfo=timezone(-away if name[0] == "-" else away))
    if "/" in name:
        try:
            return written.replace(tzinfo=ZoneInfo(name))
        except ZoneInfoNotFoundError, ValueError, OSError:
            raise Unreadable(f"{name} is not a known time zone", "such as Europe/Paris") from None
    for fold in (0, 1):  # only the abbreviation identifies the repeated hour in autumn
        local = written.replace(tzinfo=here, fold=fold)
        if local.tzname() == name.upper():
            return local
    reason = f"the time zone abbreviation {name} does not apply in {here.key}, and may be ambiguous"
    raise Unreadable(reason, "specify the time zone, for example with --timezone Europe/Paris")


def order_of(text: Any) -> Order | None:
    """Return the day/month order that a date proves; "" if ambiguous, None if not a date.

    >>> order_of("13/04/2026 02:00"), order_of("04/13/26"), order_of("03/04/2026"), order_of("x")
    ('dmy', 'mdy', '', None)
    """
    match = _TWO_WAYS.match(text.strip()) if isinstance(text, str) else None
    if match is None:
        return None
    return "dmy" if int(match[1]) > 12 else "mdy" if int(match[3]) > 12 else ""


# ---- durations and numbers ----------------------------------------------------------------------


def length(value: Any, unit_us: int | Decimal, how: Spelling) -> timedelta:
    """Parse a duration: a number in the given unit, or text that includes its own unit.

    Raises:
        Unreadable: the value is not a duration, or is ambiguous.
    """
    if isinstance(value, timedelta):  # a pandas duration has a smaller range in arithmetic
        return _not_negative(timedelta(value.days, value.seconds, value.microseconds))
    try:
        number = number_of(value, how)
        if number is not None:
            return _not_negative(timedelta(microseconds=float(number * unit_us)))
        text = str(value).strip()
        match = _LENGTH.fullmatch(text) or (_ISO_LENGTH.fullmatch(text) if text[1:] else None)
        if match:
            parts = {
                name: float(part or 0)
                for name, part in match.groupdict().items()
                if name != "fraction"
            }
            fraction = (match.groupdict().get("fraction") or "0").ljust(6, "0")[:6]
            return timedelta(microseconds=int(fraction), **parts)
        text = _LONG_UNITS.sub(lambda unit: _short(unit[0].lower()), text)
        return timedelta(microseconds=parse_duration(re.sub(r"[\s,]+|and", "", text)))
    except Unreadable:
        raise
    except InvalidDocument, OverflowError, ValueError:
        if re.fullmatch(r"\s*\d+:[0-5]\d\s*", str(value)):
            reason = f"{shown(value)} may be hours and minutes, or minutes and seconds"
            raise Unreadable(reason, "write hours, minutes and seconds, such as 00:05:30") from None
        hint = "use a number, or text such as 1m30s or 00:01:30"
        raise Unreadable(f"{shown(value)} is not a duration", hint) from None


def clock_length(value: Any, form: str, how: Spelling) -> timedelta:
    """Parse a duration that is known to be in the format "hh:mm", "mm:ss" or "hh:mm:ss".

    Raises:
        Unreadable: the value is not a duration, is ambiguous, or is a number without a unit.
    """
    if form == "mm:ss" and isinstance(value, str) and _PADDED.fullmatch(value.strip()):
        raise Unreadable(
            f"{shown(value)} is not in the format mm:ss, and a spreadsheet may have added the :00",
            "remove the :00, or map the column to duration_s to read hours, minutes and seconds",
        )
    if form != "hh:mm:ss" and (match := _TWO_PARTS.fullmatch(str(value).strip())):
        seconds = 60 * int(match[1]) + float(match[2].replace(",", "."))
        return timedelta(seconds=seconds * (60 if form == "hh:mm" else 1))
    if number_of(value, how):
        hint = "use that format, or map the column to a field with a unit, such as duration_s"
        raise Unreadable(f"{shown(value)} is not in the format {form}", hint)
    return length(value, 1, how)


def _short(unit: str) -> str:
    return "ms" if unit.startswith(("ms", "mil")) else unit[0]


def _not_negative(span: timedelta) -> timedelta:
    if span < timedelta():
        raise Unreadable("the duration is negative")
    return span


def number_of(value: Any, how: Spelling) -> Decimal | None:
    """Parse a value as a number, or return None if it is not one.

    >>> [str(number_of(text, Spelling())) for text in ("1.234,5", "12,5", "1.234")]
    ['1234.5', '12.5', '1.234']

    Raises:
        Unreadable: the number's separator is ambiguous.
    """
    if isinstance(value, bool) or not isinstance(value, int | float | Decimal | str):
        return None
    if not isinstance(value, str):
        number = Decimal(str(value))
        return number if number.is_finite() else None
    try:
        text = plain_number(value.strip(), how.decimal, may_have_commas=how.commas)
    except AmbiguousNumber as error:
        raise Unreadable(str(error), _DECIMAL_HINT) from None
    return Decimal(text) if text and _NUMBER.fullmatch(text) else None


def shown(value: object) -> str:
    """Quote a value for an error message, truncated to 60 characters."""
    text = repr(value)
    return text if len(text) <= 60 else text[:57] + "..."
