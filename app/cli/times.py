"""Parses human-friendly times on the command line, in the machine's local time zone."""

from __future__ import annotations

from typing import Any, Final

import typer

from engine.core.errors import InvalidDocument


def as_rfc3339(text: str, day_zone: str | None = None) -> str:
    """Convert a human-friendly time to RFC 3339. An empty string stays empty.

    A day without a time starts in `day_zone`, if that is given.

    Raises:
        InvalidDocument: the text is not a valid time.
    """
    if not text.strip():
        return ""
    # Slow to import, and most commands are given no time.
    from engine.core.clock import SystemClock, rfc3339
    from engine.timing.moments import is_day, parse_moment
    from engine.timing.zones import find_zone

    zone = find_zone(day_zone).name if day_zone and is_day(text) else None
    return rfc3339(parse_moment(text, zone, SystemClock().now_us())) or ""


def parse_time_argument(text: str) -> str:
    """Convert a command-line time argument to RFC 3339.

    Raises:
        typer.BadParameter: the text is not a valid time.
    """
    try:
        return as_rfc3339(text)
    except InvalidDocument as error:
        problem = error.problems[0]
        raise typer.BadParameter(f"{problem.reason}; write one {problem.hint}") from None


TIME: Final[dict[str, Any]] = {"parser": parse_time_argument, "metavar": "TIME"}
"""Keyword arguments that make a Typer option or argument parse a time.

For example: `typer.Option("--from", help="...", **TIME)`.
"""
TIME_AS_TYPED: Final = TIME | {"parser": lambda text: parse_time_argument(text) and text}
"""Like `TIME`, but only validates the time, for a command that converts it itself."""
