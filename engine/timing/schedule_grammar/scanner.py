"""Turns a phrase into terms. Words that match no rule become terms too, so none is lost."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final

from engine.timing.schedule_grammar import (
    dates,
    day_rules,
    describer_rules,
    interval_rules,
    time_rules,
)
from engine.timing.schedule_grammar.spelling import standard_spelling
from engine.timing.schedule_grammar.terms import And, Comma, Term, Word, Zone
from engine.timing.schedule_grammar.zone_rules import zone_rules

_RULES: Final = (
    *describer_rules.RULES,
    *dates.RULES,
    *interval_rules.RULES,
    *time_rules.RULES,
    *day_rules.RULES,
)
"""Of two matches of the same length, the earlier rule applies."""
_PUNCTUATION: Final = re.compile(r"[,;()\"“”]|[.:-](?= |$)")
_WORD: Final = re.compile(r"[^ ,;()\"“”]+?(?=[.:]?(?:[ ,;()\"“”]|$))")


def scan(phrase: str) -> list[Term]:
    """Return the terms of a phrase. At each word, the rule with the longest match applies."""
    text, position = standard_spelling(phrase), 0
    terms = list[Term]()
    while position < len(text):
        if text[position] == " ":
            position += 1
            continue
        end, found = _match_at(text, position)
        if _is_name_of_something_else(found, terms):
            found = [Word(text=word) for word in text[position:end].split()]
        terms += [term if term.text else replace(term, text=text[position:end]) for term in found]
        position = end
    return terms


def _match_at(text: str, position: int) -> tuple[int, list[Term]]:
    if punctuation := _PUNCTUATION.match(text, position):
        return punctuation.end(), [Comma()]
    rules = (*_RULES, *zone_rules())
    matches = [(match, read) for pattern, read in rules if (match := pattern.match(text, position))]
    if matches:
        match, read = max(matches, key=lambda pair: pair[0].end())
        found = read(match)
        return match.end(), [found] if isinstance(found, Term) else list(found)
    word = _WORD.match(text, position)
    assert word is not None
    return word.end(), [Word()]


def _is_name_of_something_else(found: list[Term], earlier: list[Term]) -> bool:
    """Return whether a city does not follow a part of the schedule, as in "back up phoenix"."""
    if not (isinstance(found[0], Zone) and found[0].is_bare_city):
        return False
    previous = next((term for term in reversed(earlier) if not isinstance(term, Comma)), Word())
    return isinstance(previous, Word | And)
