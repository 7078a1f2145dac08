"""The closed periods of a calendar, and the fire times of a schedule that uses one.

Days are local days in the job's time zone, counted from 1970-01-01. Instants are microseconds UTC.

A fire time in a closure is moved in steps until it is outside all closures. From a closed day it
moves to the same wall-clock time on the nearest open day. From a timed span it moves to the span's
end, or to one second before its start.

Because days are handled first, all fire times in a span leave it at the same instant. A moved fire
time is therefore either a closed day's time that landed on an open day, or the exit of a span.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from itertools import pairwise
from operator import itemgetter
from typing import Final

from engine.core.clock import DAY_US, SECOND_US
from engine.core.ids import Instant
from engine.core.ranges import merge_spans
from engine.timing.cron import BETWEEN_MAX
from engine.timing.local_days import (
    day_at,
    first_instant_showing,
    gaps_over_midnight,
    highest_wall,
    missing_days,
    periods_showing,
    segment_at,
    wall_at,
)
from engine.timing.schedule import Schedule, Span
from engine.timing.zones import Zone

MOVED_DAYS_MAX: Final = 400
"""A fire time that would have to move by more days than this is skipped."""

HORIZON_US: Final = 50 * 366 * DAY_US
"""If all fire times are in closures for this long, the schedule is assumed to have ended."""

_MOVED_US_MAX: Final = MOVED_DAYS_MAX * DAY_US
_TOTAL_MOVE_US_MAX: Final = (
    3 * _MOVED_US_MAX
)  # to an open day, out of a span, and one more day for each
_STEP_US: Final = 3600 * SECOND_US  # dense schedules are scanned an hour at a time,
_STEP_US_MAX: Final = 64 * DAY_US  # sparse ones in steps that grow to two months
_THURSDAY: Final = 4  # the weekday of 1970-01-01


class ClosedRule(StrEnum):
    """What happens to a fire time that falls within a calendar closure.

    - SKIP: it is skipped.
    - NEXT: it moves to the same wall-clock time on the next open day, or to the end of a timed
      span.
    - PREVIOUS: it moves to the previous open day, or to one second before a timed span.
    """

    SKIP = "skip"
    NEXT = "next"
    PREVIOUS = "previous"


@dataclass(frozen=True, slots=True, kw_only=True)
class Closures:
    """The closed days and time spans of a calendar.

    Attributes:
        weekend: the weekdays that are closed every week, with Sunday as 0.
        days: inclusive ranges of closed days, ascending, with at least one day between ranges.
        open_days: days that are open despite `weekend` and `days`, ascending. They do not override
            `spans`.
        spans: timed closures, each with an inclusive start and an exclusive end, ascending.

    Raises:
        ValueError: the values are out of order or overlap, or no weekday is open.
    """

    weekend: frozenset[int] = frozenset()
    days: tuple[tuple[int, int], ...] = ()
    open_days: tuple[int, ...] = ()
    spans: tuple[Span, ...] = ()

    def __post_init__(self) -> None:
        if not self.weekend <= set(range(7)):
            raise ValueError("weekend: a weekday must be a number from 0 (Sunday) to 6")
        if len(self.weekend) == 7:
            raise ValueError("weekend: no day of the week is open")
        if any(first > last for first, last in self.days):
            raise ValueError("days: a range ends before it begins")
        if any(last + 1 >= first for (_, last), (first, _) in pairwise(self.days)):
            raise ValueError("days: ranges are out of order, or touch")
        if any(before >= after for before, after in pairwise(self.open_days)):
            raise ValueError("open_days: out of order")
        if any(start >= end for start, end in self.spans):
            raise ValueError("spans: a span ends before it begins")
        if any(end > start for (_, end), (start, _) in pairwise(self.spans)):
            raise ValueError("spans: out of order, or overlapping")

    @classmethod
    def from_parts(
        cls,
        *,
        weekend: Iterable[int] = (),
        days: Iterable[tuple[int, int]] = (),
        open_days: Iterable[int] = (),
        spans: Iterable[Span] = (),
    ) -> Closures:
        """Build closures from unsorted, possibly overlapping parts. Empty spans are dropped.

        >>> Closures.from_parts(days=[(4, 5), (1, 2), (3, 3)]).days
        ((1, 5),)

        Raises:
            ValueError: no weekday is open, or a range of days ends before it begins.
        """
        day_ranges = sorted(days)
        if any(first > last for first, last in day_ranges):
            raise ValueError("days: a range ends before it begins")
        as_spans = merge_spans((first, last + 1) for first, last in day_ranges)
        return cls(
            weekend=frozenset(weekend),
            days=tuple((first, end - 1) for first, end in as_spans),
            open_days=tuple(sorted(set(open_days))),
            spans=merge_spans(span for span in spans if span[0] < span[1]),
        )

    def closes(self, day: int) -> bool:
        """Return whether the calendar is closed for the whole of a day."""
        listed = bisect_right(self.days, day, key=itemgetter(0)) - 1
        is_listed = listed >= 0 and day <= self.days[listed][1]
        return (is_listed or self._is_weekend(day)) and not self._is_opened(day)

    def first_open(self, day: int) -> int:
        """Return the first open day on or after a day."""
        while self.closes(day):
            listed = bisect_right(self.days, day, key=itemgetter(0)) - 1
            after = max(day, self.days[listed][1] if listed >= 0 else day) + 1
            opened = bisect_right(self.open_days, day)
            day = min([after, *self.open_days[opened : opened + 1]])
        return day

    def last_open(self, day: int) -> int:
        """Return the last open day on or before a day."""
        while self.closes(day):
            listed = bisect_left(self.days, day, key=itemgetter(1))
            before = min(day, self.days[listed][0] if listed < len(self.days) else day) - 1
            opened = bisect_left(self.open_days, day)
            day = max([before, *self.open_days[max(0, opened - 1) : opened]])
        return day

    def first_closed(self, day: int) -> int | None:
        """Return the first closed day on or after a day, or None if there is none."""
        while not self.closes(day):
            listed = bisect_right(self.days, day, key=itemgetter(0))
            if self.weekend or self._is_opened(day):
                day += 1
            elif listed < len(self.days):
                day = self.days[listed][0]
            else:
                return None
        return day

    def span_at(self, instant: Instant) -> Span | None:
        """Return the timed closure that contains an instant, or None."""
        index = bisect_right(self.spans, instant, key=itemgetter(0)) - 1
        return self.spans[index] if index >= 0 and instant < self.spans[index][1] else None

    def next_span(self, instant: Instant) -> Span | None:
        """Return the first timed closure that begins after an instant, or None."""
        index = bisect_right(self.spans, instant, key=itemgetter(0))
        return self.spans[index] if index < len(self.spans) else None

    def _is_weekend(self, day: int) -> bool:
        return (day + _THURSDAY) % 7 in self.weekend

    def _is_opened(self, day: int) -> bool:
        index = bisect_left(self.open_days, day)
        return index < len(self.open_days) and self.open_days[index] == day


def closed_at(closures: Closures, zone: Zone, instant: Instant) -> bool:
    """Return whether an instant is in a closed local day of the zone or in a closed span."""
    return closures.span_at(instant) is not None or closures.closes(day_at(zone, instant))


@dataclass(frozen=True, slots=True)
class CalendarSchedule:
    """A schedule whose fire times respect a calendar's closures, using the zone's local days.

    A fire time that would have to move by more than `MOVED_DAYS_MAX` days is skipped. Moved fire
    times that coincide with others are merged.
    """

    schedule: Schedule
    closures: Closures
    rule: ClosedRule
    zone: Zone

    def next_after(self, instant: Instant) -> Instant | None:
        """Return the first fire time strictly after `instant`, or None if there is none."""
        if self.rule is ClosedRule.SKIP:
            return self._free_after(instant, HORIZON_US)
        first = self.schedule.next_after(instant)
        # Fire times before the instant cannot be moved further than this.
        past = max([instant, *(span[1] for span in self.closures.spans[-1:])]) + _TOTAL_MOVE_US_MAX
        low, step = instant, _STEP_US
        for reach in (_STEP_US_MAX, HORIZON_US):
            free = self._free_after(instant, reach)
            ahead = past if first is None else first + reach
            end = ahead if free is None else free
            while low < end:
                if first is not None and past < low < first - _TOTAL_MOVE_US_MAX:
                    low = first - _TOTAL_MOVE_US_MAX
                high = min(low + step, end)
                if moved := self._moved_fire_times(low, high):
                    return min(moved)
                low, step = high, min(2 * step, _STEP_US_MAX)
            if free is not None:
                return free
        return None

    def last_before(self, instant: Instant) -> Instant | None:
        """Return the last fire time strictly before `instant`, or None if there is none."""
        if self.rule is ClosedRule.SKIP:
            return self._free_before(instant, HORIZON_US)
        last = self.schedule.last_before(instant)
        past = min([instant, *(span[0] for span in self.closures.spans[:1])]) - _TOTAL_MOVE_US_MAX
        high, step = instant - 1, _STEP_US
        for reach in (_STEP_US_MAX, HORIZON_US):
            free = self._free_before(instant, reach)
            ahead = past if last is None else last - reach
            end = ahead if free is None else free
            while high > end:
                if last is not None and past > high > last + _TOTAL_MOVE_US_MAX:
                    high = last + _TOTAL_MOVE_US_MAX
                low = max(high - step, end)
                if moved := self._moved_fire_times(low, high):
                    return max(moved)
                high, step = low, min(2 * step, _STEP_US_MAX)
            if free is not None:
                return free
        return None

    def between(self, start: Instant, end: Instant, limit: int = BETWEEN_MAX) -> list[Instant]:
        """Return the earliest `limit` fire times t with start < t <= end, ascending."""
        if self.rule is ClosedRule.SKIP:
            return self._free_between(start, end, limit)
        fires: list[Instant] = []
        step = _STEP_US
        while (remaining := limit - len(fires)) > 0:
            first = self.next_after(start)
            if first is None or first > end:
                break
            high = min(end, first + step)
            free = self._free_between(first - 1, high, remaining)
            if len(free) == remaining:
                high = free[-1]
            fires += sorted({*free, *self._moved_fire_times(first - 1, high)})[:remaining]
            start, step = high, min(2 * step, _STEP_US_MAX)
        return fires

    def count(self, start: Instant, end: Instant) -> int:
        """Return the number of fire times t with start < t <= end."""
        total, at = 0, start + 1
        while at <= end:
            closed = self._closed_until(at)
            if closed is None:
                until = self._open_until(at)
                total += self.schedule.count(at - 1, min(end, until - 1))
            at = until if closed is None else closed
        if self.rule is not ClosedRule.SKIP:
            for low in range(start, end, _STEP_US_MAX):
                moved = self._moved_fire_times(low, min(end, low + _STEP_US_MAX))
                total += sum(self.schedule.next_after(fire - 1) != fire for fire in moved)
        return total

    def time_of(self, original: Instant) -> Instant | None:
        """Return when a time of the inner schedule fires, or None if it is skipped."""
        if self.rule is not ClosedRule.SKIP:
            return self._final_position(original)
        return None if closed_at(self.closures, self.zone, original) else original

    def original_time(self, fire: Instant) -> Instant:
        """Return the time that a fire time was moved from: of several, the nearest."""
        if self.rule is ClosedRule.SKIP or self.schedule.next_after(fire - 1) == fire:
            return fire
        if fire in self._exits(fire - 1, fire):
            is_later = self.rule is ClosedRule.NEXT
            step = self.schedule.last_before if is_later else self.schedule.next_after
            original = step(fire)
            while original is not None and abs(original - fire) <= _TOTAL_MOVE_US_MAX:
                if self._final_position(original) == fire:
                    return original
                original = step(original)
        low, high = (highest_wall(self.zone, at) + 1 for at in (fire - 1, fire))
        originals = (original for original, _ in self._day_moves(low, high))
        return min(originals, key=lambda original: abs(original - fire), default=fire)

    # ---- fires outside closures -----------------------------------------------------------------

    def _free_after(self, instant: Instant, reach: int) -> Instant | None:
        """Return the first fire time after `instant` that is outside all closures.

        Return None if all fire times within `reach` microseconds of the first one are closed.
        """
        first = fire = self.schedule.next_after(instant)
        while fire is not None and (until := self._closed_until(fire)) is not None:
            if first is None or fire > first + reach:
                return None
            fire = self.schedule.next_after(until - 1)
        return fire

    def _free_before(self, instant: Instant, reach: int) -> Instant | None:
        first = fire = self.schedule.last_before(instant)
        while fire is not None and (since := self._closed_since(fire)) is not None:
            if first is None or fire < first - reach:
                return None
            fire = self.schedule.last_before(since)
        return fire

    def _free_between(self, start: Instant, end: Instant, limit: int) -> list[Instant]:
        fires: list[Instant] = []
        fire = self._free_after(start, HORIZON_US)
        while fire is not None and fire <= end and len(fires) < limit:
            until = min(end, self._open_until(fire) - 1)
            fires += self.schedule.between(fire - 1, until, limit - len(fires))
            fire = self._free_after(until, HORIZON_US)
        return fires

    def _closed_until(self, instant: Instant) -> Instant | None:
        """Return a time until which the calendar stays closed from `instant`, or None if open."""
        span = self.closures.span_at(instant)
        _, ends, offset = segment_at(self.zone, instant)
        day = (instant + offset) // DAY_US
        if not self.closures.closes(day):
            return span and span[1]
        until = min(ends, self.closures.first_open(day) * DAY_US - offset)
        return max(until, span[1]) if span else until

    def _closed_since(self, instant: Instant) -> Instant | None:
        """Return a time since which the calendar has been closed at `instant`, or None if open."""
        span = self.closures.span_at(instant)
        begins, _, offset = segment_at(self.zone, instant)
        day = (instant + offset) // DAY_US
        if not self.closures.closes(day):
            return span and span[0]
        since = max(begins, (self.closures.last_open(day) + 1) * DAY_US - offset)
        return min(since, span[0]) if span else since

    def _open_until(self, instant: Instant) -> Instant:
        """Return a later time until which the calendar stays open from the open `instant`."""
        _, until, offset = segment_at(self.zone, instant)
        closed = self.closures.first_closed((instant + offset) // DAY_US)
        if closed is not None:
            until = min(until, closed * DAY_US - offset)
        span = self.closures.next_span(instant)
        return min(until, span[0]) if span else until

    # ---- fires moved out of closures ------------------------------------------------------------

    def _moved_fire_times(self, low: Instant, high: Instant) -> set[Instant]:
        """Return the fire times t with low < t <= high that were moved out of closures."""
        first, last = (highest_wall(self.zone, at) + 1 for at in (low, high))
        landings = (first_instant_showing(self.zone, wall) for wall in self._arrivals(first, last))
        free = {at for at in landings if not closed_at(self.closures, self.zone, at)}
        return free | set(self._exits(low, high))

    def _arrivals(self, low: int, high: int) -> set[int]:
        """Return the wall-clock times in [low, high) of fire times moved off closed days."""
        return {wall for _, wall in self._day_moves(low, high)}

    def _day_moves(self, low: int, high: int) -> Iterator[tuple[Instant, int]]:
        """Yield the fire times of closed days with their new wall-clock times in [low, high)."""
        for day in range(low // DAY_US, (high - 1) // DAY_US + 1):
            if not self._is_target(day) or self._is_target(day - self._direction):
                continue
            first, last = max(low, day * DAY_US), min(high, (day + 1) * DAY_US)
            for closed in self._run(day):
                shift = (day - closed) * DAY_US
                for opening, closing, offset in periods_showing(
                    self.zone, first - shift, last - shift
                ):
                    for fire in self.schedule.between(opening - 1, closing - 1):
                        yield fire, fire + offset + shift

    def _run(self, day: int) -> Iterator[int]:
        """Yield the closed days whose fire times are moved to the open day `day`."""
        for distance in range(1, MOVED_DAYS_MAX + 1):
            closed = day - distance * self._direction
            if self._is_target(closed):
                return
            if self.closures.closes(closed):
                yield closed

    def _exits(self, low: Instant, high: Instant) -> Iterator[Instant]:
        """Yield the fire times t with low < t <= high that were moved out of a timed closure."""
        if self.rule is ClosedRule.NEXT:
            first, last = low - _MOVED_US_MAX, high
        else:
            first, last = low, high + _MOVED_US_MAX
        for span in self._spans_exited(first, last):
            free = self._final_position(self._exit_instant(span))
            if free is not None and low < free <= high and self._catches(span):
                yield free
        for gap in gaps_over_midnight(self.zone, first, last):
            # A time in a daylight saving gap at the end of an open day lands on the next day.
            if self.closures.closes(day_at(self.zone, gap)):
                free = self._final_position(gap)
                if free is not None and low < free <= high and self._arrivals_at(gap, gap + 1):
                    yield free

    def _spans_exited(self, first: Instant, last: Instant) -> Iterator[Span]:
        """Yield the timed closures that move their fire times to a t with first <= t <= last."""
        side = int(self.rule is ClosedRule.NEXT)
        late = 0 if side else SECOND_US
        index = bisect_left(self.closures.spans, first + late, key=itemgetter(side))
        while index < len(self.closures.spans) and self.closures.spans[index][side] <= last + late:
            yield self.closures.spans[index]
            index += 1

    def _exit_instant(self, span: Span) -> Instant:
        return span[1] if self.rule is ClosedRule.NEXT else span[0] - SECOND_US

    def _catches(self, span: Span) -> bool:
        """Return whether any fire time, moved or not, lands in a timed closure on an open day."""
        start, end = span
        fire = self.schedule.next_after(start - 1)
        while fire is not None and fire < end:
            _, ends, offset = segment_at(self.zone, fire)
            day = (fire + offset) // DAY_US
            if not self.closures.closes(day):
                return True
            until = min(ends, self.closures.first_open(day) * DAY_US - offset)
            fire = self.schedule.next_after(until - 1)
        return any(
            not self.closures.closes(day_at(self.zone, at)) for at in self._arrivals_at(start, end)
        )

    def _arrivals_at(self, start: Instant, end: Instant) -> list[Instant]:
        """Return the fire times start <= t < end that were moved from closed days to open days."""
        low, high = (highest_wall(self.zone, at - 1) + 1 for at in (start, end))
        return [first_instant_showing(self.zone, wall) for wall in self._arrivals(low, high)]

    def _final_position(self, instant: Instant) -> Instant | None:
        """Return where a moved fire time at `instant` leaves all closures, or None if too far."""
        at = instant
        while abs(at - instant) <= _MOVED_US_MAX:
            day, time = divmod(wall_at(self.zone, at), DAY_US)
            if self.closures.closes(day):
                target = day + self._direction
                while not self._is_target(target):
                    target += self._direction
                    if abs(target - day) > MOVED_DAYS_MAX:
                        return None
                at = first_instant_showing(self.zone, target * DAY_US + time)
            elif span := self.closures.span_at(at):
                at = self._exit_instant(span)
            else:
                return at
        return None

    @property
    def _direction(self) -> int:
        """The direction in which fire times are moved: 1 for later, -1 for earlier."""
        return 1 if self.rule is ClosedRule.NEXT else -1

    def _is_target(self, day: int) -> bool:
        """Return whether fire times can move to a day: it is open and exists in the time zone."""
        return not self.closures.closes(day) and day not in missing_days(self.zone)
