"""A sequential test of whether an event is more frequent in one of two groups of runs.

A p-value is only valid for a single test: if it is recomputed after every run, chance eventually
looks like a difference. This evidence (an e-value) is instead multiplied by a factor for each run.
While the groups are alike, the expected factor is at most 1, so the evidence rarely becomes large
however often it is checked (Ville 1939).

The factors are those of Turner, Ly and Grünwald (2024) for two proportions. They assume that runs
are assigned at random, whereas Chronos assigns them evenly. `python -m tests.bench canaries`
measures the effect of that.
"""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

_SHARES: Final = 1 / (1 + np.exp(-np.linspace(-6.0, 6.0, 13)))
"""Grid of event rates from 1/400 to 399/400, denser at both ends."""
_HIGHER_RATE, _LOWER_RATE = (_SHARES[indexes] for indexes in np.triu_indices(len(_SHARES), 1)[::-1])
"""All pairs of rates in which the first group's rate is the higher one."""


def evidence_of_more(
    is_one: NDArray[np.bool_], does: NDArray[np.bool_], step: NDArray[np.int64]
) -> float:
    """Return the evidence (e-value) that an event is more frequent in the first group.

    >>> all_ = np.ones(40, dtype=bool)
    >>> is_one, step = np.arange(40) % 2 == 0, np.zeros(40, dtype=int)
    >>> evidence_of_more(is_one, all_, step) < 2 < 100 < evidence_of_more(is_one, is_one, step)
    True

    Args:
        is_one: whether each run belongs to the first group.
        does: whether the event occurred in each run.
        step: the rollout step of each run. Runs are only compared within a step, during which the
            split between the groups is constant. The event rate of both groups may therefore change
            over time.
    """
    grown = np.zeros(len(_HIGHER_RATE))
    for in_step in (step == number for number in np.unique(step)):
        part = is_one[in_step].mean()
        for occurred in (True, False):
            rate, other_rate = (
                (_HIGHER_RATE, _LOWER_RATE) if occurred else (1 - _HIGHER_RATE, 1 - _LOWER_RATE)
            )
            both = part * rate + (1 - part) * other_rate
            membership = is_one[in_step & (does == occurred)]
            in_group = np.count_nonzero(membership)
            grown += in_group * np.log(rate / both) + (len(membership) - in_group) * np.log(
                other_rate / both
            )
    return float(np.exp(np.minimum(grown, 600.0)).mean())
