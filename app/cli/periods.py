"""Reads the two ends of a period together, for every command that has options for one."""

from __future__ import annotations

from copy import copy
from functools import wraps
from typing import Any, Final

from typer._click.globals import get_current_context

from app.cli.session import print_notice, print_warning
from app.cli.times import TypedTime, local_time, typed_times

_STARTS: Final = ("since", "start", "starts_at")
_ENDS: Final = ("until", "ends_at", "by")
"""The names of the parameters that start and end a period."""


def with_period(command: Any) -> Any:
    """Return a command that reads the end of its period in the light of the start."""
    times = {parameter.name for parameter in command.params if parameter.metavar == "TIME"}
    if times.isdisjoint((*_STARTS, *_ENDS)):
        return command
    command, callback = copy(command), command.callback

    @wraps(callback)
    def run(**values: Any) -> Any:
        typed = typed_times(get_current_context())
        start_name = next((name for name in _STARTS if name in typed), None)
        if start_name:
            values |= _read_period(start_name, typed, values)
        return callback(**values)

    command.callback = run
    return command


def _read_period(
    start_name: str, typed: dict[str, TypedTime], values: dict[str, Any]
) -> dict[str, str]:
    """Return the start and the ends of a period as RFC 3339, and warn if it is empty."""
    # Slow to import, and most commands are given no time.
    from engine.core.clock import DAY_US, SystemClock, rfc3339
    from engine.timing.moments import is_time_of_day, parse_end, parse_time

    start, now_us = typed[start_name], SystemClock().now_us()
    start_us = parse_time(values[start_name], None, now_us)
    looks_back = start.is_history
    means_yesterday = looks_back and start_us > now_us and is_time_of_day(start.text)
    if means_yesterday:
        start_us = parse_time(start.text, None, now_us - DAY_US)
    period = {start_name: rfc3339(start_us) or ""}
    shown_start = local_time(period[start_name])
    if means_yesterday:
        print_notice(f"{start.text} is still to come today, so the period starts at {shown_start}")
    elif looks_back and start_us > now_us:
        print_warning(f"the period starts in the future, at {shown_start}")
    for name in (name for name in _ENDS if name in typed):
        text, direction, _ = typed[name]
        is_within_a_day = is_time_of_day(start.text) and is_time_of_day(text)
        if is_within_a_day:
            end_us = parse_time(text, None, start_us + 1, direction="end")
        else:
            end_us = parse_end(text, None, now_us, start_us, direction=direction)
        period[name] = rfc3339(end_us) or ""
        if end_us <= start_us:
            print_warning(
                f"the period is empty: its end, {local_time(period[name])}, is not after its "
                f"start, {shown_start}"
            )
    return period
