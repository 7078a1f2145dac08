"""The phrases of questions that carry a value: periods, times of day, thresholds and error text.

In conditions on time, `{time}` stands for the table's time column, and `{local}` for the same in
the user's time zone. `{verb}` stands for what happened at that time, such as "scheduled".
"""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import UTC, datetime, time, timedelta
from typing import Final

from app.features.assistant.questions.parts import Condition, Kind, Part, literal
from app.features.assistant.questions.vocabulary import outcome
from engine.core.english import WEEKDAYS
from engine.timing.numbers import AMOUNT, NUMBER, parse_number
from engine.timing.time_ranges import (
    DAYS_OF_MONTH,
    MOMENT,
    PARTS_OF_DAY,
    PERIOD,
    START,
    TIME,
    TO,
    WEEKDAY,
    Span,
    parse_moment,
    parse_range,
    parse_start,
    parse_time,
)

Reader = Callable[[re.Match[str], datetime], list[Part]]
READERS: Final[dict[str, Reader]] = {}
"""Patterns in lower case, and the function that reads each, given the user's current time."""

FIRST_YEAR: Final = 1970
_UNITS_MS: Final = {"ms": 1, "mil": 1, "s": 1_000, "m": 60_000, "h": 3_600_000}
_DURATION_UNIT: Final = r"ms|milliseconds?|s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?"
_UNIT: Final = rf"(?: ?({_DURATION_UNIT}|%|percent|times?))?"
_OPERATORS: Final = {
    ">=": r"at least|no (?:less|fewer) than|>=",
    "<=": r"at most|no (?:more|longer) than|up to|within|<=",
    ">": r"(?:more|longer|greater|higher|slower) than|over|above|exceed(?:s|ed|ing)?|>",
    "<": r"(?:less|fewer|shorter|lower|faster|quicker) than|under|below|<",
    "=": r"exactly|only|just",
}
_OPERATOR: Final = "|".join(_OPERATORS.values())
ELAPSED_TIME: Final = (
    rf"(?:for|in) (?:more than |over |at least )?({AMOUNT}) (minute|hour|day|week|month|year)s?"
    r"(?!s? ago)"
)
"""Pattern for the period of "has not run for 2 hours". In "ran for 2 hours", it is a duration."""


def _reads(pattern: str) -> Callable[[Reader], Reader]:
    def register(read: Reader) -> Reader:
        READERS[pattern] = read
        return read

    return register


def period_condition(span: Span, column: str = "period") -> Condition:
    """Return the condition that a row's time is in a range."""
    sql = []
    if span.since:
        since = span.since.astimezone(UTC)
        # The tables are partitioned by day, so the condition on `d` avoids reading earlier files.
        sql += [f"d >= DATE '{since:%Y-%m-%d}'", f"{{time}} >= {timestamp(since)}"]
    if span.until:
        sql.append(f"{{time}} < {timestamp(span.until)}")
    return Condition(column, " AND ".join(sql), f"{{verb}} {_span_words(span)}")


def _span_words(span: Span) -> str:
    """Describe a range. One that consists of whole days is given by its first and last day."""
    since, until = span
    is_whole_days = all(bound.time() == time() for bound in span if bound)

    def words(moment: datetime) -> str:
        day = f"{moment:%a} {moment.day} {moment:%b %Y}"
        return day if is_whole_days else f"{day} {moment:%H:%M}"

    if not (since and until):
        return f"since {words(since)}" if since else f"before {words(until)}" if until else "ever"
    if not is_whole_days:
        return f"from {words(since)} to {words(until)}"
    last = until - timedelta(days=1)
    return f"on {words(since)}" if last == since else f"from {words(since)} through {words(last)}"


def timestamp(moment: datetime) -> str:
    return f"TIMESTAMPTZ '{moment.astimezone(UTC):%Y-%m-%d %H:%M:%S}Z'"


def _period(span: Span, now: datetime, column: str = "period") -> list[Part]:
    since, until = span
    if any(bound and bound.year < FIRST_YEAR for bound in span):
        raise ValueError("the period is too early")
    if since and (since > now or (until and until <= since)):
        raise ValueError("the period is empty or in the future")
    return [Part(Kind.PERIOD, column, period_condition(span, column), span=span)]


@_reads(PERIOD)
def _whole_period(match: re.Match[str], now: datetime) -> list[Part]:
    return _period(Span(*parse_moment(match[0], now)), now)


@_reads(rf"(?:since|starting(?: from| on)?) (?:the (?:start|beginning) of )?({START})")
@_reads(rf"from ({MOMENT}) (?:onwards?|(?:to|until) now)")
def _since(match: re.Match[str], now: datetime) -> list[Part]:
    return _period(Span(parse_start(match[1], now)), now, "since")


def read_elapsed_time(match: re.Match[str], now: datetime) -> list[Part]:
    """Read a match of `ELAPSED_TIME` as the period that ends now."""
    amount = "1" if match[1] in ("a", "an") else match[1]
    return _period(Span(*parse_moment(f"last {amount} {match[2]}", now)), now)


@_reads(rf"(after|before|prior to|until|till|up to) ((?!{TIME}){MOMENT})")
def _open_range(match: re.Match[str], now: datetime) -> list[Part]:
    start, end = parse_moment(match[2], now)
    if match[1] == "after":
        return _period(Span(end or start), now, "since")
    is_excluded = match[1] in ("before", "prior to")
    return _period(Span(None, start if is_excluded else end or now), now, "until")


@_reads(DAYS_OF_MONTH)
def _days_of_month(match: re.Match[str], now: datetime) -> list[Part]:
    month = f"{match[3] or match[4]} {match[7] or ''}".strip()
    first, last = f"{match[1] or match[5]} {month}", f"{match[2] or match[6]} {month}"
    if " and " in match[0] and not match[0].startswith("between"):
        days = [_period(Span(*parse_moment(day, now)), now)[0] for day in (first, last)]
        return [days[0], Part(Kind.AND), days[1]]
    return _period(parse_range(first, last, now), now)


@_reads(rf"between ({MOMENT}) and ({MOMENT})")
@_reads(rf"(?:from |since )?({MOMENT}){TO}({MOMENT})")
def _range(match: re.Match[str], now: datetime) -> list[Part]:
    return _period(parse_range(match[1], match[2], now), now)


def _hours(start: time, end: time) -> list[Part]:
    tests = (
        [f"{{local}}::TIMESTAMP::TIME >= '{start:%H:%M}'"]
        if start != time() or start == end
        else []
    )
    tests += [f"{{local}}::TIMESTAMP::TIME < '{end:%H:%M}'"] if end != time() else []
    sql = " AND ".join(tests) if start < end else f"({' OR '.join(tests)})"
    words = f"{{verb}} between {start:%H:%M} and {end:%H:%M}"
    return [Part(Kind.CLOCK, "hours", Condition("hours", sql, words), hours=(start, end))]


@_reads(rf"between ({TIME}|\d\d?) and ({TIME})")
@_reads(rf"(?:from )?({TIME}|\d\d?){TO}({TIME})")
def _between_hours(match: re.Match[str], _: datetime) -> list[Part]:
    start, end = parse_time(match[1]), parse_time(match[2])
    is_after_noon = start.hour + 12 < end.hour or end.hour < start.hour < 12
    if match[1].isdigit() and is_after_noon:  # "between 2 and 4pm", "between 10 and 2am"
        start = time(start.hour + 12)
    return _hours(start, end)


@_reads(rf"(after|before) ({TIME})")
def _open_hours(match: re.Match[str], _: datetime) -> list[Part]:
    clock = parse_time(match[2])
    if clock == time():
        raise ValueError("every time of day is both before and after midnight")
    return _hours(clock, time()) if match[1] == "after" else _hours(time(), clock)


@_reads(TIME)
def _at_time(match: re.Match[str], now: datetime) -> list[Part]:
    start = datetime.combine(now.date(), parse_time(match[0]))
    return _hours(start.time(), (start + timedelta(minutes=1 if start.minute else 60)).time())


@_reads(rf"(?:in the|during the|at) ({'|'.join(PARTS_OF_DAY)})s?")
def _part_of_day(match: re.Match[str], _: datetime) -> list[Part]:
    start, end = PARTS_OF_DAY[match[1]]
    return _hours(time(start), time(end % 24))


def _weekdays(first: int, last: int) -> list[Part]:
    days = range(first, last + 1)
    sql = f"isodow({{local}}) IN ({', '.join(map(str, days))})"
    names = (" and " if len(days) == 2 else " to ").join(
        dict.fromkeys(f"{WEEKDAYS[day - 1].title()}s" for day in (first, last))
    )
    return [Part(Kind.CLOCK, "weekdays", Condition("weekdays", sql, f"{{verb}} on {names}"))]


@_reads(rf"({WEEKDAY})s|on a ({WEEKDAY})")
def _every_weekday(match: re.Match[str], _: datetime) -> list[Part]:
    day = WEEKDAYS.index(match[1] or match[2]) + 1
    return _weekdays(day, day)


@_reads(r"weekends|(?:on )?a weekend|(?:on|during) (?:weekdays|a weekday|working days)")
@_reads(r"(?:(?<=vs )|(?<=versus )|(?<=and )|(?<=excluding ))weekdays")
def _part_of_week(match: re.Match[str], _: datetime) -> list[Part]:
    return _weekdays(6, 7) if "weekend" in match[0] else _weekdays(1, 5)


@_reads(r"(?:business|working|office) hours")
def _business_hours(_match: re.Match[str], _: datetime) -> list[Part]:
    sql = "isodow({local}) <= 5 AND hour({local}) BETWEEN 9 AND 16"
    words = "{verb} on Mondays to Fridays between 09:00 and 17:00"
    return [Part(Kind.CLOCK, "hours", Condition("hours", sql, words))]


def _milliseconds(unit: str) -> int:
    return next(size for prefix, size in _UNITS_MS.items() if unit.startswith(prefix))


def _threshold(operator: str, amount: str, unit: str | None) -> Part:
    number, unit = parse_number(amount), "times" if amount in ("once", "twice") else unit or ""
    if unit.startswith("time"):
        unit = "times"
    elif unit in ("%", "percent"):
        unit = "percent"
    elif unit:
        number *= _milliseconds(unit)
        unit = "ms"
    return Part(Kind.THRESHOLD, operator, number=number, unit=unit)


@_reads(rf"({_OPERATOR}) ?({NUMBER}|once|twice|{AMOUNT}(?= (?:second|minute|hour))){_UNIT}")
def _comparison(match: re.Match[str], _: datetime) -> list[Part]:
    operator = next(sign for sign, words in _OPERATORS.items() if re.fullmatch(words, match[1]))
    return [_threshold(operator, match[2], match[3])]


@_reads(rf"({NUMBER}|once|twice){_UNIT}(?: or (more|longer|less|fewer)|\+){_UNIT}")
def _or_more(match: re.Match[str], _: datetime) -> list[Part]:
    operator = "<=" if match[3] in ("less", "fewer") else ">="
    return [_threshold(operator, match[1], match[2] or match[4])]


@_reads(rf"between ({NUMBER}){_UNIT} and ({NUMBER}){_UNIT}")
def _between_amounts(match: re.Match[str], _: datetime) -> list[Part]:
    return [_threshold(">=", match[1], match[2] or match[4]), _threshold("<=", match[3], match[4])]


@_reads(rf"(once|twice)()|({NUMBER}) ?(times|%|percent)")
def _exact_amount(match: re.Match[str], _: datetime) -> list[Part]:
    return [_threshold("=", match[1] or match[3], match[4])]


@_reads(r"p(\d\d?(?:\.\d\d?)?)|(\d\d?(?:\.\d\d?)?)(?:st|nd|rd|th)? percentile")
def _percentile(match: re.Match[str], _: datetime) -> list[Part]:
    percent = match[1] or match[2]
    return [Part(Kind.AGGREGATE, f"p{percent.replace('.', '_')}", number=float(percent) / 100)]


@_reads(r"(?:(?:http|status|code|response|error) )+([1-5])(\d\d|xx)s?(?: errors?| responses?)?")
@_reads(
    r"(?:(?<=with )|(?<=return )|(?<=returned )|(?<=got )|(?<=\ba )|(?<=\ban )|(?<=\d or ))"
    r"([1-5])(\d\d)(?! (?:runs|failures|times|or more))(?: errors?| responses?| status(?: code)?)?"
)
@_reads(r"([45])(\d\d(?=s| errors?| responses?)|xx)s?(?: errors?| responses?)?")
def _status_code(match: re.Match[str], _: datetime) -> list[Part]:
    code = match[1] + match[2]
    test = f"BETWEEN {match[1]}00 AND {match[1]}99" if match[2] == "xx" else f"= {code}"
    # Imported runs often have the code only in their error.
    in_error = literal(rf"(?i)(http|status)\D{{0,6}}{code.replace('x', '[0-9]')}\b")
    sql = f"(status_code {test} OR (job_version = 0 AND regexp_matches(error, {in_error})))"
    return [outcome("code", sql, f"with status code {code}", f"code_{code}")]


@_reads(r"(in|how many) (milliseconds|ms|seconds|minutes|hours)(?= (does|do)\b|)")
def _result_unit(match: re.Match[str], _: datetime) -> list[Part]:
    unit = Part(Kind.UNIT, match[2], number=_milliseconds(match[2]))
    if match[1] == "in":
        return [unit]
    total = [] if match[3] else [Part(Kind.AGGREGATE, "total")]
    return [*total, Part(Kind.MEASURE, "duration"), unit]


@_reads(NUMBER)
def _number(match: re.Match[str], _: datetime) -> list[Part]:
    return [Part(Kind.NUMBER, number=parse_number(match[0]))]


def error_text(text: str) -> Part:
    """Return the part that looks for text in a run's error, reason or cause, ignoring case."""
    sql = f"contains(lower(concat_ws(' ', error, reason, cause_line)), {literal(text.lower())})"
    return outcome("error", sql, f'with "{text}" in the error', "matching")
