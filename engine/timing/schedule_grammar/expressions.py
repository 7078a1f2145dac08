"""Writes days and times of day as cron expressions."""

from __future__ import annotations

from collections.abc import Collection

from engine.core.ranges import consecutive_groups
from engine.timing.schedule_grammar.days import ALL_MONTHS, Days
from engine.timing.schedule_grammar.times_of_day import TimesOfDay


def cron_expressions(days: Days, times: TimesOfDay) -> list[str]:
    """Return one expression for each group of hours that have the same minutes."""
    minutes_by_hour = dict[int, list[int]]()
    for hour, minute in sorted(divmod(minute, 60) for minute in times.minutes):
        minutes_by_hour.setdefault(hour, []).append(minute)
    hours_by_minutes = dict[tuple[int, ...], list[int]]()
    for hour, minutes in minutes_by_hour.items():
        hours_by_minutes.setdefault(tuple(minutes), []).append(hour)
    field = _repeating_field if times.is_interval else lambda values, _: _listed_field(values)
    seconds = "" if times.seconds == {0} else f"{field(times.seconds, 60)} "
    expressions = [
        f"{seconds}{field(minutes, 60)} {field(hours, 24)} {_day_fields(days)}"
        for minutes, hours in hours_by_minutes.items()
    ]
    for minute in sorted({run // 60 for run in times.extra_runs}):
        in_minute = frozenset(run % 60 for run in times.extra_runs if run // 60 == minute)
        expressions += cron_expressions(days, TimesOfDay(frozenset({minute}), in_minute))
    return expressions


def _day_fields(days: Days) -> str:
    numbers = [int(day) for day in days.month_days if day.isdigit()]
    others = sorted(day for day in days.month_days if not day.isdigit())
    month = ",".join(filter(None, [_stepped_range(numbers) or _listed_field(numbers), *others]))
    week = ",".join(filter(None, [_listed_field(days.weekdays), *sorted(days.nth_weekdays)]))
    months = "*" if days.months == ALL_MONTHS else _listed_field(days.months)
    return f"{month or '*'} {months} {week or '*'}"


def _repeating_field(values: Collection[int], size: int) -> str:
    """Write a time field, with `*` if possible, which keeps it running when clocks go back."""
    ordered = sorted(values)
    step = ordered[1] - ordered[0] if len(ordered) > 1 else 0
    if step and ordered == list(range(0, size, step)):
        return "*" if step == 1 else f"*/{step}"
    return _stepped_range(values) or _listed_field(values)


def _stepped_range(values: Collection[int]) -> str:
    """Write four or more evenly spaced values as a range with a step, or else return ""."""
    ordered = sorted(values)
    if len(ordered) < 4 or (step := ordered[1] - ordered[0]) == 1:
        return ""
    is_even = ordered == list(range(ordered[0], ordered[-1] + 1, step))
    return f"{ordered[0]}-{ordered[-1]}/{step}" if is_even else ""


def _listed_field(values: Collection[int]) -> str:
    """Write a list of numbers, with three or more consecutive ones as a range."""
    runs = consecutive_groups(sorted(values))
    return ",".join(
        f"{run[0]}-{run[-1]}" if len(run) > 2 else ",".join(map(str, run)) for run in runs
    )
