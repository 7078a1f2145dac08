"""Converts times as the user wrote them to the 24-hour clock."""

from __future__ import annotations

from typing import Final

from engine.timing.schedule_grammar.clauses import does_not_fit
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.terms import Clock, DayPart

DAY_MINUTES: Final = 1_440
NIGHT_END_HOUR: Final = 6
_PART_HALVES: Final = {"morning": "am", "afternoon": "pm", "evening": "pm", "night": "night"}
_PART_HOURS: Final = {
    "morning": range(13),
    "afternoon": range(12, 20),
    "evening": (*range(15, 24), 0),
    "night": (*range(17, 24), *range(7)),
}


def minute_of_day(clock: Clock, part: DayPart | None = None) -> int:
    """Return the minutes from midnight to a time.

    Raises:
        UnclearPhrase: the time is invalid, is not in the part of the day, or may be am or pm.
    """
    hour, half = clock.hour, clock.half or (_PART_HALVES[part.name] if part else "")
    is_midnight = (hour, clock.minute) == (24, 0)
    is_invalid = (hour > 23 and not is_midnight) or clock.minute > 59 or clock.second > 59
    if is_invalid or (hour > 12 and (half == "am" or (clock.half == "pm" and clock.is_bare))):
        raise UnclearPhrase(
            f"{hour}:{clock.minute:02} is not a valid time of day", example="every day at 9:30pm"
        )
    if hour > 12 or hour == 0:
        if half == "pm" and hour == 0:
            raise UnclearPhrase(
                f"0:{clock.minute:02} pm is not a valid time of day", example="every day at 9:30pm"
            )
    elif half == "night":
        hour = hour % 12 + (12 if NIGHT_END_HOUR <= hour < 12 else 0)
    elif half in ("am", "pm"):
        hour = hour % 12 + (12 if half == "pm" else 0)
    elif not half and (clock.is_bare or hour < 8):
        dial_hour, minute = divmod(hour * 60 + clock.minute + clock.shift, 60)
        label = f"{dial_hour or 12}:{minute:02}"
        raise UnclearPhrase(
            f"{label} in the morning, or in the evening?", (f"{label} am", f"{label} pm")
        )
    if part and hour % 24 not in _PART_HOURS[part.name]:
        raise does_not_fit(part)
    return (hour * 60 + clock.minute + clock.shift) % DAY_MINUTES


def window_minutes(start: Clock, end: Clock, part: DayPart | None = None) -> tuple[int, int]:
    """Return the first minute of a daily period, and its length. It may cross midnight."""
    if not part:
        start, end = _with_halves(start, end)
    first, last = minute_of_day(start, part), minute_of_day(end, part)
    if start.second or end.second not in (0, 59) or (first == last and end.hour != 24):
        raise UnclearPhrase(
            "between which times should it run?", example="every hour from 10pm to 6am"
        )
    return first, (last - first) % DAY_MINUTES or DAY_MINUTES


def _with_halves(start: Clock, end: Clock) -> tuple[Clock, Clock]:
    """Infer am or pm for one end of a period from the other, as in "9 to 5pm"."""
    crosses_twelve = (start.hour % 12, start.minute) >= (end.hour % 12, end.minute)
    opposite = {"am": "pm", "pm": "am"} if crosses_twelve else {"am": "am", "pm": "pm"}
    if not start.half and not end.half and start.hour in (7, 8, 9) and end.hour < start.hour:
        # "9 to 5" means office hours.
        return start._replace(half="am"), end._replace(half="pm")
    if not start.half and end.half:
        # "9 to 5pm" crosses noon, and "1 to 5pm" does not.
        return start._replace(half=opposite.get(end.half, "24" if end.half == "24" else "")), end
    if start.half == "24" and not end.half:
        # "09:00 to 5" ends in the afternoon, but "22:00 to 5" ends in the morning.
        is_afternoon = end.hour < start.hour <= 12
        return start, end._replace(half="pm" if is_afternoon else "24")
    if start.half and not end.half:
        return start, end._replace(half=opposite.get(start.half, ""))
    return start, end
