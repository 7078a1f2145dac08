"""Cron dialects, and their translation into one canonical grammar.

A dialect is described as data: its fields and their order, the number of its first weekday, and the
special syntax that it accepts. `canonical` translates an expression in any dialect into the
extended Debian grammar of `parse_fields`, so that all dialects share one evaluator, one describer
and one set of tools.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from engine.core.english import counted
from engine.timing.fields import (
    DAY,
    DESCRIPTORS,
    FROM_END,
    HOUR,
    LAST_WEEKDAY,
    MINUTE,
    MONTH,
    NEAREST,
    NEAREST_FROM_END,
    NTH,
    SECOND,
    WEEKDAY,
    WEEKDAY_WORDS,
    YEAR,
    FieldError,
    Unit,
    parse_fields,
    parse_step,
    parse_value,
    reversed_range_error,
)
from engine.timing.spread import is_spread, resolve_spread_term


class Dialect(StrEnum):
    """The cron implementation whose syntax a job's schedule is written in."""

    DEBIAN = "debian"
    QUARTZ = "quartz"
    ROBFIG = "robfig"
    KUBERNETES = "kubernetes"
    AWS = "aws"


@dataclass(frozen=True, slots=True, kw_only=True)
class Grammar:
    """The syntax that a cron dialect accepts.

    Attributes:
        layouts: the fields in order, keyed by the number of fields.
        counts: a description of the allowed numbers of fields.
        wants_question: exactly one of the two day fields must be `?`, and the other one applies.
        takes_question: `?` means `*` in any field.
        wraps: a range that runs backwards wraps around, as in `22-2` or `FRI-MON`.
        has_special_days: `L`, `W` and `#` are supported.
        has_descriptors: `@daily` and similar shortcuts are supported.
        drops_empty_terms: `1,,2` means `1,2`.
        is_quartz: `/5` means `*/5`. A step may not exceed its field or follow a name, and a special
            day of the week must stand alone, because Quartz would silently ignore part of the
            field.
    """

    layouts: Mapping[int, tuple[Unit, ...]]
    counts: str
    wants_question: bool = False
    takes_question: bool = False
    wraps: bool = False
    has_special_days: bool = True
    has_descriptors: bool = True
    drops_empty_terms: bool = False
    is_quartz: bool = False


_RANGE: Final = re.compile(r"(\w+)-(\w+)")
_FIVE: Final = (MINUTE, HOUR, DAY, MONTH, WEEKDAY)
_FROM_ZERO: Final = Unit(WEEKDAY.name, 0, 6, WEEKDAY_WORDS)
_FROM_ONE: Final = Unit(WEEKDAY.name, 1, 7, WEEKDAY_WORDS)
_ROBFIG: Final = (*_FIVE[:4], _FROM_ZERO)
_QUARTZ: Final = (SECOND, *_FIVE[:4], _FROM_ONE)
_CANONICAL: Final = {unit.name: unit for unit in (SECOND, *_FIVE, YEAR)}

GRAMMARS: Final[Mapping[Dialect, Grammar]] = {
    Dialect.DEBIAN: Grammar(
        layouts={5: _FIVE, 6: (SECOND, *_FIVE)},
        counts="five fields, or six with the seconds first",
    ),
    Dialect.QUARTZ: Grammar(
        layouts={6: _QUARTZ, 7: (*_QUARTZ, YEAR)},
        counts="six fields with the seconds first, or seven with the year last",
        wants_question=True,
        wraps=True,
        has_descriptors=False,
        is_quartz=True,
    ),
    Dialect.ROBFIG: Grammar(
        layouts={5: _ROBFIG, 6: (SECOND, *_ROBFIG)},
        counts="five fields, or six with the seconds first",
        takes_question=True,
        has_special_days=False,
        drops_empty_terms=True,
    ),
    Dialect.KUBERNETES: Grammar(
        layouts={5: _ROBFIG},
        counts="five fields",
        takes_question=True,
        has_special_days=False,
        drops_empty_terms=True,
    ),
    Dialect.AWS: Grammar(
        layouts={6: (*_FIVE[:4], _FROM_ONE, YEAR)},
        counts="six fields with the year last",
        wants_question=True,
        wraps=True,
        has_descriptors=False,
    ),
}


def fields_of(dialect: Dialect, text: str) -> list[tuple[Unit, str]]:
    """Split a cron expression into its fields as written, each paired with its unit.

    Raises:
        ValueError: the dialect does not allow this number of fields.
    """
    grammar = GRAMMARS[dialect]
    if grammar.has_descriptors:
        text = DESCRIPTORS.get(text.lower(), text)
    parts = text.split()
    layout = grammar.layouts.get(len(parts))
    if layout is None:
        raise ValueError(f"has {counted(len(parts), 'field')}")
    return list(zip(layout, parts, strict=True))


def canonical(dialect: Dialect, text: str, key: str = "") -> str:
    """Translate an expression into the grammar of `parse_fields`, resolving `H` from `key`.

    >>> canonical(Dialect.QUARTZ, "0 0/20 22-2 ? * 2-6")
    '0 0-59/20 22-23,0-2 * * 1-5'
    >>> canonical(Dialect.AWS, "15 10 ? * 6L 2027-2028")
    '0 15 10 * * 5L 2027-2028'

    Raises:
        FieldError: a field is not valid in the dialect.
        ValueError: the dialect does not allow this number of fields.
    """
    written = fields_of(dialect, text)
    if dialect is Dialect.DEBIAN and len(written) == len(_FIVE):
        return " ".join(_debian(unit, part, key) for unit, part in written)
    grammar = GRAMMARS[dialect]
    parts = {unit.name: (unit, part) for unit, part in written}
    _check_question(dialect, grammar.wants_question, parts)
    translated = {name: _field(dialect, unit, part, key) for name, (unit, part) in parts.items()}
    return " ".join(
        translated.get(unit.name, "0" if unit is SECOND else "*")
        for unit in (SECOND, *_FIVE, YEAR)
        if unit is not YEAR or translated.get(unit.name, "*") != "*"
    )


def has_wrapping_range(text: str) -> bool:
    """Return whether an AWS EventBridge expression has a range that ends before it starts.

    >>> has_wrapping_range("cron(0/30 20-2 ? * MON-FRI *)")
    True
    >>> has_wrapping_range("cron(0 8-18 ? * MON-FRI *)")
    False
    """
    parts = text.lower().removeprefix("cron(").removesuffix(")").split()
    for unit, part in zip(GRAMMARS[Dialect.AWS].layouts[6], parts, strict=False):
        for first, last in _RANGE.findall(part):
            try:
                if parse_value(unit, first, part) > parse_value(unit, last, part):
                    return True
            except FieldError:
                continue  # L-3, or an invalid value
    return False


def accepting_dialects(text: str) -> list[Dialect]:
    """Return the cron dialects in which an expression is valid."""
    dialects = []
    for dialect in Dialect:
        try:
            parse_fields(canonical(dialect, text))
        except ValueError:
            continue
        dialects.append(dialect)
    return dialects


def _debian(unit: Unit, part: str, key: str) -> str:
    """Resolve the `H` (hash) terms of a Debian cron field, which is otherwise already canonical."""
    return ",".join(
        resolve_spread_term(unit, term, key) if is_spread(term) else term
        for term in part.split(",")
    )


def _check_question(
    dialect: Dialect, is_wanted: bool, parts: Mapping[str, tuple[Unit, str]]
) -> None:
    (_, day), (_, weekday) = parts[DAY.name], parts[WEEKDAY.name]
    if is_wanted and (day == "?") == (weekday == "?"):
        both = "both are '?'" if day == "?" else "neither it nor the day of week is '?'"
        reason = f"{both}, but {dialect} requires '?' in exactly one of the two"
        raise FieldError(DAY, reason, "'?' in the day field that should be ignored")
    numbers = weekday.partition("/")[0].partition("#")[0]
    if dialect is Dialect.DEBIAN and day == "?" and any(c.isdigit() for c in numbers):
        reason = (
            "'?' is Quartz syntax, where weekdays start at 1 = Sunday; in this dialect 0 is Sunday"
        )
        raise FieldError(
            DAY, reason, "'*' and weekdays by name, such as MON-FRI, or dialect: quartz"
        )


def _check_quartz(unit: Unit, terms: Sequence[str]) -> None:
    for term in terms:
        span, slash, step = term.partition("/")
        if slash and span[-1:].isalpha():
            reason = f"{term!r}: Quartz ignores a step that follows a name"
            raise FieldError(unit, reason, f"{span}, or the numbers: 2 is Monday, 1 is January")
        reach = unit.high - unit.low + (unit.low > 0)
        if slash and "-" not in span and step.isdigit() and int(step[:9]) > reach:
            raise FieldError(
                unit, f"the step of {term!r} is larger than the field's range", f"at most {reach}"
            )
    if unit.name == WEEKDAY.name and len(terms) > 1 and any("l" in t or "#" in t for t in terms):
        raise FieldError(
            unit, "Quartz allows only one L or # term, with no other terms beside it", "two jobs"
        )


def _field(dialect: Dialect, unit: Unit, part: str, key: str) -> str:
    grammar = GRAMMARS[dialect]
    terms = [term for term in part.lower().split(",") if term or not grammar.drops_empty_terms]
    if not terms:
        raise FieldError(unit, f"{part!r} names no value", f"*, or {unit.low}-{unit.high}")
    if part == "?" and unit.name in (DAY.name, WEEKDAY.name):
        return "*"
    if grammar.is_quartz:
        _check_quartz(unit, terms)
    translated = [_term(dialect, unit, term, key) for term in terms]
    if "*" in translated:
        return "*"
    # Debian's rule for the two day fields treats any leading star as "all". The other dialects do
    # not treat a star with a step that way.
    if dialect is not Dialect.DEBIAN and unit.name in (DAY.name, WEEKDAY.name):
        canonical_unit = _CANONICAL[unit.name]
        translated = [
            term.replace("*", f"{canonical_unit.low}-{unit.high - _shift(unit)}")
            for term in translated
        ]
    return ",".join(translated)


def _shift(unit: Unit) -> int:
    """Return how much larger a dialect's numbers for a cron field are than Debian's."""
    return unit.low if unit.name == WEEKDAY.name else 0


def _term(dialect: Dialect, unit: Unit, term: str, key: str) -> str:
    if is_spread(term):
        return resolve_spread_term(unit, term, key, _shift(unit))
    if unit.name in (DAY.name, WEEKDAY.name) and (special := _special(dialect, unit, term)):
        return special
    grammar = GRAMMARS[dialect]
    span, slash, step_text = term.partition("/")
    step = parse_step(unit, term, step_text) if slash else 1
    suffix = f"/{step}" if step > 1 else ""
    if span == "*" or (span == "" and slash and grammar.is_quartz):
        return f"*{suffix}"
    if span == "?" and grammar.takes_question:
        return f"*{suffix}"
    if "?" in span:
        raise FieldError(
            unit, f"{term!r}: '?' is only allowed by itself in a day field", "* for every value"
        )
    first, dash, last = span.partition("-")
    low = parse_value(unit, first, term)
    high = parse_value(unit, last, term) if dash else (unit.high if slash else low)
    shift = _shift(unit)
    if low > high:
        if not grammar.wraps or unit is YEAR:
            raise reversed_range_error(unit, span)
        return _wrapping_range(unit, low, high, step, shift)
    if low == high:
        return str(low - shift)
    return f"{low - shift}-{high - shift}{suffix}"


def _wrapping_range(unit: Unit, low: int, high: int, step: int, shift: int) -> str:
    """Expand a cron range that wraps around, such as `22-2`, applying its step."""
    size = unit.high - unit.low + 1
    if step == 1:
        spans: Sequence[tuple[int, int]] = ((low, unit.high), (unit.low, high))
        return ",".join(f"{a - shift}-{b - shift}" if a < b else str(a - shift) for a, b in spans)
    values = range(low, high + size + 1, step)
    return ",".join(str((value - unit.low) % size + unit.low - shift) for value in values)


def _special(dialect: Dialect, unit: Unit, term: str) -> str:
    """Translate an `L`, `W` or `#` term into canonical numbers; return "" for other terms."""
    if not any(letter in term for letter in "lw#"):
        return ""
    if not GRAMMARS[dialect].has_special_days:
        return ""
    if unit.name == DAY.name:
        forms = (NEAREST, FROM_END, NEAREST_FROM_END)
        return term.upper() if any(form.fullmatch(term) for form in forms) else ""
    if match := NTH.fullmatch(term):
        return f"{parse_value(unit, match[1], term) - unit.low}#{match[2]}"
    if match := LAST_WEEKDAY.fullmatch(term):
        weekday = parse_value(unit, match["before"] or match["after"], term)
        return f"{weekday - unit.low}L"
    if term == "l" and unit.low == 1:
        return str(unit.high - unit.low)  # the last day of a week that begins on Sunday
    return ""
