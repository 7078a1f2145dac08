"""Suggests schedules that suit a job's kind of work and start when few other jobs do."""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any, Final, NamedTuple
from zlib import crc32

from app.formats.definitions import read_yaml
from engine.timing.schedule_grammar.normalization import normalize_phrase

FILE: Final = Path(__file__).parents[3] / "data" / "schedules" / "kinds.yaml"
MINUTES_PER_DAY: Final = 1440


class ScheduleSuggestion(NamedTuple):
    """A suggested schedule, its description and use case, and how many runs start then."""

    schedule: str
    phrase: str
    use_case: str
    starts: int


@lru_cache(maxsize=1)
def _kinds() -> list[dict[str, Any]]:
    (document,) = read_yaml(FILE.read_text(encoding="utf-8"), FILE.name)
    kinds: list[dict[str, Any]] = document
    return kinds


def suggest_schedules(
    description: str, starts: Sequence[int]
) -> tuple[str, list[ScheduleSuggestion]]:
    """Classify a job's description, and return its kind of work and suggested schedules.

    Args:
        description: what the job does. The same description always gets the same minutes, and
            different ones are spread out.
        starts: the number of runs that start in each minute of the day, in the job's time zone.
    """
    text = normalize_phrase(description)
    kind = next(
        candidate
        for candidate in _kinds()
        if not candidate["words"] or re.search(rf"\b(?:{'|'.join(candidate['words'])})", text)
    )
    return kind["kind"], [_quietest_schedule(template, text, starts) for template in kind["slots"]]


def _quietest_schedule(
    slot: dict[str, Any], description: str, starts: Sequence[int]
) -> ScheduleSuggestion:
    """Pick a schedule template's least busy minute, breaking ties by the description's hash."""
    step = slot.get("step", MINUTES_PER_DAY)
    first, last = slot.get("hours", (0, 23))
    open_minutes = range(step) if "step" in slot else range(first * 60, last * 60 + 60)

    def cost(minute: int) -> tuple[int, bool, int]:
        # Avoid multiples of five minutes, which most hand-written schedules use.
        return sum(starts[minute::step]), minute % 5 == 0, crc32(f"{description} {minute}".encode())

    chosen = min(open_minutes, key=cost)
    hour, minute = divmod(chosen, 60)
    schedule, phrase = (
        slot[name].format(minute=minute, hour=hour, time=f"{hour:02}:{minute:02}")
        for name in ("schedule", "say")
    )
    return ScheduleSuggestion(schedule, phrase, slot["use_case"], cost(chosen)[0])
