"""Splits a job's schedule into named cron fields as they are written, and joins them again."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from engine.timing.dialects import GRAMMARS, Dialect, canonical, fields_of
from engine.timing.fields import FIELDS, WEEKDAY_WORDS, Fields, parse_fields
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.union import SEPARATOR, expressions_of

_WEEKDAY_NUMBER: Final = re.compile(r"(?<![#/])\d")


class Expression(NamedTuple):
    """The fields of one cron expression, in the order of `FIELDS`."""

    second: str = "0"
    minute: str = "*"
    hour: str = "*"
    day: str = "*"
    month: str = "*"
    weekday: str = "*"
    year: str = "*"


Expressions = dict[Expression, Fields]


def split_schedule(text: str, dialect: Dialect, job_id: str = "") -> Expressions:
    """Return each expression of a schedule with its values, or {} unless it is a cron schedule."""
    expressions = {}
    for part in expressions_of(text):
        bare = part.removeprefix("cron(").removesuffix(")") if part.startswith("cron(") else part
        try:
            written = {unit.name: field for unit, field in fields_of(dialect, bare)}
            values = parse_fields(canonical(dialect, bare, job_id))
        except ValueError:  # such as @every or rate(5 minutes)
            return {}
        fields = map(written.get, (unit.name for unit in FIELDS), Expression(), strict=True)
        expressions[Expression._make(fields)] = values
    return expressions


def days_in_dialect(expression: Expression, dialect: Dialect) -> Expression:
    """Rewrite the day fields that the grammar wrote for a dialect in which Sunday is 1."""
    if not GRAMMARS[dialect].wants_question:
        return expression
    if expression.weekday == "*":
        return expression._replace(weekday="?")
    weekday = _WEEKDAY_NUMBER.sub(
        lambda number: WEEKDAY_WORDS[int(number[0]) % 7].upper(), expression.weekday
    )
    return expression._replace(day=expression.day.replace("*", "?"), weekday=weekday)


def join_schedule(expressions: list[Expression], dialect: Dialect, *, is_wrapped: bool) -> str:
    """Write expressions with as few fields as the dialect allows, and as `cron(...)` if wrapped."""
    texts = (_join_fields(expression, dialect) for expression in dict.fromkeys(expressions))
    return f"{SEPARATOR} ".join(f"cron({text})" if is_wrapped else text for text in texts)


def _join_fields(expression: Expression, dialect: Dialect) -> str:
    fields = {unit.name: field for unit, field in zip(FIELDS, expression, strict=True)}
    needed = {
        name for name, default in zip(fields, Expression(), strict=True) if fields[name] != default
    }
    for _, layout in sorted(GRAMMARS[dialect].layouts.items()):
        if needed <= {unit.name for unit in layout}:
            return " ".join(fields[unit.name] for unit in layout)
    raise UnclearPhrase(f"the job's cron dialect, {dialect}, has no seconds; use whole minutes")
