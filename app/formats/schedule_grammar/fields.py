"""Converts a schedule that a file states in words to the fields of a job."""

from __future__ import annotations

from typing import Final

from app.client.schedule_words import EXPRESSION, on_24_hour_clock
from app.formats.schedule_grammar.parsing import UnclearPhrase
from app.formats.schedule_grammar.phrases import parse_schedule_phrase
from engine.core.clock import DAY_US
from engine.core.errors import InvalidDocument, Problem
from engine.timing.periods import SAMPLE_START_US

_SAMPLE_TIMES: Final = (SAMPLE_START_US, SAMPLE_START_US + 403 * DAY_US)
"""Words must mean the same at both, because a file is read again and again."""
_HINT: Final = "write words such as every day at 2:00, or a cron expression"


def timing_fields(text: str, zone: str) -> dict[str, str]:
    """Return a job's `schedule`, and any other fields that the words set.

    >>> timing_fields("every day at 2:00", ""), timing_fields("@daily", "")
    ({'schedule': '0 2 * * *'}, {'schedule': '@daily'})

    Raises:
        InvalidDocument: the words are unclear, or depend on when they are read.
    """
    if EXPRESSION.match(text):
        return {"schedule": text}
    try:
        first, second = (
            parse_schedule_phrase(on_24_hour_clock(text), zone or "UTC", now_us)
            for now_us in _SAMPLE_TIMES
        )
    except UnclearPhrase as error:
        raise _refusal(error.question) from None
    if first.task:
        raise _refusal(f"{first.task!r} is not part of a schedule")
    if first.holidays is not None:
        raise _refusal("holidays need the field calendar")
    fields = ("schedule", "timezone", "starts_at", "ends_at")
    if any(getattr(first, name) != getattr(second, name) for name in fields):
        raise _refusal("its meaning depends on today's date")
    return {name: getattr(first, name) for name in fields if getattr(first, name)}


def _refusal(reason: str) -> InvalidDocument:
    return InvalidDocument([Problem("schedule", reason, _HINT)])
