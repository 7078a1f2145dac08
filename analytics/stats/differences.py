"""Finds the properties in which selected runs differ from the other runs of the same jobs.

The size of a statement is the difference between its shares in the two sets. It stands out if an
exact test within each job rejects chance, after a Bonferroni correction. Statements that are true
for the same runs form one lead, and a further lead must explain what the earlier ones leave.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from enum import IntEnum, auto
from functools import lru_cache
from math import lgamma
from typing import Final, NamedTuple

import numpy as np

from analytics.stats.arrays import Bools, Floats, Ints
from analytics.stats.statements import Statement

CHANCE_MAX: Final = 0.05
"""The chance of any lead for a random selection. Exact tests stay well below it."""
FURTHER_CHANCE_MAX: Final = 0.005
"""For a statement that stands out, the chance that it adds nothing to the other leads."""
SIZE_MIN: Final = 0.2
VALUES_MAX: Final = 4
"""How many values of one property are combined, as in "Monday or Friday"."""
PENALTY: Final = 0.03
"""A fitted threshold or a further value must add this much, since either can always add a bit."""
SAME_RUNS_CORRELATION: Final = 0.9
LEADS_MAX: Final = 8


class Family(IntEnum):
    """A kind of property. Of statements about the same runs, that of the first family leads.

    Each family has an equal part of `CHANCE_MAX`, so that a hundred packages cannot hide the host.
    """

    JOB = auto()
    CODE = auto()
    PACKAGE = auto()
    INPUT = auto()
    OUTPUT = auto()
    VERSION = auto()
    SETTING = auto()
    CALENDAR = auto()
    DATE = auto()
    NEIGHBOR = auto()
    METRIC = auto()
    RESULT = auto()

    @property
    def may_be_effect(self) -> bool:
        """Whether it may follow from the reason for a selection, as CPU time from a slow host."""
        return self in (Family.METRIC, Family.RESULT)


class Property(NamedTuple):
    """A property of runs. `statements` is called only once, and the result is not retained."""

    name: str
    family: Family
    statements: Callable[[], Iterable[Statement]]


class Difference(NamedTuple):
    """A statement, and the shares of the selected and of the other runs for which it is true."""

    name: str
    family: Family
    statement: Statement
    selected: float
    others: float

    @property
    def size(self) -> float:
        """The difference between the shares."""
        return self.selected - self.others

    @property
    def score(self) -> float:
        """The size, less the advantage that a flexible statement has by chance."""
        texts = len(self.statement.values) if self.statement.relation == "is" else 1
        return self.size - PENALTY * (texts + self.statement.fitted)


Lead = list[Difference]
"""Differences that are true for nearly the same runs, of which the first is the likeliest cause."""


class Comparison:
    """Compares selected runs with the others of their group. Each group must have runs of both.

    Attributes:
        weights: what each run adds to the size of a statement that is true for it. The others of a
            group together weigh as much as its selected runs.
    """

    def __init__(self, is_selected: Bools, groups: Ints):
        self.is_selected, self._groups = is_selected, groups
        selected, others = (np.bincount(groups, side) for side in (is_selected, ~is_selected))
        ratios = selected / np.maximum(others, 1)
        self.weights: Floats = np.where(is_selected, 1, -ratios[groups]) / is_selected.sum()

    def differences(self, properties: Sequence[Property], size_min: float) -> list[Difference]:
        """Return the best statement about each property that stands out, the best first."""
        candidates = [
            (each, *best) for each in properties if (best := self._largest(each)) is not None
        ]
        members = Counter(each.family for each, _, _ in candidates)
        found = []
        for each, count, largest in candidates:
            chance_max = CHANCE_MAX / (len(members) * members[each.family] * count)
            found += self._best(largest, chance_max, size_min)
        return sorted(found, key=lambda difference: (-difference.score, difference.family))

    def leads(self, differences: Sequence[Difference]) -> list[Lead]:
        """Merge differences, given the best first, and drop those that others explain."""
        dates = [difference for difference in differences if difference.family is Family.DATE]
        leads: list[Lead] = []
        for difference in sorted(differences, key=lambda each: each.family.may_be_effect):
            # Any job that was added when the runs changed has run beside them.
            if difference.family is Family.NEIGHBOR and not self._adds_to(dates, difference):
                continue
            if same := next((lead for lead in leads if _has_same_runs(lead[0], difference)), None):
                same.append(difference)
            elif len(leads) < LEADS_MAX and self._adds_to([lead[0] for lead in leads], difference):
                leads.append([difference])
        leads.sort(key=lambda lead: -lead[0].score)
        return [sorted(lead, key=lambda difference: difference.family) for lead in leads]

    def _largest(self, of: Property) -> tuple[int, list[Difference]] | None:
        """Return the number of statements about a property, and the best; None if it has none."""
        count, largest = 0, list[Difference]()
        for statement in of.statements():
            count += statement.trials == 1
            largest.append(self._measured(of.name, of.family, statement))
            if len(largest) > 8 * VALUES_MAX:
                largest = _shortlist(largest)
        return (max(count, 1), _shortlist(largest)) if largest else None

    def _measured(self, name: str, family: Family, statement: Statement) -> Difference:
        selected = float(statement.runs[self.is_selected].mean())
        others = abs(round(selected - float(self.weights @ statement.runs), 12))  # not -0 or 1e-16
        return Difference(name, family, statement, selected, others)

    def _best(self, largest: list[Difference], chance_max: float, size_min: float) -> Lead:
        """Return the best of a property's statements that stands out, if there is one."""
        sizes = [each.size for each in largest]
        combined = sum(max(0, each.size) for each in largest if each.statement.relation == "is")
        if max(combined, *sizes) < size_min:
            return []
        found = [
            each
            for each in largest
            if each.size > PENALTY
            and self._chance(each.statement.runs, self._groups) * each.statement.trials
            <= chance_max
        ]
        large = [each for each in (*found, *self._combined(found)) if each.size >= size_min]
        return [max(large, key=lambda each: each.score)] if large else []

    def _combined(self, found: Sequence[Difference]) -> Iterator[Difference]:
        same = [each.statement for each in found if each.statement.relation == "is"]
        for count in range(2, len(same) + 1):
            values = tuple(statement.values[0] for statement in same[:count])
            runs = np.logical_or.reduce([statement.runs for statement in same[:count]])
            yield self._measured(found[0].name, found[0].family, Statement("is", values, runs))

    def _adds_to(self, known: Sequence[Difference], difference: Difference) -> bool:
        """Return whether a difference remains among runs that are alike in the known ones."""
        groups = self._groups
        for each in known:
            groups = 2 * groups + each.statement.runs
        return not known or self._chance(difference.statement.runs, groups) <= FURTHER_CHANCE_MAX

    def _chance(self, is_true: Bools, groups: Ints) -> float:
        """Return the chance of so many hits, if each group's runs are selected at random."""
        _, groups, totals = np.unique(groups, return_inverse=True, return_counts=True)
        trues, drawn = (
            np.bincount(groups, runs).astype(int) for runs in (is_true, self.is_selected)
        )
        varies = (trues > 0) & (trues < totals) & (drawn > 0) & (drawn < totals)
        chances = np.ones(1)
        for counts in zip(*(each[varies].tolist() for each in (trues, drawn, totals)), strict=True):
            chances = np.convolve(chances, _hypergeometric(*counts))
        return float(chances[(is_true & self.is_selected & varies[groups]).sum() :].sum())


def _shortlist(differences: list[Difference]) -> list[Difference]:
    """Return the best values of a property, which may be combined, and the best of the rest."""
    ordered = sorted(differences, key=lambda each: -each.score)
    values = [each for each in ordered if each.statement.relation == "is"]
    others = [each for each in ordered if each.statement.relation != "is"]
    return values[:VALUES_MAX] + others[:VALUES_MAX]


def _has_same_runs(first: Difference, second: Difference) -> bool:
    correlation = np.corrcoef(first.statement.runs, second.statement.runs)[0, 1]
    return bool(correlation >= SAME_RUNS_CORRELATION)


@lru_cache(maxsize=256)  # small groups have the same counts
def _hypergeometric(true: int, drawn: int, total: int) -> Floats:
    """Return the chance of each number of hits from 0, if `drawn` of `total` runs are selected."""
    chances = np.zeros(min(true, drawn) + 1)
    for hits in range(max(0, true + drawn - total), len(chances)):
        ways = _log_ways(true, hits) + _log_ways(total - true, drawn - hits)
        chances[hits] = np.exp(ways - _log_ways(total, drawn))
    return chances


def _log_ways(n: int, k: int) -> float:
    return lgamma(n + 1) - lgamma(k + 1) - lgamma(n - k + 1)
