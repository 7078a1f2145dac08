"""Describes a schedule in plain English, for users who do not read cron.

Common forms become a sentence. Anything else is described field by field, so that the description
never says less or more than the schedule does. Expressions in every dialect are first translated
into the canonical grammar.
"""

from __future__ import annotations

import re
from calendar import monthrange
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from engine.core.clock import to_datetime
from engine.core.english import CRON_WEEKDAYS
from engine.core.ranges import consecutive_groups
from engine.timing.dialects import canonical, fields_of
from engine.timing.fields import (
    DAY,
    FROM_END,
    HOUR,
    LAST_WEEKDAY,
    MINUTE,
    MONTH,
    NEAREST,
    NEAREST_FROM_END,
    NTH,
    SECOND,
    WEEKDAY,
    WEEKDAY_WORDS,
    YEAR,
    Unit,
    parse_set,
    values_of,
)
from engine.timing.parse import Timing, fixed_start_interval, is_reboot, schedule_of
from engine.timing.schedule import BoundedSchedule, Every, Never, Once
from engine.timing.spread import has_spread
from engine.timing.union import expressions_of

if TYPE_CHECKING:
    from engine.timing.fixed_start import FixedStartInterval


_MONTHS: Final = (
    *("January", "February", "March", "April", "May", "June"),
    *("July", "August", "September", "October", "November", "December"),
)
_WEEKDAYS: Final = tuple(day.title() for day in CRON_WEEKDAYS)
_NUMBERS: Final = ("first", "second", "third", "fourth", "fifth")
_TIMES_MAX: Final = 6  # a longer list of clock times is unreadable
_LEAP_YEAR: Final = 2000
_COMMON_YEAR: Final = 2001
_ONCE_A_MONTH: Final = re.compile(r"(?:(?:1?\d|2[0-8])w|l(?:-1?\d)?w?) \*|\* \w+(?:#[1-4]|l)")
"""Matches the special forms of the two day fields that select one day in every month."""


class _TimePhrase(NamedTuple):
    """A phrase for the time of day. `is_clock` is true for "at 02:25", not "every 5 minutes"."""

    text: str
    is_clock: bool


class _DayPhrase(NamedTuple):
    """Phrases for the days, to open a sentence ("every Monday") or end one ("on Mondays")."""

    opening: str
    ending: str


def explain(
    timing: Timing, key: str = "", *, with_offset: bool = True, at_boot: bool = False
) -> str:
    """Return one sentence, without a full stop, that says when a schedule fires.

    >>> explain(Timing(text="25 2 * * 1-5", timezone="Europe/Berlin"))
    'Every weekday at 02:25, Europe/Berlin'

    Args:
        timing: the schedule as the user wrote it.
        key: the job's id, if there is one. Values derived from it, such as `H`, are shown resolved.
        at_boot: whether `@reboot` refers to the machine of a worker.
        with_offset: whether to say where in its interval an `@every` schedule fires. This does
            not apply to a heartbeat job, whose pings decide that.

    Raises:
        InvalidDocument: the schedule is invalid, as in `schedule_of`.
    """
    key = timing.seed or key
    schedule = schedule_of(timing, key)
    if is_reboot(timing.text):
        return f"Each time {'its machine boots' if at_boot else 'Chronos starts'}{_bounds(timing)}"
    if isinstance(schedule, Never):
        return "Only when it is asked to run"
    if timing.starts_us is not None or timing.ends_us is not None:
        assert isinstance(schedule, BoundedSchedule)
        schedule = schedule.schedule
    if isinstance(schedule, Every):
        offset = _phase(schedule, key) if with_offset else ""
        sentence = f"Every {_period(schedule.period_us)}{offset}"
    elif isinstance(schedule, Once):
        moment = to_datetime(schedule.at)
        sentence = f"Once, on {moment:%Y-%m-%d} at {moment:%H:%M:%S} UTC"
    else:
        first, *others = (
            _expression(timing._replace(text=text), key) for text in expressions_of(timing.text)
        )
        also = "".join(f"; also {other[0].lower()}{other[1:]}" for other in others)
        sentence = f"{first}{also}, {timing.timezone}"
    return f"{sentence}{_bounds(timing)}"


def _phase(schedule: Every, key: str) -> str:
    if not schedule.phase_us:
        return "" if key else ", from a moment drawn for the job"
    return f", offset by {_duration(schedule.phase_us)}"


def _bounds(timing: Timing) -> str:
    suffix = ""
    for preposition, instant in (("from", timing.starts_us), ("until", timing.ends_us)):
        if instant is not None:
            moment = to_datetime(instant)
            suffix += f", {preposition} {moment:%Y-%m-%d %H:%M:%S} UTC"
    return suffix


def _fixed_start(interval: FixedStartInterval) -> str:
    start, days = interval.start, interval.days
    time = f"{start:%H:%M:%S}".removesuffix(":00")
    if not days:
        return f"Every {_period(interval.period_us)}, starting {start:%Y-%m-%d} at {time}"
    count, unit = (days, "day") if days % 7 else (days // 7, "week")
    period = unit if count == 1 else f"{count} {unit}s"
    if unit == "week":
        period += f" on {_WEEKDAYS[start.isoweekday() % 7]}"
    return f"Every {period} at {time}, starting {start:%Y-%m-%d}"


def _expression(timing: Timing, key: str) -> str:
    text = timing.text.strip()
    if interval := fixed_start_interval(text):
        return _fixed_start(interval)
    if text.startswith("cron("):
        text = text[5:-1]
    if has_spread(text) and not key:
        sentence = _by_field(fields_of(timing.dialect, text))
    else:
        sentence = _sentence(canonical(timing.dialect, text, key).lower().split())
        if has_spread(text):
            sentence += " (drawn for this job)"
    return f"{sentence[0].upper()}{sentence[1:]}"


def _sentence(parts: list[str]) -> str:
    if len(parts) == 5:
        parts.insert(0, "0")
    second, minute, hour, day, month, weekday, *year = parts
    in_years = f" in {_join(_spans(values_of(parse_set(YEAR, year[0]))))}" if year else ""
    time_phrase = _time_phrase(
        values_of(parse_set(SECOND, second)),
        values_of(parse_set(MINUTE, minute)),
        values_of(parse_set(HOUR, hour)),
    )
    months = values_of(parse_set(MONTH, month))
    day_phrase = _days_in_months(day, months, weekday)
    if time_phrase.is_clock:
        return f"{day_phrase.opening}{in_years} {time_phrase.text}"
    return " ".join(filter(None, [time_phrase.text, day_phrase.ending])) + in_years


def _days_in_months(day: str, months: list[int], weekday: str) -> _DayPhrase:
    """Describe the days on which a schedule fires, with their months unless it fires in all."""
    opening, ending = _days(day, weekday)
    if len(months) == 12:
        return _DayPhrase(opening, ending)
    is_date = day.isdigit() and weekday == "*"
    if is_date:  # it never fires in a month that lacks the day
        long_enough = [month for month in months if int(day) <= monthrange(_LEAP_YEAR, month)[1]]
        months = long_enough or months
    names = [_MONTHS[month - 1] for month in months]
    is_quarterly = months == [*range(months[0], 13, 3)] and len(months) == 4
    if is_date and is_quarterly:  # most years have no 29 February
        is_quarterly = all(int(day) <= monthrange(_COMMON_YEAR, month)[1] for month in months)
    if is_date and (is_quarterly or len(months) <= 3):
        dates = f"on {_join([f'{int(day)} {name}' for name in names])}"
        if is_quarterly:
            return _DayPhrase(f"quarterly, {dates}", dates)
        return _DayPhrase(f"every year {dates}", f"every year {dates}")
    if is_quarterly and _ONCE_A_MONTH.fullmatch(f"{day} {weekday}"):
        opening = f"quarterly, {opening}"
    return _DayPhrase(f"{opening} in {_join(names)}", f"{ending} in {_join(names)}".lstrip())


def _days(day: str, weekday: str) -> _DayPhrase:
    """Describe the two day fields. As in cron, either may match unless one starts with `*`."""
    dates, weekdays = _dates(day), _weekdays(weekday)
    needs_both = day[0] == "*" or weekday[0] == "*"
    if dates and weekdays:
        either = f"{dates} and {weekdays.ending}"
        days = f"{dates}, if that is {_alternatives(weekdays)}," if needs_both else either
        return _DayPhrase(days, days)
    if needs_both and dates:
        return _DayPhrase(dates, dates)
    return weekdays if needs_both and weekdays else _DayPhrase("every day", "")


def _time_phrase(seconds: list[int], minutes: list[int], hours: list[int]) -> _TimePhrase:
    # A few times are listed: "at 09:00 and 17:00".
    if len(seconds) * len(minutes) * len(hours) <= _TIMES_MAX:
        with_seconds = seconds != [0]
        times = [
            f"{h:02}:{m:02}:{s:02}" if with_seconds else f"{h:02}:{m:02}"
            for h in hours
            for m in minutes
            for s in seconds
        ]
        return _TimePhrase(f"at {_join(times)}", True)
    phrase = _minutes_and_hours(minutes, hours)
    if seconds == [0]:
        return _TimePhrase(phrase, False)
    if len(seconds) == 1:
        return _TimePhrase(f"{phrase}, at second {seconds[0]}", False)
    # Several seconds: "every 10 seconds", with the minutes and hours only if they are limited.
    step = _step(seconds, 60)
    each_second = f"every {step} seconds" if step else f"at {_counted('second', seconds)} of"
    if len(seconds) == 60:
        each_second = "every second"
    if len(minutes) == 60 and len(hours) == 24 and (step or len(seconds) == 60):
        return _TimePhrase(each_second, False)
    each_second = each_second.removesuffix(" of")
    return _TimePhrase(f"{each_second} of {phrase.removeprefix('at ')}", False)


def _minutes_and_hours(minutes: list[int], hours: list[int]) -> str:
    every = _every_minute(minutes)
    # Consecutive hours read as a range, as in "every 15 minutes from 09:00 to 17:45".
    is_run = len(hours) > 1 and hours == list(range(hours[0], hours[-1] + 1))
    if len(hours) == 24:
        if every:
            return every
        if minutes == [0]:
            return "every hour on the hour"
        return f"every hour at {_counted('minute', minutes)}"
    if every and (is_run or len(hours) == 1):
        return f"{every} from {hours[0]:02}:{minutes[0]:02} to {hours[-1]:02}:{minutes[-1]:02}"
    if len(minutes) == 1 and is_run:
        return f"every hour from {hours[0]:02}:{minutes[0]:02} to {hours[-1]:02}:{minutes[0]:02}"
    step = _step(hours, 24)
    if len(minutes) == 1 and step:
        return f"every {step} hours at minute {minutes[0]}"
    # The hours have no pattern, so they are listed.
    past = f"of {_counted('hour', hours)}"
    if every:
        return f"{every} {past}"
    return f"at {_counted('minute', minutes)} {past}"


def _every_minute(minutes: list[int]) -> str:
    if len(minutes) == 60:
        return "every minute"
    step = _step(minutes, 60)
    return f"every {step} minutes" if step else ""


def _dates(text: str) -> str:
    if text == "*":
        return ""
    if text.startswith(("*/", f"{DAY.low}-{DAY.high}/")) and "," not in text:
        # A step such as `*/2` is described if its days are too many to list.
        values = values_of(parse_set(DAY, text))
        if len(values) > _TIMES_MAX:
            return (
                f"on every {_ordinal(int(text.partition('/')[2]))} day of the month from the 1st on"
            )
    plain, special = [], []
    for term in text.split(","):
        if match := NEAREST.fullmatch(term):
            special.append(f"the weekday nearest to the {_ordinal(int(match[1]))}")
        elif match := NEAREST_FROM_END.fullmatch(term):
            day = _from_end(int(match[1] or 0))
            special.append("the last weekday" if not match[1] else f"the weekday nearest to {day}")
        elif match := FROM_END.fullmatch(term):
            special.append(_from_end(int(match[1] or 0)))
        else:
            plain.append(term)
    phrases = []
    if plain:
        values = values_of(parse_set(DAY, ",".join(plain)))
        # Every day is listed, so the special terms add nothing.
        if len(values) == 31:
            return ""
        phrases.append(_counted("day", values))
    return f"on {_join([*phrases, *special])} of the month"


def _weekdays(text: str) -> _DayPhrase | None:
    if text == "*":
        return None
    plain, special = [], []
    for term in text.split(","):
        if match := NTH.fullmatch(term):
            special.append(f"the {_NUMBERS[int(match[2]) - 1]} {_weekday(match[1])}")
        elif match := LAST_WEEKDAY.fullmatch(term):
            special.append(f"the last {_weekday(match['before'] or match['after'])}")
        else:
            plain.append(term)
    days: list[int] = []
    if plain:
        bits = parse_set(WEEKDAY, ",".join(plain))
        days = values_of((bits | bits >> 7) & 0b111_1111)
        if len(days) == 7:
            return None
    if special:
        phrase = _join([*(f"each {_WEEKDAYS[day]}" for day in days), *special])
        return _DayPhrase(f"on {phrase} of the month", f"on {phrase} of the month")
    if days == [1, 2, 3, 4, 5]:
        return _DayPhrase("every weekday", "on weekdays")
    days.sort(key=lambda day: (day - 1) % 7)  # list the days starting from Monday
    names = [_WEEKDAYS[day] for day in days]
    return _DayPhrase(f"every {_join(names)}", f"on {_join([f'{name}s' for name in names])}")


def _alternatives(weekdays: _DayPhrase) -> str:
    if weekdays.opening == "every weekday":
        return "a weekday"
    for opening, article in (("every ", "a "), ("on ", "")):
        if weekdays.opening.startswith(opening):
            return article + weekdays.opening.removeprefix(opening).replace(" and ", " or ")
    return weekdays.opening


def _from_end(before: int) -> str:
    plural = "s" if before > 1 else ""
    return f"the day {before} day{plural} before the last" if before else "the last day"


def _by_field(fields: Sequence[tuple[Unit, str]]) -> str:
    phrases = []
    for unit, part in fields:
        if part in ("*", "?") or (unit is SECOND and part == "0"):
            continue
        spread = " (drawn for each job)" if has_spread(part) else ""
        phrases.append(f"{unit.name} {part.upper()}{spread}")
    return f"at {_join(phrases)}"


def _spans(values: list[int]) -> list[str]:
    """Format numbers, joining consecutive ones into ranges: 2026, 2028 to 2030."""
    spans = consecutive_groups(values)
    return [str(span[0]) if len(span) == 1 else f"{span[0]} to {span[-1]}" for span in spans]


def _weekday(text: str) -> str:
    return _WEEKDAYS[int(text) % 7 if text.isdigit() else WEEKDAY_WORDS.index(text)]


def _step(values: list[int], size: int) -> int:
    """Return n if the values are 0, n, 2n, ... and n divides `size` evenly; otherwise 0."""
    if len(values) < 2 or values[0] != 0 or size % values[1]:
        return 0
    step = values[1]
    return step if step > 1 and values == list(range(0, size, step)) else 0


def _counted(noun: str, values: list[int]) -> str:
    if len(values) == 1:
        return f"{noun} {values[0]}"
    if len(values) > 2 and values == list(range(values[0], values[-1] + 1)):
        return f"{noun}s {values[0]} to {values[-1]}"
    return f"{noun}s {_join([str(value) for value in values])}"


def _join(phrases: Sequence[str]) -> str:
    if len(phrases) < 2:
        return "".join(phrases)
    return f"{', '.join(phrases[:-1])} and {phrases[-1]}"


def _ordinal(number: int) -> str:
    if number % 100 in (11, 12, 13):
        return f"{number}th"
    return f"{number}{ {1: 'st', 2: 'nd', 3: 'rd'}.get(number % 10, 'th') }"


def _period(period_us: int) -> str:
    """Describe the interval that follows "Every": "hour" rather than "1 hour"."""
    phrase = _duration(period_us)
    return phrase if " and " in phrase else phrase.removeprefix("1 ")


def _duration(duration_us: int) -> str:
    phrases = []
    for noun, size in (("hour", 3_600_000_000), ("minute", 60_000_000), ("second", 1_000_000)):
        count, duration_us = divmod(duration_us, size)
        if count:
            phrases.append(f"{count} {noun}{'s' if count > 1 else ''}")
    if duration_us:
        phrases.append(f"{duration_us / 1000:g} millisecond{'' if duration_us == 1000 else 's'}")
    return _join(phrases)
