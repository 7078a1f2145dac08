"""Finds the properties in which selected runs differ from the others.

Each candidate is a statement that is true or false for a run, such as "host is web-2" or "rows is
at most 10". Its size is the difference between its shares in the two sets. It is reported only if
Fisher's exact test rejects chance, after a Bonferroni correction for the number of candidates.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import exp, lgamma
from typing import Final, Literal, NamedTuple

CHANCE_MAX: Final = 0.04
SIZE_MIN: Final = 0.2
VALUES_MAX: Final = 4
"""How many values of one property are combined, as in "Monday or Friday"."""
PENALTY: Final = 0.03
"""A fitted threshold or a further value must add this much, since either can always add a bit."""

Properties = Mapping[str, str | float | None]


class Difference(NamedTuple):
    """A statement about runs, and for how many selected and other runs it is true."""

    name: str
    relation: Literal["is", "is not", "is at least", "is at most"]
    values: tuple[str | float, ...]
    selected: int
    others: int


def candidates(
    selected: Sequence[Properties], others: Sequence[Properties]
) -> Iterator[Difference]:
    """Yield a statement for each text of each property, and for some thresholds of its numbers."""
    texts: dict[str, tuple[Counter[str], Counter[str]]] = defaultdict(
        lambda: (Counter(), Counter())
    )
    numbers: dict[str, tuple[list[float], list[float]]] = defaultdict(lambda: ([], []))
    for side, runs in enumerate((selected, others)):
        for name, value in (pair for run in runs for pair in run.items()):
            if isinstance(value, str):
                texts[name][side][value] += 1
            elif value is not None:
                numbers[name][side].append(value)
    for name, (own, rest) in texts.items():
        for text in own | rest:
            yield Difference(name, "is", (text,), own[text], rest[text])
    for name, sides in numbers.items():
        yield from _thresholds(name, *map(sorted, sides))


def _thresholds(name: str, own: list[float], rest: list[float]) -> Iterator[Difference]:
    """Yield thresholds at the deciles, and at the ranks that would separate the sets exactly."""
    pooled = sorted(own + rest)
    ranks = {len(own), *(len(pooled) * tenth // 10 for tenth in range(1, 10))} - {0}
    for limit in sorted({pooled[rank - 1] for rank in ranks} - {pooled[-1]}):
        yield Difference(
            name, "is at most", (limit,), bisect_right(own, limit), bisect_right(rest, limit)
        )
    for limit in sorted({pooled[-rank] for rank in ranks} - {pooled[0]}):
        above = (len(values) - bisect_left(values, limit) for values in (own, rest))
        yield Difference(name, "is at least", (limit,), *above)


def rank(statements: Iterable[Difference], selected: int, others: int) -> list[Difference]:
    """Return the best statement about each property that stands out, the largest first."""

    def size(statement: Difference) -> float:
        return statement.selected / selected - statement.others / others

    def score(statement: Difference) -> float:
        return size(statement) - PENALTY * (len(statement.values) + (statement.relation != "is"))

    def chance(hits: int, statement: Difference) -> float:
        return _fisher(hits, statement.selected + statement.others, selected, selected + others)

    statements = [*statements]
    statements += [
        statement._replace(
            relation="is not",
            selected=selected - statement.selected,
            others=others - statement.others,
        )
        for statement in statements
        if statement.relation == "is"
    ]
    # A statement that no selection could make significant needs no correction (Tarone, 1990).
    lowest = sorted(
        chance(min(selected, statement.selected + statement.others), statement)
        for statement in statements
    )
    tests = next(k for k in range(1, len(lowest) + 2) if bisect_right(lowest, CHANCE_MAX / k) <= k)
    by_name: dict[str, list[Difference]] = defaultdict(list)
    for statement in sorted(statements, key=size, reverse=True):
        if (
            size(statement) > PENALTY
            and chance(statement.selected, statement) <= CHANCE_MAX / tests
        ):
            by_name[statement.name].append(statement)
    best = (max([*found, *_combined(found)], key=score) for found in by_name.values())
    return sorted(
        (statement for statement in best if size(statement) >= SIZE_MIN), key=score, reverse=True
    )


def _combined(found: Sequence[Difference]) -> Iterator[Difference]:
    if same := [statement for statement in found if statement.relation == "is"][:VALUES_MAX]:
        yield same[0]._replace(
            values=tuple(statement.values[0] for statement in same),
            selected=sum(statement.selected for statement in same),
            others=sum(statement.others for statement in same),
        )


def _fisher(hits: int, true: int, drawn: int, total: int) -> float:
    """Return the chance of at least `hits`, if `drawn` of `total` runs are selected at random."""
    return sum(
        exp(_log_ways(true, k) + _log_ways(total - true, drawn - k) - _log_ways(total, drawn))
        for k in range(hits, min(true, drawn) + 1)
    )


def _log_ways(n: int, k: int) -> float:
    return lgamma(n + 1) - lgamma(k + 1) - lgamma(n - k + 1)
