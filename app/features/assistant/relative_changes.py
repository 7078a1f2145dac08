"""Changes that build on a job's current runs: "30 minutes later" and "also on Saturdays"."""

from __future__ import annotations

import re
from typing import Final

from app.features.assistant.cron_fields import Expression, Expressions, split_schedule
from engine.timing.dialects import Dialect
from engine.timing.fields import Fields, values_of
from engine.timing.schedule_grammar.clocks import DAY_MINUTES
from engine.timing.schedule_grammar.days import Days
from engine.timing.schedule_grammar.expressions import cron_expressions
from engine.timing.schedule_grammar.parsing import UnclearPhrase, UnknownWords
from engine.timing.schedule_grammar.spelling import standard_spelling
from engine.timing.schedule_grammar.times_of_day import TimesOfDay

ADDITION: Final = re.compile(r"^(?:also|add|include) +(?=\w)", re.IGNORECASE)
"""A final "too" is not accepted, because "move it to 7am too" may mean "like the other job"."""
ADDITION_HINT: Final = (
    'to add runs, write "also on Saturdays" or "also at 2pm", or list all its days or times'
)
_AMOUNT: Final = r"(?:by )?(?P<count>an?|half an|\d{1,4}) (?P<unit>minute|hour)s?"
_DIRECTION: Final = r"(?P<direction>later|earlier)"
_SHIFTS: Final = (re.compile(f"{_AMOUNT} {_DIRECTION}"), re.compile(f"{_DIRECTION} {_AMOUNT}"))
_HINTS: Final = {
    r"\b(?:also|too|as well|again|add|include)\b": ADDITION_HINT,
    r"\b(?:later|earlier|sooner|back|forward)\b|^(?:by )?\w+ (?:minute|hour)s?$": (
        'to move all runs, write only "30 minutes later" or "2 hours earlier", or give the new '
        "day or time"
    ),
}
_PLAIN_LIST: Final = re.compile(r"(?:\d+|SUN|MON|TUE|WED|THU|FRI|SAT|[,-])+", re.IGNORECASE)


def shift_minutes(phrase: str) -> int:
    """Return by how many minutes a phrase moves all runs, or 0 if it says anything else.

    >>> shift_minutes("half an hour earlier"), shift_minutes("an hour later on Fridays")
    (-30, 0)
    """
    text = standard_spelling(phrase)
    match = next(filter(None, (shift.fullmatch(text) for shift in _SHIFTS)), None)
    if not match:
        return 0
    count = {"a": 1, "an": 1, "half an": 0.5}.get(match["count"]) or int(match["count"])
    minutes = int(count * (60 if match["unit"] == "hour" else 1))
    return minutes if match["direction"] == "later" else -minutes


def with_hint(unknown: UnknownWords, phrase: str) -> UnknownWords:
    """Suggest a wording that works if a phrase seems to move or add runs."""
    hints = (hint for words, hint in _HINTS.items() if re.search(words, phrase, re.IGNORECASE))
    hint = next(hints, "")
    return UnknownWords(f'"{phrase}" is unclear; {hint}') if hint else unknown


def minutes_of_day(values: Fields) -> set[int]:
    """Return the minutes after midnight at which an expression fires."""
    minutes = values_of(values.minutes)
    return {hour * 60 + minute for hour in values_of(values.hours) for minute in minutes}


def shift_expressions(expressions: Expressions, minutes: int) -> list[Expression]:
    """Move all runs within their day. A field that keeps its values stays as it is written."""
    shifted = []
    for old, values in expressions.items():
        times = frozenset(minute + minutes for minute in minutes_of_day(values))
        if min(times) < 0 or max(times) >= DAY_MINUTES:
            raise UnclearPhrase(
                "that would move a run across midnight, so give the new days and times",
                example="Saturdays at 12:15am",
            )
        is_interval = bool({"*", "/"} & {*old.minute, *old.hour})
        for text in cron_expressions(Days(), TimesOfDay(times, is_interval=is_interval)):
            ((new, moved),) = split_schedule(text, Dialect.DEBIAN).items()
            minute = old.minute if moved.minutes == values.minutes else new.minute
            hour = old.hour if moved.hours == values.hours else new.hour
            shifted.append(old._replace(minute=minute, hour=hour))
    return shifted


def combine_expressions(old: Expressions, added: Expressions) -> list[Expression]:
    """Return the expressions of both schedules, as one if only their hours or weekdays differ."""
    if len(old) == len(added) == 1:
        (first,), (second,) = old, added
        for name in ("hour", "weekday"):
            listed = f"{getattr(first, name)},{getattr(second, name)}"
            is_only_difference = first._replace(**{name: getattr(second, name)}) == second
            if is_only_difference and _PLAIN_LIST.fullmatch(listed):
                items = sorted(dict.fromkeys(listed.split(",")), key=_first_value)
                return [first._replace(**{name: ",".join(items)})]
    return [*old, *added]


def _first_value(item: str) -> str:
    return item.partition("-")[0].zfill(2)
