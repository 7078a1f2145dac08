"""Canaries: a new version of a job takes a share of its runs, beside the version before."""

from __future__ import annotations

from typing import Final

from engine.core.ids import Instant
from engine.core.value import Value
from engine.model.job import JobSpec

TRIED: Final = frozenset(
    {
        *("webhook", "report", "target", "steps", "secrets", "written", "description"),
        *("retry_policy", "timeout_us", "guarantee", "has_escapes"),
    }
)
"""Fields in which the two versions may differ: what a run does. All others are the job's."""
_TURN: Final = 0x9E3779B97F4A7C15
_WHOLE: Final = 1 << 64
_SAID: Final = {"timeout_us": "timeout", "target": "dispatch"}


class CanaryRule(Value, frozen=True, kw_only=True):
    """Which shares a new version takes in turn, and what becomes of it by itself.

    Each step lasts until `good_runs` of it went well, or for `after_us`, whatever comes first, and
    until people end it where both are 0; after the last one the version takes all runs.
    `rolls_back` has it taken back once it clearly fails more often, or takes more than `may_take`
    times as long (0: as long as it likes).
    """

    steps: tuple[int, ...]
    good_runs: int = 0
    after_us: int = 0
    rolls_back: bool = True
    may_take: float = 1.2


class Canary(Value, frozen=True, kw_only=True):
    """The job's version `version` and all after it are tried beside its version `base`.

    `runs` counts those that were shared out, `begun_us` says since when each step until now.
    """

    base: int
    version: int
    rule: CanaryRule
    begun_us: tuple[Instant, ...]
    runs: int = 0

    @property
    def percent(self) -> int:
        """The share that the new version takes now."""
        return self.rule.steps[len(self.begun_us) - 1]

    @property
    def is_last_step(self) -> bool:
        """Whether all runs come next."""
        return len(self.begun_us) == len(self.rule.steps)

    @property
    def words(self) -> str:
        """Who takes what, in a sentence."""
        return f"version {self.version} takes {self.percent} % of the runs, {self.base} the rest"

    def takes(self, run: int) -> bool:
        """Whether the new version takes the run of this number.

        Steps of the golden ratio: the share holds for few runs, too, and for every second or
        seventh one, so that no version gets all the nights or all the Sundays.

        >>> canary = Canary(base=1, version=2, rule=CanaryRule(steps=(20,)), begun_us=(0,))
        >>> [run for run in range(20) if canary.takes(run)]
        [0, 5, 10, 13, 18]
        """
        return run * _TURN % _WHOLE * 100 < self.percent * _WHOLE


def untried(before: JobSpec, after: JobSpec) -> str:
    """The first field, as people write it, that two versions cannot have each for itself."""
    for field in JobSpec.__struct_fields__:
        if field not in TRIED and getattr(before, field) != getattr(after, field):
            return _SAID.get(field, field.removesuffix("_us"))
    kinds = [(one.is_workflow, one.runs_elsewhere, one.labels) for one in (before, after)]
    return "dispatch" if kinds[0] != kinds[1] or after.runs_elsewhere else ""
