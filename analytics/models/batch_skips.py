"""Determines the simulations of a batch in which a run is skipped because of its dependencies."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from analytics.stats.arrays import Bools
from engine.core.ids import Instant
from engine.model.jobs.dependencies import Condition, Dependencies


class SimulatedFire(NamedTuple):
    """The outcome of a job's fire time in each simulation.

    Attributes:
        fire_us: the fire time.
        finish_us: when the job's runs up to this one finish, if no dependency prevents them.
        ran: whether the fire time was not skipped.
        succeeded: whether it ran and succeeded.
    """

    fire_us: Instant
    finish_us: NDArray[np.float64]
    ran: Bools
    succeeded: Bools


class SettledFire(NamedTuple):
    """A past fire time whose real outcome is known."""

    fire_us: Instant
    ran: bool
    succeeded: bool


class SkipShares(NamedTuple):
    """The fractions of simulations in which a job skips a run, by cause."""

    unmet: float
    timed_out: float


@dataclass(frozen=True, slots=True)
class SkipRule:
    """A job's dependencies, and how many of them are disabled and therefore never run."""

    dependencies: Dependencies
    disabled: int = 0

    def skips(
        self, fire_us: Instant, awaited: Sequence[SimulatedFire], draws: int
    ) -> tuple[Bools, Bools]:
        """Return the simulations in which the condition is not met, and in which it is too late.

        Dependencies that are neither simulated nor disabled are assumed to succeed in time.
        """
        condition, deadline_us = self.dependencies.condition, fire_us + self.dependencies.timeout_us
        met = np.ones((len(self.dependencies.depends_on), draws), dtype=np.bool_)
        in_time = met.copy()
        for row, upstream in enumerate(awaited):
            met[row] = upstream.ran if condition is Condition.ANY_COMPLETE else upstream.succeeded
            in_time[row] = upstream.finish_us <= deadline_us
        met[len(awaited) : len(awaited) + self.disabled] = False
        if condition is Condition.ALL_COMPLETE:
            met[:] = True
        combine = np.all if condition in (Condition.ALL_SUCCESS, Condition.ALL_COMPLETE) else np.any
        is_met = np.asarray(combine(met, axis=0))
        return ~is_met, is_met & ~np.asarray(combine(met & in_time, axis=0))
