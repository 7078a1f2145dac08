"""Canaries: a new version of a job gets a share of the runs, alongside the old version."""

from __future__ import annotations

from typing import Final

from engine.core.ids import Instant, JobId
from engine.core.value import Value
from engine.timing.periods import PastDating

CANARY_FIELDS: Final = frozenset(
    {
        *("webhook", "report", "target", "code", "steps", "secrets", "written", "description"),
        *("template_secrets", "sealed", "fresh"),
        *("retry_policy", "timeout_us", "guarantee", "has_escapes"),
        *("separate_streams", "keep_log", "compatibility", "set_by_upgrade"),
    }
)
"""Job fields in which a canary's two versions may differ: those that define what a run does."""
TRIAL_FIELDS: Final = frozenset({"schedule", "written"})
_GOLDEN_RATIO_STEP: Final = 0x9E3779B97F4A7C15
_WHOLE: Final = 1 << 64


def is_in_share(number: int, percent: int) -> bool:
    """Return whether a sequence number is among an evenly spread percentage of all numbers."""
    return number * _GOLDEN_RATIO_STEP % _WHOLE * 100 < percent * _WHOLE


class TimeTrial(Value, frozen=True, kw_only=True):
    """Makes a canary a trial: its versions differ in their schedule, and each has half the runs.

    Attributes:
        is_later: whether the new schedule's fire times are later than the old ones.
        period_us: the shortest time between two fire times, by which they are numbered.
        since_us: the old schedule's fire times up to this time do not move.
    """

    is_later: bool
    period_us: int
    since_us: Instant = 0

    def selects(self, fire_us: Instant) -> bool:
        """Return whether a fire time of the old schedule moves to its new time."""
        return fire_us > self.since_us and is_in_share(fire_us // self.period_us, 50)


class TrialClaim(Value, frozen=True, kw_only=True):
    """The claim that a trial tests.

    Attributes:
        slower: the least ratio of the durations at the old and the new time, if one is claimed.
        failing: the least difference of their failure rates, if one is claimed.
        neighbour: if set, the claim applies only when this job is running within `length_us` of a
            start at the old time, which is `shift_us` before the new one.
    """

    slower: float | None = None
    failing: float | None = None
    neighbour: JobId = ""
    length_us: int = 0
    shift_us: int = 0


class ScheduleSpan(Value, frozen=True, kw_only=True):
    """A job's schedule up to `until_us`. During a `trial`, it alternated with `tried`."""

    schedule: str
    until_us: Instant = 0
    tried: str = ""
    trial: TimeTrial | None = None


Pins = tuple[tuple[Instant, Instant | None], ...]
"""Ascending original times, each with the fire time that it keeps, or None if it has none."""


class Handover(Value, frozen=True, kw_only=True):
    """How a move replaces a job's pending fire time, and the past that the job then remembers.

    A command with a handover is refused if another fire time is pending.

    Attributes:
        pinned: after a change of calendar, the new `Job.pinned`.
        missed: the fire times that this change moves into the past, with their original times.
        past_dating: after a change of time zone or `covers`, the new `Job.past_dating`.
        decided_us: with `covers`, the new `Job.decided_us`.
    """

    pending_us: Instant | None
    next_us: Instant | None
    past: tuple[ScheduleSpan, ...]
    pinned: Pins | None = None
    missed: tuple[tuple[Instant, Instant], ...] = ()
    past_dating: tuple[PastDating, ...] = ()
    decided_us: Instant = 0


class CanaryRule(Value, frozen=True, kw_only=True):
    """The rollout steps of a canary and its conditions for automatic promotion or rollback.

    Each step lasts until `good_runs` runs have succeeded or `after_us` has passed, whichever comes
    first. If both are 0, it lasts until a user ends it. After the last step, the new version gets
    all runs.

    With `rolls_back`, the new version is rolled back if it clearly fails more often, or takes more
    than `may_take` times as long (0 means no limit).

    A `trial` has one step, and is judged after `good_runs` runs at each of its two times. It has
    a `claim` if it tries a recommended time.
    """

    steps: tuple[int, ...]
    good_runs: int = 0
    after_us: int = 0
    rolls_back: bool = True
    may_take: float = 1.2
    trial: TimeTrial | None = None
    claim: TrialClaim | None = None


class Canary(Value, frozen=True, kw_only=True):
    """A canary in progress: job versions from `version` on are tested against version `base`.

    `runs` counts the runs that were split between them. `begun_us` has the start time of each step
    so far.
    """

    base: int
    version: int
    rule: CanaryRule
    begun_us: tuple[Instant, ...]
    runs: int = 0

    @property
    def percent(self) -> int:
        """The percentage of runs that the canary's new version currently gets."""
        return self.rule.steps[len(self.begun_us) - 1]

    @property
    def is_last_step(self) -> bool:
        """Whether this is the canary's last step before the new version gets all runs."""
        return len(self.begun_us) == len(self.rule.steps)

    @property
    def summary(self) -> str:
        """A sentence that describes how the runs are split between the two versions."""
        if self.rule.trial:
            return f"half of the runs try the schedule of version {self.version}"
        return f"version {self.version} takes {self.percent} % of the runs, {self.base} the rest"

    def selects_run(self, run: int) -> bool:
        """Return whether the run with this sequence number goes to the new version.

        A golden ratio sequence keeps the share accurate for small numbers of runs, and for every
        second or seventh run. No version therefore gets all the nights or all the Sundays.

        >>> canary = Canary(base=1, version=2, rule=CanaryRule(steps=(20,)), begun_us=(0,))
        >>> [run for run in range(20) if canary.selects_run(run)]
        [0, 5, 10, 13, 18]
        """
        return is_in_share(run, self.percent)
