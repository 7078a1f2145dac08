"""Finds the schedule in a phrase that also has words which the grammar does not know."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Final

from app.features.assistant.parsing import UnclearPhrase
from app.features.assistant.phrases import known_word_count, parse_schedule_phrase
from app.features.assistant.schemas import PartialSchedule
from engine.core.ids import Instant

_CLAUSE_END: Final = re.compile(r"[,;?!]|\.(?:\s|$)")
_SCHEDULE_START: Final = re.compile(r"\b(?:every|each|daily|hourly|nightly)\b", re.IGNORECASE)
_CONJUNCTION: Final = re.compile(r"^and\s+", re.IGNORECASE)


def partial_schedule(phrase: str, timezone: str, now: Instant) -> PartialSchedule:
    """Parse the known part of a phrase, and list the rest.

    A clause is not used from its first unknown word on, because that word may change the meaning of
    those after it, as in "not on Sundays". Only a description of the task before the schedule is
    skipped, as in "back up the orders every night at 2am".
    """
    clauses = [clause.strip() for clause in _CLAUSE_END.split(phrase) if clause.strip()]
    used, unused = list[str](), list[str]()
    for clause in clauses:
        rest = clause
        start = _SCHEDULE_START.search(clause)
        if start and not used and not known_word_count(clause, now):
            unused.append(clause[: start.start()].strip())
            rest = clause[start.start() :]
        words, count = rest.split(), known_word_count(rest, now)
        if count > 0:
            used.append(" ".join(words[:count]))
        unused.append(" ".join(words[max(0, count) :]))
    with suppress(UnclearPhrase):
        parsed = parse_schedule_phrase(", ".join(used), timezone, now)
        return {
            "schedule": parsed.schedule,
            "timezone": parsed.timezone or timezone,
            "unused": _without_conjunctions(unused),
        }
    return {"schedule": None, "timezone": timezone, "unused": _without_conjunctions(clauses)}


def _without_conjunctions(clauses: list[str]) -> list[str]:
    return [_CONJUNCTION.sub("", clause) for clause in clauses if clause]
