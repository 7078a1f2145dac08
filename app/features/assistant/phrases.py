"""Parses a phrase such as "every weekday at 9am, Berlin time" into a schedule.

The rules below read the phrase from left to right, and each consumes some words. If any words match
no rule, the user is asked about them, so that nothing is silently ignored.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, date, datetime, timedelta
from functools import cache
from typing import Final
from zoneinfo import ZoneInfo

from app.features.assistant.normalization import normalize_phrase
from app.features.assistant.parsing import (
    DAYS,
    ENDS_OF_QUARTERS,
    QUARTERS,
    WEEKEND,
    WORKDAYS,
    ParsedSchedule,
    ScheduleParts,
    Time,
    UnclearPhrase,
    UnknownWords,
    apply_parsing_rules,
)
from app.features.assistant.schedule_builder import schedule_of
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.timing.fields import MONTH_WORDS
from engine.timing.parse import parse_schedule
from engine.timing.zones import find_zone, zone_names

PHRASE_MAX: Final = 500

_DAY: Final = (
    r"(?:sun(?:days?)?|mon(?:days?)?|tue(?:s|sdays?)?|wed(?:s|nesdays?)?|thu(?:rs?|rsdays?)?"
    r"|fri(?:days?)?|sat(?:urdays?)?)\b"
)
_MONTH: Final = (
    r"(?:jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    r"|sept?(?:ember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)\b"
)
_TO: Final = r"(?: ?- ?| to | through | thru | till | until )"
_JOIN: Final = r"(?:,? and |, ?|/| )"
_DAY_LIST: Final = rf"{_DAY}(?:(?:{_TO}|{_JOIN}){_DAY})*"
_MONTH_LIST: Final = rf"{_MONTH}(?:(?:{_TO}|{_JOIN}){_MONTH})*"
_WORKDAY: Final = r"(?:week|work(?:ing)? ?|business )days?\b"
_NTH: Final = r"(\d{1,2}(?:st|nd|rd|th)|last)"
_OF_MONTH: Final = r"(?: of (?:the|each|every) month)"
_HALF: Final = r"(?: ?([ap])\.?m\b\.?)?"
_CLOCK: Final = (
    rf"(?:noon|midday|midnight|\d{{1,2}}(?:[:.h]\d\d)?{_HALF.replace('([ap])', '[ap]')})"
)
_ZONES: Final = {
    "pacific": "America/Los_Angeles",
    "mountain": "America/Denver",
    "central": "America/Chicago",
    "eastern": "America/New_York",
    "utc": "UTC",
    "gmt": "UTC",
}
_PARTS: Final = {"morning": "a", "afternoon": "p", "evening": "p", "night": "night"}


Rule = Callable[[ScheduleParts, re.Match[str]], None]
_RULES: Final[list[tuple[re.Pattern[str], Rule]]] = []
"""The parsing rules, in order. The first one that matches consumes its words."""


def rule(pattern: str) -> Callable[[Rule], Rule]:
    """Register the decorated function as the handler for words that match `pattern`."""

    def keep(read: Rule) -> Rule:
        _RULES.append((re.compile(pattern), read))
        return read

    return keep


def parse_schedule_phrase(phrase: str, timezone: str, now: Instant) -> ParsedSchedule:
    """Parse an English phrase into a schedule, interpreted in the given time zone.

    Raises:
        UnclearPhrase: the phrase is ambiguous or does not describe a schedule.
        InvalidDocument: the time zone is unknown.
    """
    if len(phrase) > PHRASE_MAX:
        raise UnclearPhrase(f"describe the schedule in at most {PHRASE_MAX} characters")
    written = re.sub(r"^\s*cron:?\s+", "", phrase.strip(), flags=re.IGNORECASE)
    if re.match(r"[@*\d]\S*(?:\s+\S+)*$", written) and _is_schedule(written, timezone):
        return ParsedSchedule(written)
    zone = ZoneInfo(find_zone(timezone).name)
    parts = ScheduleParts(datetime.fromtimestamp(now / 1e6, zone))
    _apply_rules(normalize_phrase(phrase), parts)
    schedule = schedule_of(parts)
    if not _is_schedule(schedule, parts.zone or timezone):
        raise UnclearPhrase(f"the text describes the schedule {schedule}, which never fires")
    return ParsedSchedule(schedule, parts.zone)


def known_word_count(clause: str, now: Instant) -> int:
    """Return how many words at the start of a clause describe a schedule.

    Filler words count only if the clause has no unknown word, or if they are next to others.
    """
    start = datetime.fromtimestamp(now / 1e6, UTC)
    text, words = normalize_phrase(clause), len(clause.split())
    try:
        _apply_rules(text, ScheduleParts(start))
    except UnknownWords as unknown:
        parts = ScheduleParts(start)
        with suppress(UnclearPhrase):
            _apply_rules(text.removesuffix(unknown.remainder), parts)
        return 0 if parts == ScheduleParts(start) else words - len(unknown.remainder.split())
    except UnclearPhrase:  # the words are known, though ambiguous
        pass
    return words


def _is_schedule(text: str, timezone: str) -> bool:
    try:
        return parse_schedule(text, timezone) is not None
    except InvalidDocument:
        return False


def _apply_rules(text: str, parts: ScheduleParts) -> None:
    """Apply the parsing rules to all words of a phrase, from left to right."""
    apply_parsing_rules(text, " ,;.()/", [(_zone_pattern(), _in_zone), *_RULES], parts)


def _in_zone(parts: ScheduleParts, match: re.Match[str]) -> None:
    parts.zone = _cities()[match[1]]


@cache
def _cities() -> dict[str, str]:
    """Return a mapping from city names and full zone names to time zones."""
    names = sorted(name for name in zone_names() if "/" in name)
    cities = {
        normalize_phrase(name.rpartition("/")[2].replace("_", " ")): name
        for name in reversed(names)
    }
    return cities | {normalize_phrase(name): name for name in names} | _ZONES


@cache
def _zone_pattern() -> re.Pattern[str]:
    names = "|".join(map(re.escape, sorted(_cities(), key=len, reverse=True)))
    return re.compile(rf"(?:in )?({names})\b(?: time)?")


# ---- intervals ---------------------------------------------------------------------------------


@rule(r"(?:every|each|once every) (?:half(?: an)?|quarter(?: of an)?) hour\b")
def _part_of_an_hour(said: ScheduleParts, found: re.Match[str]) -> None:
    said.repeat(30 if "half" in found[0] else 15, "minute")


@rule(
    r"(?:once )?(?:every|each) (?:(\d+(?:\.\d+)?|other|2nd|full|single) ?)?"
    r"(second|sec|s|minute|min|m|hour|hr|h|day|week|month|quarter|year)s?\b"
)
def _interval(said: ScheduleParts, found: re.Match[str]) -> None:
    said.repeat(_count(found[1]), _unit(found[2]))


def _count(text: str | None) -> float:
    if text in ("other", "2nd"):
        return 2
    return 1 if text in (None, "full", "single") else float(text or 1)


def _unit(text: str) -> str:
    short = {"s": "second", "sec": "second", "m": "minute", "min": "minute"}
    return (short | {"h": "hour", "hr": "hour"}).get(text, text)


@rule(r"hourly\b|once (?:an|per) hour\b")
def _hourly(said: ScheduleParts, _: re.Match[str]) -> None:
    said.repeat(1, "hour")


@rule(r"everyday\b|once (?:a day|daily)\b|daily\b|all days\b|7 days a week\b")
def _daily(said: ScheduleParts, _: re.Match[str]) -> None:
    said.repeat(1, "day")


@rule(r"once a week\b|weekly\b")
def _weekly(said: ScheduleParts, _: re.Match[str]) -> None:
    said.repeat(1, "week")


@rule(r"(monthly|quarterly|yearly|annually)\b")
def _seldom(said: ScheduleParts, found: re.Match[str]) -> None:
    units = {"monthly": "month", "quarterly": "quarter"}
    said.repeat(1, units.get(found[1], "year"))


@rule(r"bi-?weekly\b|fortnightly\b|bi-?monthly\b")
def _twice_or_half(_: ScheduleParts, found: re.Match[str]) -> None:
    raise UnclearPhrase(
        f"{found[0]} can mean twice per period or every other period; on which days should it run?"
    )


@rule(r"(?:only )?(?:manually|by hand)\b")
def _by_hand(said: ScheduleParts, _: re.Match[str]) -> None:
    said.by_hand = True


# ---- one-time schedules ------------------------------------------------------------------------


@rule(r"in (an?|half an|\d+) (minute|min|hour|hr|day)s?\b")
def _from_now(said: ScheduleParts, found: re.Match[str]) -> None:
    count = {"a": 1.0, "an": 1.0, "half an": 0.5}.get(found[1]) or float(found[1])
    try:
        said.moment = said.now + timedelta(**{f"{_unit(found[2])}s": count})
    except OverflowError:
        raise UnclearPhrase(f"{found[0]} is too far in the future") from None


@rule(r"today\b|tonight\b|tomorrow\b")
def _near(said: ScheduleParts, found: re.Match[str]) -> None:
    said.once = said.now.date() + timedelta(days=found[0] == "tomorrow")
    if found[0] == "tonight":
        said.part = "night"


@rule(rf"(?:next|this) ({_DAY})")
def _coming(said: ScheduleParts, found: re.Match[str]) -> None:
    ahead = (_days_in(found[1]).pop() - said.now.isoweekday()) % 7
    said.once = said.now.date() + timedelta(days=ahead or 7)


@rule(r"(?:once )?(?:on )?(\d{4})-(\d\d)-(\d\d)\b")
def _iso_date(said: ScheduleParts, found: re.Match[str]) -> None:
    said.once = _date(int(found[1]), int(found[2]), int(found[3]))


@rule(r"(\d{1,2})[/.](\d{1,2})[/.](\d{4})\b")
def _short_date(said: ScheduleParts, found: re.Match[str]) -> None:
    first, second, year = int(found[1]), int(found[2]), int(found[3])
    if first <= 12 and second <= 12 and first != second:
        choices = (
            f"{first} {MONTH_WORDS[second - 1].title()}",
            f"{second} {MONTH_WORDS[first - 1].title()}",
        )
        raise UnclearPhrase(f"which day is {found[0]}?", choices)
    day, month = (first, second) if first > 12 else (second, first)
    said.once = _date(year, month, day)


def _date(year: int, month: int, day: int) -> date:
    try:
        return date(year, month, day)
    except ValueError:
        raise UnclearPhrase(f"{year}-{month:02}-{day:02} is not a valid date") from None


# ---- days --------------------------------------------------------------------------------------


@rule(rf"(?:except|but|excluding)(?: for| on)? (weekends|{_DAY_LIST})")
def _except(said: ScheduleParts, found: re.Match[str]) -> None:
    said.not_days |= WEEKEND if found[1] == "weekends" else _days_in(found[1])


@rule(rf"(every |each )?(?:the )?{_NTH} ({_DAY})({_OF_MONTH})?")
def _nth_day(said: ScheduleParts, found: re.Match[str]) -> None:
    day = DAYS[_days_in(found[3]).pop()].upper()
    name = f"{day}L" if found[2] == "last" else f"{day}#{found[2][:-2]}"
    said.nth[name] = bool(found[4]) or not found[1]


@rule(rf"(?:the )?(\d{{1,2}})(?:nd|rd|th) to last day{_OF_MONTH}?")
def _from_end(said: ScheduleParts, found: re.Match[str]) -> None:
    said.dates.append(f"L-{int(found[1]) - 1}")


@rule(rf"(?:the )?(1st|last) {_WORKDAY}{_OF_MONTH}?")
def _end_workday(said: ScheduleParts, found: re.Match[str]) -> None:
    said.dates.append("1W" if found[1] == "1st" else "LW")


@rule(r"(?:the )?(1st|last) day(?: of (?:the|each|every) (month|quarter)\b)?")
def _end_day(said: ScheduleParts, found: re.Match[str]) -> None:
    is_first = found[1] == "1st"
    said.dates.append("1" if is_first else "L")
    if found[2] == "quarter":
        said.months |= QUARTERS if is_first else ENDS_OF_QUARTERS


@rule(rf"(?:the )?end{_OF_MONTH}(?= at )")
def _end(said: ScheduleParts, _: re.Match[str]) -> None:
    said.dates.append("L")


@rule(rf"(?:every |each )?({_MONTH}) (\d{{1,2}})(?:st|nd|rd|th)?\b(?!:)(?:,? (\d{{4}})\b)?")
def _month_first(said: ScheduleParts, found: re.Match[str]) -> None:
    _day_of_year(said, found[1], found[2], found[3])


@rule(rf"(?:every |each )?(\d{{1,2}})(?:st|nd|rd|th)?(?: of)? ({_MONTH})(?:,? (\d{{4}})\b)?")
def _day_first(said: ScheduleParts, found: re.Match[str]) -> None:
    _day_of_year(said, found[2], found[1], found[3])


def _day_of_year(parts: ScheduleParts, month: str, day: str, year: str | None) -> None:
    if year:
        parts.once = _date(int(year), MONTH_WORDS.index(month[:3]) + 1, int(day))
        return
    if parts.dates:
        raise UnclearPhrase(
            "one schedule cannot have different dates in different months; create a job for "
            "each date"
        )
    parts.dates.append(day)
    parts.months.add(MONTH_WORDS.index(month[:3]) + 1)


@rule(rf"(?:every |each |the )?(\d{{1,2}})(?:st|nd|rd|th)\b{_OF_MONTH}?|day (\d{{1,2}}){_OF_MONTH}")
def _day_of_month(said: ScheduleParts, found: re.Match[str]) -> None:
    said.dates.append(found[1] or found[2])


@rule(rf"(?:from )?({_MONTH_LIST})")
def _months(said: ScheduleParts, found: re.Match[str]) -> None:
    said.months |= {index % 12 + 1 for index in _indexes_of_names(found[1], _MONTH, MONTH_WORDS)}


@rule(rf"(?:every |each )?{_WORKDAY}")
def _workdays(said: ScheduleParts, _: re.Match[str]) -> None:
    said.days |= WORKDAYS
    said.repeats = True


@rule(r"weekends\b")
def _weekends(said: ScheduleParts, _: re.Match[str]) -> None:
    said.days |= WEEKEND
    said.repeats = True


@rule(rf"(every |each |from )?({_DAY_LIST})")
def _weekdays(said: ScheduleParts, found: re.Match[str]) -> None:
    if said.days and said.times and found[1]:
        raise UnclearPhrase(
            "the text describes more than one schedule; create a separate job for each"
        )
    days = _days_in(found[2])
    said.days |= days
    said.repeats |= bool(found[1]) or len(days) > 1 or found[2].endswith("days")


def _days_in(text: str) -> set[int]:
    return _indexes_of_names(text, _DAY, DAYS)


def _indexes_of_names(text: str, name_pattern: str, names: tuple[str, ...]) -> set[int]:
    """Return the indexes in `names` of the names listed in a text, expanding ranges."""
    indexes, count = set[int](), len(names)
    for match in re.finditer(rf"({name_pattern})(?:{_TO}({name_pattern}))?", text):
        first = names.index(match[1][:3])
        last = names.index(match[2][:3]) if match[2] else first
        indexes |= {(first + step) % count for step in range((last - first) % count + 1)}
    return indexes


# ---- times of day ------------------------------------------------------------------------------


@rule(r"(?:only )?(?:during|in|within) (?:the )?(?:business|office|working) hours\b")
def _business_hours(said: ScheduleParts, _: re.Match[str]) -> None:
    said.business_hours = True


@rule(rf"(?:between|from) ({_CLOCK})(?:{_TO}| and )({_CLOCK})(?! of)")
def _window(said: ScheduleParts, found: re.Match[str]) -> None:
    first, last = _time(found[1]), _time(found[2])
    if last.hour > 12 and not first.half:
        first = first._replace(is_clear=True)
    said.window = first, last


@rule(rf"(?:a )?(half|quarter|\d{{1,2}})(?: minutes)? (past|after|to|before) (\d{{1,2}})\b{_HALF}")
def _worded(said: ScheduleParts, found: re.Match[str]) -> None:
    minute, hour = _minutes(found[1], found[2]), int(found[3])
    if found[2] in ("to", "before"):
        hour = (hour - 2) % 12 + 1
    said.times.append(Time(hour, minute, found[4] or "", is_bare=True))


@rule(
    r"(?:a )?(half|quarter|\d{1,2})(?: minutes?)? (past|after|to|before)\b"
    r"( (?:every|each|the) hour\b)?"
)
def _past_the_hour(said: ScheduleParts, found: re.Match[str]) -> None:
    said.minute = _minutes(found[1], found[2])
    if found[3]:
        said.repeat(1, "hour")


def _minutes(text: str, way: str) -> int:
    count = {"half": 30, "quarter": 15}.get(text) or int(text)
    return 60 - count if way in ("to", "before") else count


@rule(r"(?:minute |:)(\d{1,2})\b|on the (half )?hour\b")
def _minute(said: ScheduleParts, found: re.Match[str]) -> None:
    said.minute = int(found[1]) if found[1] else 30 * bool(found[2])


@rule(rf"(?:noon|midday|midnight|\d{{1,2}}[:.h]\d\d){_HALF}|\d{{1,2}} ?[ap]\.?m\b\.?")
def _clock(said: ScheduleParts, found: re.Match[str]) -> None:
    said.times.append(_time(found[0]))


@rule(r"(?:at )?(\d\d)([0-5]\d)\b")
def _four_digits(said: ScheduleParts, found: re.Match[str]) -> None:
    said.times.append(Time(int(found[1]), int(found[2]), is_clear=True))


@rule(r"at (\d{1,2})\b(?: o'clock)?(?![:.h]\d| ?[ap]\.?m\b| (?:minutes? )?(?:past|to)\b)")
def _hour(said: ScheduleParts, found: re.Match[str]) -> None:
    said.times.append(Time(int(found[1]), is_bare=True))


def _time(text: str) -> Time:
    """Parse a time of day such as "noon", "9am" or "14:30"."""
    if text in ("noon", "midday", "midnight"):
        return Time(0 if text == "midnight" else 12, is_clear=True)
    match = re.match(rf"(\d{{1,2}})(?:[:.h](\d\d))?{_HALF}", text)
    assert match is not None
    hour, minute = int(match[1]), int(match[2] or 0)
    return Time(hour, minute, match[3] or "", text[0] == "0", match[2] is None)


@rule(r"(?:every |each )?(?:in the |at )?(morning|afternoon|evening|night)(s?)\b|nightly\b")
def _part(said: ScheduleParts, found: re.Match[str]) -> None:
    said.part = _PARTS[found[1] or "night"]
    said.repeats |= bool(found[2])
    if found[0].startswith(("every", "each", "nightly")):
        said.repeat(1, "day")


@rule(
    r"(?:please|(?:i )?(?:want|need|like)|(?:can|could|would|will) you|run(?:s|ning)?"
    r"|start(?:s|ed)?|schedule(?:d)?|should|has|have|must|be|this|it|that|to|for"
    r"|thanks?(?: you)?|sharp|once|and|on|at|in|of|the|i)\b"
)
def _filler(_: ScheduleParts, __: re.Match[str]) -> None:
    """Ignore filler words, which do not affect the schedule."""
