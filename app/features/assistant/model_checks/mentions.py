"""Finds the numbers, times, days, months and time zones that a sentence mentions."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from itertools import pairwise
from typing import Final, NamedTuple

from app.features.assistant.model_checks import vocabulary
from app.features.assistant.model_checks.vocabulary import DAY, HOUR, MINUTE
from engine.timing.zones import zone_names

type Fact = tuple[str, int]
"""A property of a job, such as `("day", 15)`. Times of day and durations are in seconds."""

_SPELLED_CLOCK: Final = re.compile(
    r"(?<!\d)(\d\d?)(?:\.| ?(?:h|uhr|heures?) ?)(\d\d)(?!\d|\.\d| ?min)"
)
_TOKEN: Final = re.compile(r"\d\d?:\d\d|\d{1,9}|[a-z][a-z0-9]*(?:['-][a-z][a-z0-9]*)*|[-,;]")


class Mention(NamedTuple):
    """Words of a sentence, and the facts that they may state."""

    text: str
    readings: frozenset[Fact]


def tokenize(text: str) -> list[str]:
    """Split a text into numbers, clock times, separators and lower-case words without accents.

    >>> tokenize("Täglich à 6h30")
    ['taglich', 'a', '6:30']
    """
    decomposed = unicodedata.normalize("NFKD", text.casefold().replace("–", "-"))
    plain = "".join(letter for letter in decomposed if not unicodedata.combining(letter))
    return _TOKEN.findall(_SPELLED_CLOCK.sub(r"\1:\2", re.sub(r"\b([ap])\.m\b", r"\1m", plain)))


def number_of(token: str) -> int | None:
    return int(token) if token.isdecimal() else vocabulary.NUMBERS.get(token)


def weekdays_of(token: str) -> tuple[int, ...]:
    return vocabulary.WEEKDAYS.get(token) or vocabulary.WEEKDAYS.get(token.removesuffix("s"), ())


def months_of(token: str) -> tuple[int, ...]:
    return (vocabulary.MONTHS[token],) if token in vocabulary.MONTHS else ()


def is_known_language(tokens: Sequence[str]) -> bool:
    """Return whether the vocabulary would have recognized a weekday or a month in a sentence."""
    known = {*vocabulary.UNITS, *vocabulary.FREQUENCIES, *vocabulary.EVERY, *vocabulary.O_CLOCK}
    return any(
        (token in known and len(token) > 2) or weekdays_of(token) or months_of(token)
        for token in tokens
    )


def find_mentions(tokens: Sequence[str]) -> Iterator[Mention]:
    """Yield the numbers, times and intervals of a sentence."""
    words = ["", "", *tokens, ""]
    for index, word in enumerate(words[2:-1], 2):
        previous, following = words[index - 1], words[index + 1]
        is_repeated = previous in vocabulary.EVERY or (
            previous in vocabulary.ARTICLES and words[index - 2] in vocabulary.EVERY
        )
        readings = set[Fact]()
        if ":" in word:
            hour, minute = map(int, word.split(":"))
            readings = _times(hour, minute, following, tokens)
        elif (number := number_of(word)) is not None:
            times = _times(number, 0, following, tokens)
            readings = _number_readings(number, times, previous, following, is_repeated=is_repeated)
        elif word in vocabulary.NAMED_HOURS:
            readings = {("time", vocabulary.NAMED_HOURS[word] * HOUR)}
        elif word in vocabulary.FREQUENCIES:
            readings = {("interval", vocabulary.FREQUENCIES[word])}
        elif word in vocabulary.UNITS and is_repeated:
            readings = {("interval", vocabulary.UNITS[word])}
        elif word in vocabulary.LAST:
            readings = {("day", -1)}
        if readings:
            yield Mention(word, frozenset(readings))


def _times(hour: int, minute: int, following: str, tokens: Sequence[str]) -> set[Fact]:
    """Return the times that an hour can mean, given the parts of the day in the sentence."""
    hours = {0 if hour == 24 else hour}
    if 0 < hour <= 12:
        if following == "am" and not vocabulary.AFTERNOON.intersection(tokens) - {"pm"}:
            hours = {hour % 12}
        elif following == "pm" or vocabulary.AFTERNOON.intersection(tokens):
            hours = {hour % 12 + 12}
        elif vocabulary.NIGHT.intersection(tokens):
            hours = {hour if hour < 6 else (hour + 12) % 24}
    return {("time", value * HOUR + minute * MINUTE) for value in hours}


def _number_readings(
    number: int, times: set[Fact], previous: str, following: str, *, is_repeated: bool
) -> set[Fact]:
    """Return what a number can mean between its neighbors."""
    unit = vocabulary.UNITS.get(following)
    if unit is None:
        if following in (*vocabulary.O_CLOCK, "am", "pm") or previous in vocabulary.AT:
            return times
        kinds = ("minute", "day", "nth", "month", "year", "count", "retries")
        durations = {
            (kind, number * size)
            for kind in ("interval", "timeout")
            for size in (1, MINUTE, HOUR, DAY)
        }
        return times | durations | {(kind, number) for kind in kinds}
    if is_repeated:
        return {("interval", number * unit)}
    if unit == HOUR and previous in vocabulary.AT:  # "à 7 heures"
        return times
    others = {MINUTE: {("minute", number)}, HOUR: times, DAY: {("day", number)}}
    return {("interval", number * unit), ("timeout", number * unit), *others.get(unit, ())}


def selection(
    tokens: Sequence[str], values: Sequence[tuple[int, ...]], cycle: Sequence[int]
) -> set[int] | None:
    """Return the weekdays or months that a sentence selects, or None if it names none.

    Args:
        tokens: the sentence.
        values: the weekdays or months that each token names.
        cycle: all weekdays or months, in order.
    """
    included, excluded, is_excluded = set[int](), set[int](), False
    for index, (token, named) in enumerate(zip(tokens, values, strict=True)):
        is_excluded = token in vocabulary.EXCEPT or (is_excluded and token not in ",;")
        if named and index > 1 and tokens[index - 1] in vocabulary.THROUGH and values[index - 2]:
            rotated = [*cycle[cycle.index(values[index - 2][0]) :], *cycle]
            (excluded if is_excluded else included).update(rotated[: rotated.index(named[0])])
        (excluded if is_excluded else included).update(named)
    return (included or set(cycle)) - excluded if included or excluded else None


def find_zones(text: str) -> dict[str, str]:
    """Map the abbreviations, IANA names and cities in a text to their time zones."""
    words = re.findall(r"[A-Z][A-Za-z_]+", text)
    phrases = [*words, *map("_".join, pairwise(words))]
    names = {**_zones_by_city(), **vocabulary.ZONE_ABBREVIATIONS}
    return {
        phrase: zone
        for phrase in phrases
        if (zone := names.get(phrase) or names.get(phrase.removesuffix("er")))  # "Berliner Zeit"
    }


@cache
def _zones_by_city() -> Mapping[str, str]:
    return {name.rpartition("/")[2]: name for name in sorted(zone_names()) if "/" in name}
