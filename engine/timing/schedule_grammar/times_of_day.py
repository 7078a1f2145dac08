"""Works out at which times of the day a clause runs."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from engine.timing.schedule_grammar.clauses import Clause, does_not_fit
from engine.timing.schedule_grammar.clocks import (
    DAY_MINUTES,
    minute_of_day,
    window_minutes,
)
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.terms import (
    CLOCK_UNITS,
    BusinessHours,
    Clock,
    ClockValues,
    DayPart,
    EndIncluded,
    Excluded,
    Interval,
    Time,
    WindowEnd,
    WindowStart,
)

_FIELD_SIZES: Final = {"second": 60, "minute": 60, "hour": 24}
_BUSINESS_HOURS: Final = (9 * 60, 8 * 60)
_PATTERNS_MAX: Final = 4
"""How many different sets of minutes an uneven interval, such as 45 minutes, may need."""
_END_CHOICES: Final = ("excluding the end time", "including the end time")


class TimesOfDay(NamedTuple):
    """The minutes after midnight at which a job runs, and the seconds within each of them.

    `is_interval` is set unless the user listed the times. `extra_runs` has the runs, in seconds
    after midnight, of minutes that the end of a period cuts short.
    """

    minutes: frozenset[int]
    seconds: frozenset[int] = frozenset({0})
    is_interval: bool = False
    extra_runs: frozenset[int] = frozenset()


class _Window(NamedTuple):
    """A daily period, in minutes.

    `is_end_included` is None if the phrase does not say. `is_end_exact` is set if the period ends
    at the start of its last minute, rather than at the end of that minute.
    """

    first: int = 0
    length: int = DAY_MINUTES - 1
    is_end_included: bool | None = True
    is_end_exact: bool = False

    @property
    def end(self) -> int:
        return (self.first + self.length) % DAY_MINUTES

    def contains(self, minute: int, second: int = 0) -> bool:
        if second and self.is_end_exact and minute == self.end:
            return False
        return (minute - self.first) % DAY_MINUTES < self.length + bool(self.is_end_included)


def take_times_of_day(clause: Clause) -> TimesOfDay | None:
    """Use the terms about the time of day. Return None if the clause has none."""
    part = clause.take(DayPart)
    if time := clause.take(Time):
        minute = minute_of_day(time.clock, part)
        return TimesOfDay(frozenset({minute}), frozenset({time.clock.second}))
    intervals = {unit: found for unit in CLOCK_UNITS if (found := _take_interval(clause, unit))}
    fields = {unit: listed for unit in CLOCK_UNITS if (listed := _take_values(clause, unit))}
    if not (intervals or fields):
        if clause.has(WindowStart, WindowEnd, BusinessHours):
            raise UnclearPhrase(
                "how often should the job run between these times?",
                ("every hour", "every 15 minutes"),
            )
        if part:
            raise UnclearPhrase("at what time should the job run?", example="every day at 7am")
        return None
    is_frequent = bool({"second", "minute"} & intervals.keys()) or (
        "second" in fields and "minute" not in fields and "hour" not in intervals
    )
    end = clause.take(EndIncluded) if _has_window(clause) else None
    window = _take_window(clause, part, intervals, is_frequent, end)
    times = _repeating_times(intervals, fields, window, is_frequent)
    # "from 9am to 5pm" may or may not include 5pm. That matters only if a run falls on it.
    if window.is_end_included is None and _has_run_at_end(times, window):
        raise _end_question("should it also run at", window)
    times = _within(times, window._replace(is_end_included=window.is_end_included is not False))
    while exclusion := _take_time_exclusion(clause):
        excluded = _excluded_window(exclusion, times, is_frequent, end)
        remaining = _within(times, excluded, is_kept=False)
        # An exclusion that removes all runs, or none, is probably a mistake.
        if not remaining.minutes or remaining == times:
            raise does_not_fit(exclusion)
        times = remaining
    if not times.minutes:
        raise UnclearPhrase(
            "no run falls between these times; when should the job run?",
            example="every 15 minutes from 9am to 9:45am",
        )
    return times


def _within(times: TimesOfDay, window: _Window, *, is_kept: bool = True) -> TimesOfDay:
    """Return the runs inside a period if `is_kept` is set, and otherwise those outside it."""
    minutes = {minute for minute in times.minutes if window.contains(minute) == is_kept}
    runs = set(times.extra_runs)
    if times.seconds != {0} and window.is_end_exact and window.is_end_included:
        minutes.discard(window.end)
        if window.end in times.minutes:
            runs |= {60 * window.end + second for second in times.seconds}
    runs = {run for run in runs if window.contains(*divmod(run, 60)) == is_kept}
    return times._replace(minutes=frozenset(minutes), extra_runs=frozenset(runs))


def _take_interval(clause: Clause, unit: str) -> Interval | None:
    return clause.take(Interval, lambda term: term.unit == unit)


def _take_values(clause: Clause, unit: str) -> ClockValues | None:
    term = clause.take(ClockValues, lambda term: term.unit == unit)
    if term and not (term.values and max(term.values) < _FIELD_SIZES[unit]):
        raise UnclearPhrase(
            f"the {unit} must be between 0 and {_FIELD_SIZES[unit] - 1}",
            example="every hour at minute 15",
        )
    return term


def _has_window(clause: Clause) -> bool:
    negated = [term.terms[-1] for term in clause.terms if isinstance(term, Excluded)]
    return any(isinstance(term, WindowEnd) for term in (*clause.terms, *negated))


def _take_window(
    clause: Clause,
    part: DayPart | None,
    intervals: dict[str, Interval],
    is_frequent: bool,
    end: EndIncluded | None,
) -> _Window:
    start, stop = clause.take(WindowStart), clause.take(WindowEnd)
    if start and stop:
        first, length = window_minutes(start.clock, stop.clock, part)
        is_exact = _is_exact_end(stop.clock, length)
        if end or (first + length) % 60 or not is_frequent:
            return _Window(first, length, end.is_included if end else True, is_exact)
        # In "every 15 minutes from 9am to 5pm", None leaves open whether 5pm has a run.
        return _Window(first, length, None if is_exact else True, is_exact)
    if part:
        raise UnclearPhrase(
            "between which times should it run?", example="every hour from 10pm to 6am"
        )
    if stop:
        raise UnclearPhrase("from what time of day should it run?", ("from 0:00",))
    if start:
        first, hours = minute_of_day(start.clock), intervals.get("hour")
        step = hours.count * 60 if hours else intervals.get("minute", Interval(0, "")).count
        is_described = start.text.startswith("starting at 0") and start.text.endswith("m")
        # A start within the first interval only shifts the runs. A later one needs an end.
        if first >= step and not is_described:
            raise UnclearPhrase("until what time of day should it run?", ("until 23:59",))
        return _Window(first, DAY_MINUTES - 1 - first)
    if clause.take(BusinessHours):
        return _Window(*_BUSINESS_HOURS, not is_frequent, is_end_exact=True)
    return _Window()


def _is_exact_end(end: Clock, length: int) -> bool:
    """Return whether an end is an instant. 9:59 and 9:05:59 stand for the end of their minute."""
    return length < DAY_MINUTES and 59 not in (end.minute, end.second)


def _repeating_times(
    intervals: dict[str, Interval],
    fields: dict[str, ClockValues],
    window: _Window,
    is_frequent: bool,
) -> TimesOfDay:
    for unit, interval in intervals.items():
        is_bounded = unit in fields or (unit == "hour" and window != _Window())
        if _FIELD_SIZES[unit] % interval.count and not (interval.is_step or is_bounded):
            if unit != "minute" or len(intervals) > 1 or fields:
                raise _uneven(interval)
            return TimesOfDay(_uneven_minutes(interval, window), is_interval=True)
    if "second" in intervals and "minute" in fields and not re.search(r"\d", fields["minute"].text):
        raise does_not_fit(fields["minute"])  # "on the hour" is an instant, not a whole minute
    start_hour, start_minute = divmod(window.first, 60)
    seconds = _field_values("second", intervals, fields, 0) or {0}
    minutes = _field_values("minute", intervals, fields, start_minute) or (
        set(range(60)) if is_frequent else {start_minute}
    )
    if "hour" in intervals and "hour" not in fields:
        offsets = range(0, 24, intervals["hour"].count)
        hours = {(start_hour + offset) % 24 for offset in offsets}
    else:
        hours = _field_values("hour", intervals, fields, 0) or set(range(24))
    of_day = (hour * 60 + minute for hour in hours for minute in minutes)
    return TimesOfDay(frozenset(of_day), frozenset(seconds), is_interval=True)


def _field_values(
    unit: str, intervals: dict[str, Interval], fields: dict[str, ClockValues], start: int
) -> set[int]:
    """Return the values of a field. With an interval, listed values are its start or its range."""
    interval, listed, size = intervals.get(unit), fields.get(unit), _FIELD_SIZES[unit]
    if not interval:
        return set(listed.values) if listed else set()
    if not listed:
        return set(range(start % interval.count, size, interval.count))
    first, last = min(listed.values), max(listed.values)
    if first == last:
        if not re.search(r"\b(?:starting|beginning(?! of)|from)\b", listed.text):
            raise UnclearPhrase(
                f'"{interval.text}" and "{listed.text}" contradict each other; leave one out, or '
                "say where the interval starts",
                example="every 15 minutes starting at minute 5",
            )
        last = size - 1
    values = set(range(first, last + 1, interval.count))
    is_range = len(listed.values) == max(listed.values) - first + 1
    if len(values) < 2 or not (is_range or values == listed.values):
        raise does_not_fit(listed)
    return values


def _uneven_minutes(interval: Interval, window: _Window) -> frozenset[int]:
    """Return the runs of an interval that does not divide an hour, such as 90 minutes."""
    offsets = range(0, window.length + (window.is_end_included is not False), interval.count)
    minutes = frozenset((window.first + offset) % DAY_MINUTES for offset in offsets)
    hours = {minute // 60 for minute in minutes}
    patterns = {frozenset(at % 60 for at in minutes if at // 60 == hour) for hour in hours}
    if len(patterns) > _PATTERNS_MAX or (window == _Window() and DAY_MINUTES % interval.count):
        raise _uneven(interval)
    return minutes


def _uneven(interval: Interval) -> UnclearPhrase:
    count, unit = interval.count, interval.unit
    larger = {"second": "a minute", "minute": "an hour", "hour": "a day"}[unit]
    suffix = "th" if 10 < count < 14 else {1: "st", 2: "nd", 3: "rd"}.get(count % 10, "th")
    return UnclearPhrase(
        f"every {count} {unit}s does not fit into {larger} evenly; use another interval, or "
        "restart the count each time?",
        (f"every {count}{suffix} {unit}",),
        example=f"every {12 if unit == 'hour' else 30} {unit}s",
    )


def _has_run_at_end(times: TimesOfDay, window: _Window) -> bool:
    return window.length < DAY_MINUTES and window.end in times.minutes and 0 in times.seconds


def _end_question(words: str, window: _Window) -> UnclearPhrase:
    hour, minute = divmod(window.end, 60)
    return UnclearPhrase(f"{words} {hour}:{minute:02}, the end of the period?", _END_CHOICES)


def _take_time_exclusion(clause: Clause) -> Excluded | None:
    return clause.take_exclusion(Time) or clause.take_exclusion(WindowStart)


def _excluded_window(
    exclusion: Excluded, times: TimesOfDay, is_frequent: bool, end: EndIncluded | None
) -> _Window:
    match exclusion.terms:
        case (Time(Clock(second=0) as clock),):
            return _Window(minute_of_day(clock), 0)
        case (WindowStart(start), WindowEnd(stop)):
            first, length = window_minutes(start, stop)
            is_exact = _is_exact_end(stop, length)
            window = _Window(first, length, end.is_included if end else not is_exact, is_exact)
            if not (end or is_frequent) and _has_run_at_end(times, window):
                raise _end_question("should it also skip", window)
            return window
    raise does_not_fit(exclusion)
