"""Shifts the fire times of a cron expression, in its own dialect.

Only `moved_to_other_day` lets a fire time cross midnight.
`keeps_window` checks the effect of daylight saving changes for each fire time.
"""

from __future__ import annotations

import math
import re
from collections.abc import Collection
from functools import lru_cache
from itertools import pairwise
from typing import Final, NamedTuple

from engine.core.clock import DAY_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.core.ranges import consecutive_groups
from engine.timing import spread
from engine.timing.cron import Cron
from engine.timing.dialects import canonical, fields_of
from engine.timing.fields import (
    DAY,
    HOUR,
    MINUTE,
    SECOND,
    WEEKDAY,
    WEEKDAY_WORDS,
    Fields,
    Unit,
    parse_fields,
    parse_set,
    values_of,
)
from engine.timing.parse import Timing, schedule_of
from engine.timing.union import SEPARATOR

_AHEAD_US: Final = 32 * DAY_US
_YEAR_US: Final = 400 * DAY_US
_AROUND_US: Final = 2 * DAY_US
_AWS_CRON: Final = re.compile(r"cron\((.*)\)")


class _Expression(NamedTuple):
    """A cron expression: its fields as written and as parsed, and whether it is in `cron(...)`."""

    parts: list[tuple[Unit, str]]
    fields: Fields
    is_wrapped: bool

    def text_with(self, changes: dict[Unit, list[int]]) -> str:
        """Return the expression in its original form, with new values for some fields."""
        text = " ".join(
            format_field_values(changes[unit]) if unit in changes else part
            for unit, part in self.parts
        )
        return f"cron({text})" if self.is_wrapped else text


def hours_of(timing: Timing) -> list[int] | None:
    """Return the hours at which a single cron expression without `H` fires, or else None.

    >>> hours_of(Timing(text="0 2,14 * * *")), hours_of(Timing(text="@every 1h"))
    ([2, 14], None)
    """
    expression = _expression_of(timing)
    return values_of(expression.fields.hours) if expression else None


def times_of_day(timing: Timing) -> list[int] | None:
    """Return the seconds after midnight at which `hours_of`'s kind of schedule fires, or None.

    >>> times_of_day(Timing(text="30 0,2 * * *"))
    [1800, 9000]
    """
    expression = _expression_of(timing)
    if expression is None:
        return None
    fields = expression.fields
    return [
        hour * 3600 + minute * 60 + second
        for hour in values_of(fields.hours)
        for minute in values_of(fields.minutes)
        for second in values_of(fields.seconds)
    ]


def moved(timing: Timing, hours: Collection[int], seconds: int) -> Timing | None:
    """Return the schedule with its fire times in some hours moved by `seconds`, within the day.

    >>> moved(Timing(text="0 2,14 * * 1-5"), [2], 3600).text
    '0 3,14 * * 1-5'
    >>> moved(Timing(text="0 * * * *"), [14], 1800).text
    '0 0-13,15-23 * * *; 30 14 * * *'

    Returns:
        None if cron expressions cannot say that, or if two fire times would coincide.
    """
    expression, times = _expression_of(timing), times_of_day(timing)
    if expression is None or times is None:
        return None
    kept = [time for time in times if time // 3600 not in hours]
    changed = [time + seconds for time in times if time // 3600 in hours]
    if not changed or changed[0] < 0 or changed[-1] >= 86_400 or not set(kept).isdisjoint(changed):
        return None
    for groups in ([kept + changed], [kept, changed]):
        texts = [_text_with_times(expression, group) for group in groups]
        if all(texts):
            return timing._replace(text=f"{SEPARATOR} ".join(texts))
    return None


def moved_to_other_day(timing: Timing, seconds: int) -> Timing | None:
    """Return a schedule with one time of day, moved across midnight by `seconds`.

    >>> moved_to_other_day(Timing(text="0 23 * * 1-5"), 7200).text
    '0 1 * * TUE,WED,THU,FRI,SAT'
    >>> moved_to_other_day(Timing(text="0 0 2 * *"), -1800).text
    '30 23 1 * *'

    Returns:
        None unless the days are plain weekdays, or stay between the 1st and the 28th.
    """
    expression, times = _expression_of(timing), times_of_day(timing)
    if expression is None or times is None or len(times) > 1:
        return None
    days, time = divmod(times[0] + seconds, 86_400)
    standard = canonical(timing.dialect, " ".join(part for _, part in expression.parts)).split()
    day, _, weekday = standard[2:] if len(standard) == 5 else standard[3:6]
    try:
        dates = [date + days for date in values_of(parse_set(DAY, day.lower()))]
        weekdays = {(each + days) % 7 for each in values_of(parse_set(WEEKDAY, weekday.lower()))}
    except ValueError:  # such as the last day of the month
        return None
    changes = {}
    if len(weekdays) < 7:  # names mean the same in all dialects
        changes[WEEKDAY] = ",".join(WEEKDAY_WORDS[each].upper() for each in sorted(weekdays))
    if len(dates) < DAY.high:
        if dates[0] < 1 or dates[-1] > 28:
            return None
        changes[DAY] = format_field_values(dates)
    parts = [(unit, changes.get(unit, part)) for unit, part in expression.parts]
    text = _text_with_times(expression._replace(parts=parts), [time])
    return timing._replace(text=text) if text else None


def _text_with_times(expression: _Expression, times: list[int]) -> str:
    """Return the expression with other times of day, or "" if no one expression has them."""
    fields = expression.fields
    units = (HOUR, fields.hours, 3600), (MINUTE, fields.minutes, 60), (SECOND, fields.seconds, 1)
    values = {unit: sorted({time // size % 60 for time in times}) for unit, _, size in units}
    changes = {unit: values[unit] for unit, bits, _ in units if values[unit] != values_of(bits)}
    is_possible = math.prod(map(len, values.values())) == len(times)
    has_fields = changes.keys() <= {unit for unit, _ in expression.parts}
    return expression.text_with(changes) if times and is_possible and has_fields else ""


@lru_cache(1_024)  # a plan asks for each delay of each job
def _expression_of(timing: Timing) -> _Expression | None:
    """Parse a schedule that is a single cron expression without `H`; return None for any other."""
    text = timing.text.strip()
    if wrapped := _AWS_CRON.fullmatch(text):
        text = wrapped[1].strip()
    if spread.has_spread(text) or SEPARATOR in text:
        return None
    try:
        fields = parse_fields(canonical(timing.dialect, text))
    except ValueError:
        return None
    return _Expression(fields_of(timing.dialect, text), fields, is_wrapped=bool(wrapped))


def format_field_values(values: list[int]) -> str:
    """Format the ascending values of a cron field in the shortest of the usual forms.

    >>> format_field_values([2])
    '2'
    >>> format_field_values([0, 1, 2, 4, 5, 6])
    '0-2,4-6'
    >>> format_field_values([7, 22, 37, 52])
    '7-52/15'
    >>> format_field_values([3, 9])
    '3,9'
    """
    steps = {after - before for before, after in pairwise(values)}
    if len(values) > 2 and len(steps) == 1 and steps != {1}:
        return f"{values[0]}-{values[-1]}/{steps.pop()}"
    spans = consecutive_groups(values)
    return ",".join(
        f"{span[0]}-{span[-1]}" if len(span) > 2 else ",".join(map(str, span)) for span in spans
    )


def keeps_window(before: Timing, after: Timing, key: str, window_us: int, now_us: Instant) -> bool:
    """Return whether each fire time of `after` closely follows its counterpart in `before`.

    That is, it is not earlier and at most `window_us` later. This checks the next 32 days, and the
    days around each daylight saving change in the next 400 days, because all other days behave the
    same.
    """
    try:
        old, new = schedule_of(before, key), schedule_of(after, key)
    except InvalidDocument:
        return False
    if not isinstance(old, Cron) or not isinstance(new, Cron):
        return False
    spans = [(now_us, now_us + _AHEAD_US)]
    table = old.zone.grow((now_us + _YEAR_US) // 1_000_000)
    for start in table.starts:
        change = int(start * 1_000_000)
        if now_us < change < now_us + _YEAR_US:
            spans.append((change - _AROUND_US, change + _AROUND_US))
    return all(_pairs_keep(old, new, start, end, window_us) for start, end in spans)


def _pairs_keep(old: Cron, new: Cron, start: Instant, end: Instant, window_us: int) -> bool:
    first = old.next_after(start) - 1
    fires = old.between(first, end)
    if not fires:
        return True
    delayed = new.between(first, fires[-1] + window_us)
    return len(delayed) >= len(fires) and all(
        0 <= later - fire <= window_us for fire, later in zip(fires, delayed, strict=False)
    )
