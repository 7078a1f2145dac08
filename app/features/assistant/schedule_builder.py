"""Builds a schedule expression from the parsed parts of an English phrase."""

from __future__ import annotations

from datetime import UTC, datetime, time
from typing import Final
from zoneinfo import ZoneInfo

from app.features.assistant.parsing import DAYS, WORKDAYS, ScheduleParts, Time, UnclearPhrase

_SECONDS: Final = {"second": 1, "minute": 60, "hour": 3_600}
OPENING_HOUR: Final = 9
CLOSING_HOUR: Final = 17


def schedule_of(parts: ScheduleParts) -> str:
    """Return the schedule expression for a parsed phrase, or raise `UnclearPhrase`."""
    count, unit = parts.every or (0, "")
    if parts.by_hand:
        return "@manually"
    if parts.business_hours:
        if unit not in _SECONDS or parts.window or parts.once or parts.moment:
            raise UnclearPhrase(
                "business hours (Monday to Friday, 9:00 to 17:00) need an interval, such as every "
                "15 minutes, and no other times; how often should the job run?"
            )
        parts.days = parts.days or set(WORKDAYS)
    if parts.once or parts.moment:
        return _one_time_schedule(parts)
    if unit in _SECONDS:
        return _interval_schedule(parts, count, unit)
    if count > 1 and unit in ("day", "week"):
        raise UnclearPhrase(
            f"a cron schedule cannot repeat every {count:g} {unit}s: on which days of the week or "
            "month should the job run?",
        )
    if unsure := [name for name, is_sure in parts.nth.items() if not (is_sure or unit == "month")]:
        day = describe_nth_weekday(unsure[0])
        raise UnclearPhrase(
            f"is that {day} of each month? A cron schedule cannot repeat every few weeks",
            (f"{day} of the month",),
        )
    if not (parts.repeats or parts.every or parts.nth or parts.dates or parts.not_days):
        if parts.days:
            raise UnclearPhrase("should it run every week, or only once?", ("every week",))
        if not parts.times or parts.months:
            raise UnclearPhrase(
                "how often should the job run?", ("every day", "every weekday", "every week")
            )
    return _calendar_schedule(parts, count, unit)


def describe_nth_weekday(nth: str) -> str:
    """Describe a cron nth-weekday value in English, such as "the 2nd Tuesday" for TUE#2."""
    day, _, number = nth.partition("#")
    names = ("Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday")
    name = names[DAYS.index(day[:3].lower())]
    ordinal = {"1": "1st", "2": "2nd", "3": "3rd"}.get(number, f"{number}th")
    return f"the {ordinal if number else 'last'} {name}"


def _one_time_schedule(parts: ScheduleParts) -> str:
    moment = parts.moment
    if moment is None:
        if len(parts.times) != 1 or parts.once is None:
            raise UnclearPhrase("at what time should the job run?")
        hour, minute = _times_of_day(parts)[0]
        zone = ZoneInfo(parts.zone) if parts.zone else parts.now.tzinfo
        moment = datetime.combine(parts.once, time(hour, minute), zone)
    if moment <= parts.now:
        raise UnclearPhrase(f"{moment:%Y-%m-%d %H:%M} has passed; choose a time in the future")
    return f"@at {moment.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}"


def _interval_schedule(parts: ScheduleParts, count: float, unit: str) -> str:
    """Return a schedule that fires every `count` seconds, minutes or hours."""
    if parts.times or parts.part:
        raise UnclearPhrase("between which times should it run?", ("from 9:00 to 16:59",))
    seconds = round(count * _SECONDS[unit])
    if seconds <= 0 or seconds != count * _SECONDS[unit]:
        raise UnclearPhrase(f"every {count:g} {unit}s is not a positive whole number of seconds")
    if seconds == 86_400:
        raise UnclearPhrase("at what time of day should the job run?")
    days = _day_fields(parts)
    first, last = _hour_range(parts, seconds)
    span = "*" if (first, last) == (0, 23) else f"{first}-{last}"
    minute = parts.minute or 0
    if seconds < 60 and 60 % seconds == 0 and span == "*":
        return f"{_step(seconds)} * * {days}"
    if 60 <= seconds < 3_600 and 3_600 % seconds == 0 and parts.minute is None:
        return f"{_step(seconds // 60)} {span} {days}"
    if seconds % 3_600 == 0 and 86_400 % seconds == 0:
        hours = seconds // 3_600
        if span == "*" or hours == 1:
            return f"{minute} {span if hours == 1 else _step(hours)} {days}"
        if parts.business_hours:
            return f"{minute} {span}/{hours} {days}"
    if days != "* * *" or span != "*" or parts.minute is not None:
        raise UnclearPhrase(
            f"every {count:g} {unit}s does not fit into a day evenly; which interval should it use?"
        )
    return f"@every {seconds}s"


def _hour_range(parts: ScheduleParts, seconds: int) -> tuple[int, int]:
    """Return the first and last hour of the phrase's daily time window."""
    if parts.business_hours:  # no run starts after closing time
        is_on_the_hour = seconds >= 3_600 and not parts.minute
        return OPENING_HOUR, CLOSING_HOUR if is_on_the_hour else CLOSING_HOUR - 1
    if parts.window is None:
        return 0, 23
    first, last = ([_to_24_hour(bound, parts.part)] for bound in parts.window)
    (hour, minute), (end, until) = first[0], last[0]
    if minute or (until and until < 60 - seconds // 60) or end <= hour:
        raise UnclearPhrase("a time window must cover whole hours, such as from 9:00 to 16:59")
    if not until and seconds < 3_600:
        choices = (f"from {hour}:00 to {end - 1}:59", f"from {hour}:00 to {end}:59")
        raise UnclearPhrase("when should the last run of the day be?", choices)
    return hour, end


def _step(size: int) -> str:
    return "*" if size == 1 else f"*/{size}"


def _day_fields(parts: ScheduleParts) -> str:
    """Return the cron fields for day of month, month and day of week."""
    if any(not 1 <= int(date) <= 31 for date in parts.dates if date.isdigit()):
        raise UnclearPhrase("the day of the month must be between 1 and 31")
    days = parts.days - parts.not_days or (
        set(range(7)) - parts.not_days if parts.not_days else set()
    )
    if parts.dates and (days or parts.nth):
        raise UnclearPhrase("should the job run on days of the month, or on days of the week?")
    week = ",".join([*_cron_ranges(days), *parts.nth]) or "*"
    months = ",".join(_cron_ranges(parts.months)) or "*"
    return f"{','.join(parts.dates) or '*'} {months} {week}"


def _cron_ranges(values: set[int]) -> list[str]:
    """Format numbers for a cron field, writing three or more consecutive ones as a range."""
    groups = list[list[int]]()
    for value in sorted(values):
        if groups and groups[-1][-1] == value - 1:
            groups[-1].append(value)
        else:
            groups.append([value])
    return [f"{row[0]}-{row[-1]}" if len(row) > 2 else ",".join(map(str, row)) for row in groups]


def _calendar_schedule(parts: ScheduleParts, count: float, unit: str) -> str:
    """Return a cron expression that fires on particular days at particular times."""
    if parts.minute is not None or parts.window is not None:
        raise UnclearPhrase("in which hour should the job run?")
    is_plain = not (parts.days or parts.nth or parts.dates or parts.not_days)
    if (
        is_plain
        and parts.times
        and unit in ("week", "month", "quarter", "year")
        and not parts.months
    ):
        raise UnclearPhrase(f"on which day of the {unit} should the job run?")
    if not parts.times and parts.part:
        raise UnclearPhrase("at what time should the job run?")
    if unit in ("month", "quarter") and is_plain:
        months = int(count) * (3 if unit == "quarter" else 1)
        if 12 % months:
            raise UnclearPhrase(
                f"every {months} months does not fit into a year evenly; in which months "
                "should it run?"
            )
        parts.dates.append("1")
        parts.months |= set(range(1, 13, months)) if months > 1 else set()
    elif unit == "year" and is_plain:
        if count > 1:
            raise UnclearPhrase("a schedule cannot repeat less often than once a year")
        parts.dates.append("1")
        parts.months.add(1)
    elif unit == "week" and is_plain:
        parts.days.add(0)
    times = _times_of_day(parts) or [(0, 0)]
    minutes = {minute for _, minute in times}
    if len(minutes) > 1:
        raise UnclearPhrase(
            "all times in one schedule must have the same minute; create a job for each time"
        )
    hours = ",".join(str(hour) for hour in sorted({hour for hour, _ in times}))
    return f"{minutes.pop()} {hours} {_day_fields(parts)}"


def _times_of_day(parts: ScheduleParts) -> list[tuple[int, int]]:
    """Return the phrase's times of day as (hour, minute) on the 24-hour clock."""
    halves = {(clock_time.hour, clock_time.minute) for clock_time in parts.times if clock_time.half}
    has_24 = any(clock_time.hour > 12 and not clock_time.half for clock_time in parts.times)
    times = [
        clock_time._replace(is_clear=clock_time.is_clear or has_24)
        for clock_time in parts.times
        if clock_time.half
        or (clock_time.hour, clock_time.minute) not in halves  # repeated later with am or pm
    ]
    return [_to_24_hour(clock_time, parts.part) for clock_time in times]


def _to_24_hour(clock_time: Time, part: str) -> tuple[int, int]:
    """Convert a parsed time to (hour, minute) on the 24-hour clock.

    Raises:
        UnclearPhrase: the time is invalid, or could be either am or pm.
    """
    hour, half = clock_time.hour, clock_time.half
    if hour > 23 or clock_time.minute > 59 or (half and not 1 <= hour <= 12):
        raise UnclearPhrase(
            f"{hour}:{clock_time.minute:02}{half and half + 'm'} is not a valid time of day"
        )
    if half:
        return hour % 12 + 12 * (half == "p"), clock_time.minute
    if clock_time.is_clear or hour > 12 or hour == 0:
        return hour, clock_time.minute
    if part == "night":
        return (hour % 12 if hour == 12 or hour < 6 else hour + 12), clock_time.minute
    if part:
        return hour % 12 + 12 * (part == "p"), clock_time.minute
    if not clock_time.is_bare and hour >= 8:
        return hour, clock_time.minute
    label = f"{hour}:{clock_time.minute:02}"
    raise UnclearPhrase(
        f"{label} in the morning, or in the evening?", (f"{label} am", f"{label} pm")
    )
