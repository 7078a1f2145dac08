"""Shifts a cron expression later by a number of minutes, in its own dialect.

An expression is only shifted if its days do not change, so no fire time crosses midnight.
`keeps_window` checks the effect of daylight saving changes for each fire time.
"""

from __future__ import annotations

import re
from itertools import pairwise
from typing import Final, NamedTuple

from engine.core.clock import DAY_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.timing import spread
from engine.timing.cron import Cron
from engine.timing.dialects import canonical, fields_of
from engine.timing.fields import HOUR, MINUTE, Fields, Unit, parse_fields, values_of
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


def shifted(timing: Timing, minutes: int) -> Timing | None:
    """Return schedule settings whose fire times are `minutes` later on the wall clock.

    >>> shifted(Timing(text="0 2,4 * * *"), 20).text, shifted(Timing(text="@daily"), 75).text
    ('20 2,4 * * *', '15 1 * * *')
    >>> shifted(Timing(text="50 23 * * *"), 15), shifted(Timing(text="@every 1h"), 5)
    (None, None)

    Returns:
        None if no cron expression can express that: for `@every`, `@at` and `H`, if a fire time
        would move to another day, or if only some fire times would move into the next hour.
    """
    if minutes == 0:
        return timing
    expression = _expression_of(timing)
    if minutes < 0 or expression is None:
        return None
    fields = expression.fields
    later = [value + minutes for value in values_of(fields.minutes)]
    carry = later[0] // 60
    if later[-1] // 60 != carry:
        return None
    hours = values_of(fields.hours)
    if carry and (len(hours) == 24 or hours[-1] + carry > 23):
        return None
    changes = {MINUTE: [value % 60 for value in later]}
    if carry:
        changes[HOUR] = [hour + carry for hour in hours]
    after = timing._replace(text=expression.text_with(changes))
    moved = _expression_of(after)
    # A leading star determines how daylight saving changes are handled, which must not change.
    return after if moved and moved.fields.is_fixed == fields.is_fixed else None


def hours_of(timing: Timing) -> list[int] | None:
    """Return the hours at which a single cron expression without `H` fires, or else None.

    >>> hours_of(Timing(text="0 2,14 * * *")), hours_of(Timing(text="@every 1h"))
    ([2, 14], None)
    """
    expression = _expression_of(timing)
    return values_of(expression.fields.hours) if expression else None


def with_hours(timing: Timing, hours: list[int]) -> Timing:
    """Return the schedule with its hour field replaced by `hours`, which must be ascending.

    >>> with_hours(Timing(text="0 2,14 * * 1-5"), [3, 14]).text
    '0 3,14 * * 1-5'
    """
    expression = _expression_of(timing)
    if expression is None or not hours:
        raise ValueError(f"the schedule has no hour field that can be changed: {timing.text}")
    return timing._replace(text=expression.text_with({HOUR: hours}))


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
    spans: list[list[int]] = []
    for value in values:
        if spans and value == spans[-1][-1] + 1:
            spans[-1].append(value)
        else:
            spans.append([value])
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
    moved = new.between(first, fires[-1] + window_us)
    return len(moved) >= len(fires) and all(
        0 <= later - fire <= window_us for fire, later in zip(fires, moved, strict=False)
    )
