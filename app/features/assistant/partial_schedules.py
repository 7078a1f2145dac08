"""Finds the schedule in a phrase that also has words which the grammar does not know."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Final

from app.features.assistant.schemas import PartialSchedule
from engine.core.ids import Instant
from engine.timing.schedule_grammar.parsing import ParsedSchedule, UnclearPhrase
from engine.timing.schedule_grammar.phrases import parse_schedule_phrase
from engine.timing.schedule_grammar.scanner import scan
from engine.timing.schedule_grammar.tasks import TARGET
from engine.timing.schedule_grammar.terms import And, Comma, Not, Or, Word

_CLAUSE_END: Final = re.compile(r"[,;?!]|\.(?:\s|$)")
_SCHEDULE_START: Final = re.compile(r"\b(?:every|each|daily|hourly|nightly)\b", re.IGNORECASE)
_CONJUNCTION: Final = re.compile(r"^and\s+", re.IGNORECASE)


def partial_schedule(phrase: str, timezone: str, now: Instant) -> PartialSchedule:
    """Parse the known part of a phrase, and list the rest.

    A clause is not used from its first unknown word on, because that word may change the meaning of
    those after it, as in "rarely on Sundays". Only a description of the task before the schedule is
    skipped, as in "back up the orders every night at 2am".
    """
    phrase = phrase.replace(TARGET, ",")
    clauses = [clause.strip() for clause in _CLAUSE_END.split(phrase) if clause.strip()]
    used, unused = list[str](), list[str]()
    for clause in clauses:
        words = clause.split()
        start = _SCHEDULE_START.search(clause)
        if start and not used and not _known_word_count(words):
            unused.append(clause[: start.start()].strip())
            words = clause[start.start() :].split()
        count = _known_word_count(words)
        used += [" ".join(words[:count])] if count else []
        unused.append(" ".join(words[count:]))
    with suppress(UnclearPhrase):
        parsed = parse_schedule_phrase(", ".join(used), timezone, now)
        if parsed != ParsedSchedule(parsed.schedule, parsed.timezone):
            raise UnclearPhrase("the result has no fields for dates and holidays")
        return {
            "schedule": parsed.schedule,
            "timezone": parsed.timezone or timezone,
            "unused": _without_conjunctions(unused),
        }
    return {"schedule": None, "timezone": timezone, "unused": _without_conjunctions(clauses)}


def _known_word_count(words: list[str]) -> int:
    """Return how many words at the start of a clause describe a schedule."""
    try:
        terms = scan(" ".join(words))
    except UnclearPhrase:  # the words are known, though ambiguous
        return len(words)
    stop = next((at for at, term in enumerate(terms) if isinstance(term, Word)), len(terms))
    while stop and isinstance(terms[stop - 1], And | Or | Not | Comma):
        stop -= 1
    unknown = " ".join(term.text for term in terms[stop:] if not isinstance(term, Comma))
    return max(0, len(words) - len(unknown.split())) if stop else 0


def _without_conjunctions(clauses: list[str]) -> list[str]:
    return [_CONJUNCTION.sub("", clause) for clause in clauses if clause]
